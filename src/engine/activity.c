/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/activity.h"

#include "base/links.h"
#include "engine/timed/timed.h"

/* After a change of the settings, one tick sets the alarms of this many buses anew. */
#define STALE_PER_TICK 8192

#define EXAMINED_VALUES_MAX 64

/* --- Use and expiry -------------------------------------------------------------------------- */

gboolean
hw_activity_has_handlers (const HwBusEntry *entry)
{
  const GPtrArray *handlers = hw_dispatcher_get_handlers (entry->engine->dispatcher, entry->bus);

  return handlers != NULL && handlers->len > 0;
}

static gboolean
is_in_use (const HwBusEntry *entry)
{
  const HwBus *bus = entry->bus;
  guint n_groups;

  hw_bus_get_groups (bus, &n_groups);
  return bus->n_subscribers > 0 || n_groups > 0 || hw_timed_has_events (entry) ||
         bus->change != NULL || bus->pending.length > 0 || bus->n_unstored > 0 ||
         hw_activity_has_handlers (entry);
}

void
hw_activity_note_use (HwBusEntry *entry, HwInstant now)
{
  if (is_in_use (entry))
    entry->bus->last_used_us = MAX (entry->bus->last_used_us, now.monotonic_us);
}

/* Returns: the monotonic time at which the bus expires unless it is used; G_MAXINT64: never. */
static gint64
get_expiry_us (const HwBusEntry *entry)
{
  const HwLog *log = entry->bus->log;
  guint64 seconds = log->options.expire_seconds;
  /* In a queue without a group, each event is a job that waits for the first one. */
  gboolean has_jobs =
    log->options.when_full == HW_WHEN_FULL_REFUSE && hw_log_get_first_id (log) > 0;

  if (seconds == 0 && log->options.storage == HW_STORAGE_MEMORY)
    seconds = entry->engine->limits.bus_expire_seconds;
  if (seconds == 0 || has_jobs || hw_log_is_in_cluster (log))
    return G_MAXINT64;
  return entry->bus->last_used_us + (gint64) seconds * G_USEC_PER_SEC;
}

static gint64
get_retention_us (const HwBusEntry *entry)
{
  return hw_log_get_next_expiry_us (entry->bus->log, entry->engine->limits.key_seconds);
}

/* --- Resting and waking ---------------------------------------------------------------------- */

static void
cancel_alarms (HwBusEntry *entry)
{
  hw_tasks_cancel (&entry->engine->activity.alarms, &entry->expiry_alarm);
  hw_tasks_cancel (&entry->engine->activity.alarms, &entry->retention_alarm);
}

void
hw_activity_remove (HwBusEntry *entry)
{
  HwActivity *self = &entry->engine->activity;

  cancel_alarms (entry);
  hw_queue_unlink (entry->bus->is_resting ? &self->resting : &self->awake, &entry->link);
  entry->bus->is_resting = FALSE;
}

static void
wake (gpointer data)
{
  HwBusEntry *entry = data;

  hw_activity_remove (entry);
  hw_queue_push (&entry->engine->activity.awake, &entry->link);
}

void
hw_activity_add (HwBusEntry *entry)
{
  entry->link.data = entry;
  entry->bus->hooks.woken = wake;
  hw_queue_push (&entry->engine->activity.awake, &entry->link);
}

static void
on_alarm (gpointer entry, HwInstant now)
{
  wake (entry);
}

static void
set_alarms (HwBusEntry *entry)
{
  HwTasks *alarms = &entry->engine->activity.alarms;
  gint64 expiry_us = get_expiry_us (entry);
  gint64 retention_us = get_retention_us (entry);

  cancel_alarms (entry);
  if (expiry_us < G_MAXINT64)
    hw_tasks_add (alarms, &entry->expiry_alarm, expiry_us, on_alarm, entry);
  if (retention_us < G_MAXINT64)
    hw_tasks_add_real (alarms, &entry->retention_alarm, retention_us, on_alarm, entry);
}

static void
note_settings (HwEngine *engine)
{
  HwActivity *self = &engine->activity;

  if (self->bus_expire_seconds != engine->limits.bus_expire_seconds ||
      self->key_seconds != engine->limits.key_seconds)
    self->n_stale = self->resting.length;
  self->bus_expire_seconds = engine->limits.bus_expire_seconds;
  self->key_seconds = engine->limits.key_seconds;
}

/* hw_engine_review_rights() must find transient values. Keeping a bus with very many values awake
 * costs less than examining them all in each tick. */
static gboolean
may_have_transient_value (const HwBusEntry *entry)
{
  guint64 id = 0;

  if (hw_expiries_count (entry->expiries) == 0)
    return FALSE;
  for (guint i = 0; i < EXAMINED_VALUES_MAX; i++)
    {
      const HwEvent *value = hw_values_next (entry->bus->log->values, id);

      if (value == NULL || hw_event_is_transient (value))
        return value != NULL;
      id = value->id;
    }
  return TRUE;
}

void
hw_activity_rest (HwBusEntry *entry, HwInstant now)
{
  HwBus *bus = entry->bus;

  if (bus->is_closing || bus->subscriptions->len > 0 || bus->groups != NULL ||
      hw_log_is_in_cluster (bus->log) || is_in_use (entry) || may_have_transient_value (entry))
    return;
  note_settings (entry->engine);
  hw_activity_remove (entry);
  hw_queue_push (&entry->engine->activity.resting, &entry->link);
  bus->is_resting = TRUE;
  set_alarms (entry);
  hw_memory_count_bus (&entry->engine->memory, &entry->memory, now);
  /* The next event would seem as old as this last look. */
  if (hw_log_get_first_id (bus->log) == 0)
    hw_early_drops_skip (&bus->log->early_drops);
}

void
hw_activity_review (HwBusEntry *entry, HwInstant now)
{
  HwBus *bus = entry->bus;

  hw_activity_note_use (entry, now);
  if (entry->state != HW_BUS_ENTRY_OPEN)
    return;
  /* A bus whose end cannot be stored would be back after the next start. */
  if (now.monotonic_us >= get_expiry_us (entry) && bus->log->store_state == HW_STORE_OK)
    {
      g_info ("closing bus \"%s\", which has been unused for too long", bus->log->name);
      hw_bus_close (bus);
    }
  else if (now.monotonic_us - bus->last_used_us >= HW_RECENT_US &&
           now.real_us < get_retention_us (entry))
    hw_activity_rest (entry, now);
}

/* --- Rounds ---------------------------------------------------------------------------------- */

/* Moves the head of @list to its end, and counts @n_left down. Entries join only at the end, so a
 * round misses none. Returns: (nullable): that entry. */
static HwBusEntry *
rotate (GQueue *list, guint *n_left)
{
  GList *link = list->head;

  *n_left = MIN (*n_left, list->length);
  if (*n_left == 0)
    return NULL;
  (*n_left)--;
  hw_queue_unlink (list, link);
  hw_queue_push (list, link);
  return link->data;
}

void
hw_activity_tick (HwEngine *engine, HwInstant now)
{
  HwActivity *self = &engine->activity;
  HwBusEntry *entry;

  note_settings (engine);
  for (guint i = 0; i < STALE_PER_TICK && (entry = rotate (&self->resting, &self->n_stale)) != NULL;
       i++)
    set_alarms (entry);
  hw_tasks_run (&self->alarms, now);
  self->n_unvisited = self->awake.length;
}

HwBusEntry *
hw_activity_next (HwEngine *engine)
{
  return rotate (&engine->activity.awake, &engine->activity.n_unvisited);
}

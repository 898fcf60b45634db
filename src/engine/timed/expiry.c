/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/timed/expiry.h"

#include <string.h>

/* A removal is tried again after this time, if another value of its topic is on its way or the disk
 * has refused it. */
#define RETRY_US 200000

/* A publisher that reconnects restores its values one at a time. Its remaining values are kept for
 * this long after each one that it restores. */
#define RESTORING_US (2 * G_TIME_SPAN_SECOND)

struct _HwExpiries
{
  HwBus *bus;                       /* borrowed */
  GHashTable *topics;               /* owned: topic (owned by the event) → Expiry (owned) */
  const gint64 *reconnect_until_us; /* borrowed */
};

typedef struct
{
  HwExpiries *expiries; /* borrowed */
  HwEvent *value;       /* owned */
  HwPresence *presence; /* owned, nullable */
  GHook *watcher;       /* borrowed, nullable: in `presence` */
  const char *cause;    /* for `_meta.expired` */
  HwTask task;
} Expiry;

static void
expiry_free (gpointer data)
{
  Expiry *self = data;

  hw_tasks_cancel (self->expiries->bus->tasks, &self->task);
  if (self->watcher != NULL)
    g_hook_destroy_link (&self->presence->watchers, self->watcher);
  g_clear_pointer (&self->presence, hw_presence_unref);
  hw_event_unref (self->value);
  g_free (self);
}

/* Whether the removal in @batch still applies. The store takes the batches of different principals
 * in turns, so a newer value may have overtaken the removal, or may yet do so. */
static gboolean
is_removal_wanted (HwBatch *batch, HwLog *log)
{
  const char *topic = hw_event_get_topic (batch->user_data);

  return hw_values_get (log->values, topic) == batch->user_data &&
         hw_values_count_waiting (log->values, topic, TRUE) == 1;
}

static void
on_removed (HwBatch *batch, const GError *error, gpointer value)
{
  hw_event_unref (value);
}

static HwBatch *
new_removal (const Expiry *self, HwInstant now)
{
  g_autofree char *meta = g_strdup_printf ("{\"expired\":\"%s\"}", self->cause);
  const HwPublication publication = {
    .topic = hw_event_get_topic (self->value),
    .type = hw_event_get_type (self->value),
    .principal = self->value->principal,
    .data = "null",
    .data_length = strlen ("null"),
    .meta = meta,
    .meta_length = strlen (meta),
    .is_retained = TRUE,
  };
  HwBatch *batch = hw_batch_new (1, on_removed, hw_event_ref (self->value));

  hw_batch_add (batch, hw_event_new (&publication, HW_EVENT_CEILING, now, NULL));
  batch->ignores_quota = TRUE;
  batch->is_wanted = is_removal_wanted;
  return batch;
}

/* Publishes the removal of the value. That frees @owner, possibly before hw_bus_publish() returns,
 * so the timer for a retry is set first. */
static void
on_due (gpointer owner, HwInstant now)
{
  Expiry *self = owner;
  HwBus *bus = self->expiries->bus;

  if (bus->is_closing)
    return;
  hw_tasks_add (self->expiries->bus->tasks, &self->task, now.monotonic_us + RETRY_US, on_due, self);
  if (hw_values_count_waiting (bus->log->values, hw_event_get_topic (self->value), TRUE) == 0)
    hw_bus_publish (bus, new_removal (self, now), now);
}

static void
on_disconnected (gpointer data)
{
  Expiry *self = data;

  self->cause = "disconnected";
  hw_tasks_add (self->expiries->bus->tasks, &self->task, 0, on_due, self);
}

static gint64
get_ttl_end_us (const HwEvent *value)
{
  gint64 ttl_ms = hw_event_get_ttl_ms (value);

  return ttl_ms > 0 ? hw_event_get_timestamp (value) + ttl_ms * 1000 : G_MAXINT64;
}

/* Removes a transient value whose publisher has not come back after a restart. This polls, because
 * the end of the time to reconnect is not known while buses are still being loaded. */
static void
await_publisher (gpointer owner, HwInstant now)
{
  Expiry *self = owner;

  if (now.monotonic_us >=
      MAX (*self->expiries->reconnect_until_us, self->value->principal->restored_us + RESTORING_US))
    on_disconnected (self);
  else if (now.real_us >= get_ttl_end_us (self->value))
    on_due (self, now);
  else
    hw_tasks_add (self->expiries->bus->tasks, &self->task, now.monotonic_us + RETRY_US,
                  await_publisher, self);
}

void
hw_expiries_update (HwExpiries *self, HwEvent *event, HwPresence *presence)
{
  Expiry *expiry;

  g_hash_table_remove (self->topics, hw_event_get_topic (event));
  if (!hw_event_expires (event) || hw_value_is_removal (event))
    return;
  expiry = g_new (Expiry, 1);
  *expiry = (Expiry){ self, hw_event_ref (event), .cause = "ttl" };
  g_hash_table_insert (self->topics, (gpointer) hw_event_get_topic (event), expiry);
  if (hw_event_get_ttl_ms (event) > 0)
    hw_tasks_add_real (self->bus->tasks, &expiry->task, get_ttl_end_us (event), on_due, expiry);
  if (!hw_event_is_transient (event))
    return;
  if (presence == NULL)
    {
      hw_tasks_add (self->bus->tasks, &expiry->task, 0, await_publisher, expiry);
      return;
    }
  if (presence->has_ended)
    {
      on_disconnected (expiry);
      return;
    }
  expiry->presence = hw_presence_ref (presence);
  expiry->watcher = g_hook_alloc (&presence->watchers);
  expiry->watcher->func = on_disconnected;
  expiry->watcher->data = expiry;
  g_hook_prepend (&presence->watchers, expiry->watcher);
}

static gboolean
may_publish (const Expiry *self, const HwRights *rights)
{
  const HwCaller *caller = &self->presence->caller;
  const HwLog *log = self->expiries->bus->log;

  return (caller->standing == NULL || caller->standing->validity == HW_VALID) &&
         hw_rights_check_topic (rights, caller, HW_VERB_PUBLISH, log->name,
                                hw_event_get_topic (self->value), NULL);
}

void
hw_expiries_review (HwExpiries *self, const HwRights *rights)
{
  GHashTableIter iter;
  gpointer expiry;

  g_hash_table_iter_init (&iter, self->topics);
  while (g_hash_table_iter_next (&iter, NULL, &expiry))
    if (((Expiry *) expiry)->presence != NULL && !may_publish (expiry, rights))
      on_disconnected (expiry);
}

guint
hw_expiries_count (const HwExpiries *self)
{
  return self != NULL ? g_hash_table_size (self->topics) : 0;
}

HwExpiries *
hw_expiries_new (HwBus *bus, const gint64 *reconnect_until_us)
{
  HwExpiries *self = g_new (HwExpiries, 1);

  *self = (HwExpiries){ bus, g_hash_table_new_full (g_str_hash, g_str_equal, NULL, expiry_free),
                        reconnect_until_us };
  return self;
}

void
hw_expiries_free (HwExpiries *self)
{
  g_hash_table_unref (self->topics);
  g_free (self);
}

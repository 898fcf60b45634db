/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/expired.h"

#include "engine/admission.h"

/* @latest: (transfer full). */
static void
summary_add (HwExpirySummary *self, char *latest)
{
  g_free (self->latest);
  self->latest = latest;
  self->count++;
}

/* Returns: (transfer full) (nullable): the end of a line, if one is due. */
static char *
summary_take (HwExpirySummary *self, gboolean is_last, gint64 now_us)
{
  char *text;

  if (self->count == 0 || (now_us < self->next_us && !is_last))
    return NULL;
  if (self->count == 1)
    text = g_strconcat ("the expired durable bus ", self->latest, NULL);
  else
    text =
      g_strdup_printf ("%u expired durable buses, most recently %s", self->count, self->latest);
  g_free (self->latest);
  *self = (HwExpirySummary){ .next_us = now_us + G_TIME_SPAN_MINUTE };
  return text;
}

void
hw_expired_log (HwEngine *engine, gint64 now_us)
{
  g_autofree char *expired = summary_take (&engine->expired, engine->is_shut_down, now_us);
  g_autofree char *unrestored = summary_take (&engine->unrestored, engine->is_shut_down, now_us);

  if (expired != NULL)
    g_message ("deleted %s (option expire-seconds)", expired);
  if (unrestored != NULL)
    g_warning ("cannot restore the options of %s. Those that exceed a limit were lowered; create a "
               "bus before each use to avoid this",
               unrestored);
}

void
hw_expired_close (HwEngine *engine, HwBus *bus)
{
  HwLog *log = bus->log;

  /* It has been closed by hand, and only waits for its last event. */
  if (bus->is_closing)
    return;
  g_info ("closing bus \"%s\", which has been unused for too long", log->name);
  if (log->options.storage == HW_STORAGE_DURABLE)
    {
      log->expired_options = g_memdup2 (&log->options, sizeof log->options);
      summary_add (&engine->expired, g_strdup_printf ("\"%s\"", log->name));
    }
  hw_bus_close (bus);
}

void
hw_expired_note_refusal (HwEngine *engine, const char *name, const GError *error, HwInstant now)
{
  summary_add (&engine->unrestored, g_strdup_printf ("\"%s\": %s", name, error->message));
  hw_expired_log (engine, now.monotonic_us);
}

gboolean
hw_expired_choose_options (
  HwEngine *engine, const HwCaller *caller, const char *name, HwInstant now, HwBusOptions *options)
{
  const HwBusEntry *entry = g_hash_table_lookup (engine->entries, name);
  g_autofree HwBusOptions *former = NULL;
  g_autoptr (GError) error = NULL;

  if (engine->is_shut_down || (entry != NULL && entry->state == HW_BUS_ENTRY_OPEN))
    return FALSE;
  former = hw_store_dup_expired_options (engine->store, name);
  if (former == NULL)
    return FALSE;
  if (!hw_admission_lower_bus_options (engine, caller, former, &error))
    hw_expired_note_refusal (engine, name, error, now);
  if (former->storage == HW_STORAGE_MEMORY)
    hw_expired_give_up_room (engine, former);
  *options = hw_admission_complete_options (engine, NULL, former);
  return TRUE;
}

void
hw_expired_give_up_room (HwEngine *engine, HwBusOptions *options)
{
  options->keep_bytes = engine->limits.bus.keep_bytes;
  options->is_unreserved = TRUE;
  options->when_full = HW_WHEN_FULL_DROP;
}

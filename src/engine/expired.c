/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/expired.h"

#include "base/error.h"
#include "engine/admission.h"

/* @latest: (transfer full). */
static void
summary_add (HwExpirySummary *self, char *latest)
{
  g_free (self->latest);
  self->latest = latest;
  self->count++;
}

/* Returns: (transfer full) (nullable): the part of a log line that names the buses, if a line is
 * due. The summary then starts anew. */
static char *
summary_take (HwExpirySummary *self, const char *adjective, gboolean is_last, gint64 now_us)
{
  char *text;

  if (self->count == 0 || (now_us < self->next_us && !is_last))
    return NULL;
  if (self->count == 1)
    text = g_strdup_printf ("the %s durable bus %s", adjective, self->latest);
  else
    text = g_strdup_printf ("%u %s durable buses, most recently %s", self->count, adjective,
                            self->latest);
  g_free (self->latest);
  *self = (HwExpirySummary){ .next_us = now_us + G_TIME_SPAN_MINUTE };
  return text;
}

void
hw_expired_log (HwEngine *engine, gint64 now_us)
{
  g_autofree char *expired =
    summary_take (&engine->expired, "expired", engine->is_shut_down, now_us);
  g_autofree char *unrestored =
    summary_take (&engine->unrestored, "closed", engine->is_shut_down, now_us);

  if (expired != NULL)
    g_message ("deleted %s (option expire-seconds)", expired);
  if (unrestored != NULL)
    g_warning ("cannot restore the options of %s, because of the limits of its publisher; create "
               "a bus before each use to avoid this",
               unrestored);
}

void
hw_expired_close (HwEngine *engine, HwBus *bus)
{
  HwLog *log = bus->log;

  /* A client has already closed the bus, which is only waiting for its last event. */
  if (bus->is_closing)
    return;
  g_info ("closing bus \"%s\", which has been unused for too long", log->name);
  if (log->options.storage == HW_STORAGE_DURABLE)
    summary_add (&engine->expired, g_strdup_printf ("\"%s\"", log->name));
  hw_log_remember_options (log);
  hw_bus_close (bus);
}

void
hw_expired_note_return (HwEngine *engine,
                        const char *name,
                        const HwBusOptions *options,
                        HwInstant now)
{
  g_autofree HwBusOptions *former = hw_store_dup_expired_options (engine->store, name);
  g_autoptr (GString) changes = g_string_new (NULL);

  if (former == NULL)
    return;
  for (const HwField *spec = hw_bus_option_fields; spec->key != NULL; spec++)
    {
      guint64 value = hw_bus_options_get (options, spec);

      if (value == hw_bus_options_get (former, spec))
        continue;
      if (spec->words != NULL)
        g_string_append_printf (changes, ", %s is now \"%s\"", spec->key, spec->words[value]);
      else
        g_string_append_printf (changes, ", %s is now %" G_GUINT64_FORMAT, spec->key, value);
    }
  if (options->is_unreserved && !former->is_unreserved)
    g_string_append (changes, ", no room is reserved for keep-bytes");
  if (changes->len == 0)
    return;
  summary_add (&engine->unrestored, g_strdup_printf ("\"%s\":%s", name, changes->str + 1));
  hw_expired_log (engine, now.monotonic_us);
}

gboolean
hw_expired_choose_options (
  HwEngine *engine, const HwCaller *caller, const char *name, HwBusOptions *options, GError **error)
{
  const HwBusEntry *entry = g_hash_table_lookup (engine->entries, name);
  g_autofree HwBusOptions *former = NULL;
  gboolean was_queue;

  if (engine->is_shut_down)
    return FALSE;
  /* The store learns the options of a bus only when its close is complete. */
  if (entry == NULL || entry->state != HW_BUS_ENTRY_OPEN)
    former = hw_store_dup_expired_options (engine->store, name);
  else if (entry->bus->is_closing)
    former = g_memdup2 (entry->bus->log->expired_options, sizeof *former);
  if (former == NULL)
    return FALSE;
  was_queue = former->when_full == HW_WHEN_FULL_REFUSE;
  /* The limit of one option can depend on another option, so repeat until nothing changes. */
  while (!hw_admission_lower_bus_options (engine, caller, former, NULL))
    continue;
  if (was_queue &&
      (former->when_full != HW_WHEN_FULL_REFUSE || former->storage == HW_STORAGE_MEMORY))
    return HW_REFUSE (error, HW_ERROR_NOT_AUTHORIZED,
                      "queue \"%s\" was closed, and this caller may not create a queue; run: "
                      "headway create %s --queue",
                      name, name);
  if (former->storage == HW_STORAGE_MEMORY)
    former->keep_bytes = engine->limits.bus.keep_bytes;
  *options = hw_admission_complete_options (engine, NULL, former);
  return TRUE;
}

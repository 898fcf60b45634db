/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/reserves.h"

#include <string.h>

#define RECORD_OF_LOSSES   HW_RECORDS_OF_LOG "losses"
#define RECORDS_OF_RESERVE HW_RECORDS_OF_LOG "reserve/"

static guint
count_saved (const HwSavedReserve *self)
{
  return self->ids != NULL ? self->ids->len : 0;
}

static void
add_id (HwSavedReserve *self, guint64 id)
{
  if (self->ids == NULL)
    self->ids = g_array_new (FALSE, FALSE, sizeof id);
  g_array_append_val (self->ids, id);
}

void
hw_saved_reserve_clear (HwSavedReserve *self)
{
  g_clear_pointer (&self->ids, g_array_unref);
  self->start_id = 0;
}

/* Returns: (transfer full): the first line of the record of losses, with the start of the history
 * and the number of reserved events. The table of losses is correct only together with all of those
 * events, and this line lets the loader check that none is missing. */
static char *
describe_extent (const HwLog *log, guint n_reserved)
{
  return g_strdup_printf ("%" G_GUINT64_FORMAT " %u\n", hw_log_get_history_start (log), n_reserved);
}

/* --- Saving ---------------------------------------------------------------------------------- */

/* A log without a table of losses has no reserve either, and needs no records. A reserve gains
 * events only when the start of the history moves. While the start is the same, the reserve can
 * only shrink, so comparing the number of events is enough. */
gboolean
hw_saved_reserve_is_current (const HwSavedReserve *self, const HwLog *log)
{
  if (log == NULL || log->losses == NULL)
    return self->start_id == 0;
  return self->start_id == hw_log_get_history_start (log) &&
         count_saved (self) == hw_reserve_get_stats (log->reserve).length;
}

/* @text: (transfer full) (nullable): NULL deletes the record. The id is padded with zeros, so that
 * the records are loaded in the order of their ids. */
static void
put_event (const HwLogRecords *to, guint64 id, char *text)
{
  hw_records_put (to->records, text, RECORDS_OF_RESERVE "%016" G_GUINT64_FORMAT, to->number, id);
}

/* Events enter a reserve in the order of their ids, so the new ones follow the last saved id.
 * @reserve: (nullable). */
static void
save_new (HwSavedReserve *self, const HwLogRecords *to, const HwReserve *reserve)
{
  guint n = count_saved (self);
  guint64 id = n > 0 ? g_array_index (self->ids, guint64, n - 1) : 0;

  for (const HwEvent *event; (event = hw_reserve_next (reserve, id + 1)) != NULL; id = event->id)
    {
      put_event (to, event->id, hw_event_to_record (event, event->id));
      add_id (self, event->id);
    }
}

/* Deletes the records of the events that have left @reserve, (nullable), and removes their ids from
 * @self. Precondition: save_new() has run, so the difference in length is the number of those
 * events. The loop stops at the last of them, and moves the kept ids to the front as it goes. */
static void
delete_dropped (HwSavedReserve *self, const HwLogRecords *to, const HwReserve *reserve)
{
  guint n_dropped = count_saved (self) - hw_reserve_get_stats (reserve).length;
  guint n_kept = 0;

  if (n_dropped == 0)
    return;
  for (guint i = 0; i - n_kept < n_dropped; i++)
    {
      guint64 id = g_array_index (self->ids, guint64, i);

      if (hw_reserve_lookup (reserve, id) != NULL)
        g_array_index (self->ids, guint64, n_kept++) = id;
      else
        put_event (to, id, NULL);
    }
  g_array_remove_range (self->ids, n_kept, n_dropped);
}

void
hw_saved_reserve_update (HwSavedReserve *self, const HwLogRecords *to, const HwLog *log)
{
  const HwReserve *reserve = log != NULL ? log->reserve : NULL;
  g_autofree char *extent = NULL;
  g_autofree char *losses = NULL;

  save_new (self, to, reserve);
  delete_dropped (self, to, reserve);
  if (log == NULL || log->losses == NULL)
    {
      hw_records_put (to->records, NULL, RECORD_OF_LOSSES, to->number);
      hw_saved_reserve_clear (self);
      return;
    }
  extent = describe_extent (log, count_saved (self));
  losses = hw_losses_to_text (log->losses);
  hw_records_put (to->records, g_strconcat (extent, losses, NULL), RECORD_OF_LOSSES, to->number);
  self->start_id = hw_log_get_history_start (log);
}

/* --- Loading --------------------------------------------------------------------------------- */

/* Notes the ids of all saved events in @self, including damaged events, so that an update can
 * delete their records. Returns: (transfer full): the events that are intact. */
static GPtrArray *
load_events (HwSavedReserve *self, const HwLogRecords *from, const HwLog *log)
{
  g_autofree char *prefix = g_strdup_printf (RECORDS_OF_RESERVE, from->number);
  GPtrArray *events = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_event_unref);

  for (HwRecordIter at = { from->records, prefix }; hw_record_iter_next (&at);)
    {
      g_autoptr (HwEvent) event = hw_event_from_record (at.text, log->system->table);
      guint64 id = g_ascii_strtoull (at.name, NULL, 10);

      add_id (self, id);
      if (event != NULL && event->id == id)
        g_ptr_array_add (events, g_steal_pointer (&event));
    }
  return events;
}

gboolean
hw_saved_reserve_load (HwSavedReserve *self, const HwLogRecords *from, HwLog *log)
{
  g_autofree char *name = g_strdup_printf (RECORD_OF_LOSSES, from->number);
  const char *text = g_tree_lookup (from->records, name);
  g_autoptr (GPtrArray) events = load_events (self, from, log);
  g_autofree char *extent = describe_extent (log, events->len);
  HwLosses *losses = NULL;

  if (text == NULL && count_saved (self) == 0)
    return TRUE;
  self->start_id = hw_log_get_history_start (log);
  if (text != NULL && g_str_has_prefix (text, extent))
    losses = hw_losses_from_text (text + strlen (extent), self->start_id - 1);
  if (losses != NULL)
    hw_log_restore_reserve (log, losses, events);
  return losses != NULL;
}

/* --- Trimming -------------------------------------------------------------------------------- */

/* Offers each usable event of @row to the reserve, and records the ids between usable events as
 * lost. @next_id: (inout): the first id that has been neither reserved nor recorded as lost. */
static void
offer_row (HwLog *log, const HwRow *row, guint64 *next_id)
{
  const HwEventFacts *facts = (const HwEventFacts *) row->facts->str;
  const char *line = row->lines->str, *end;
  HwEventNames names = { 0 };

  for (gsize i = 0; i < row->facts->len / sizeof *facts && (end = strchr (line, '\n')) != NULL;
       i++, line = end + 1)
    {
      guint64 id = hw_row_get_first_id (row) + i;

      if (id < *next_id ||
          !hw_log_retire_saved (log, id, line, (gsize) (end - line), &facts[i], &names))
        continue;
      if (id > *next_id)
        hw_log_lose_any (log, id - 1);
      *next_id = id + 1;
    }
}

/* An id has no usable event if the event has expired, its row is damaged, or a restore has skipped
 * the id. Its topic is then unknown, so the table of losses records that any topic may have lost an
 * event up to that id. */
void
hw_reserves_offer_rows (HwLog *log, const GArray *rows, guint64 first_id)
{
  guint64 next_id = log->first_id;

  if (first_id <= next_id)
    return;
  hw_log_trim (log, first_id);
  for (guint i = 0; i < rows->len; i++)
    offer_row (log, &g_array_index (rows, HwRow, i), &next_id);
  if (next_id < first_id)
    hw_log_lose_any (log, first_id - 1);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/move.h"

#include "base/clock.h"
#include "engine/bus.h"

static gboolean
goes_to (const HwMove *self, HwStorage storage)
{
  return self->options.storage == storage && self->log->options.storage != storage;
}

static void
begin (HwMove *self, HwDurable *durable)
{
  guint64 last_id = self->log->last_id;

  self->step = HW_MOVE_COPYING;
  self->next_id = last_id + 1;
  if (goes_to (self, HW_STORAGE_MEMORY))
    {
      self->ring_id = self->next_id - MIN (last_id, self->options.ring_size);
      self->reader.reads_held = self->log->hold_id < G_MAXUINT64;
      self->next_id = MIN (self->ring_id, self->log->hold_id);
    }
  if (goes_to (self, HW_STORAGE_DURABLE))
    {
      self->next_id = 1;
      hw_durable_add (durable, self->log, 0);
    }
}

static void
copy_to_memory (HwMove *self)
{
  HwEvent *event;

  while ((event = hw_log_reader_next (&self->reader, &self->next_id)) != NULL)
    {
      if (self->log->bus != NULL && hw_bus_needs_event (self->log->bus, event->id))
        g_queue_push_tail (&self->held, hw_event_ref (event));
      if (event->id < MAX (self->ring_id, self->log->first_id))
        continue;
      g_queue_push_tail (&self->tail, hw_event_ref (event));
      self->tail_bytes += hw_event_get_size (event);
      while (self->tail_bytes > self->options.ring_max_bytes && self->tail.length > 1)
        {
          g_autoptr (HwEvent) oldest = g_queue_pop_head (&self->tail);

          self->tail_bytes -= hw_event_get_size (oldest);
        }
    }
}

/* Returns: whether @transaction completes the copy. */
static gboolean
copy_to_disk (HwMove *self, HwDurable *durable, HwTransaction *transaction)
{
  HwLogRecords records;
  const HwEvent *event;
  HwPart *part;

  if (hw_log_reader_is_waiting (&self->reader))
    return FALSE;
  part = hw_durable_get_part (durable, self->log, transaction);
  records = (HwLogRecords){ transaction->records, part->head.number };
  if (!hw_rows_copy (part->rows, &part->head, &self->reader, &self->next_id,
                     hw_transaction_get_room (transaction)) ||
      (self->log->bus != NULL &&
       !hw_bus_save_records (self->log->bus, hw_log_records_put_attached, &records)))
    return FALSE;
  for (guint64 id = 0; (event = hw_log_next_held (self->log, id)) != NULL; id = event->id + 1)
    hw_rows_add_held (part->held_rows, part->head.number, event);
  hw_log_records_put_all (&records, self->log);
  return TRUE;
}

void
hw_move_fill (HwMove *self, HwDurable *durable, HwTransaction *transaction, guint64 mark)
{
  HwLog *log = self->log;
  guint64 number = 0;

  if (self->step == HW_MOVE_QUEUED)
    begin (self, durable);
  if (self->step != HW_MOVE_COPYING)
    return;
  if (goes_to (self, HW_STORAGE_DURABLE))
    {
      /* Its rows cannot be refused one by one, so the move fails if they do not fit. */
      transaction->may_exceed = FALSE;
      if (!copy_to_disk (self, durable, transaction))
        return;
    }
  if (goes_to (self, HW_STORAGE_MEMORY))
    copy_to_memory (self);
  /* After the switch the events would be gone, so a move that has skipped some is aborted. */
  if (self->next_id <= log->last_id || !hw_log_reader_check (&self->reader, NULL))
    return;
  self->step = HW_MOVE_SWITCHING;
  /* A commit that is reported as failed can still reach the disk. So a bus that moves into memory
   * claims its events until the transaction after the switch. */
  if (self->options.storage != HW_STORAGE_CLUSTER)
    number = hw_durable_get_number (durable, log);
  /* Only a bus in memory has reserved ids. */
  mark = self->options.storage == HW_STORAGE_MEMORY ? MAX (mark, log->last_id) : log->last_id;
  hw_records_put_bus (transaction->records, log, &self->options, number, mark);
  if (goes_to (self, HW_STORAGE_CLUSTER) || log->options.storage == HW_STORAGE_CLUSTER)
    hw_records_put_snapshot (transaction->records, log, self->options.storage);
}

void
hw_move_switch (HwMove *self)
{
  g_autoptr (GPtrArray) events = g_ptr_array_new ();
  HwLog *log = self->log;

  if (goes_to (self, HW_STORAGE_MEMORY))
    {
      for (GList *at = self->tail.head; at != NULL; at = at->next)
        g_ptr_array_add (events, at->data);
      hw_log_fill (log, events);
      for (GList *at = self->held.head; at != NULL; at = at->next)
        if (hw_log_lookup (log, ((HwEvent *) at->data)->id) == NULL)
          hw_log_hold (log, at->data);
      hw_log_set_unstored (log);
    }
  if (self->options.storage != HW_STORAGE_MEMORY)
    log->granted_id = HW_ID_MAX;
  log->options = self->options;
  hw_log_expire (log, hw_clock_now ());
  self->step = HW_MOVE_SWITCHED;
}

void
hw_move_end (HwMove *self, HwDurable *durable, const GError *error)
{
  if (self->log->options.storage != HW_STORAGE_DURABLE)
    hw_durable_remove (durable, self->log);
  hw_log_reader_clear (&self->reader);
  g_queue_clear_full (&self->tail, (GDestroyNotify) hw_event_unref);
  g_queue_clear_full (&self->held, (GDestroyNotify) hw_event_unref);
  self->done (error, self->user_data);
  hw_log_unref (self->log);
  g_free (self);
}

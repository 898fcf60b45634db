/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/move.h"

#include "base/clock.h"
#include "engine/bus.h"

/* Held events that one transaction writes, or that are freed after one. */
#define SLICE_EVENTS 2048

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
      self->reader.reads_held = self->log->jobs.hold_id < G_MAXUINT64;
      self->next_id = MIN (self->ring_id, self->log->jobs.hold_id);
      self->held = hw_id_tree_new ((GDestroyNotify) hw_event_unref);
    }
  if (goes_to (self, HW_STORAGE_DURABLE))
    {
      self->next_id = 1;
      hw_durable_add (durable, self->log, 0);
    }
}

/* Takes @event, (transfer full), which the ring will not have. */
static void
hold_if_needed (HwMove *self, HwEvent *event)
{
  if (self->log->bus == NULL || !hw_bus_needs_event (self->log->bus, event->id))
    {
      hw_event_unref (event);
      return;
    }
  g_tree_insert (self->held, &event->id, event);
  self->held_bytes += hw_event_get_size (event);
}

static void
shorten_tail (HwMove *self)
{
  HwEvent *oldest = g_queue_pop_head (&self->tail);

  self->tail_bytes -= hw_event_get_size (oldest);
  hold_if_needed (self, oldest);
}

static void
copy_to_memory (HwMove *self)
{
  HwEvent *event;

  while ((event = hw_log_reader_next (&self->reader, &self->next_id)) != NULL)
    {
      if (event->id < MAX (self->ring_id, self->log->first_id))
        {
          hold_if_needed (self, hw_event_ref (event));
          continue;
        }
      g_queue_push_tail (&self->tail, hw_event_ref (event));
      self->tail_bytes += hw_event_get_size (event);
      while (self->tail_bytes > self->options.ring_max_bytes && self->tail.length > 1)
        shorten_tail (self);
    }
}

/* Returns: whether none is left. */
static gboolean
copy_held (HwMove *self, HwPart *part, gsize max_bytes)
{
  const HwEvent *event;
  gsize bytes = 0;

  while ((event = hw_log_next_held (self->log, self->held_id + 1)) != NULL &&
         part->held_rows->len < SLICE_EVENTS && bytes < max_bytes)
    {
      hw_rows_add_held (part->held_rows, part->head.number, event);
      bytes += hw_event_get_size (event);
      self->held_id = event->id;
    }
  return event == NULL;
}

/* Workers go on meanwhile, so the records of the groups come last. Returns: whether @transaction
 * completes the copy. */
static gboolean
copy_to_disk (HwMove *self, HwDurable *durable, HwTransaction *transaction)
{
  gsize max_bytes = hw_transaction_get_room (transaction);
  HwLogRecords records;
  HwPart *part;

  if (hw_log_reader_is_waiting (&self->reader))
    return FALSE;
  part = hw_durable_get_part (durable, self->log, transaction);
  records = (HwLogRecords){ transaction->records, part->head.number };
  return hw_rows_copy (part->rows, &part->head, &self->reader, &self->next_id, max_bytes) &&
         copy_held (self, part, max_bytes) &&
         hw_log_records_put_slice (&records, self->log, &self->cursor) &&
         (self->log->bus == NULL ||
          hw_bus_save_records (self->log->bus, hw_log_records_put_attached, &records));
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

static void
fill_memory (HwMove *self)
{
  g_autoptr (GPtrArray) events = g_ptr_array_new ();
  HwLog *log = self->log;

  for (GList *at = self->tail.head; at != NULL; at = at->next)
    g_ptr_array_add (events, at->data);
  /* The old limits of the ring may be lower. */
  hw_log_fill (log, events, &self->options);
  while (self->tail.length > log->ring.length)
    shorten_tail (self);
  hw_log_hold_all (log, g_steal_pointer (&self->held), self->held_bytes);
  hw_log_set_unstored (log);
}

/* The disk has these events now. */
static void
release_held (HwMove *self)
{
  const HwEvent *event = NULL;

  for (guint i = 0; i < SLICE_EVENTS && (event = hw_log_next_held (self->log, 1)) != NULL; i++)
    hw_log_release (self->log, (HwIdRange){ 1, event->id });
  if (event == NULL)
    self->held_id = 0;
}

void
hw_move_switch (HwMove *self)
{
  HwLog *log = self->log;

  if (goes_to (self, HW_STORAGE_MEMORY))
    fill_memory (self);
  if (self->held_id > 0)
    release_held (self);
  hw_log_switch_storage (log, &self->options, hw_clock_now ());
  self->step = self->held_id > 0 ? HW_MOVE_RELEASING : HW_MOVE_SWITCHED;
}

void
hw_move_end (HwMove *self, HwDurable *durable, const GError *error)
{
  if (self->log->options.storage != HW_STORAGE_DURABLE)
    hw_durable_remove (durable, self->log);
  hw_log_reader_clear (&self->reader);
  g_queue_clear_full (&self->tail, (GDestroyNotify) hw_event_unref);
  g_clear_pointer (&self->held, g_tree_unref);
  self->done (error, self->user_data);
  hw_log_unref (self->log);
  g_free (self);
}

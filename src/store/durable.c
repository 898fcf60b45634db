/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/durable.h"

/* Bytes beside its envelope that an event takes in the file if it has a row of its own. */
#define ROW_OVERHEAD 96

/* A log on the disk. */
typedef struct
{
  HwLog *log;           /* owned, nullable: the rows are being deleted */
  HwHead head;          /* as on the disk */
  HwLogRecords changes; /* for the keys that the log forgets */
  HwPart *part;         /* borrowed, nullable: of the transaction that is under way */
  guint64 swept_id;     /* no row ends before this id, unless `must_sweep` is set */
  gboolean must_sweep;
  gboolean is_retired;
} Stored;

/* --- Logs ------------------------------------------------------------------------------------ */

static void
release_log (Stored *self)
{
  if (self->log != NULL)
    hw_keys_watch (self->log->keys, NULL, NULL);
  g_clear_pointer (&self->log, hw_log_unref);
}

static void
stored_free (gpointer self)
{
  release_log (self);
  g_free (self);
}

static Stored *
ensure_stored (HwDurable *self, guint64 number)
{
  Stored *stored;

  for (guint i = 0; i < self->logs->len; i++)
    if (((Stored *) g_ptr_array_index (self->logs, i))->head.number == number)
      return g_ptr_array_index (self->logs, i);
  stored = g_new (Stored, 1);
  /* A sweep brings the head to the disk, and ends what the last run has left undone. */
  *stored =
    (Stored){ .head.number = number, .changes = { self->changes, number }, .must_sweep = TRUE };
  self->last_number = MAX (self->last_number, number);
  g_ptr_array_add (self->logs, stored);
  return stored;
}

void
hw_durable_init (HwDurable *self, HwRecords *records, HwRecords *changes)
{
  guint64 number;

  self->changes = changes;
  self->logs = g_ptr_array_new_with_free_func (stored_free);
  self->open = g_hash_table_new (NULL, NULL);
  hw_turns_init (&self->turns);
  for (HwRecordIter at = { records, "head/" }; hw_record_iter_next (&at);)
    if (g_ascii_string_to_unsigned (at.name, 10, 1, G_MAXINT64, &number, NULL))
      ensure_stored (self, number)->head = hw_head_load (records, number);
}

void
hw_durable_clear (HwDurable *self)
{
  hw_turns_put_back (&self->turns, &self->writing);
  hw_turns_clear (&self->turns);
  g_clear_pointer (&self->open, g_hash_table_unref);
  g_clear_pointer (&self->logs, g_ptr_array_unref);
}

/* A bus that is moving to the disk still has its old storage. */
static void
tell_log (const Stored *self, HwStoreState state)
{
  if (self->log == NULL || self->log->options.storage != HW_STORAGE_DURABLE)
    return;
  hw_log_set_first (self->log, self->head.first_id);
  self->log->stored_bytes = hw_head_get_bytes (&self->head);
  self->log->stored_us = self->head.first_us;
  self->log->store_state = state;
}

guint64
hw_durable_add (HwDurable *self, HwLog *log, guint64 number)
{
  Stored *stored = ensure_stored (self, number > 0 ? number : self->last_number + 1);

  stored->log = hw_log_ref (log);
  stored->head.last_id = log->last_id;
  if (stored->head.first_id == 0)
    hw_head_empty (&stored->head);
  g_hash_table_insert (self->open, log, stored);
  hw_keys_watch (log->keys, hw_log_records_put_key, &stored->changes);
  tell_log (stored, HW_STORE_OK);
  return stored->head.number;
}

guint64
hw_durable_get_number (HwDurable *self, HwLog *log)
{
  const Stored *stored = g_hash_table_lookup (self->open, log);

  return stored != NULL ? stored->head.number : 0;
}

void
hw_durable_remove (HwDurable *self, HwLog *log)
{
  Stored *stored = g_hash_table_lookup (self->open, log);

  if (g_hash_table_remove (self->open, log))
    release_log (stored);
}

void
hw_durable_retire (HwDurable *self, HwLog *log)
{
  Stored *stored = g_hash_table_lookup (self->open, log);

  if (stored != NULL && hw_head_get_bytes (&stored->head) > 0)
    stored->is_retired = TRUE;
  else
    hw_durable_remove (self, log);
}

void
hw_durable_keep_unclaimed (HwDurable *self)
{
  for (guint i = self->logs->len; i-- > 0;)
    if (((Stored *) g_ptr_array_index (self->logs, i))->log == NULL)
      g_ptr_array_remove_index_fast (self->logs, i);
}

/* --- Retention ------------------------------------------------------------------------------- */

/* Returns: the part of a transaction that adds no events. */
static HwPart
plan (const Stored *self)
{
  HwPart part = { .head = self->head,
                  .must_sweep = self->must_sweep,
                  .keep_bytes = G_MAXUINT64,
                  .hold_id = G_MAXUINT64 };

  if (self->log == NULL)
    {
      hw_head_empty (&part.head);
      part.is_deleted = part.must_sweep = TRUE;
    }
  else if (self->log->options.storage == HW_STORAGE_DURABLE)
    {
      part.keep_bytes = self->log->options.keep_bytes;
      part.expired_us = self->log->expired_us;
      part.hold_id = self->is_retired ? G_MAXUINT64 : self->log->hold_id;
    }
  part.must_sweep |= MIN (part.head.first_id, part.hold_id) > self->swept_id;
  return part;
}

gboolean
hw_durable_is_sweeping (HwDurable *self, gboolean counts_retired)
{
  for (guint i = 0; i < self->logs->len; i++)
    {
      const Stored *stored = g_ptr_array_index (self->logs, i);

      if (stored->must_sweep || stored->log == NULL || (counts_retired && stored->is_retired))
        return TRUE;
    }
  return FALSE;
}

static HwPart *
ensure_part (Stored *self, HwTransaction *transaction)
{
  if (self->part == NULL)
    self->part = hw_transaction_add_part (transaction, plan (self));
  return self->part;
}

/* Returns: the sum of keep-bytes. */
static guint64
add_retention (HwDurable *self, HwTransaction *transaction)
{
  guint64 promised = 0;

  for (guint i = 0; i < self->logs->len; i++)
    {
      Stored *stored = g_ptr_array_index (self->logs, i);
      HwPart part;

      if (stored->is_retired && stored->log != NULL && stored->log->bus == NULL)
        hw_durable_remove (self, stored->log);
      part = plan (stored);
      if (part.must_sweep || hw_part_must_trim (&part))
        ensure_part (stored, transaction);
      if (part.keep_bytes < G_MAXUINT64 && !stored->is_retired)
        promised += part.keep_bytes;
    }
  return promised;
}

/* Small rows take more of the file than their envelopes. So the file can fill up before the buses
 * have reached keep-bytes. Then the bus that takes most beyond keep-bytes keeps a little less. */
static void
make_room (HwDurable *self, HwTransaction *transaction)
{
  Stored *fullest = NULL;
  /* A row takes at most twice its size in the file. So a bus whose rows reach only half of
   * keep-bytes cannot exceed it, and is spared. */
  double most = 0.5;

  for (guint i = 0; i < self->logs->len; i++)
    {
      Stored *stored = g_ptr_array_index (self->logs, i);
      guint64 bytes = hw_head_get_bytes (&stored->head);
      guint64 overhead = (stored->head.last_id + 1 - stored->head.first_id) * ROW_OVERHEAD;
      double share = (double) (bytes + MIN (overhead, bytes)) / (double) plan (stored).keep_bytes;

      /* The late readers of a closed bus give way first. */
      if (stored->is_retired && stored->log != NULL)
        {
          hw_durable_remove (self, stored->log);
          ensure_part (stored, transaction);
          return;
        }
      /* Trimming frees nothing while earlier rows are still held. */
      if (share <= most || plan (stored).hold_id < stored->head.first_id)
        continue;
      most = share;
      fullest = stored;
    }
  if (fullest != NULL)
    ensure_part (fullest, transaction)->keep_bytes = hw_head_get_bytes (&fullest->head) / 64 * 63;
}

/* --- Transactions ---------------------------------------------------------------------------- */

HwPart *
hw_durable_get_part (HwDurable *self, HwLog *log, HwTransaction *transaction)
{
  return ensure_part (g_hash_table_lookup (self->open, log), transaction);
}

static void
add_batches (HwDurable *self, HwTransaction *transaction)
{
  gssize room = (gssize) hw_transaction_get_room (transaction);
  HwTurnsEntry *entry;

  while (room > 0 && (entry = hw_turns_pop (&self->turns)) != NULL)
    {
      HwPart *part = hw_durable_get_part (self, entry->log, transaction);

      hw_rows_add_batch (part->rows, &part->head, transaction->records, entry->batch);
      part->must_sweep |= entry->batch->is_seed;
      room -= (gssize) entry->batch->weight;
      g_queue_push_tail_link (&self->writing, &entry->link);
    }
}

void
hw_durable_fill (HwDurable *self, HwTransaction *transaction, guint64 max_bytes)
{
  guint64 promised = add_retention (self, transaction);

  /* All keep-bytes fit into three quarters of the file, even if the setting was lowered. */
  transaction->max_bytes = MAX (max_bytes, promised / 3 * 4);
  if (self->used_bytes > transaction->max_bytes / 5 * 4)
    {
      if (transaction->parts->len == 0)
        make_room (self, transaction);
      /* The deletions go alone, because events that do not fit would fail them too. */
      if (transaction->parts->len > 0)
        return;
    }
  add_batches (self, transaction);
}

GQueue
hw_durable_settle (HwDurable *self, const HwTransaction *transaction, HwStoreState state)
{
  GQueue written;

  for (guint i = self->logs->len; i-- > 0;)
    {
      Stored *stored = g_ptr_array_index (self->logs, i);
      const HwPart *part = state == HW_STORE_OK ? stored->part : NULL;

      stored->part = NULL;
      if (part != NULL)
        {
          stored->head = part->head;
          stored->must_sweep = part->must_sweep;
          stored->swept_id = MIN (part->head.first_id, part->hold_id);
        }
      tell_log (stored, state);
      if (part != NULL && part->is_deleted && !part->must_sweep)
        g_ptr_array_remove_index_fast (self->logs, i);
    }
  if (state == HW_STORE_OK)
    self->used_bytes = transaction->used_bytes;
  else
    hw_turns_put_back (&self->turns, &self->writing);
  written = self->writing;
  g_queue_init (&self->writing);
  return written;
}

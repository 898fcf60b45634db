/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/reads.h"

typedef struct
{
  GQueue waiting; /* HwRead (borrowed); never empty */
  GList link;
} BusReads;

static void
read_free (gpointer data)
{
  HwRead *self = data;

  hw_log_unref (self->log);
  g_clear_pointer (&self->keys, g_bytes_unref);
  g_array_unref (self->rows);
  g_free (self);
}

void
hw_reads_clear (HwReads *self)
{
  hw_row_cache_clear (&self->parsed);
  g_clear_pointer (&self->by_log, g_hash_table_unref);
  g_clear_pointer (&self->by_id, g_hash_table_unref);
  g_clear_pointer (&self->current, read_free);
  g_queue_init (&self->buses);
  g_queue_init (&self->failed);
}

static void
enqueue (HwReads *self, HwRead *read)
{
  BusReads *bus = g_hash_table_lookup (self->by_log, read->log);

  if (bus == NULL)
    {
      bus = g_new0 (BusReads, 1);
      bus->link.data = bus;
      g_hash_table_insert (self->by_log, read->log, bus);
      g_queue_push_tail_link (&self->buses, &bus->link);
    }
  read->is_postponed = FALSE;
  g_queue_push_tail_link (&bus->waiting, &read->link);
}

static void
dequeue (HwReads *self, HwRead *read)
{
  BusReads *bus = g_hash_table_lookup (self->by_log, read->log);

  g_queue_unlink (&bus->waiting, &read->link);
  if (bus->waiting.length > 0)
    return;
  g_queue_unlink (&self->buses, &bus->link);
  g_hash_table_remove (self->by_log, read->log);
}

static void
drop_unwanted_rows (HwReads *self)
{
  if (self->current == NULL && !hw_reads_has_any (self))
    hw_row_cache_clear (&self->parsed);
}

guint
hw_reads_add (HwReads *self, const HwRead *read)
{
  HwRead *copy = g_memdup2 (read, sizeof *read);

  if (self->by_id == NULL)
    {
      self->by_id = g_hash_table_new_full (NULL, NULL, NULL, read_free);
      self->by_log = g_hash_table_new_full (NULL, NULL, NULL, g_free);
    }
  self->last_id = self->last_id % G_MAXINT + 1;
  copy->id = self->last_id;
  copy->last_id = hw_log_ref (read->log)->last_id;
  copy->first_id = read->log->first_id;
  copy->rows = hw_rows_new ();
  if (read->keys != NULL)
    g_bytes_ref (read->keys);
  copy->link.data = copy;
  g_hash_table_insert (self->by_id, GUINT_TO_POINTER (copy->id), copy);
  enqueue (self, copy);
  return copy->id;
}

void
hw_reads_cancel (HwReads *self, guint id)
{
  HwRead *read =
    self->by_id != NULL ? g_hash_table_lookup (self->by_id, GUINT_TO_POINTER (id)) : NULL;

  if (self->current != NULL && self->current->id == id)
    {
      self->current->done = NULL;
      self->current->search_done = NULL;
    }
  if (read == NULL)
    return;
  if (read->is_postponed)
    g_queue_unlink (&self->failed, &read->link);
  else
    dequeue (self, read);
  drop_unwanted_rows (self);
  g_hash_table_remove (self->by_id, GUINT_TO_POINTER (id));
}

gboolean
hw_reads_has (const HwReads *self, const HwLog *log)
{
  return hw_reads_has_any (self) && g_hash_table_contains (self->by_log, log);
}

gboolean
hw_reads_begin (HwReads *self)
{
  BusReads *bus;

  if (self->current != NULL || !hw_reads_has_any (self))
    return FALSE;
  bus = g_queue_pop_head_link (&self->buses)->data;
  g_queue_push_tail_link (&self->buses, &bus->link);
  self->current = g_queue_peek_head (&bus->waiting);
  dequeue (self, self->current);
  g_hash_table_steal (self->by_id, GUINT_TO_POINTER (self->current->id));
  /* A publish waits for the read under way. */
  if (hw_reads_has_any (self) && self->current->failed_us == 0)
    self->current->max_bytes /= 2;
  return TRUE;
}

void
hw_reads_postpone (HwReads *self)
{
  HwRead *read = g_steal_pointer (&self->current);

  drop_unwanted_rows (self);
  if (hw_read_is_cancelled (read))
    {
      read_free (read);
      return;
    }
  read->is_postponed = TRUE;
  g_hash_table_insert (self->by_id, GUINT_TO_POINTER (read->id), read);
  g_queue_push_tail_link (&self->failed, &read->link);
}

void
hw_reads_retry (HwReads *self)
{
  while (self->failed.length > 0)
    enqueue (self, g_queue_pop_head_link (&self->failed)->data);
}

static void
warn_of_damage (const HwRead *read, const GPtrArray *events)
{
  guint64 last_id =
    events->len > 0 ? ((HwEvent *) g_ptr_array_index (events, 0))->id - 1 : read->last_id;

  hw_log_report_hole (read->log, read->after, last_id);
}

void
hw_reads_finish (HwReads *self)
{
  HwRead *read = g_steal_pointer (&self->current);

  if (!hw_read_is_cancelled (read))
    {
      g_autoptr (GPtrArray) events =
        hw_row_cache_load (&self->parsed, read->log, read->rows, hw_reads_has (self, read->log));

      if (read->searched_id == 0)
        warn_of_damage (read, events);
      if (read->search_done != NULL)
        read->search_done (events, read->searched_id, read->user_data);
      else
        read->done (events, read->user_data);
    }
  drop_unwanted_rows (self);
  read_free (read);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/reads.h"

/* After a restore, ids go on from the time in microseconds. */
#define JUMP_ID_MIN G_GUINT64_CONSTANT (1000000000000000)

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
  g_queue_clear_full (&self->waiting, read_free);
  g_queue_clear_full (&self->failed, read_free);
  g_clear_pointer (&self->current, read_free);
}

guint
hw_reads_add (HwReads *self, const HwRead *read)
{
  HwRead *copy = g_memdup2 (read, sizeof *read);

  self->last_id = self->last_id % G_MAXINT + 1;
  copy->id = self->last_id;
  copy->last_id = hw_log_ref (read->log)->last_id;
  copy->first_id = read->log->first_id;
  copy->rows = hw_rows_new ();
  if (read->keys != NULL)
    g_bytes_ref (read->keys);
  g_queue_push_tail (&self->waiting, copy);
  return copy->id;
}

static void
remove_read (GQueue *reads, guint id)
{
  for (GList *at = reads->head; at != NULL; at = at->next)
    if (((HwRead *) at->data)->id == id)
      {
        read_free (at->data);
        g_queue_delete_link (reads, at);
        return;
      }
}

void
hw_reads_cancel (HwReads *self, guint id)
{
  if (self->current != NULL && self->current->id == id)
    {
      self->current->done = NULL;
      self->current->search_done = NULL;
    }
  remove_read (&self->waiting, id);
  remove_read (&self->failed, id);
}

gboolean
hw_reads_has (const HwReads *self, guint64 number)
{
  for (GList *at = self->waiting.head; at != NULL; at = at->next)
    if (((HwRead *) at->data)->number == number)
      return TRUE;
  return FALSE;
}

gboolean
hw_reads_begin (HwReads *self)
{
  if (self->current != NULL)
    return FALSE;
  self->current = g_queue_pop_head (&self->waiting);
  if (self->current == NULL)
    return FALSE;
  /* A publish waits for the read under way (decision 119). */
  if (self->waiting.length > 0 && self->current->failed_us == 0)
    self->current->max_bytes /= 2;
  return TRUE;
}

void
hw_reads_postpone (HwReads *self)
{
  HwRead *read = g_steal_pointer (&self->current);

  if (!hw_read_is_cancelled (read))
    g_queue_push_tail (&self->failed, read);
  else
    read_free (read);
}

void
hw_reads_retry (HwReads *self)
{
  while (self->failed.length > 0)
    g_queue_push_tail_link (&self->waiting, g_queue_pop_head_link (&self->failed));
}

/* The journal names damage once, however many readers meet it. A new epoch leaves a hole too. */
static void
warn_of_damage (const HwRead *read, const GPtrArray *events)
{
  HwLog *log = read->log;
  guint64 first_id = MAX (MAX (read->after, log->damaged_id) + 1, log->first_id);
  guint64 last_id =
    events->len > 0 ? ((HwEvent *) g_ptr_array_index (events, 0))->id - 1 : read->last_id;

  if (log->first_id == 0 || first_id > last_id || last_id == log->start_id)
    return;
  /* The start of an earlier epoch is not recorded, so any hole that ends at such an id may be one.
   */
  if (last_id < log->start_id && last_id >= JUMP_ID_MIN)
    return;
  log->damaged_id = last_id;
  g_warning ("stored events %" G_GUINT64_FORMAT " to %" G_GUINT64_FORMAT
             " of bus \"%s\" are damaged",
             first_id, last_id, log->name);
}

void
hw_reads_finish (HwReads *self)
{
  HwRead *read = g_steal_pointer (&self->current);

  if (!hw_read_is_cancelled (read))
    {
      g_autoptr (GPtrArray) events = hw_rows_load (read->rows, read->log->system->table);

      if (read->searched_id == 0)
        warn_of_damage (read, events);
      if (read->search_done != NULL)
        read->search_done (events, read->searched_id, read->user_data);
      else
        read->done (events, read->user_data);
    }
  read_free (read);
}

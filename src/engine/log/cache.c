/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/log/cache.h"

/* The limit on the weight of all cached events is CACHES_MAX, or memory-max-bytes divided by
 * MEMORY_DIVISOR if that is less. Before a read is cached, the excess is dropped from the caches
 * whose last read is the oldest. The caches can therefore exceed the limit by one read. */
#define CACHES_MAX     ((gsize) 16 * 1024 * 1024)
#define MEMORY_DIVISOR 16

/* See hw_log_cache_get_descending(). */
#define STRIDE_MIN 16

static void
drop_oldest (HwLogCache *self)
{
  g_autoptr (HwEvent) event = g_queue_pop_head (&self->order);

  g_hash_table_remove (self->events, &event->id);
  if (self->order.length == 0)
    g_queue_unlink (&self->reader.log->pieces->caches, &self->link);
  self->reader.log->pieces->cached -= hw_event_get_weight (event);
}

static void
add (HwLogCache *self, HwEvent *event)
{
  if (self->events == NULL)
    self->events = g_hash_table_new (g_int64_hash, g_int64_equal);
  if (g_hash_table_contains (self->events, &event->id))
    return;
  g_hash_table_insert (self->events, &event->id, event);
  g_queue_push_tail (&self->order, hw_event_ref (event));
  self->reader.log->pieces->cached += hw_event_get_weight (event);
}

/* Caches @first and the events that follow it in the reader's piece, until the events that belong
 * to the same queue as @first have filled that queue's part, which is a quarter of the limit
 * divided by the number of queues. The events of other queues in between are cached too, because
 * those queues will ask for them in the same round. */
static void
keep (HwLogCache *self, HwEvent *first)
{
  const GPtrArray *piece = self->reader.piece;
  HwPieces *pieces = self->reader.log->pieces;
  const HwLimits *limits = self->reader.log->usage.budget->limits;
  gsize max =
    MIN (CACHES_MAX, limits != NULL ? limits->memory_max_bytes / MEMORY_DIVISOR : G_MAXSIZE);
  gssize room = (gssize) (max / 4 / MAX (self->n_queues, 1));

  while (pieces->cached > max)
    drop_oldest (g_queue_peek_head (&pieces->caches));
  if (self->order.length > 0)
    g_queue_unlink (&pieces->caches, &self->link);
  self->link.data = self;
  g_queue_push_tail_link (&pieces->caches, &self->link);
  add (self, first);
  for (guint i = 0; piece != NULL && i < piece->len && room > 0; i++)
    {
      HwEvent *event = g_ptr_array_index (piece, i);

      if (event->id <= first->id)
        continue;
      add (self, event);
      if (self->is_by_topic ? g_str_equal (hw_event_get_topic (event), hw_event_get_topic (first))
                            : event->principal == first->principal)
        room -= (gssize) hw_event_get_weight (event);
    }
}

static HwEvent *
load (HwLogCache *self)
{
  HwEvent *event = hw_log_reader_get (&self->reader, self->wanted_id);

  if (event != NULL)
    keep (self, event);
  return event;
}

static void
on_read (gpointer user_data)
{
  HwLogCache *self = user_data;

  if (self->wanted_id < self->reader.first_id)
    {
      self->lost_id = self->wanted_id;
      self->found_id = self->reader.first_id;
    }
  else
    load (self);
  self->ready (self->user_data);
}

void
hw_log_cache_init (HwLogCache *self,
                   HwLog *log,
                   void (*ready) (gpointer user_data),
                   gpointer user_data)
{
  *self = (HwLogCache){ .ready = ready, .user_data = user_data };
  hw_log_reader_init (&self->reader, log, on_read, self);
}

void
hw_log_cache_clear (HwLogCache *self)
{
  hw_log_reader_clear (&self->reader);
  while (self->order.length > 0)
    drop_oldest (self);
  g_clear_pointer (&self->events, g_hash_table_unref);
}

static gboolean
is_gone (const HwLogCache *self, guint64 id)
{
  const HwLog *log = self->reader.log;

  if (log->options.storage == HW_STORAGE_MEMORY || log->store == NULL)
    return TRUE;
  return (id < log->first_id && !self->reader.reads_held) || hw_log_cache_skip_gap (self, id) > id;
}

/* Returns: (transfer none) (nullable). */
static HwEvent *
lookup (const HwLogCache *self, guint64 id)
{
  HwEvent *event = hw_log_lookup (self->reader.log, id);

  if (event == NULL && self->reader.accepts_holes)
    event = hw_reserve_lookup (self->reader.log->reserve, id);
  if (event == NULL && self->reader.reads_held)
    event = g_tree_lookup (self->reader.log->jobs.held, &id);
  if (event == NULL && self->events != NULL)
    event = g_hash_table_lookup (self->events, &id);
  return event;
}

static gboolean
needs_read (const HwLogCache *self, guint64 id)
{
  return lookup (self, id) == NULL && !is_gone (self, id) &&
         !hw_log_reader_is_waiting (&self->reader);
}

HwEvent *
hw_log_cache_get (HwLogCache *self, guint64 id, guint n_queues, gboolean *is_lost)
{
  HwEvent *event = lookup (self, id);

  if (event == NULL && needs_read (self, id))
    {
      self->wanted_id = id;
      self->n_queues = n_queues;
      event = load (self);
    }
  self->was_used = TRUE;
  *is_lost = event == NULL && is_gone (self, id);
  return event;
}

/* The store can only read towards higher ids, so each read starts `stride` ids below the wanted
 * event. The stride grows while reads reach that event, and is halved when a read ends before it.
 * It therefore settles near the length of a piece, and can still cross a gap of any size. */
HwEvent *
hw_log_cache_get_descending (HwLogCache *self, guint64 id, gboolean *is_lost)
{
  guint64 first_id = self->reader.log->first_id;

  while (id > first_id && needs_read (self, id))
    {
      guint64 stride = id == self->sought_id ? self->stride / 2 : self->stride * 3 / 2 + STRIDE_MIN;

      self->stride = MIN (stride, id - MAX (first_id, 1));
      self->sought_id = id;
      if (self->stride == 0)
        break;
      self->wanted_id = hw_log_cache_skip_gap (self, id - self->stride);
      self->n_queues = 1;
      load (self);
    }
  return hw_log_cache_get (self, id, 1, is_lost);
}

void
hw_log_cache_tick (HwLogCache *self)
{
  if (!self->was_used && !hw_log_reader_is_waiting (&self->reader))
    hw_log_cache_clear (self);
  self->was_used = FALSE;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/log/reserve.h"

#include "base/trees.h"
#include "base/weights.h"
#include "engine/log/postings.h"

/* Memory of a slot in a hash table, and of a node in a tree with what it points to, roughly. */
#define SLOT_BYTES  48
#define NODES_BYTES 80

/* The reserved events of one principal; there is at least one. */
typedef struct
{
  GQueue events; /* HwEvent (borrowed), by id */
  HwWeight weight;
} Queue;

/* A principal that has events in the ring or the reserve. */
typedef struct
{
  HwPrincipal *principal; /* borrowed from those events */
  guint64 in_ring;        /* weight */
  Queue *queue;           /* owned, nullable */
} Publisher;

/* Says that the topic of an event has a key; see postings.h. */
typedef struct
{
  guint32 key;
  guint64 id;
} Posting;

struct _HwReserve
{
  guint64 unit; /* the least weight of an event */
  guint64 max_weight;
  guint64 weight;
  guint64 bytes;
  guint n_queues;
  HwLosses *losses;       /* borrowed */
  GTree *events;          /* owned: id → HwEvent (owned) */
  GHashTable *publishers; /* owned: HwPrincipal → Publisher (owned) */
  Publisher *recent;      /* borrowed, nullable: spares a flood the look-ups */
  HwWeights weights;
  GTree *postings; /* owned: Posting (owned), of the events up to `indexed_id` */
  guint64 indexed_id;
};

static int
compare_postings (gconstpointer first, gconstpointer second, gpointer user_data)
{
  const Posting *a = first, *b = second;

  if (a->key != b->key)
    return a->key < b->key ? -1 : 1;
  return hw_id_compare (&a->id, &b->id);
}

static void
publisher_free (gpointer data)
{
  Publisher *self = data;

  if (self->queue != NULL)
    g_queue_clear (&self->queue->events);
  g_free (self->queue);
  g_free (self);
}

HwReserve *
hw_reserve_new (const HwBusOptions *options, HwLosses *losses)
{
  HwReserve *self = g_new0 (HwReserve, 1);

  self->unit = options->ring_max_bytes / options->ring_size;
  self->max_weight = options->ring_max_bytes / HW_RESERVE_PART;
  self->losses = losses;
  self->events = hw_id_tree_new ((GDestroyNotify) hw_event_unref);
  self->publishers = g_hash_table_new_full (NULL, NULL, NULL, publisher_free);
  self->postings = g_tree_new_full (compare_postings, NULL, g_free, NULL);
  return self;
}

void
hw_reserve_free (HwReserve *self)
{
  g_hash_table_unref (self->publishers);
  g_tree_unref (self->events);
  g_tree_unref (self->postings);
  g_free (self);
}

gboolean
hw_reserve_has_limits (const HwReserve *self, const HwBusOptions *options)
{
  return hw_reserve_is_wanted (options) &&
         self->unit == options->ring_max_bytes / options->ring_size &&
         self->max_weight == options->ring_max_bytes / HW_RESERVE_PART;
}

/* --- Publishers ------------------------------------------------------------------------------ */

G_GNUC_NO_INLINE static void
switch_publisher (HwReserve *self, HwPrincipal *principal)
{
  self->recent = g_hash_table_lookup (self->publishers, principal);
  if (self->recent != NULL)
    return;
  self->recent = g_new0 (Publisher, 1);
  self->recent->principal = principal;
  g_hash_table_insert (self->publishers, principal, self->recent);
}

static inline Publisher *
ensure_publisher (HwReserve *self, const HwEvent *event)
{
  if (self->recent == NULL || self->recent->principal != event->principal)
    switch_publisher (self, event->principal);
  return self->recent;
}

static void
remove_if_empty (HwReserve *self, Publisher *publisher)
{
  if (publisher->in_ring > 0 || publisher->queue != NULL)
    return;
  self->recent = NULL;
  g_hash_table_remove (self->publishers, publisher->principal);
}

static guint64
weigh (const HwReserve *self, const HwEvent *event)
{
  return MAX (hw_event_get_size (event), self->unit);
}

static guint64
divide_equally (const HwReserve *self)
{
  return self->max_weight / g_hash_table_size (self->publishers);
}

static gboolean
fits_share (const HwReserve *self, guint64 weight)
{
  return weight <= self->max_weight / HW_RESERVE_PART &&
         (weight <= self->unit || weight <= divide_equally (self));
}

/* --- The index of topics --------------------------------------------------------------------- */

static void
set_indexed (HwReserve *self, const HwEvent *event, gboolean is_indexed)
{
  g_autoptr (GArray) keys = hw_postings_new ();

  hw_postings_add (keys, 0, hw_event_get_topic (event));
  for (guint i = 0; i < keys->len; i++)
    {
      Posting posting = { g_array_index (keys, guint32, i), event->id };

      if (is_indexed)
        g_tree_insert (self->postings, g_memdup2 (&posting, sizeof posting), NULL);
      else
        g_tree_remove (self->postings, &posting);
    }
}

guint64
hw_reserve_skip (HwReserve *self, GBytes *keys, guint64 id, guint *looks)
{
  gsize size;
  const guint32 *each = g_bytes_get_data (keys, &size);
  const HwEvent *event;
  guint64 next_id;

  for (; (event = hw_reserve_next (self, self->indexed_id + 1)) != NULL && *looks > 1; (*looks)--)
    {
      set_indexed (self, event, TRUE);
      self->indexed_id = event->id;
    }
  next_id = event != NULL ? MAX (event->id, id) : G_MAXUINT64;
  for (gsize i = 0; i < size / sizeof *each; i++)
    {
      GTreeNode *node = g_tree_lower_bound (self->postings, &(Posting){ each[i], id });
      const Posting *posting = node != NULL ? g_tree_node_key (node) : NULL;

      if (posting != NULL && posting->key == each[i])
        next_id = MIN (next_id, posting->id);
    }
  return next_id;
}

/* --- Events ---------------------------------------------------------------------------------- */

static void
keep (HwReserve *self, Publisher *publisher, HwEvent *event)
{
  Queue *queue = publisher->queue;

  if (queue == NULL)
    {
      queue = publisher->queue = g_new0 (Queue, 1);
      hw_weight_init (&queue->weight, publisher);
      queue->weight.first_id = event->id;
      self->n_queues++;
    }
  g_tree_insert (self->events, &event->id, hw_event_ref (event));
  g_queue_push_tail (&queue->events, event);
  queue->weight.bytes += weigh (self, event);
  hw_weights_update (&self->weights, &queue->weight);
  self->weight += weigh (self, event);
  self->bytes += hw_event_get_size (event);
}

static void
enter_loss (HwReserve *self, const HwEvent *event)
{
  hw_losses_add (self->losses, hw_event_get_topic (event), event->id);
}

/* @publisher is gone afterwards if that was its last event. */
static void
drop_first (HwReserve *self, Publisher *publisher)
{
  Queue *queue = publisher->queue;
  const HwEvent *event = g_queue_pop_head (&queue->events);
  const HwEvent *next = g_queue_peek_head (&queue->events);

  enter_loss (self, event);
  if (event->id <= self->indexed_id)
    set_indexed (self, event, FALSE);
  queue->weight.bytes -= weigh (self, event);
  hw_weights_update (&self->weights, &queue->weight);
  self->weight -= weigh (self, event);
  self->bytes -= hw_event_get_size (event);
  if (next != NULL)
    queue->weight.first_id = next->id;
  else
    {
      g_clear_pointer (&publisher->queue, g_free);
      self->n_queues--;
    }
  remove_if_empty (self, publisher);
  g_tree_remove (self->events, &(guint64){ event->id });
}

void
hw_reserve_count (HwReserve *self, const HwEvent *event)
{
  ensure_publisher (self, event)->in_ring += weigh (self, event);
}

G_GNUC_NO_INLINE static void
keep_or_lose (HwReserve *self, HwEvent *event, gboolean may_begin)
{
  Publisher *publisher = ensure_publisher (self, event);
  guint64 in_ring = publisher->in_ring;

  while (publisher->queue != NULL && !fits_share (self, in_ring + publisher->queue->weight.bytes))
    drop_first (self, publisher);
  publisher->in_ring -= weigh (self, event);
  if (!fits_share (self, in_ring) || (!may_begin && publisher->queue == NULL))
    {
      remove_if_empty (self, publisher);
      enter_loss (self, event);
      return;
    }
  keep (self, publisher, event);
  /* While the sum is too large, some principal has more than an equal part. */
  while (self->weight > self->max_weight)
    drop_first (self, hw_weights_get_heaviest (&self->weights, divide_equally (self), NULL, FALSE));
}

void
hw_reserve_offer (HwReserve *self, HwEvent *event, gboolean may_begin)
{
  Publisher *publisher = ensure_publisher (self, event);
  guint64 rest = publisher->in_ring - weigh (self, event);

  if (publisher->queue != NULL || rest <= self->max_weight / HW_RESERVE_PART)
    {
      keep_or_lose (self, event, may_begin);
      return;
    }
  /* A flooder, which is above any share, takes this short way with every publish. */
  publisher->in_ring = rest;
  enter_loss (self, event);
}

gboolean
hw_reserve_drop_oldest (HwReserve *self)
{
  const HwEvent *event = hw_tree_peek (self->events);

  if (event == NULL)
    return FALSE;
  drop_first (self, ensure_publisher (self, event));
  return TRUE;
}

HwEvent *
hw_reserve_lookup (const HwReserve *self, guint64 id)
{
  return self != NULL ? g_tree_lookup (self->events, &id) : NULL;
}

HwEvent *
hw_reserve_next (const HwReserve *self, guint64 id)
{
  return self != NULL ? hw_id_tree_next (self->events, id) : NULL;
}

HwReserveStats
hw_reserve_get_stats (const HwReserve *self)
{
  HwReserveStats stats = { 0 };

  if (self == NULL)
    return stats;
  stats.length = (guint) g_tree_nnodes (self->events);
  stats.bytes = self->bytes;
  stats.table_bytes = sizeof *self + self->n_queues * sizeof (Queue) +
                      g_hash_table_size (self->publishers) * (sizeof (Publisher) + SLOT_BYTES) +
                      (stats.length + (guint64) g_tree_nnodes (self->postings)) * NODES_BYTES;
  return stats;
}

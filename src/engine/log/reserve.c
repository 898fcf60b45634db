/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/log/reserve.h"

#include "base/trees.h"
#include "base/weights.h"
#include "engine/log/postings.h"

/* The approximate memory of a slot in a hash table, and of an event's nodes in the tree and in its
 * queue. */
#define SLOT_BYTES  48
#define NODES_BYTES 80

/* The most memory that an event takes in the index. It is counted even while there is no index, so
 * that a reader that builds the index cannot cause events to be shed for lack of memory. */
#define INDEX_BYTES 36

/* The index is dropped once its number of changes exceeds its number of blocks divided by this. */
#define OUTDATED_PART 8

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
  guint64 in_ring;        /* the weight of its events in the ring */
  Queue *queue;           /* owned, nullable */
} Publisher;

/* An index of the events that were in the reserve when the index was built. Reserved ids are
 * sparse, so a block here is a run of consecutive events instead of a range of ids. */
typedef struct
{
  GArray *postings;  /* owned */
  GArray *first_ids; /* owned: guint64, the first id of each block */
  guint64 last_id;
  guint n_changes; /* events added to or dropped from the reserve since the index was built */
} Index;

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
  Publisher *recent; /* borrowed, nullable: the last one used, which saves lookups during a flood */
  HwWeights weights; /* finds the publisher whose reserved events weigh most */
  Index *index;      /* owned, nullable */
};

static void
index_free (Index *self)
{
  g_array_unref (self->postings);
  g_array_unref (self->first_ids);
  g_free (self);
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

static guint64
get_history_bytes (const HwBusOptions *options)
{
  return options->storage == HW_STORAGE_DURABLE ? MIN (options->ring_max_bytes, options->keep_bytes)
                                                : options->ring_max_bytes;
}

HwReserve *
hw_reserve_new (const HwBusOptions *options, HwLosses *losses)
{
  HwReserve *self = g_new0 (HwReserve, 1);

  self->unit = get_history_bytes (options) / options->ring_size;
  self->max_weight = get_history_bytes (options) / HW_RESERVE_PART;
  self->losses = losses;
  self->events = hw_id_tree_new ((GDestroyNotify) hw_event_unref);
  self->publishers = g_hash_table_new_full (NULL, NULL, NULL, publisher_free);
  return self;
}

void
hw_reserve_free (HwReserve *self)
{
  g_hash_table_unref (self->publishers);
  g_tree_unref (self->events);
  g_clear_pointer (&self->index, index_free);
  g_free (self);
}

gboolean
hw_reserve_has_limits (const HwReserve *self, const HwBusOptions *options)
{
  return hw_reserve_is_wanted (options) &&
         self->unit == get_history_bytes (options) / options->ring_size &&
         self->max_weight == get_history_bytes (options) / HW_RESERVE_PART;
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

/* Whether one principal may have events with a total of @weight in the ring and the reserve. Its
 * share is an equal part of the reserve, but at least the least weight of an event, and at most
 * 1/HW_RESERVE_PART of the reserve. */
static gboolean
fits_share (const HwReserve *self, guint64 weight)
{
  return weight <= self->max_weight / HW_RESERVE_PART &&
         (weight <= self->unit || weight <= divide_equally (self));
}

/* --- The index of topics --------------------------------------------------------------------- */

static Index *
index_new (GTree *events)
{
  Index *self = g_new (Index, 1);
  guint per_block = (guint) g_tree_nnodes (events) / HW_POSTINGS_BLOCKS + 1;
  guint n = 0;

  *self = (Index){ hw_postings_new (), g_array_new (FALSE, FALSE, sizeof (guint64)) };
  for (GTreeNode *at = g_tree_node_first (events); at != NULL; at = g_tree_node_next (at), n++)
    {
      const HwEvent *event = g_tree_node_value (at);

      if (n % per_block == 0)
        g_array_append_val (self->first_ids, event->id);
      hw_postings_add (self->postings, (guint64) (n / per_block) * HW_BLOCK_IDS,
                       hw_event_get_topic (event));
      self->last_id = event->id;
    }
  hw_postings_sort (self->postings);
  return self;
}

static guint64
index_skip (const Index *self, GBytes *keys, guint64 id)
{
  const guint64 *first_ids = (const guint64 *) self->first_ids->data;
  guint block = 0, next;

  for (guint step = HW_POSTINGS_BLOCKS / 2; step > 0; step /= 2)
    if (block + step < self->first_ids->len && first_ids[block + step] <= id)
      block += step;
  next = hw_postings_find_block (self->postings, keys, block);
  return MAX (id, next < self->first_ids->len ? first_ids[next] : self->last_id + 1);
}

/* Counts a change of the reserve, and frees the index once it is too outdated. */
static void
age_index (HwReserve *self)
{
  if (self->index != NULL && ++self->index->n_changes > self->index->first_ids->len / OUTDATED_PART)
    g_clear_pointer (&self->index, index_free);
}

guint64
hw_reserve_skip (HwReserve *self, GBytes *keys, guint64 id, guint *looks)
{
  if (self->index == NULL)
    {
      self->index = index_new (self->events);
      *looks = MIN (*looks, 1);
    }
  return index_skip (self->index, keys, id);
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
  age_index (self);
}

static void
enter_loss (HwReserve *self, const HwEvent *event)
{
  hw_losses_add (self->losses, hw_event_get_topic (event), event->id);
}

/* Drops the oldest reserved event of @publisher. If the publisher has no other event in the ring or
 * the reserve, it is freed. */
static void
drop_first (HwReserve *self, Publisher *publisher)
{
  Queue *queue = publisher->queue;
  const HwEvent *event = g_queue_pop_head (&queue->events);
  const HwEvent *next = g_queue_peek_head (&queue->events);

  enter_loss (self, event);
  age_index (self);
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

void
hw_reserve_uncount (HwReserve *self, const HwEvent *event)
{
  Publisher *publisher = ensure_publisher (self, event);

  publisher->in_ring -= weigh (self, event);
  remove_if_empty (self, publisher);
}

gboolean
hw_reserve_is_flooder (const HwReserve *self, const char *principal)
{
  const Publisher *recent = self->recent;

  return recent != NULL && recent->queue == NULL &&
         recent->in_ring > self->max_weight / HW_RESERVE_PART &&
         g_str_equal (recent->principal->name, principal);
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
  /* While the total weight is too large, some principal must have more than an equal part, so there
   * always is a queue to drop from. */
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
  /* This is the fast path for a principal that floods. It exceeds any share, and gets here with
   * every publish. */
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
                      (guint64) stats.length * (NODES_BYTES + INDEX_BYTES);
  return stats;
}

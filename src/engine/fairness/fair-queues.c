/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/fairness/fair-queues.h"

#include "engine/fairness/backlog.h"

#include <string.h>

/* Principals beyond the setting route-principals share this many queues, chosen by a hash of their
 * names. */
#define SHARED_QUEUES 64

/* One push removes at most this many ids of lost events from a lane, so that a publish does a
 * bounded amount of work. */
#define TRIM_MAX 32

/* The pool keeps only this many queues while no event waits. Their memory is not counted then,
 * because a subscriber that has read everything must not be ended for lack of memory. */
#define IDLE_POOL_MAX 8

/* A lane is a sequence of events in the order of their ids. `held` has the events that are in
 * memory, and `backlog` the ids of those that are only in the log. The oldest held event is always
 * the first to leave memory, so all ids in `backlog` precede all events in `held`. */
typedef struct
{
  HwBacklog backlog; /* `size` of an entry is the cost of its event */
  GQueue held;       /* HwEvent (owned) */
} Lane;

/* Each queue has two lanes. Events with the flag `final` are spared, as long as those of the queue
 * take at most an eighth of the budget. Spared events leave memory only after all ordinary events
 * of their queue, even newer ones, so they need a lane of their own. */
enum
{
  ORDINARY,
  SPARED,
  N_LANES
};

/* The subclass of HwPrincipalQueue that HwFairQueues uses. The HwFairQueues owns these objects. */
typedef struct
{
  HwPrincipalQueue parent_instance;

  HwPrincipal *principal; /* owned, nullable: NULL for a shared queue */
  guint slot;             /* for a shared queue, its index in `shared` */
  Lane lanes[N_LANES];
  HwGap *gap;           /* owned, nullable: comes before the next event */
  HwWeight weight;      /* of the held events */
  guint64 first_id;     /* where the gap begins, or else the id of the next event */
  GSequenceIter *place; /* in `by_first_id` */
  GList sweep;          /* link in `sweep` of the HwFairQueues */
} HwFairQueue;

typedef HwPrincipalQueueClass HwFairQueueClass;

static GType hw_fair_queue_get_type (void);
G_DEFINE_FINAL_TYPE (HwFairQueue, hw_fair_queue, HW_TYPE_PRINCIPAL_QUEUE)

struct _HwFairQueues
{
  HwRouteOptions options;
  HwGapReason reason;
  HwScheduler scheduler;
  GHashTable *queues; /* owned: HwPrincipal → HwFairQueue */
  HwFairQueue *shared[SHARED_QUEUES];
  GSequence *by_first_id; /* owned: HwFairQueue; the first one determines the resume id */
  GQueue sweep;           /* HwFairQueue: the first is trimmed next */
  HwQueuePool pool;
  HwWeights weights;
  HwGap *gap; /* owned, nullable: of queues that are gone */
  HwFairStats stats;
  HwLossTally lost_from;
};

/* --- Lanes and queues ------------------------------------------------------------------------ */

/* Returns: G_MAXUINT64 if @self is empty. */
static guint64
lane_first_id (const Lane *self)
{
  if (self->backlog.length > 0)
    return self->backlog.first.id;
  return self->held.head != NULL ? ((const HwEvent *) self->held.head->data)->id : G_MAXUINT64;
}

static Lane *
next_lane (HwFairQueue *queue)
{
  gboolean is_spared =
    lane_first_id (&queue->lanes[SPARED]) < lane_first_id (&queue->lanes[ORDINARY]);

  return &queue->lanes[is_spared ? SPARED : ORDINARY];
}

static guint
count_held (const HwFairQueue *queue)
{
  return queue->lanes[ORDINARY].held.length + queue->lanes[SPARED].held.length;
}

static guint64
count_events (const HwFairQueue *queue)
{
  return count_held (queue) + queue->lanes[ORDINARY].backlog.length +
         queue->lanes[SPARED].backlog.length;
}

static HwPrincipalStat
get_stat (const HwPrincipalQueue *principal_queue)
{
  const HwFairQueue *queue = (const HwFairQueue *) principal_queue;

  return (HwPrincipalStat){
    .principal = queue->principal,
    .events = (guint) MIN (count_events (queue), G_MAXUINT),
    .bytes = queue->weight.bytes,
    .lost = queue->gap != NULL ? queue->gap->count : 0,
    .oldest_id = queue->weight.first_id,
  };
}

static void
clear_queue (HwFairQueue *queue)
{
  for (guint i = 0; i < N_LANES; i++)
    {
      hw_backlog_clear (&queue->lanes[i].backlog);
      g_queue_clear_full (&queue->lanes[i].held, (GDestroyNotify) hw_event_unref);
    }
  g_clear_pointer (&queue->gap, hw_gap_free);
  g_clear_pointer (&queue->principal, hw_principal_unref);
}

static void
finalize_queue (GObject *object)
{
  clear_queue ((HwFairQueue *) object);
  G_OBJECT_CLASS (hw_fair_queue_parent_class)->finalize (object);
}

static void
hw_fair_queue_class_init (HwFairQueueClass *klass)
{
  G_OBJECT_CLASS (klass)->finalize = finalize_queue;
  klass->get_stat = get_stat;
}

static void
hw_fair_queue_init (HwFairQueue *queue)
{
  queue->sweep.data = queue;
}

static int
compare_first_ids (gconstpointer a, gconstpointer b, gpointer user_data)
{
  guint64 first = ((const HwFairQueue *) a)->first_id;
  guint64 second = ((const HwFairQueue *) b)->first_id;

  return (first > second) - (first < second);
}

static HwFairQueue *
add_queue (HwFairQueues *self, const HwEvent *first, HwPrincipalClass class)
{
  HwFairQueue *queue = hw_queue_pool_take (&self->pool);

  if (queue == NULL)
    queue = g_object_new (hw_fair_queue_get_type (), NULL);
  queue->parent_instance.class = class;
  queue->parent_instance.cost = hw_event_get_cost (first);
  hw_scheduler_add (&self->scheduler, &queue->parent_instance);
  hw_weight_init (&queue->weight, queue);
  /* Ids only grow, so the new queue sorts last. */
  queue->first_id = queue->weight.first_id = first->id;
  queue->place = g_sequence_append (self->by_first_id, queue);
  g_queue_push_tail_link (&self->sweep, &queue->sweep);
  return queue;
}

/* Finds or creates the queue for the principal of @event. As long as the shared queue of its slot
 * exists, the principal keeps using that queue, because its events could otherwise overtake each
 * other. */
static HwFairQueue *
ensure_queue (HwFairQueues *self, const HwEvent *event)
{
  HwPrincipal *principal = event->principal;
  HwFairQueue *queue = g_hash_table_lookup (self->queues, principal);
  guint slot;

  if (queue != NULL)
    return queue;
  slot = g_str_hash (principal->name) % SHARED_QUEUES;
  if (self->shared[slot] != NULL)
    return self->shared[slot];
  if (g_hash_table_size (self->queues) >= self->options.principals)
    {
      queue = self->shared[slot] = add_queue (self, event, HW_PRINCIPAL_USER);
      queue->slot = slot;
      return queue;
    }
  queue = add_queue (self, event, principal->class);
  queue->principal = hw_principal_ref (principal);
  g_hash_table_insert (self->queues, principal, queue);
  return queue;
}

/* Precondition: @queue is empty and has left the scheduler. */
static void
remove_queue (HwFairQueues *self, HwFairQueue *queue)
{
  self->gap = hw_gap_merge (self->gap, g_steal_pointer (&queue->gap));
  if (queue->principal != NULL)
    g_hash_table_remove (self->queues, queue->principal);
  else
    self->shared[queue->slot] = NULL;
  g_sequence_remove (queue->place);
  g_queue_unlink (&self->sweep, &queue->sweep);
  clear_queue (queue);
  hw_queue_pool_add (&self->pool, &queue->parent_instance);
  if (self->scheduler.ring.length == 0)
    hw_queue_pool_trim (&self->pool, IDLE_POOL_MAX);
}

/* Call this when the front of @queue has changed. Precondition: it has an event. */
static void
update_front (HwFairQueue *queue)
{
  Lane *lane = next_lane (queue);

  queue->parent_instance.cost =
    lane->backlog.length > 0 ? lane->backlog.first.size : hw_event_get_cost (lane->held.head->data);
  queue->weight.first_id = lane_first_id (lane);
  queue->first_id =
    MIN (queue->weight.first_id, queue->gap != NULL ? queue->gap->place.id : G_MAXUINT64);
  g_sequence_sort_changed (queue->place, compare_first_ids, NULL);
}

/* --- Memory ---------------------------------------------------------------------------------- */

static void
push_backlog (HwFairQueues *self, Lane *lane, const HwEvent *event)
{
  self->stats.index_bytes -= lane->backlog.capacity;
  hw_backlog_push (&lane->backlog,
                   (HwBacklogEntry){ .id = event->id, .size = hw_event_get_cost (event) });
  self->stats.index_bytes += lane->backlog.capacity;
}

static void
pop_backlog (HwFairQueues *self, Lane *lane)
{
  self->stats.index_bytes -= lane->backlog.capacity;
  hw_backlog_pop (&lane->backlog);
  self->stats.index_bytes += lane->backlog.capacity;
}

static void
hold (HwFairQueues *self, HwFairQueue *queue, HwEvent *event)
{
  gsize cost = hw_event_get_cost (event);
  gboolean is_spared = hw_event_is_final (event) &&
                       queue->weight.spared_bytes + cost <= self->options.budget_bytes / 8;

  g_queue_push_tail (&queue->lanes[is_spared ? SPARED : ORDINARY].held, hw_event_ref (event));
  queue->weight.bytes += cost;
  queue->weight.spared_bytes += is_spared ? cost : 0;
  hw_weights_update (&self->weights, &queue->weight);
  self->stats.held++;
  self->stats.held_bytes += cost;
}

/* Returns: (transfer full): the oldest held event of @lane. */
static HwEvent *
release (HwFairQueues *self, HwFairQueue *queue, Lane *lane)
{
  HwEvent *event = g_queue_pop_head (&lane->held);
  gsize cost = hw_event_get_cost (event);

  queue->weight.bytes -= cost;
  queue->weight.spared_bytes -= lane == &queue->lanes[SPARED] ? cost : 0;
  hw_weights_update (&self->weights, &queue->weight);
  self->stats.held--;
  self->stats.held_bytes -= cost;
  return event;
}

static void
spill_lane (HwFairQueues *self, HwFairQueue *queue, Lane *lane)
{
  g_autoptr (HwEvent) event = release (self, queue, lane);

  push_backlog (self, lane, event);
}

/* Releases the oldest held event of @queue from memory, and keeps only its id. A spared event is
 * chosen only if no ordinary event is held. */
static void
spill (HwFairQueues *self, HwFairQueue *queue)
{
  spill_lane (self, queue,
              &queue->lanes[queue->lanes[ORDINARY].held.length > 0 ? ORDINARY : SPARED]);
}

/* Chooses the queue that gives up memory. As with eviction `fair`, it must hold more than an equal
 * share of the budget, and queues with ordinary events are preferred. If only the number of events
 * is over its limit, the share is taken of the held bytes instead. Subtracting 1 ensures that some
 * queue exceeds that share even if all hold the same amount. */
static HwFairQueue *
find_heaviest (HwFairQueues *self)
{
  guint64 share =
    MIN (self->options.budget_bytes, self->stats.held_bytes - 1) / self->scheduler.ring.length;
  HwFairQueue *queue = hw_weights_get_heaviest (&self->weights, share, NULL, TRUE);

  return queue != NULL ? queue : hw_weights_get_heaviest (&self->weights, share, NULL, FALSE);
}

/* Moves events out of memory until all limits hold again. @sender is the queue that has just got
 * an event. */
static void
keep_limits (HwFairQueues *self, HwFairQueue *sender)
{
  const HwRouteOptions *options = &self->options;

  if (count_held (sender) > options->principal_messages)
    spill (self, sender);
  if (self->stats.held > options->messages)
    spill (self, count_held (sender) > options->messages / self->scheduler.ring.length
                   ? sender
                   : find_heaviest (self));
  while (self->stats.held_bytes > options->budget_bytes)
    spill (self, find_heaviest (self));
}

/* --- Losses ---------------------------------------------------------------------------------- */

/* Moves the first id of the backlog of @lane into the gap of @queue. */
static void
lose_first (HwFairQueues *self, HwFairQueue *queue, Lane *lane)
{
  HwBacklogEntry entry = lane->backlog.first;
  HwGap *gap = queue->gap;

  if (gap == NULL)
    {
      gap = queue->gap = g_new0 (HwGap, 1);
      gap->reason = self->reason;
      gap->place.id = entry.id;
      gap->principal = queue->principal != NULL ? hw_principal_ref (queue->principal) : NULL;
    }
  gap->place.id = MIN (gap->place.id, entry.id);
  gap->last_id = MAX (gap->last_id, entry.id);
  gap->count++;
  gap->bytes += entry.size;
  pop_backlog (self, lane);
  self->stats.count--;
  self->stats.lost[queue->parent_instance.class]++;
  if (queue->principal != NULL)
    hw_loss_tally_add (&self->lost_from, queue->principal);
}

/* Call this after @queue has lost events. It removes the queue if no event is left in it. */
static void
settle (HwFairQueues *self, HwFairQueue *queue)
{
  if (count_events (queue) > 0)
    {
      update_front (queue);
      return;
    }
  hw_scheduler_remove (&self->scheduler, &queue->parent_instance);
  remove_queue (self, queue);
}

static gboolean
begins_with_loss (const HwBacklog *backlog, const HwFairLog *log)
{
  return backlog->length > 0 && backlog->first.id < log->first_id &&
         !log->is_reserved (backlog->first.id, backlog->length, log->user_data);
}

/* Turns ids at the front of @queue into a gap if the log has dropped their events. Without this,
 * the lists of ids would grow without bound while the subscriber does not read. */
static void
trim (HwFairQueues *self, HwFairQueue *queue, const HwFairLog *log)
{
  guint64 count = self->stats.count;

  for (Lane *lane = queue->lanes; lane < queue->lanes + N_LANES; lane++)
    for (guint n = 0; n < TRIM_MAX && begins_with_loss (&lane->backlog, log); n++)
      lose_first (self, queue, lane);
  if (self->stats.count != count)
    settle (self, queue);
}

/* --- Adding ---------------------------------------------------------------------------------- */

HwFairQueues *
hw_fair_queues_new (const HwRouteOptions *options, HwGapReason reason)
{
  HwFairQueues *self = g_new0 (HwFairQueues, 1);

  self->options = *options;
  self->reason = reason;
  self->queues = g_hash_table_new (NULL, NULL);
  self->by_first_id = g_sequence_new (NULL);
  return self;
}

void
hw_fair_queues_free (HwFairQueues *self)
{
  while (self->sweep.length > 0)
    g_object_unref (g_queue_pop_head_link (&self->sweep)->data);
  hw_queue_pool_trim (&self->pool, 0);
  g_hash_table_unref (self->queues);
  g_sequence_free (self->by_first_id);
  g_clear_pointer (&self->gap, hw_gap_free);
  hw_loss_tally_clear (&self->lost_from);
  g_free (self);
}

void
hw_fair_queues_push (HwFairQueues *self, HwEvent *event, const HwFairLog *log)
{
  HwFairQueue *queue = ensure_queue (self, event);
  GList *other;

  self->stats.count++;
  hold (self, queue, event);
  keep_limits (self, queue);
  /* Each push also trims one other queue, in rotation, because the queue of a principal that has
   * stopped publishing would otherwise never be trimmed. */
  other = g_queue_pop_head_link (&self->sweep);
  g_queue_push_tail_link (&self->sweep, other);
  if (other->data != queue)
    trim (self, other->data, log);
  trim (self, queue, log);
}

void
hw_fair_queues_push_id (HwFairQueues *self, const HwEvent *event)
{
  self->stats.count++;
  push_backlog (self, &ensure_queue (self, event)->lanes[ORDINARY], event);
}

/* --- Serving --------------------------------------------------------------------------------- */

HwSchedulerCall
hw_fair_queues_begin (const HwFairQueues *self,
                      guint64 budget,
                      guint64 served,
                      gboolean has_emitted)
{
  return hw_scheduler_begin (&self->scheduler, self->options.quantum_bytes,
                             self->options.least_charge, budget, served, has_emitted);
}

HwFairNext
hw_fair_queues_next (HwFairQueues *self, HwSchedulerCall *call)
{
  HwFairQueue *queue;
  Lane *lane;

  if (self->gap != NULL)
    return (HwFairNext){ .has_gap = TRUE };
  queue = (HwFairQueue *) hw_scheduler_next (&self->scheduler, call);
  if (queue == NULL)
    return (HwFairNext){ 0 };
  lane = next_lane (queue);
  return (HwFairNext){
    .id = lane_first_id (lane),
    .event = lane->backlog.length == 0 ? lane->held.head->data : NULL,
    .has_gap = queue->gap != NULL,
  };
}

HwGap *
hw_fair_queues_pop_gap (HwFairQueues *self, const HwSchedulerCall *call)
{
  HwGap *gap = g_steal_pointer (&self->gap);

  if (gap == NULL)
    {
      HwFairQueue *queue = call->at->data;

      gap = g_steal_pointer (&queue->gap);
      update_front (queue);
    }
  return gap;
}

void
hw_fair_queues_pop_event (HwFairQueues *self, HwSchedulerCall *call)
{
  HwFairQueue *queue = call->at->data;
  Lane *lane = next_lane (queue);
  gboolean is_last = count_events (queue) == 1;

  if (lane->backlog.length > 0)
    pop_backlog (self, lane);
  else
    hw_event_unref (release (self, queue, lane));
  self->stats.count--;
  hw_scheduler_emitted (&self->scheduler, call, queue->parent_instance.cost, is_last);
  if (is_last)
    remove_queue (self, queue);
  else
    update_front (queue);
}

void
hw_fair_queues_lose_event (HwFairQueues *self, const HwSchedulerCall *call)
{
  HwFairQueue *queue = call->at->data;
  Lane *lane = next_lane (queue);

  if (lane->backlog.length == 0)
    spill_lane (self, queue, lane);
  lose_first (self, queue, lane);
  settle (self, queue);
}

/* --- State ----------------------------------------------------------------------------------- */

gboolean
hw_fair_queues_is_idle (const HwFairQueues *self)
{
  return self->stats.count == 0 && self->gap == NULL;
}

guint64
hw_fair_queues_get_resume_id (const HwFairQueues *self, guint64 last_id)
{
  if (self->gap != NULL)
    last_id = MIN (last_id, self->gap->place.id - 1);
  if (self->stats.count > 0)
    {
      const HwFairQueue *oldest = g_sequence_get (g_sequence_get_begin_iter (self->by_first_id));

      last_id = MIN (last_id, oldest->first_id - 1);
    }
  return last_id;
}

HwFairStats
hw_fair_queues_get_stats (const HwFairQueues *self)
{
  HwFairStats stats = self->stats;

  stats.n_queues = self->scheduler.ring.length;
  if (stats.n_queues > 0)
    stats.index_bytes += (stats.n_queues + self->pool.length) * sizeof (HwFairQueue);
  memcpy (stats.starved, self->scheduler.starved, sizeof stats.starved);
  return stats;
}

const HwLossTally *
hw_fair_queues_get_loss_tally (const HwFairQueues *self)
{
  return &self->lost_from;
}

void
hw_fair_queues_list_principals (const HwFairQueues *self, GArray *stats)
{
  hw_scheduler_list_principals (&self->scheduler, self->gap, stats);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/fairness/route.h"

#include "base/links.h"

/* A waiting event is a node in three lists. The scheduler takes events from the queue of a
 * principal, eviction from the arrival list. HwLowWater finds the resume id in the list of places.
 * All three are in the order of ids. So the oldest event of all queues stands in front of the
 * arrival list.
 *
 * A lost event leaves a gap. The gap stands on the next event of the queue. If there
 * is none, the queue has the gap; if the queue is gone, the route. Each of them has at most one
 * gap, so the events that wait bound the number of gaps. */

/* Free nodes that wait for the next burst. */
#define FREE_NODES_MAX 256

/* --- Options -------------------------------------------------------------------------------- */

void
hw_route_options_init (HwRouteOptions *self, const HwLimits *limits)
{
  *self = (HwRouteOptions){
    .eviction = HW_EVICTION_OLDEST,
    /* Each event that is accepted can be delivered (decision 9). */
    .budget_bytes = MAX (limits->route_budget_bytes, limits->event_max_bytes),
    .quantum_bytes = limits->route_quantum_bytes,
    .principal_messages = limits->route_principal_messages,
    .messages = limits->route_messages,
    .principals = limits->route_principals,
  };
}

/* --- The resume id -------------------------------------------------------------------------- */

/* @id: larger than that of every place so far. */
static void
low_water_append (HwLowWater *self, HwPlace *place, guint64 id)
{
  place->id = id;
  place->link.data = place;
  hw_queue_push (&self->places, &place->link);
}

static void
low_water_remove (HwLowWater *self, HwPlace *place)
{
  hw_queue_unlink (&self->places, &place->link);
}

/* @place, which is in no list, gets the position and the id of @old; @old leaves. */
static void
low_water_replace (HwLowWater *self, HwPlace *old, HwPlace *place)
{
  place->id = old->id;
  place->link = (GList){ .data = place };
  g_queue_insert_before_link (&self->places, &old->link, &place->link);
  hw_queue_unlink (&self->places, &old->link);
}

/* --- The queue of a principal --------------------------------------------------------------- */

typedef HwPrincipalQueueClass HwRouteQueueClass;

static GType hw_route_queue_get_type (void);
G_DEFINE_FINAL_TYPE (HwRouteQueue, hw_route_queue, HW_TYPE_PRINCIPAL_QUEUE)

static inline HwQueueNode *
queue_head (const HwRouteQueue *self)
{
  return self->fifo.head->data;
}

static HwPrincipalStat
queue_get_stat (const HwPrincipalQueue *queue)
{
  const HwRouteQueue *self = (const HwRouteQueue *) queue;

  return (HwPrincipalStat){
    .principal = self->principal,
    .events = self->fifo.length,
    .bytes = self->weight.bytes,
    .lost = self->untold,
    .oldest_id = queue_head (self)->place.id,
  };
}

static void
hw_route_queue_class_init (HwRouteQueueClass *klass)
{
  klass->get_stat = queue_get_stat;
}

static void
hw_route_queue_init (HwRouteQueue *self)
{
}

/* Appends @node, whose event, cost and is_spared are set. */
static void
queue_push (HwRouteQueue *self, HwQueueNode *node)
{
  node->queue = self;
  node->fifo.data = node;
  hw_queue_push (&self->fifo, &node->fifo);
  if (self->fifo.length == 1)
    self->parent_instance.cost = node->cost;
  self->weight.bytes += node->cost;
  if (node->is_spared)
    self->weight.spared_bytes += node->cost;
  else if (self->ordinary == NULL)
    self->ordinary = &node->fifo;
}

/* Removes @node from any position. */
static void
queue_remove (HwRouteQueue *self, HwQueueNode *node)
{
  /* `ordinary` only moves towards the end, so the loop passes each spared event once. */
  if (self->ordinary == &node->fifo)
    do
      self->ordinary = self->ordinary->next;
    while (self->ordinary != NULL && ((HwQueueNode *) self->ordinary->data)->is_spared);
  hw_queue_unlink (&self->fifo, &node->fifo);
  if (self->fifo.length > 0)
    self->parent_instance.cost = queue_head (self)->cost;
  self->weight.bytes -= node->cost;
  if (node->is_spared)
    self->weight.spared_bytes -= node->cost;
}

/* --- Queues by principal -------------------------------------------------------------------- */

#define SLOTS_MIN 16
/* An empty map frees its slots if they are at least so many. */
#define SLOTS_KEPT 1024

typedef struct _HwPrincipalMapSlot
{
  const HwPrincipal *principal; /* NULL: free */
  HwRouteQueue *queue;
} Slot;

/* The multiplication spreads addresses, whose low bits are equal and whose neighbours would
 * cluster. The hash needs no key, because no peer chooses addresses. */
static inline gsize
home_of (const HwPrincipalMap *self, const HwPrincipal *principal)
{
  return (gsize) (((guint64) GPOINTER_TO_SIZE (principal) *
                   G_GUINT64_CONSTANT (0x9e3779b97f4a7c15)) >>
                  24) &
         self->mask;
}

/* Forgets all queues, without freeing them. */
static void
map_clear (HwPrincipalMap *self)
{
  g_free (self->slots);
  *self = (HwPrincipalMap){ 0 };
}

static inline gsize
map_find (const HwPrincipalMap *self, const HwPrincipal *principal)
{
  gsize i = home_of (self, principal);

  while (self->slots[i].principal != NULL && self->slots[i].principal != principal)
    i = (i + 1) & self->mask;
  return i;
}

/* Returns: (nullable). */
static HwRouteQueue *
map_lookup (const HwPrincipalMap *self, const HwPrincipal *principal)
{
  return self->slots != NULL ? self->slots[map_find (self, principal)].queue : NULL;
}

static void
map_resize (HwPrincipalMap *self, gsize n_slots)
{
  Slot *old = self->slots;
  gsize old_size = old != NULL ? self->mask + 1 : 0;

  self->slots = g_new0 (Slot, n_slots);
  self->mask = n_slots - 1;
  for (gsize i = 0; i < old_size; i++)
    if (old[i].principal != NULL)
      self->slots[map_find (self, old[i].principal)] = old[i];
  g_free (old);
}

/* Returns where the queue of @principal stands, until the map changes. The caller replaces a NULL
 * there by a new queue. @principal: lives at least until map_remove(). */
static HwRouteQueue **
map_place (HwPrincipalMap *self, const HwPrincipal *principal)
{
  Slot *slot;

  if (self->slots == NULL)
    map_resize (self, SLOTS_MIN);
  else if (self->length * 4 > self->mask)
    map_resize (self, (self->mask + 1) * 2);
  slot = &self->slots[map_find (self, principal)];
  if (slot->principal == NULL)
    {
      slot->principal = principal;
      self->length++;
    }
  return &slot->queue;
}

/* Precondition: @principal has a queue. */
static void
map_remove (HwPrincipalMap *self, const HwPrincipal *principal)
{
  gsize hole = map_find (self, principal);

  g_return_if_fail (self->slots[hole].principal == principal);

  if (--self->length == 0 && self->mask >= SLOTS_KEPT)
    {
      map_clear (self);
      return;
    }
  /* A follower moves into the hole unless its home lies between the hole and itself. */
  for (gsize i = (hole + 1) & self->mask; self->slots[i].principal != NULL;
       i = (i + 1) & self->mask)
    {
      gsize home = home_of (self, self->slots[i].principal);

      if (((i - home) & self->mask) < ((i - hole) & self->mask))
        continue;
      self->slots[hole] = self->slots[i];
      hole = i;
    }
  self->slots[hole] = (Slot){ NULL, NULL };
}

/* --- Construction --------------------------------------------------------------------------- */

void
hw_route_init (HwRoute *self, const HwRouteOptions *options)
{
  *self = (HwRoute){ .options = *options };
  if (options->eviction == HW_EVICTION_FAIR)
    self->weights = g_new0 (HwWeights, 1);
}

/* --- Nodes and queues ----------------------------------------------------------------------- */

static HwQueueNode *
node_new (HwRoute *self)
{
  GList *link = self->free_nodes;

  if (link == NULL)
    return g_new (HwQueueNode, 1);
  self->free_nodes = link->next;
  self->n_free_nodes--;
  return link->data;
}

static void
node_free (HwRoute *self, HwQueueNode *node)
{
  if (self->n_free_nodes == FREE_NODES_MAX)
    {
      g_free (node);
      return;
    }
  node->fifo = (GList){ .data = node, .next = self->free_nodes };
  self->free_nodes = &node->fifo;
  self->n_free_nodes++;
}

/* @principal: (nullable). */
static HwRouteQueue *
queue_new (HwRoute *self, HwPrincipal *principal)
{
  HwRouteQueue *queue = hw_queue_pool_take (&self->free_queues);

  if (queue == NULL)
    queue = g_object_new (hw_route_queue_get_type (), NULL);
  queue->parent_instance.class = principal != NULL ? principal->class : HW_PRINCIPAL_USER;
  queue->principal = principal;
  queue->untold = 0;
  hw_weight_init (&queue->weight, queue);
  hw_scheduler_add (&self->scheduler, &queue->parent_instance);
  return queue;
}

static void
queue_free (HwRoute *self, HwRouteQueue *queue)
{
  g_assert (queue->fifo.length == 0 && queue->gap == NULL);
  hw_queue_pool_add (&self->free_queues, &queue->parent_instance);
}

static HwRouteQueue *
lookup (const HwRoute *self, const HwPrincipal *principal)
{
  if (self->overflow != NULL && g_hash_table_contains (self->overflowed, principal))
    return self->overflow;
  return map_lookup (&self->queues, principal);
}

/* A principal uses the overflow queue as long as one of its events waits there. Otherwise its next
 * event would overtake them. */
static HwRouteQueue *
ensure_queue (HwRoute *self, HwPrincipal *principal)
{
  HwRouteQueue *queue;

  if (self->overflow != NULL && g_hash_table_contains (self->overflowed, principal))
    return self->overflow;
  if (self->queues.length < self->options.principals)
    {
      HwRouteQueue **place = map_place (&self->queues, principal);

      if (*place == NULL)
        *place = queue_new (self, principal);
      return *place;
    }
  queue = map_lookup (&self->queues, principal);
  if (queue != NULL)
    return queue;
  if (self->overflow == NULL)
    self->overflow = queue_new (self, NULL);
  if (self->overflowed == NULL)
    self->overflowed = g_hash_table_new (NULL, NULL);
  return self->overflow;
}

static void
count_overflowed (HwRoute *self, HwPrincipal *principal, gint change)
{
  guint count = GPOINTER_TO_UINT (g_hash_table_lookup (self->overflowed, principal)) + change;

  if (count == 0)
    g_hash_table_remove (self->overflowed, principal);
  else
    g_hash_table_insert (self->overflowed, principal, GUINT_TO_POINTER (count));
}

/* --- Gaps ----------------------------------------------------------------------------------- */

/* Removes @place, whose loss @gap tells now. @gap begins at the earlier of both. */
static void
cover_place (HwRoute *self, HwGap *gap, HwPlace *place)
{
  if (place->id > gap->place.id)
    {
      low_water_remove (&self->low_water, place);
      return;
    }
  low_water_remove (&self->low_water, &gap->place);
  low_water_replace (&self->low_water, place, &gap->place);
}

/* Puts @gap into @slot, or adds it to the gap that stands there. */
static void
put_gap (HwRoute *self, HwGap **slot, HwGap *gap)
{
  if (*slot == NULL)
    {
      *slot = gap;
      return;
    }
  hw_gap_absorb (*slot, gap);
  cover_place (self, *slot, &gap->place);
  hw_gap_free (gap);
}

static void
count_loss (HwRoute *self, const HwEvent *event, HwGapReason reason)
{
  self->lost++;
  self->lost_reason = reason;
  self->losses[reason][event->principal->class]++;
  hw_loss_tally_add (&self->lost_from, event->principal);
}

/* --- Removing ------------------------------------------------------------------------------- */

/* Precondition: @queue is empty and has left the scheduler. The route takes over its gap. */
static void
remove_queue (HwRoute *self, HwRouteQueue *queue)
{
  if (queue->gap != NULL)
    put_gap (self, &self->gap, g_steal_pointer (&queue->gap));
  if (queue == self->overflow)
    self->overflow = NULL;
  else
    map_remove (&self->queues, queue->principal);
  queue_free (self, queue);
}

/* Removes @node from all lists but that of places. An empty queue stays for the caller to remove.
 */
static void
unlink_node (HwRoute *self, HwQueueNode *node)
{
  HwRouteQueue *queue = node->queue;

  queue_remove (queue, node);
  hw_queue_unlink (node->is_spared ? &self->spared : &self->ordinary, &node->arrival);
  self->bytes -= node->cost;
  self->count--;
  if (self->weights != NULL)
    {
      if (queue->fifo.length > 0)
        queue->weight.first_id = queue_head (queue)->place.id;
      hw_weights_update (self->weights, &queue->weight);
    }
  if (G_UNLIKELY (queue == self->overflow))
    count_overflowed (self, node->event->principal, -1);
}

/* Loses @node to make room for @event. The queue of @node may be gone afterwards. */
static void
lose (HwRoute *self, HwQueueNode *node, HwGapReason reason, const HwEvent *event)
{
  HwRouteQueue *queue = node->queue;
  GList *next = node->fifo.next;
  gboolean is_gone;
  HwGap **slot;

  unlink_node (self, node);
  is_gone = queue->fifo.length == 0;
  if (is_gone)
    {
      hw_scheduler_remove (&self->scheduler, &queue->parent_instance);
      slot = &self->gap;
    }
  else
    {
      slot = next != NULL ? &((HwQueueNode *) next->data)->gap : &queue->gap;
      queue->untold++;
    }
  if (node->gap != NULL)
    put_gap (self, slot, node->gap);
  if (*slot == NULL)
    {
      *slot = hw_gap_new (reason, node->event, event->id);
      low_water_replace (&self->low_water, &node->place, &(*slot)->place);
    }
  else
    {
      hw_gap_add (*slot, node->event);
      cover_place (self, *slot, &node->place);
    }
  count_loss (self, node->event, reason);
  if (is_gone)
    remove_queue (self, queue);
  hw_event_unref (node->event);
  node_free (self, node);
}

/* Counts @event, which never came in, as lost. */
static void
refuse (HwRoute *self, HwEvent *event, HwGapReason reason)
{
  HwRouteQueue *queue = lookup (self, event->principal);
  HwGap **slot = queue != NULL ? &queue->gap : &self->gap;

  if (queue != NULL)
    queue->untold++;
  count_loss (self, event, reason);
  if (*slot != NULL)
    {
      hw_gap_add (*slot, event);
      return;
    }
  *slot = hw_gap_new (reason, event, event->id);
  low_water_append (&self->low_water, &(*slot)->place, event->id);
}

/* --- Eviction ------------------------------------------------------------------------------- */

/* The victim is the event that goes, so that a new one fits.
 *
 * `oldest` takes the event that has waited longest, whoever sent it. This costs one look. A flood
 * pushes out older events of quiet principals with its own.
 *
 * `fair` takes only events of principals that hold more than an equal share of the budget. The flag
 * `final` chooses among the events of such a principal, and frees no principal from paying. */

static gboolean
is_over_budget (const HwRoute *self, gsize cost)
{
  return self->bytes + cost > self->options.budget_bytes;
}

static HwQueueNode *
oldest_of_all (const HwRoute *self)
{
  const GQueue *list = self->ordinary.length > 0 ? &self->ordinary : &self->spared;

  return list->head->data;
}

static HwQueueNode *
oldest_of (const HwRouteQueue *queue)
{
  const GList *link = queue->ordinary != NULL ? queue->ordinary : queue->fifo.head;

  return link->data;
}

/* Principals that share the budget. @sender: (nullable): NULL if he has no queue yet. */
static guint
count_shares (const HwRoute *self, const HwRouteQueue *sender)
{
  return self->scheduler.ring.length + (sender == NULL ? 1 : 0);
}

/* TRUE: the sender is heavier than @other (nullable), with the new event in his @sender_bytes. */
static gboolean
sender_pays (const HwRouteQueue *sender, guint64 sender_bytes, const HwRouteQueue *other)
{
  if (other == NULL || sender_bytes != other->weight.bytes)
    return other == NULL || sender_bytes > other->weight.bytes;
  return sender->weight.first_id < other->weight.first_id;
}

/* Returns: (nullable): NULL: only the new event itself is over its share. */
static HwQueueNode *
fair_victim (HwRoute *self, const HwRouteQueue *sender, gsize cost)
{
  const HwWeight *own = sender != NULL ? &sender->weight : NULL;
  guint64 share = self->options.budget_bytes / count_shares (self, sender);
  guint64 sender_bytes = (own != NULL ? own->bytes : 0) + cost;
  HwRouteQueue *other = hw_weights_get_heaviest (self->weights, share, own, TRUE);

  if (own != NULL && sender_bytes > share && sender_pays (sender, sender_bytes, other))
    {
      /* All events of the sender would not make enough room, so they stay. */
      if (other == NULL && self->bytes - own->bytes + cost > self->options.budget_bytes)
        return NULL;
      return oldest_of (sender);
    }
  if (other == NULL && sender_bytes <= share)
    other = hw_weights_get_heaviest (self->weights, share, own, FALSE);
  return other != NULL ? oldest_of (other) : NULL;
}

static HwQueueNode *
victim_of_budget (HwRoute *self, const HwRouteQueue *sender, gsize cost)
{
  if (self->options.eviction == HW_EVICTION_FAIR)
    return fair_victim (self, sender, cost);
  return oldest_of_all (self);
}

/* With `fair`, a sender that holds more than an equal share of the events loses one of his own. */
static HwQueueNode *
victim_of_count (HwRoute *self, const HwRouteQueue *sender)
{
  if (self->options.eviction == HW_EVICTION_FAIR && sender != NULL &&
      sender->fifo.length >= self->options.messages / count_shares (self, sender))
    return oldest_of (sender);
  return oldest_of_all (self);
}

/* Precondition: @event alone fits the budget. FALSE: it must be refused. */
static gboolean
make_room (HwRoute *self, const HwEvent *event, guint *n_evicted)
{
  gsize cost = hw_event_get_cost (event);

  while (is_over_budget (self, cost) || self->count >= self->options.messages)
    {
      gboolean is_budget = is_over_budget (self, cost);
      const HwRouteQueue *sender = lookup (self, event->principal);
      HwQueueNode *victim =
        is_budget ? victim_of_budget (self, sender, cost) : victim_of_count (self, sender);

      if (victim == NULL)
        return FALSE;
      lose (self, victim, is_budget ? HW_GAP_BUDGET : HW_GAP_COUNT_CAP, event);
      ++*n_evicted;
    }
  return TRUE;
}

/* --- Adding --------------------------------------------------------------------------------- */

static gboolean
is_spared (const HwRoute *self, const HwRouteQueue *queue, const HwEvent *event)
{
  return hw_event_is_final (event) &&
         queue->weight.spared_bytes + hw_event_get_cost (event) <= self->options.budget_bytes / 8;
}

static HwQueueNode *
push (HwRoute *self, HwEvent *event)
{
  HwPrincipal *principal = event->principal;
  HwRouteQueue *queue = ensure_queue (self, principal);
  HwQueueNode *node = node_new (self);

  node->event = hw_event_ref (event);
  node->cost = hw_event_get_cost (event);
  node->is_spared = is_spared (self, queue, event);
  /* The gap behind the last event now stands before this one. */
  node->gap = g_steal_pointer (&queue->gap);
  node->arrival.data = node;
  queue_push (queue, node);
  hw_queue_push (node->is_spared ? &self->spared : &self->ordinary, &node->arrival);
  low_water_append (&self->low_water, &node->place, event->id);
  self->bytes += node->cost;
  self->count++;
  if (queue->fifo.length == 1)
    queue->weight.first_id = node->place.id;
  if (self->weights != NULL)
    hw_weights_update (self->weights, &queue->weight);
  if (G_UNLIKELY (queue == self->overflow))
    count_overflowed (self, principal, 1);
  return node;
}

/* Loses the oldest event of a principal that has too many, but never the newest. */
static void
keep_principal_cap (HwRoute *self, HwQueueNode *newest, guint *n_evicted)
{
  HwRouteQueue *queue = newest->queue;
  HwQueueNode *victim;

  if (queue->fifo.length <= self->options.principal_messages)
    return;
  victim = oldest_of (queue);
  if (victim == newest)
    victim = queue_head (queue);
  if (G_UNLIKELY (queue == self->overflow))
    self->shared_losses[victim->event->principal->class]++;
  lose (self, victim, HW_GAP_COUNT_CAP, newest->event);
  ++*n_evicted;
}

gboolean
hw_route_offer (HwRoute *self, HwEvent *event, guint *n_evicted)
{
  if (hw_event_get_cost (event) > self->options.budget_bytes)
    {
      refuse (self, event, HW_GAP_OVERSIZE);
      return FALSE;
    }
  if (!make_room (self, event, n_evicted))
    {
      refuse (self, event, HW_GAP_BUDGET);
      return FALSE;
    }
  keep_principal_cap (self, push (self, event), n_evicted);
  return TRUE;
}

/* --- Serving -------------------------------------------------------------------------------- */

HwSchedulerCall
hw_route_begin (const HwRoute *self, guint64 budget, guint64 served, gboolean has_emitted)
{
  return hw_scheduler_begin (&self->scheduler, self->options.quantum_bytes,
                             self->options.least_charge, budget, served, has_emitted);
}

HwRouteNext
hw_route_next (HwRoute *self, HwSchedulerCall *call)
{
  HwRouteQueue *queue;
  HwQueueNode *node;

  if (self->gap != NULL)
    return (HwRouteNext){ .gap = self->gap };
  queue = (HwRouteQueue *) hw_scheduler_next (&self->scheduler, call);
  if (queue == NULL)
    return (HwRouteNext){ NULL };
  node = queue_head (queue);
  if (node->gap != NULL)
    return (HwRouteNext){ .gap = node->gap };
  return (HwRouteNext){ .event = node->event };
}

HwGap *
hw_route_pop_gap (HwRoute *self, HwSchedulerCall *call)
{
  HwGap *gap = g_steal_pointer (&self->gap);

  if (gap == NULL)
    {
      HwRouteQueue *queue = call->at->data;

      gap = g_steal_pointer (&queue_head (queue)->gap);
      queue->untold -= gap->count;
    }
  low_water_remove (&self->low_water, &gap->place);
  return gap;
}

HwEvent *
hw_route_pop_event (HwRoute *self, HwSchedulerCall *call)
{
  HwRouteQueue *queue = call->at->data;
  HwQueueNode *node = queue_head (queue);
  HwEvent *event = node->event;

  unlink_node (self, node);
  low_water_remove (&self->low_water, &node->place);
  hw_scheduler_emitted (&self->scheduler, call, node->cost, queue->fifo.length == 0);
  if (queue->fifo.length == 0)
    remove_queue (self, queue);
  node_free (self, node);
  return event;
}

/* --- Numbers -------------------------------------------------------------------------------- */

static void
list_overflow (const HwRoute *self, GArray *stats)
{
  g_autoptr (GHashTable) places =
    g_hash_table_new (NULL, NULL); /* HwPrincipal → index in stats, from 1 */

  for (GList *link = self->overflow->fifo.head; link != NULL; link = link->next)
    {
      HwQueueNode *node = link->data;
      HwPrincipal *principal = node->event->principal;
      guint place = GPOINTER_TO_UINT (g_hash_table_lookup (places, principal));
      HwPrincipalStat *stat;

      if (place == 0)
        {
          HwPrincipalStat first = { hw_principal_ref (principal), 0, 0, 0, node->place.id };

          g_array_append_val (stats, first);
          place = stats->len;
          g_hash_table_insert (places, principal, GUINT_TO_POINTER (place));
        }
      stat = &g_array_index (stats, HwPrincipalStat, place - 1);
      stat->events++;
      stat->bytes += node->cost;
    }
}

void
hw_route_list_principals (const HwRoute *self, GArray *stats)
{
  if (self->overflow != NULL)
    list_overflow (self, stats);
  hw_scheduler_list_principals (&self->scheduler, self->gap, stats);
}

/* --- Clearing ------------------------------------------------------------------------------- */

void
hw_route_drop (HwRoute *self)
{
  GList *link;

  while ((link = self->scheduler.ring.head) != NULL)
    {
      HwRouteQueue *queue = link->data;
      HwQueueNode *node = queue_head (queue);

      g_clear_pointer (&node->gap, hw_gap_free);
      unlink_node (self, node);
      if (queue->fifo.length == 0)
        {
          hw_scheduler_remove (&self->scheduler, &queue->parent_instance);
          g_clear_pointer (&queue->gap, hw_gap_free);
          remove_queue (self, queue);
        }
      hw_event_unref (node->event);
      node_free (self, node);
    }
  g_clear_pointer (&self->gap, hw_gap_free);
  self->low_water = (HwLowWater){ 0 };
}

void
hw_route_clear (HwRoute *self)
{
  hw_route_drop (self);
  while (self->free_nodes != NULL)
    {
      HwQueueNode *node = self->free_nodes->data;

      self->free_nodes = self->free_nodes->next;
      g_free (node);
    }
  self->n_free_nodes = 0;
  hw_queue_pool_trim (&self->free_queues, 0);
  map_clear (&self->queues);
  hw_loss_tally_clear (&self->lost_from);
  g_clear_pointer (&self->overflowed, g_hash_table_unref);
  g_clear_pointer (&self->weights, g_free);
}

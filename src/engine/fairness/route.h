/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/limits.h"
#include "base/weights.h"
#include "engine/fairness/gap.h"
#include "engine/fairness/loss-tally.h"
#include "engine/fairness/scheduler.h"

G_BEGIN_DECLS

/* HwRoute, below, decides whose event is next, and which event goes when there is no room. */

/* The bounds of one route. All of them count from 1. */
typedef struct
{
  HwEviction eviction;
  guint64 budget_bytes;     /* cost of all events, 1 … HW_ID_MAX */
  guint64 quantum_bytes;    /* that a turn adds */
  guint64 least_charge;     /* bytes of a turn that an event takes at least, up to the quantum */
  guint principal_messages; /* events of one principal */
  guint messages;           /* events of all */
  guint principals;         /* with a queue of their own; the others share one */
} HwRouteOptions;

void hw_route_options_init (HwRouteOptions *self, const HwLimits *limits);

/* An answer about principals has at most so many entries. */
#define HW_PRINCIPALS_LISTED 1000

/* The numbers of a route for metrics. All but the first two only grow. */
typedef struct
{
  guint active_principals; /* queues: principals that share one count once */
  guint64 bytes;           /* cost of all events */
  guint64 starved[HW_N_PRINCIPAL_CLASSES];
  guint64 losses[HW_N_GAP_REASONS][HW_N_PRINCIPAL_CLASSES];
  guint64 shared_losses[HW_N_PRINCIPAL_CLASSES]; /* the part of HW_GAP_COUNT_CAP in the shared
                                                    queue */
} HwRouteStats;

typedef struct _HwRouteQueue HwRouteQueue;

/* An event that waits in a route. The links are part of the node, so no move allocates memory. */
typedef struct
{
  GList fifo;    /* in its queue; `data` is the node, as in `arrival` */
  GList arrival; /* in the route's list of ordinary or of spared events */
  HwPlace place;
  HwRouteQueue *queue; /* borrowed: it holds the node */
  HwEvent *event;      /* owned */
  HwGap *gap;          /* owned, nullable: lost before this event, and told just before it */
  gsize cost;
  gboolean is_spared; /* flagged `final`, and within the bound of the flag */
} HwQueueNode;

/**
 * HwRouteQueue:
 *
 * The principal queue of a route, which holds its events first in, first out. Owned by its route.
 */
struct _HwRouteQueue
{
  HwPrincipalQueue parent_instance;

  GQueue fifo;            /* HwQueueNode, by id */
  HwPrincipal *principal; /* borrowed from its events, nullable: NULL for the overflow queue */
  GList *ordinary;        /* link in `fifo` of the first event that eviction does not spare */
  HwGap *gap;             /* owned, nullable: lost behind the last event */
  guint64 untold;         /* events in the gaps of this queue and its nodes */

  HwWeight weight;
};

/**
 * HwPrincipalMap:
 *
 * Finds the queue of a principal by the address of the interned principal. Queues come and go with
 * single events, which a GHashTable would answer with one rehash after another. So this table has
 * linear probes, and a removal moves followers up. All zeros is empty. Plain, embedded in its
 * route.
 */
typedef struct
{
  struct _HwPrincipalMapSlot *slots; /* owned, nullable: `mask` + 1; a quarter in use at most */
  gsize mask;
  guint length;
} HwPrincipalMap;

/**
 * HwLowWater:
 *
 * HwLowWater knows the resume id of a reader whose events overtake each other (decision 32). New
 * ids only grow, and a lost event leaves its place to a gap. So the list stays in the order of ids,
 * and each step is O(1). All zeros is empty. Plain, embedded in its route.
 */
typedef struct
{
  GQueue places; /* HwPlace (borrowed), by id */
} HwLowWater;

/**
 * HwRoute:
 *
 * The events that wait in a `routed` subscription: a queue for each principal under one budget. The
 * route decides whose event is next, and which event goes when there is no room (decision 27).
 * Every step is O(1), and nodes and queues come from free lists. Plain, embedded in its
 * subscription.
 */
typedef struct
{
  HwRouteOptions options;
  HwPrincipalMap queues;  /* owned queues of one principal each */
  HwRouteQueue *overflow; /* owned, nullable: shared by principals that found no free queue */
  GHashTable *overflowed; /* owned, nullable: HwPrincipal (borrowed) → events in `overflow` */
  HwScheduler scheduler;
  HwWeights *weights; /* owned, nullable: eviction `fair` only */
  GQueue ordinary;    /* HwQueueNode by `arrival`, in the order of ids: eviction takes the first */
  GQueue spared;      /* the same of `final` events, which go when nothing else is left */
  HwLowWater low_water;
  HwGap *gap;              /* owned, nullable: of queues that are gone */
  guint64 bytes;           /* cost of all events */
  guint count;             /* events */
  guint64 lost;            /* events so far */
  HwGapReason lost_reason; /* of the latest loss */
  guint64 losses[HW_N_GAP_REASONS][HW_N_PRINCIPAL_CLASSES];
  guint64 shared_losses[HW_N_PRINCIPAL_CLASSES];
  HwLossTally lost_from;
  GList *free_nodes; /* HwQueueNode by `fifo`, single links */
  guint n_free_nodes;
  HwQueuePool free_queues;
} HwRoute;

void hw_route_init (HwRoute *self, const HwRouteOptions *options);
/* Drops all events and gaps. The route stays usable. */
void hw_route_drop (HwRoute *self);
void hw_route_clear (HwRoute *self);

/**
 * hw_route_offer:
 * @event: has passed gate, filter and scope
 * @n_evicted: (inout): grows by the older events that were lost to make room
 *
 * Each lost event, and @event itself if it is refused, is in a gap afterwards.
 *
 * Returns: FALSE: @event was refused.
 */
gboolean hw_route_offer (HwRoute *self, HwEvent *event, guint *n_evicted);

/* Everything up to this id was delivered or told as lost. @last_id: the answer if nothing waits. */
static inline guint64
hw_route_get_resume_id (const HwRoute *self, guint64 last_id)
{
  const GList *first = self->low_water.places.head;

  return first != NULL ? ((const HwPlace *) first->data)->id - 1 : last_id;
}

/* Neither an event nor a gap waits. */
static inline gboolean
hw_route_is_idle (const HwRoute *self)
{
  return self->count == 0 && self->gap == NULL;
}

/* The next thing for a reader: a gap, an event, or neither at the end of a call. Both are borrowed.
 */
typedef struct
{
  const HwGap *gap;
  const HwEvent *event;
} HwRouteNext;

/**
 * hw_route_begin:
 * @budget: cost that the call may serve, from 1; G_MAXUINT64: no budget
 * @served: cost that the reader has already got in this call
 * @has_emitted: whether it has already got an event in this call
 *
 * Begins a call of a reader. The reader looks at the next thing, and pops it if it has room. A call
 * may end anywhere; the next one continues there.
 */
HwSchedulerCall hw_route_begin (const HwRoute *self,
                                guint64 budget,
                                guint64 served,
                                gboolean has_emitted);
HwRouteNext hw_route_next (HwRoute *self, HwSchedulerCall *call);
/* Precondition: hw_route_next() has just returned a gap, or an event. Both: (transfer full). */
HwGap *hw_route_pop_gap (HwRoute *self, HwSchedulerCall *call);
HwEvent *hw_route_pop_event (HwRoute *self, HwSchedulerCall *call);

/* Appends a HwPrincipalStat for each principal to @stats. */
void hw_route_list_principals (const HwRoute *self, GArray *stats);

G_END_DECLS

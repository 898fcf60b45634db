/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/fairness/route.h"

G_BEGIN_DECLS

/**
 * HwFairQueues:
 *
 * The queues of a fair subscription: one for each principal, served by deficit round robin like the
 * queues of a route. Unlike a route, they drop nothing for lack of room. They hold the newest
 * events in memory, within the limits of HwRouteOptions, and remember only the ids of older events,
 * which the subscription reads from the log. Such an event is lost if the log drops it before its
 * turn. The subscription can also give up an event, with hw_fair_queues_lose_event().
 */
typedef struct _HwFairQueues HwFairQueues;

typedef struct
{
  guint64 count;       /* events that wait */
  guint64 held;        /* how many of these are in memory */
  guint64 held_bytes;  /* their cost */
  guint64 index_bytes; /* memory of the queues, their ids and the pool; 0 if no event waits */
  guint n_queues;
  guint64 lost[HW_N_PRINCIPAL_CLASSES];
  guint64 starved[HW_N_PRINCIPAL_CLASSES];
} HwFairStats;

/* @reason: the reason to give in gaps. */
HwFairQueues *hw_fair_queues_new (const HwRouteOptions *options, HwGapReason reason);
void hw_fair_queues_free (HwFairQueues *self);

/* Describes what the log still has. It has dropped every event below `first_id` that is not in its
 * reserve. */
typedef struct
{
  guint64 first_id;
  /* Whether the event @id can still be read from the reserve. @n_waiting: the length of the list of
   * ids that begins with @id. */
  gboolean (*is_reserved) (guint64 id, guint64 n_waiting, gconstpointer user_data);
  gconstpointer user_data; /* borrowed */
} HwFairLog;

/* Appends a live event. */
void hw_fair_queues_push (HwFairQueues *self, HwEvent *event, const HwFairLog *log);
/* Appends only the id of @event, for a replay. Precondition: hw_fair_queues_push() is never used on
 * @self, because the id would overtake the events that are held in memory. */
void hw_fair_queues_push_id (HwFairQueues *self, const HwEvent *event);

/* Neither an event nor a gap waits. */
gboolean hw_fair_queues_is_idle (const HwFairQueues *self);
/* Returns: the highest id, at most @last_id, up to which every event has been delivered or reported
 * as lost. */
guint64 hw_fair_queues_get_resume_id (const HwFairQueues *self, guint64 last_id);
HwFairStats hw_fair_queues_get_stats (const HwFairQueues *self);
/* The tally leaves out the losses of shared queues, whose principals are not known. */
const HwLossTally *hw_fair_queues_get_loss_tally (const HwFairQueues *self);
/* Appends a HwPrincipalStat for each principal that has its own queue or gap. */
void hw_fair_queues_list_principals (const HwFairQueues *self, GArray *stats);

/* What is to be delivered next. It is all zeros when the scheduler's call has ended. */
typedef struct
{
  guint64 id;       /* of the event; 0: there is none */
  HwEvent *event;   /* borrowed, nullable: NULL if only the log has it */
  gboolean has_gap; /* a gap has to be delivered first */
} HwFairNext;

/* As hw_route_begin(). */
HwSchedulerCall hw_fair_queues_begin (const HwFairQueues *self,
                                      guint64 budget,
                                      guint64 served,
                                      gboolean has_emitted);
HwFairNext hw_fair_queues_next (HwFairQueues *self, HwSchedulerCall *call);
/* The next three functions remove what hw_fair_queues_next() has just returned. The gap is
 * (transfer full). */
HwGap *hw_fair_queues_pop_gap (HwFairQueues *self, const HwSchedulerCall *call);
void hw_fair_queues_pop_event (HwFairQueues *self, HwSchedulerCall *call);
/* Counts the event as lost, because the log no longer has it, or because it is an outdated retained
 * value. This may remove the queue that @call is visiting, so begin a new call. */
void hw_fair_queues_lose_event (HwFairQueues *self, const HwSchedulerCall *call);

G_END_DECLS

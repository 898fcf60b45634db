/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/fairness/gap.h"
#include "engine/fairness/principal-queue.h"

G_BEGIN_DECLS

/**
 * HwScheduler:
 *
 * Decides in which order principal queues are served. It uses deficit round robin, which continues
 * from one call of the reader to the next (decision 27). A queue keeps its turn until its deficit
 * is too small for its next event, however the reader divides its reading into calls.
 * `docs/reference/events.md` derives from this how long an event waits at most. The owner of the
 * queues embeds this struct, which is empty when it is all zeros.
 */
typedef struct
{
  GQueue ring; /* HwPrincipalQueue (borrowed); the front is served next */
  guint64 starved[HW_N_PRINCIPAL_CLASSES]; /* turns that sent nothing, because the head was larger
                                              than the deficit */
} HwScheduler;

/* The state of one call of a reader. */
typedef struct
{
  guint64 quantum;      /* bytes that a turn adds, from 1 */
  guint64 least_charge; /* of the quantum, for each event; at most the quantum */
  guint64 budget;       /* cost that the call may serve, from 1; G_MAXUINT64: no budget */
  guint64 served;       /* cost that it has served so far */
  gboolean has_emitted; /* an event; the first one may exceed the budget */
  GList *at;            /* the queue that is visited */
  guint visits_left;    /* of this round, with the present one */
  gboolean is_begun;    /* at least one round */
  gboolean has_round_emitted;
  gboolean has_visit_emitted;
  gboolean has_suspended;
} HwSchedulerCall;

/* Puts a queue that has its first event at the back. */
void hw_scheduler_add (HwScheduler *self, HwPrincipalQueue *queue);
/* Precondition: no call is in progress. @queue loses its turn and its deficit. */
void hw_scheduler_remove (HwScheduler *self, HwPrincipalQueue *queue);

/**
 * hw_scheduler_begin:
 * @quantum: the bytes that each turn adds to a queue's deficit, which is what the queue may send
 * @least_charge: the least that an event takes from the deficit, because a reader spends time even
 *   on small events; at most @quantum
 * @budget: the total cost that the reader accepts in this call. It is G_MAXUINT64 except for
 *   Drain() on D-Bus.
 * @served: the cost of the events that the reader has already got in this call
 * @has_emitted: whether the reader has already got an event in this call. The first event may
 *   exceed @budget, so that a large event cannot block its queue forever.
 *
 * Begins a call, in which a reader takes any number of events. With a @budget, the quantum of this
 * call is the budget divided by the number of queues, if that is more than @quantum.
 */
HwSchedulerCall hw_scheduler_begin (const HwScheduler *self,
                                    guint64 quantum,
                                    guint64 least_charge,
                                    guint64 budget,
                                    guint64 served,
                                    gboolean has_emitted);
/* Returns: (nullable): the queue whose event comes next; NULL ends the call. The answer stays the
 * same until hw_scheduler_emitted(). */
HwPrincipalQueue *hw_scheduler_next (HwScheduler *self, HwSchedulerCall *call);
/* Notes that the next event, whose cost is @cost, has left the queue that hw_scheduler_next()
 * returned. @is_last: the queue is now empty, and leaves the scheduler. */
void hw_scheduler_emitted (HwScheduler *self, HwSchedulerCall *call, gsize cost, gboolean is_last);

/* Appends a HwPrincipalStat to @stats for each principal that has its own queue; shared queues are
 * left out. Each entry owns a reference to its principal. @gap: (nullable): the losses of queues
 * that no longer exist. They are listed only if they all belong to one known principal. */
void hw_scheduler_list_principals (const HwScheduler *self, const HwGap *gap, GArray *stats);

G_END_DECLS

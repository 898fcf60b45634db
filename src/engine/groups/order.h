/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The order of service: which queue of a group starts the next job, and which job that is. In a
 * group by principal, priorities count only within a queue, so nobody gains turns by them. In a
 * group by topic they also order the queues. There, after eight consecutive starts have overtaken a
 * less urgent job, one start ignores priorities, so that no job starves.
 *
 * Unlike the principals of a subscription, queues do not take turns by bytes. The scarce resource
 * here is the time of the workers, which the size of an event does not predict. */
#pragma once

#include "engine/groups/queue.h"

/* The job that a queue would start next. At most one member is set, and both are borrowed. */
typedef struct
{
  HwJobFacts *job;   /* the first member of an HwJob */
  HwJobLevel *level; /* the job is the first entry in the backlog of this level */
} HwNextJob;

/* Returns: the priority that the job of @event has in @queue. Priorities do not apply with
 * `ordered` or `newest-only`. They also do not apply in a queue that several principals share,
 * because one of them could starve the others. */
static inline int
hw_order_get_priority (const HwJobQueue *queue, const HwEvent *event)
{
  const HwGroupOptions *options = &queue->group->options;
  int priority = hw_event_get_priority (event);

  return priority == 0 || options->is_ordered || options->is_newest_only ||
             (options->by != HW_BY_TOPIC && queue->name != NULL && !hw_job_queue_is_own (queue))
           ? 0
           : priority;
}

/* Returns: (transfer full): a tree for `ready` of HwQueues. */
GTree *hw_order_new_tree (gboolean is_suspect);
/* Returns: (nullable): the queue whose turn it is, among those that can start a suspect job if
 * @is_suspect is set, and otherwise among those that can start a plain one. */
HwJobQueue *hw_order_peek (const HwGroup *group, gboolean is_suspect);
/* Precondition: @queue is ready to start a job of the kind that @is_suspect selects. */
HwNextJob hw_order_peek_job (const HwJobQueue *queue, gboolean is_suspect);
/* Whether the suspect job of @suspect comes before the next job of @other. */
gboolean hw_order_prefers_suspect (const HwJobQueue *suspect, const HwJobQueue *other);

/* Adds @job to the counters and trees of the queue, or with a @sign of -1 removes it. This
 * unschedules the queue, so call hw_job_queue_schedule() when the change is complete. */
void hw_job_queue_count (
  HwJobQueue *self, HwJobFacts *job, HwJobState state, gboolean is_suspect, int sign);
/* Notes that the queue starts @job, whose event is @event, and puts its next turn after those of
 * the other queues. This also has to be followed by hw_job_queue_schedule(). */
void hw_job_queue_end_turn (HwJobQueue *self, const HwJobFacts *job, const HwEvent *event);
/* Enters the queue among the ready queues if it can start a job, or among the idle ones if it has
 * no jobs. */
void hw_job_queue_schedule (HwJobQueue *self);

/* Puts the queue after the others although it has started no job. Does nothing if it is parked. */
void hw_job_queue_yield (HwJobQueue *self);
/* Removes the queue from the ready queues until it is scheduled again, and appends it to @list,
 * (nullable), which is one of the lists in HwQueues. */
void hw_job_queue_move (HwJobQueue *self, GQueue *list);

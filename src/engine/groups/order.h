/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The order of service: which queue of a group starts the next job, and which job that is. In a
 * group by principal, priorities count only within a queue, so nobody gains turns by them. In a
 * group by topic they also order the queues, and every ninth start ignores them. */
#pragma once

#include "engine/groups/queue.h"

/* What a queue would start. At most one member is set, and both are borrowed. */
typedef struct
{
  HwJobFacts *job;   /* the first member of an HwJob */
  HwJobLevel *level; /* the first entry of its backlog */
} HwNextJob;

/* The priority that the job of @event has in @queue. Among principals that share a queue, nothing
 * would keep one from starving the others. */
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
/* Returns: (nullable): the queue whose turn it is, among those with such jobs. */
HwJobQueue *hw_order_peek (const HwGroup *group, gboolean is_suspect);
/* Precondition: @queue is ready with such jobs. */
HwNextJob hw_order_peek_job (const HwJobQueue *queue, gboolean is_suspect);
/* Whether the suspect job of @suspect comes before the next job of @other. */
gboolean hw_order_prefers_suspect (const HwJobQueue *suspect, const HwJobQueue *other);

/* Adds @job, or with a @sign of -1 takes it out. Call hw_job_queue_schedule() when the change is
 * complete. */
void hw_job_queue_count (
  HwJobQueue *self, HwJobFacts *job, HwJobState state, gboolean is_suspect, int sign);
/* Likewise. The queue starts @job of @event, and goes to the end of the line. */
void hw_job_queue_end_turn (HwJobQueue *self, const HwJobFacts *job, const HwEvent *event);
void hw_job_queue_schedule (HwJobQueue *self);

/* Sends it to the end of the line without a start, unless it is parked. */
void hw_job_queue_yield (HwJobQueue *self);
/* Takes it out of line, until it is scheduled again. @list: (nullable): one of HwQueues. */
void hw_job_queue_move (HwJobQueue *self, GQueue *list);

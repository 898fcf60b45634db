/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What keeps a group from starting jobs: pause, concurrency limits, rate and budget. They only say
 * whether the next job may start, so the order of service stays fair under all of them. */
#pragma once

#include "engine/groups/costs.h"
#include "engine/groups/queue.h"

typedef struct _HwThrottle
{
  gint64 last_start_us;    /* monotonic, as the rate counts it */
  gint64 last_answer_us;   /* the same for the replies, which may have waited for the disk */
  gboolean is_over_budget; /* its backlogs may not grow */
  gboolean lacks_budget;   /* for the last job that it has tried to start */
} HwThrottle;

/* Whether the options let @queue start a job. The group is woken when its rate allows that. */
gboolean hw_group_may_start (HwGroup *self, const HwJobQueue *queue);
/* Whether the budget allows what a start adds. */
gboolean hw_group_afford_start (HwGroup *self, HwCostKind kind, guint64 n, guint64 bytes);
/* A backlog has grown. Returns: whether the budget allows more. */
gboolean hw_group_afford_backlog (HwGroup *self);
void hw_group_count_start (HwGroup *self);
/* Counts @n jobs that are about to reach their worker, and returns 0. If the rate does not allow
 * that yet, it returns how long they have to wait. */
gint64 hw_group_pace_answer (HwGroup *self, guint n);
/* Returns: `blocked` of HwGroupInfo. */
const char *hw_group_explain_wait (const HwGroup *self, gint64 now_us);
void hw_throttle_load (HwThrottle *self, const guint64 *head, HwInstant now);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The limits that keep a group from starting jobs: pause, concurrency, rate and budget. They only
 * say whether the next job may start, and not which job that is, so the order of service stays fair
 * under all of them. */
#pragma once

#include "engine/groups/costs.h"
#include "engine/groups/queue.h"

typedef struct _HwThrottle
{
  gint64 last_start_us;    /* monotonic: the last start of a job, as the rate counts it */
  gint64 last_answer_us;   /* the same for the replies, which may have waited for the disk */
  gboolean is_over_budget; /* the budget does not allow the backlogs to grow */
  gboolean lacks_budget;   /* the budget has refused the last job that the group tried to start */
} HwThrottle;

/* Whether the options let @queue start a job. If the rate does not, this also sets an alarm that
 * wakes the group when it does. */
gboolean hw_group_poll_limits (HwGroup *self, const HwJobQueue *queue);
/* Whether the budget allows the items that starting a job adds. A refusal is noted for the journal
 * and in HwThrottle. */
gboolean hw_group_afford_start (HwGroup *self, HwCostKind kind, guint64 n, guint64 bytes);
/* Call this after a backlog has grown. It updates `is_over_budget`, and returns whether the budget
 * allows more. */
gboolean hw_group_afford_backlog (HwGroup *self);
void hw_group_count_start (HwGroup *self);
/* Counts @n jobs that are about to reach their worker, and returns 0. If the rate does not allow
 * that yet, it returns how long they have to wait. */
gint64 hw_group_pace_answer (HwGroup *self, guint n);
/* Returns: `blocked` of HwGroupInfo. */
const char *hw_group_explain_wait (const HwGroup *self, gint64 now_us);
void hw_throttle_load (HwThrottle *self, const guint64 *head, HwInstant now);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The limits that keep a group from starting jobs: pause, unsent reports, concurrency, rate and
 * budget. They only say whether the next job may start, and not which job that is, so the order of
 * service stays fair under all of them. */
#pragma once

#include "engine/groups/costs.h"
#include "engine/groups/queue.h"

typedef struct _HwThrottle
{
  /* Monotonic: when the last job started, and when the last job left for its worker; see advance()
   * in throttle.c. The rate applies to both, because replies that have waited for the same commit
   * would otherwise leave together. */
  gint64 last_start_us;
  gint64 last_answer_us;
  /* The budget had no room for longer backlogs, or for a start. Until a check finds room again, a
   * dropping bus may lose an old job for each new one (scan.c), and a refusing bus checks each
   * publish against the budget of the group (capacity.c). */
  gboolean is_over_budget;
  gboolean lacks_budget; /* the budget has refused the last job that the group tried to start */
} HwThrottle;

/* Whether @queue may start a job under all limits but the budget. If the rate does not allow that
 * yet, this also sets an alarm that wakes the group when it does. */
gboolean hw_group_poll_limits (HwGroup *self, const HwJobQueue *queue);
/* Like hw_group_afford(), for the HwJob or the lease that a start adds. A refusal is noted for the
 * journal, and sets both flags of HwThrottle. */
gboolean hw_group_afford_start (HwGroup *self, HwCostKind kind, guint64 n, guint64 bytes);
/* Call this after a backlog has grown. It updates `is_over_budget`, and returns whether the budget
 * allows more. */
gboolean hw_group_afford_backlog (HwGroup *self);
void hw_group_count_start (HwGroup *self);
/* Counts @n jobs that are about to reach their worker, and returns 0. If the rate does not allow
 * that yet, it returns how long they have to wait. */
gint64 hw_group_pace_answer (HwGroup *self, guint n);
/* Returns: why the waiting jobs do not start, such as "rate" or "no-worker", for `blocked` of
 * HwGroupInfo. The string is static, and empty if no job waits or no limit applies. */
const char *hw_group_explain_wait (const HwGroup *self, gint64 now_us);
/* Restores the last start from the numbers of the stored @head, so that the rate holds across a
 * restart. A stored time that lies in the future counts as @now. */
void hw_throttle_load (HwThrottle *self, const guint64 *head, HwInstant now);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/throttle.h"

#include "engine/groups/order.h"
#include "engine/groups/reports.h"
#include "engine/groups/workers.h"

/* Starts are spaced wider than the rate requires, by a margin of 1 / MARGIN_DIVISOR, so that jitter
 * on the way to the workers does not make them exceed the rate. Up to CATCH_UP_US of that margin
 * are used to make up for late timers. */
#define MARGIN_DIVISOR 50
#define CATCH_UP_US    2000

/* A reply may leave up to this much earlier than the rate allows. */
#define EARLY_US 100

/* A worker that uses HTTP is invisible between its requests, so a group says "no-worker" only after
 * it has seen none for this long. */
#define WORKER_GAP_US ((gint64) 2 * G_USEC_PER_SEC)

/* While the budget has room, it is checked only when the number of jobs in the group's backlogs
 * reaches a multiple of this, and then for as many further jobs. */
#define BACKLOG_STEP 64

/* Returns: the earliest time for the start after the one at @last_us, rounded up. Precondition: the
 * group has a rate. */
static gint64
get_next_us (const HwGroup *self, gint64 last_us)
{
  gint64 period_us = self->rate.period_us + self->rate.period_us / MARGIN_DIVISOR;

  return last_us + period_us / (gint64) self->rate.count + 1;
}

/* @queue: (nullable). Returns: (nullable): the name of the limit that keeps its next job from
 * starting. reports.h explains the limit on reports. */
static const char *
find_limit (const HwGroup *self, const HwJobQueue *queue, gint64 now_us)
{
  const HwGroupOptions *options = &self->options;

  if (options->is_paused)
    return "paused";
  if (hw_group_count_reports (self) - self->reports->n_cancelled > HW_REPORTS_MAX)
    return "reports";
  if (options->max_running > 0 && self->costs->n[HW_COST_LEASES] >= options->max_running)
    return "max-running";
  if (options->max_running_per_queue > 0 && queue != NULL &&
      queue->n_leases >= options->max_running_per_queue)
    return "max-running-per-queue";
  return self->rate.count > 0 && now_us < get_next_us (self, self->throttle->last_start_us) ? "rate"
                                                                                            : NULL;
}

gboolean
hw_group_poll_limits (HwGroup *self, const HwJobQueue *queue)
{
  gint64 now_us = self->groups->tasks->now.monotonic_us;

  if (find_limit (self, queue, now_us) == NULL)
    return TRUE;
  if (self->rate.count > 0 && now_us < get_next_us (self, self->throttle->last_start_us))
    hw_groups_schedule (self->groups, &self->groups->alarm,
                        get_next_us (self, self->throttle->last_start_us));
  return FALSE;
}

gboolean
hw_group_afford_start (HwGroup *self, HwCostKind kind, guint64 n, guint64 bytes)
{
  HwPriority priority = kind == HW_COST_LEASES ? HW_PRIORITY_LEASE : HW_PRIORITY_JOB;
  g_autoptr (GError) error = NULL;

  self->throttle->lacks_budget = !hw_group_afford (self, kind, n, bytes, priority, &error);
  if (error == NULL)
    return TRUE;
  self->throttle->is_over_budget = TRUE;
  hw_group_add_trouble (self, HW_TROUBLE_QUOTA, 1, error);
  return FALSE;
}

gboolean
hw_group_afford_backlog (HwGroup *self)
{
  if (self->throttle->is_over_budget ||
      hw_group_count (self, HW_JOB_IN_BACKLOG) % BACKLOG_STEP == 0)
    self->throttle->is_over_budget =
      !hw_group_afford (self, HW_COST_BACKLOG, BACKLOG_STEP, 0, HW_PRIORITY_BACKLOG, NULL);
  return !self->throttle->is_over_budget;
}

/* Moves @last_us, (inout), forward by one start. With a rate, a start that is slightly late counts
 * as having happened when it was due, so that the delays of timers do not add up. A later one is
 * backdated only by that tolerance, so an idle group saves up no burst. */
static void
advance (const HwGroup *self, gint64 *last_us)
{
  gint64 now_us = self->groups->tasks->now.monotonic_us;

  *last_us = self->rate.count > 0
               ? MAX (get_next_us (self, *last_us),
                      now_us - MIN (self->rate.period_us / MARGIN_DIVISOR, CATCH_UP_US))
               : now_us;
}

void
hw_group_count_start (HwGroup *self)
{
  advance (self, &self->throttle->last_start_us);
}

gint64
hw_group_pace_answer (HwGroup *self, guint n)
{
  gint64 *last_us = &self->throttle->last_answer_us;
  gint64 wait_us = n > 0 && self->rate.count > 0
                     ? get_next_us (self, *last_us) - self->groups->tasks->now.monotonic_us
                     : 0;

  if (wait_us > EARLY_US)
    return wait_us;
  while (n-- > 0)
    advance (self, last_us);
  return 0;
}

const char *
hw_group_explain_wait (const HwGroup *self, gint64 now_us)
{
  const char *limit = find_limit (self, hw_order_peek (self, FALSE), now_us);

  if (hw_group_count_waiting (self) == 0)
    return "";
  if (!self->options.is_paused && self->workers->n == 0 &&
      now_us >= self->workers->last_seen_us + WORKER_GAP_US)
    return "no-worker";
  if (limit != NULL)
    return limit;
  return self->throttle->lacks_budget ? "quota" : "";
}

void
hw_throttle_load (HwThrottle *self, const guint64 *head, HwInstant now)
{
  self->last_start_us = now.monotonic_us - now.real_us +
                        (gint64) MIN (head[HW_HEAD_LAST_START_US], (guint64) now.real_us);
}

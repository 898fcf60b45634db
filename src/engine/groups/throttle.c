/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The options that keep a group from starting jobs: pause, concurrency limits and rate. They only
 * say whether the next job may start, so the order of service stays fair under all of them. */
#include "config.h"

#include "engine/groups/private.h"

/* Starts are spaced this fraction wider than the rate requires, so that jitter on the way to the
 * workers does not exceed it. Up to CATCH_UP_US of that margin make up for timers that fire late.
 */
#define MARGIN_DIVISOR 50
#define CATCH_UP_US    2000

/* A worker over HTTP is invisible between its requests. */
#define WORKER_GAP_US ((gint64) 2 * G_USEC_PER_SEC)

static gint64
get_next_start_us (const HwGroup *self)
{
  gint64 period_us = self->rate.period_us + self->rate.period_us / MARGIN_DIVISOR;

  return self->last_start_us + period_us / (gint64) self->rate.count + 1;
}

/* @queue: (nullable). Returns: (nullable): the option that keeps its next job from starting. */
static const char *
find_limit (const HwGroup *self, const HwJobQueue *queue, gint64 now_us)
{
  const HwGroupOptions *options = &self->options;

  if (options->is_paused)
    return "paused";
  if (g_tree_nnodes (self->outbox.waiting) > HW_REPORTS_MAX)
    return "reports";
  if (options->max_running > 0 &&
      self->n_jobs[HW_JOB_IN_FLIGHT] + self->n_jobs[HW_JOB_ACKED_LATE] >= options->max_running)
    return "max-running";
  if (options->max_running_per_queue > 0 && queue != NULL &&
      queue->n_leases >= options->max_running_per_queue)
    return "max-running-per-queue";
  return self->rate.count > 0 && now_us < get_next_start_us (self) ? "rate" : NULL;
}

gboolean
hw_group_may_start (HwGroup *self, const HwJobQueue *queue)
{
  gint64 now_us = self->groups->tasks->now.monotonic_us;

  if (find_limit (self, queue, now_us) == NULL)
    return TRUE;
  if (self->rate.count > 0 && now_us < get_next_start_us (self))
    hw_groups_wake_at (self->groups, get_next_start_us (self));
  return FALSE;
}

void
hw_group_count_start (HwGroup *self)
{
  gint64 now_us = self->groups->tasks->now.monotonic_us;

  self->last_start_us = self->rate.count > 0
                          ? MAX (get_next_start_us (self),
                                 now_us - MIN (self->rate.period_us / MARGIN_DIVISOR, CATCH_UP_US))
                          : now_us;
}

const char *
hw_group_explain_wait (const HwGroup *self, gint64 now_us)
{
  const char *limit = find_limit (self, hw_tree_peek (self->ready[FALSE]), now_us);

  if (self->n_in_backlogs + self->n_unscanned + self->n_jobs[HW_JOB_WAITING] == 0)
    return "";
  if (!self->options.is_paused && self->n_workers == 0 &&
      now_us >= self->last_worker_us + WORKER_GAP_US)
    return "no-worker";
  return limit != NULL ? limit : self->lacks_budget ? "quota" : "";
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/timers.h"
#include "base/types.h"

G_BEGIN_DECLS

/**
 * HwTasks:
 *
 * Runs tasks at their time. The engine embeds two of these. hw_engine_run() runs the main one.
 * Callbacks of adapters run there as tasks, so they never find the engine in the middle of a
 * change. The other one wakes resting buses (engine/activity.c).
 */
typedef struct
{
  HwTimers timers[2];              /* on the monotonic clock, and on the wall clock */
  HwInstant now;                   /* the time that was last passed to the engine */
  void (*changed) (gpointer data); /* called if the next deadline may have become earlier */
  gpointer data;                   /* borrowed: the argument of `changed` */
  gboolean is_running;
  gint64 stall_us; /* see hw_task_has_stalled(); 0 switches that test off */
  /* The clock of the cluster's database minus the monotonic clock; 0 while that is unknown. The
   * monotonic clock is the base because, unlike the wall clock, it cannot jump between two
   * measurements. */
  gint64 cluster_base_us;
  gint64 suspended_us; /* the time in suspend that `cluster_base_us` accounts for */
} HwTasks;

/* A callback that can be scheduled. Its owner embeds it, and cancels it before freeing it. A struct
 * of zeros is a task that is not scheduled. */
typedef struct
{
  HwTimer timer; /* first, so that a timer from the heap can be cast to its task */
  void (*run) (gpointer owner, HwInstant now);
} HwTask;

/* Frees the heaps, without running or cancelling the tasks in them. */
void hw_tasks_clear (HwTasks *self);
/* Runs the tasks that are due, but only a bounded number, so that they cannot block the main loop.
 * The rest stay due for the next call. */
void hw_tasks_run (HwTasks *self, HwInstant now);
/* Returns: the monotonic time at which the next task is due; -1 if no task is scheduled. */
gint64 hw_tasks_get_deadline_us (const HwTasks *self);

/* Schedules a call of @run with @owner at the monotonic time @at_us; 0 means as soon as possible.
 * If @task is already scheduled, this replaces that call. */
void hw_tasks_add (HwTasks *self,
                   HwTask *task,
                   gint64 at_us,
                   void (*run) (gpointer owner, HwInstant now),
                   gpointer owner);
/* Like hw_tasks_add(), but at the wall-clock time @real_us since 1970, even if the clock jumps in
 * the meantime. */
void hw_tasks_add_real (HwTasks *self,
                        HwTask *task,
                        gint64 real_us,
                        void (*run) (gpointer owner, HwInstant now),
                        gpointer owner);
/* A jump of the wall clock, or a suspend, moves the deadline of the tasks on that clock. If there
 * are such tasks, this calls `changed`, so that the main loop asks for the deadline again. Call it
 * about once a second. */
void hw_tasks_check_clock (HwTasks *self, HwInstant now);
/* Does nothing if @task is not scheduled. */
void hw_tasks_cancel (HwTasks *self, HwTask *task);

/* How far the clock of the cluster's database is ahead of the wall clock in @now. Clocks that
 * differ by less than a second count as equal. */
static inline gint64
hw_tasks_get_skew_us (const HwTasks *self, HwInstant now)
{
  gint64 skew_us = self->cluster_base_us + now.monotonic_us - now.real_us;

  return self->cluster_base_us != 0 && ABS (skew_us) >= G_USEC_PER_SEC ? skew_us : 0;
}

/* Corrects `cluster_base_us` after a suspend, during which the monotonic clock stops and that of
 * the database does not. @suspended_us: the total time in suspend since boot. A change of less than
 * half a second is ignored as an error of measurement. */
static inline void
hw_tasks_note_suspend (HwTasks *self, gint64 suspended_us)
{
  if (ABS (suspended_us - self->suspended_us) < G_USEC_PER_SEC / 2)
    return;
  if (self->cluster_base_us != 0)
    self->cluster_base_us += suspended_us - self->suspended_us;
  self->suspended_us = suspended_us;
}

/* Whether @task is scheduled for @at_us or earlier. Only for tasks on the monotonic clock. */
static inline gboolean
hw_task_is_due_by (const HwTask *task, gint64 at_us)
{
  return hw_timer_is_set (&task->timer) && task->timer.at_us <= at_us;
}

/* Whether @task is late by at least `stall_us`. That shows that headwayd itself was held up, so the
 * answer that a timeout waits for may have arrived and not been read yet. @task: scheduled or
 * running, on the monotonic clock. */
static inline gboolean
hw_task_has_stalled (const HwTasks *tasks, const HwTask *task)
{
  return tasks->stall_us > 0 && tasks->now.monotonic_us - task->timer.at_us >= tasks->stall_us;
}

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/tasks.h"

#define TASKS_PER_RUN 1024

/* The `kind` of a timer. */
enum
{
  MONOTONIC,
  REAL,
};

void
hw_tasks_clear (HwTasks *self)
{
  g_clear_pointer (&self->timers[MONOTONIC].heap, g_ptr_array_unref);
  g_clear_pointer (&self->timers[REAL].heap, g_ptr_array_unref);
}

/* Returns: the monotonic time of @timer, as the two clocks stand at present. */
static gint64
get_due_us (const HwTasks *self, const HwTimer *timer)
{
  if (timer->kind == MONOTONIC)
    return timer->at_us;
  return self->now.monotonic_us + MAX (timer->at_us - self->now.real_us, 0);
}

/* Returns: (nullable): the timer that is due first. */
static HwTimer *
peek (const HwTasks *self)
{
  HwTimer *monotonic = hw_timers_peek (&self->timers[MONOTONIC]);
  HwTimer *real = hw_timers_peek (&self->timers[REAL]);

  if (monotonic == NULL || (real != NULL && get_due_us (self, real) < monotonic->at_us))
    return real;
  return monotonic;
}

void
hw_tasks_run (HwTasks *self, HwInstant now)
{
  self->now = now;
  self->is_running = TRUE;
  for (guint i = 0; i < TASKS_PER_RUN; i++)
    {
      HwTask *task = (HwTask *) peek (self);

      if (task == NULL || get_due_us (self, &task->timer) > now.monotonic_us)
        break;
      hw_tasks_cancel (self, task);
      task->run (task->timer.owner, now);
    }
  self->is_running = FALSE;
}

gint64
hw_tasks_get_deadline_us (const HwTasks *self)
{
  const HwTimer *timer = peek (self);

  return timer != NULL ? get_due_us (self, timer) : -1;
}

/* `changed` is not called during a run, because the main loop asks for the deadline afterwards. */
static void
notify (HwTasks *self)
{
  if (!self->is_running && self->changed != NULL)
    self->changed (self->data);
}

static void
add (HwTasks *self, HwTask *task, guint clock, gint64 at_us)
{
  if (task->timer.kind != clock)
    hw_tasks_cancel (self, task);
  task->timer.kind = clock;
  hw_timers_set (&self->timers[clock], &task->timer, at_us);
  if (hw_timers_peek (&self->timers[clock]) == &task->timer)
    notify (self);
}

void
hw_tasks_add (HwTasks *self,
              HwTask *task,
              gint64 at_us,
              void (*run) (gpointer owner, HwInstant now),
              gpointer owner)
{
  task->run = run;
  task->timer.owner = owner;
  add (self, task, MONOTONIC, at_us);
}

void
hw_tasks_add_real (HwTasks *self,
                   HwTask *task,
                   gint64 real_us,
                   void (*run) (gpointer owner, HwInstant now),
                   gpointer owner)
{
  task->run = run;
  task->timer.owner = owner;
  add (self, task, REAL, real_us);
}

void
hw_tasks_check_clock (HwTasks *self, HwInstant now)
{
  self->now = now;
  if (hw_timers_peek (&self->timers[REAL]) != NULL)
    notify (self);
}

void
hw_tasks_cancel (HwTasks *self, HwTask *task)
{
  if (hw_timer_is_set (&task->timer))
    hw_timers_unset (&self->timers[task->timer.kind], &task->timer);
}

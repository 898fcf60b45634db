/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/tasks.h"

#define TASKS_PER_RUN 1024

void
hw_tasks_clear (HwTasks *self)
{
  g_clear_pointer (&self->timers.heap, g_ptr_array_unref);
}

void
hw_tasks_run (HwTasks *self, HwInstant now)
{
  self->now = now;
  self->is_running = TRUE;
  for (guint i = 0; i < TASKS_PER_RUN; i++)
    {
      HwTask *task = (HwTask *) hw_timers_peek (&self->timers);

      if (task == NULL || task->timer.at_us > now.monotonic_us)
        break;
      hw_timers_unset (&self->timers, &task->timer);
      task->run (task->timer.owner, now);
    }
  self->is_running = FALSE;
}

gint64
hw_tasks_get_deadline_us (const HwTasks *self)
{
  const HwTimer *timer = hw_timers_peek (&self->timers);

  return timer != NULL ? timer->at_us : -1;
}

void
hw_tasks_add (HwTasks *self,
              HwTask *task,
              gint64 at_us,
              void (*run) (gpointer owner, HwInstant now),
              gpointer owner)
{
  gint64 deadline_us = hw_tasks_get_deadline_us (self);

  task->run = run;
  task->timer.owner = owner;
  hw_timers_set (&self->timers, &task->timer, at_us);
  if ((deadline_us < 0 || at_us < deadline_us) && !self->is_running && self->changed != NULL)
    self->changed (self->data);
}

void
hw_tasks_cancel (HwTasks *self, HwTask *task)
{
  hw_timers_unset (&self->timers, &task->timer);
}

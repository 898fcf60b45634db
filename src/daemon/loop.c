/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/loop.h"

#include "base/clock.h"
#include "base/poller.h"
#include "engine/handlers/dispatcher.h"

#define STALL_US (25 * G_TIME_SPAN_MILLISECOND)

struct _HwLoop
{
  HwEngine *engine;         /* owned */
  HwDispatcher *dispatcher; /* owned */
  HwPolled polled;
  gboolean has_work; /* hw_engine_run() wants to be called */
};

static void
wind (HwLoop *self)
{
  /* As unsigned numbers, -1 for "never" is the latest time. */
  guint64 due_us = MIN ((guint64) hw_dispatcher_get_next_deadline_us (self->dispatcher),
                        (guint64) hw_tasks_get_deadline_us (&self->engine->tasks));

  hw_polled_set_due (&self->polled, self->has_work ? 0 : (gint64) due_us);
}

static void
on_work_pending (HwLoop *self)
{
  self->has_work = TRUE;
  wind (self);
}

static void
take_turn (gpointer user_data)
{
  HwLoop *self = user_data;
  HwInstant now = hw_clock_now ();
  gint64 deadline_us;

  self->has_work = hw_engine_run (self->engine, now);
  deadline_us = hw_dispatcher_get_next_deadline_us (self->dispatcher);
  if (deadline_us >= 0 && deadline_us <= now.monotonic_us)
    hw_dispatcher_run (self->dispatcher, now);
  wind (self);
}

HwLoop *
hw_loop_new (HwEngine *engine)
{
  HwLoop *self = g_new0 (HwLoop, 1);

  self->engine = g_object_ref (engine);
  self->dispatcher = g_object_ref (engine->dispatcher);
  engine->tasks.stall_us = STALL_US;
  hw_polled_init (&self->polled, take_turn, self);
  g_signal_connect_swapped (engine, "work-pending", G_CALLBACK (on_work_pending), self);
  g_signal_connect_swapped (self->dispatcher, "deadline-changed", G_CALLBACK (wind), self);
  wind (self);
  return self;
}

void
hw_loop_free (HwLoop *self)
{
  g_signal_handlers_disconnect_by_data (self->engine, self);
  g_signal_handlers_disconnect_by_data (self->dispatcher, self);
  hw_polled_clear (&self->polled);
  g_object_unref (self->dispatcher);
  g_object_unref (self->engine);
  g_free (self);
}

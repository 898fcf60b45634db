/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/loop.h"

#include "base/clock.h"
#include "engine/handlers/dispatcher.h"

struct _HwLoop
{
  HwEngine *engine;         /* owned */
  HwDispatcher *dispatcher; /* owned */
  GSource *source;          /* owned */
  gboolean has_work;        /* hw_engine_run() wants to be called */
};

typedef struct
{
  GSource source;
  HwLoop *loop; /* borrowed: destroys the source */
} LoopSource;

static void
wind (HwLoop *self)
{
  g_source_set_ready_time (self->source, hw_dispatcher_get_next_deadline_us (self->dispatcher));
}

static void
on_work_pending (HwLoop *self)
{
  self->has_work = TRUE;
}

static gboolean
on_due (gpointer user_data)
{
  HwLoop *self = user_data;
  HwInstant now = hw_clock_now ();
  gint64 deadline_us;

  if (self->has_work)
    self->has_work = hw_engine_run (self->engine, now);
  deadline_us = hw_dispatcher_get_next_deadline_us (self->dispatcher);
  if (deadline_us >= 0 && deadline_us <= now.monotonic_us)
    hw_dispatcher_run (self->dispatcher, now);
  wind (self);
  return G_SOURCE_CONTINUE;
}

/* The flag spares the system calls that g_source_set_ready_time() makes. */
static gboolean
prepare (GSource *source, int *timeout)
{
  *timeout = -1;
  return ((LoopSource *) source)->loop->has_work;
}

static gboolean
dispatch (GSource *source, GSourceFunc callback, gpointer user_data)
{
  return callback (user_data);
}

HwLoop *
hw_loop_new (HwEngine *engine)
{
  static GSourceFuncs funcs = { .prepare = prepare, .dispatch = dispatch };
  HwLoop *self = g_new0 (HwLoop, 1);

  self->engine = g_object_ref (engine);
  self->dispatcher = g_object_ref (engine->dispatcher);
  self->source = g_source_new (&funcs, sizeof (LoopSource));
  ((LoopSource *) self->source)->loop = self;
  g_source_set_static_name (self->source, "headway engine");
  g_source_set_callback (self->source, on_due, self, NULL);
  g_source_attach (self->source, g_main_context_get_thread_default ());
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
  g_source_destroy (self->source);
  g_source_unref (self->source);
  g_object_unref (self->dispatcher);
  g_object_unref (self->engine);
  g_free (self);
}

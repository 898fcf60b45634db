/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/flusher.h"

#define PAUSE_MIN_US   (2 * G_TIME_SPAN_MILLISECOND)
#define PAUSE_MAX_US   (64 * G_TIME_SPAN_MILLISECOND)
#define WATCH_PAUSE_US (500 * G_TIME_SPAN_MILLISECOND)

struct _HwFlusher
{
  HwPump *pump; /* borrowed, outlives self */
  HwFlushFunc func;
  gpointer data;   /* borrowed, outlives self */
  GThread *thread; /* owned */

  GMutex lock;
  GCond changed;
  /* Written with both `lock` and the pump's lock held, so either is enough to read it. */
  gboolean is_armed;
  gboolean is_watching; /* locked like `is_armed` */
  gboolean is_stopping;
};

static void
set_armed (HwFlusher *self, gboolean is_armed, gboolean is_watching)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->lock);

  self->is_armed = is_armed;
  self->is_watching = is_watching;
  g_cond_signal (&self->changed);
}

/* Returns: FALSE if the thread is to end. */
static gboolean
sleep_until_due (HwFlusher *self, gint64 pause_us)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->lock);

  while (!self->is_armed && !self->is_stopping)
    g_cond_wait (&self->changed, &self->lock);
  if (!self->is_stopping)
    g_cond_wait_until (&self->changed, &self->lock,
                       g_get_monotonic_time () + (self->is_watching ? WATCH_PAUSE_US : pause_us));
  return !self->is_stopping;
}

static gpointer
run (gpointer data)
{
  HwFlusher *self = data;
  gint64 pause_us = PAUSE_MIN_US;

  while (sleep_until_due (self, pause_us))
    {
      HwFlushResult result = HW_FLUSH_STALLED;

      if (hw_pump_trylock (self->pump))
        {
          result = self->func (self->data);
          set_armed (self, result != HW_FLUSH_DONE, result == HW_FLUSH_WATCHING);
          hw_pump_unlock (self->pump);
        }
      pause_us = result == HW_FLUSH_STALLED ? MIN (2 * pause_us, PAUSE_MAX_US) : PAUSE_MIN_US;
    }
  return NULL;
}

HwFlusher *
hw_flusher_new (HwPump *pump, HwFlushFunc func, gpointer data)
{
  HwFlusher *self = g_new (HwFlusher, 1);

  *self = (HwFlusher){ .pump = pump, .func = func, .data = data };
  g_mutex_init (&self->lock);
  g_cond_init (&self->changed);
  self->thread = hw_process_start_thread ("headway-flush", run, self);
  return self;
}

void
hw_flusher_free (HwFlusher *self)
{
  g_mutex_lock (&self->lock);
  self->is_stopping = TRUE;
  g_cond_signal (&self->changed);
  g_mutex_unlock (&self->lock);
  g_thread_join (self->thread);
  g_cond_clear (&self->changed);
  g_mutex_clear (&self->lock);
  g_free (self);
}

void
hw_flusher_arm (HwFlusher *self, gboolean is_urgent)
{
  if (!self->is_armed || (self->is_watching && is_urgent))
    set_armed (self, TRUE, FALSE);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/timers.h"

static HwTimer *
at (const HwTimers *self, guint place)
{
  return g_ptr_array_index (self->heap, place - 1);
}

static void
put (HwTimers *self, guint place, HwTimer *timer)
{
  g_ptr_array_index (self->heap, place - 1) = timer;
  timer->place = place;
}

/* @timer stands at @place or belongs somewhere above it. */
static void
move_up (HwTimers *self, guint place, HwTimer *timer)
{
  for (; place > 1 && at (self, place / 2)->at_us > timer->at_us; place /= 2)
    put (self, place, at (self, place / 2));
  put (self, place, timer);
}

static void
move_down (HwTimers *self, guint place, HwTimer *timer)
{
  guint length = self->heap->len;

  for (guint child = 2 * place; child <= length; child = 2 * place)
    {
      if (child < length && at (self, child + 1)->at_us < at (self, child)->at_us)
        child++;
      if (at (self, child)->at_us >= timer->at_us)
        break;
      put (self, place, at (self, child));
      place = child;
    }
  put (self, place, timer);
}

void
hw_timers_set (HwTimers *self, HwTimer *timer, gint64 at_us)
{
  gboolean is_later = timer->place > 0 && at_us > timer->at_us;

  if (self->heap == NULL)
    self->heap = g_ptr_array_new ();
  if (timer->place == 0)
    {
      g_ptr_array_add (self->heap, timer);
      timer->place = self->heap->len;
    }
  timer->at_us = at_us;
  if (is_later)
    move_down (self, timer->place, timer);
  else
    move_up (self, timer->place, timer);
}

void
hw_timers_unset (HwTimers *self, HwTimer *timer)
{
  guint place = timer->place;
  HwTimer *last;

  if (place == 0)
    return;
  timer->place = 0;
  last = g_ptr_array_steal_index_fast (self->heap, self->heap->len - 1);
  if (last == timer)
    return;
  if (place > 1 && at (self, place / 2)->at_us > last->at_us)
    move_up (self, place, last);
  else
    move_down (self, place, last);
}

HwTimer *
hw_timers_peek (const HwTimers *self)
{
  return self->heap != NULL && self->heap->len > 0 ? g_ptr_array_index (self->heap, 0) : NULL;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* A moment at which something happens to its owner, who embeds it. All zero: not set. */
typedef struct
{
  gint64 at_us;   /* monotonic */
  gpointer owner; /* borrowed */
  guint place;    /* in the heap, from 1; 0: not set */
  guint kind;     /* the owner's */
} HwTimer;

/**
 * HwTimers:
 *
 * A binary heap that knows which timer is due next. Timers know their place in it, so that taking
 * one out costs no more than putting it in. All zeros is empty. Plain, embedded in its user.
 * It also ranks other things: with a negated size in place of the time, the largest comes first.
 */
typedef struct
{
  GPtrArray *heap; /* owned array of borrowed HwTimer; nullable */
} HwTimers;

/* Sets @timer, or moves it if it is set. */
void hw_timers_set (HwTimers *self, HwTimer *timer, gint64 at_us);
/* Does nothing to a timer that is not set. */
void hw_timers_unset (HwTimers *self, HwTimer *timer);
/* The timer that is due first. (transfer none) (nullable) */
HwTimer *hw_timers_peek (const HwTimers *self);

static inline gboolean
hw_timer_is_set (const HwTimer *timer)
{
  return timer->place > 0;
}

G_END_DECLS

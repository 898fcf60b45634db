/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A service may send a signal whenever it is read, so reading after every signal could go on
 * forever. Such an echo differs from a real change only in that it arrives during a call or just
 * after it. Ignoring those signals would miss the real ones among them. Instead, the delay doubles
 * with each round that only they have asked for, and the rounds finally stop. A signal at any other
 * time restores the short delay. */
#include "config.h"

#include "cli/bridge/pacer.h"

/* The delay also lets the removal of an object arrive before the object is read. */
#define DELAY_MS 100
/* The delay doubles after ROUNDS_QUICK rounds, so the last round waits for 51 s. */
#define ROUNDS_QUICK 3
#define ROUNDS_MAX   12

/* How long signals count as echoes after the last reply, and while a reply is outstanding. The
 * latter is limited because a call may never be answered. */
#define ECHO_AFTER_REPLY_US (100 * G_TIME_SPAN_MILLISECOND)
#define ECHO_IN_CALL_US     (5 * G_TIME_SPAN_SECOND)

static void
on_due (gpointer user_data)
{
  HwPacer *self = user_data;

  self->timer = 0;
  self->n_rounds++;
  self->read (self->user_data);
}

void
hw_pacer_note_call (HwPacer *self, gboolean is_waiting)
{
  self->echo_end_us =
    g_get_monotonic_time () + (is_waiting ? ECHO_IN_CALL_US : ECHO_AFTER_REPLY_US);
}

static guint
get_delay_ms (const HwPacer *self)
{
  return DELAY_MS << (MAX (self->n_rounds + 1, ROUNDS_QUICK) - ROUNDS_QUICK);
}

void
hw_pacer_request (HwPacer *self)
{
  if (g_get_monotonic_time () >= self->echo_end_us)
    {
      if (get_delay_ms (self) > DELAY_MS)
        hw_pacer_clear (self);
      self->n_rounds = 0;
    }
  if (self->timer == 0 && self->n_rounds < ROUNDS_MAX)
    self->timer = g_timeout_add_once (get_delay_ms (self), on_due, self);
}

void
hw_pacer_clear (HwPacer *self)
{
  g_clear_handle_id (&self->timer, g_source_remove);
}

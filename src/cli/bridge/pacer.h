/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * HwPacer:
 *
 * The timer that decides when a mirror reads properties again after a signal. It turns any number
 * of signals into at most ten rounds of reading per second. The owner sets @read and @user_data,
 * and zeroes the rest.
 */
typedef struct
{
  void (*read) (gpointer user_data);
  gpointer user_data;

  gint64 echo_end_us; /* until then, a signal may have been caused by a call of the mirror */
  guint n_rounds;     /* since the last signal that cannot have been such an echo */
  guint timer;        /* source */
} HwPacer;

/* Notes that a call was sent or answered. @is_waiting: a reply is still outstanding. */
void hw_pacer_note_call (HwPacer *self, gboolean is_waiting);
/* Asks for a round of reading. */
void hw_pacer_request (HwPacer *self);
void hw_pacer_clear (HwPacer *self);

G_END_DECLS

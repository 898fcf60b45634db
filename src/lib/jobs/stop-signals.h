/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Handles SIGTERM and SIGINT for the workers that have `stop-on-signals`. Any thread may call these
 * functions. */

typedef struct
{
  /* `stop` runs for the first signal and `abort` for the second, both in a thread of the library.
   * The process is killed after `abort`, which must therefore return by @deadline_us. */
  void (*stop) (gpointer data);
  void (*abort) (gpointer data, gint64 deadline_us);
  gpointer data; /* borrowed until hw_stop_signals_remove() */
} HwStopListener;

/* @listener: borrowed until it is removed. Removing it waits until its functions have returned. */
void hw_stop_signals_add (HwStopListener *listener);
void hw_stop_signals_remove (HwStopListener *listener);

/* The signals stop the workers only while at least one caller holds them. Otherwise they have the
 * effect that they had before. */
void hw_stop_signals_hold (void);
void hw_stop_signals_release (void);
/* Installs the signal handler in front of the application's handler, unless it is there already. */
void hw_stop_signals_catch (void);
/* Whether a stop signal has arrived. This is already true before the listeners are called. */
gboolean hw_stop_signals_have_come (void);
/* Handles a signal that is still pending because the main thread has not been scheduled yet. It
 * briefly blocks all signals, since the kernel delivers a pending signal to any thread that
 * unblocks it. */
void hw_stop_signals_take_pending (void);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* SIGTERM and SIGINT for the workers that have `stop-on-signals`. Any thread may call these. */

typedef struct
{
  /* Both run in a thread of the library, for the first and the second signal. After the second one
   * the process is killed, so `abort` must return by @deadline_us. */
  void (*stop) (gpointer data);
  void (*abort) (gpointer data, gint64 deadline_us);
  gpointer data; /* borrowed until hw_stop_signals_remove() */
} HwStopListener;

/* @listener: borrowed until it is removed, which waits for its functions. */
void hw_stop_signals_add (HwStopListener *listener);
void hw_stop_signals_remove (HwStopListener *listener);

/* The signals are caught only while someone holds them. Otherwise they have their earlier effect.
 */
void hw_stop_signals_hold (void);
void hw_stop_signals_release (void);
/* Installs the handler in front of that of the application, unless it is there already. */
void hw_stop_signals_catch (void);
/* Whether the holders have been asked to stop. This is true before their listeners are called. */
gboolean hw_stop_signals_have_come (void);
/* Handles a signal that is still waiting for the main thread to get a processor. The kernel
 * delivers it to any thread that unblocks it. */
void hw_stop_signals_take_pending (void);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The signals that end a `headway run` that publishes or waits. They only set a flag, so that no
 * job is left half queued. A second one ends the process. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

void hw_run_catch_signals (void);
/* Returns: SIGINT, SIGTERM, SIGHUP, SIGPIPE or 0. */
int hw_run_get_signal (void);
/* SIGPIPE is ignored, and is set with this after a failed write, or taken back with 0. Any other
 * signal stays. */
void hw_run_set_signal (int number);
/* Ends the process by SIGINT or SIGPIPE if it has got that. A shell goes on with its script after
 * Ctrl-C unless the command has died of it. */
void hw_run_die_of_signal (void);
/* While @is_deferred, Ctrl-Z has to wait, because the worker is waiting for this process. */
void hw_run_defer_suspension (gboolean is_deferred);

G_END_DECLS

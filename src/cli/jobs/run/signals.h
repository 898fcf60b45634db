/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Handles the signals that end `headway run` while it publishes or waits. The first signal only
 * sets a flag, so that no job is left half queued. A second signal ends the process. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* Catches SIGINT, SIGTERM and, unless it is ignored as under nohup, SIGHUP. */
void hw_run_catch_signals (void);
/* Returns: SIGINT, SIGTERM, SIGHUP, SIGPIPE or 0. */
int hw_run_get_signal (void);
/* Records SIGPIPE after a write to a closed pipe, since the real signal is ignored. A @number of 0
 * clears a recorded SIGPIPE. Neither replaces another signal that was received. */
void hw_run_set_signal (int number);
/* Cancels the jobs of @record, which @selector selects, because of the recorded signal. Their
 * commands get SIGINT if that is the signal, and otherwise SIGTERM. */
gboolean hw_run_forward_signal (HwRunQueue *queue,
                                const char *record,
                                GVariant *selector,
                                GError **error);
/* Ends the process with SIGINT or SIGPIPE if that signal was recorded. After Ctrl-C, a shell stops
 * its script only if the command has died of the signal. */
void hw_run_die_of_signal (void);
/* Delays Ctrl-Z while @is_deferred, so that this process is not suspended while it holds a lock
 * that the worker waits for. */
void hw_run_defer_suspension (gboolean is_deferred);

G_END_DECLS

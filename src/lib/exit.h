/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* The final flushes, when the process exits or an object is dropped. Any thread may call these. */

/* A final flush gives up after `retry-ms` without an answer, and in any case after this long. */
#define HW_FINAL_FLUSH_MAX_US (30 * G_TIME_SPAN_SECOND)

/* Sends what is still buffered. All hooks count their time limit from the same @start_us. */
typedef void (*HwExitFunc) (gpointer data, gint64 start_us);

/* Returns: until when a final flush may block before it asks again, or 0 if it has to give up,
 * because @deadline_us has passed or the user has pressed Ctrl-C. */
gint64 hw_exit_limit_wait (gint64 deadline_us);
/* Why a final flush has given up. */
const char *hw_exit_describe_timeout (void);
/* Between these two, SIGINT shortens the final flushes, and the application gets it afterwards.
 * Returns: whether to call the second. */
gboolean hw_exit_hold_interrupt (void);
void hw_exit_release_interrupt (void);

/* Calls @func when this process, but not a child of it, exits normally. @may_run_early: @data
 * remains usable after @func. */
void hw_exit_add_hook (HwExitFunc func, gpointer data, gboolean may_run_early);
/* Removes and runs the hooks; with @is_early, only those that allow it. Waits for their reports. */
void hw_exit_run_hooks (gboolean is_early);
/* Waits for the hook if it is running. */
void hw_exit_remove_hook (gpointer data);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Logs the messages of the library, which are called reports here. A log handler of the application
 * may publish, and GLib aborts a program that logs from within its handler. A library call cannot
 * tell whether it was made by such a handler. So the messages are logged by a thread of their own,
 * which holds no lock (decision 170). */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* How long a call that closes an object waits until its reports have been logged. */
#define HW_REPORT_WAIT_US G_TIME_SPAN_SECOND
/* How long an exit waits for reports. A log handler that publishes may need the default
 * `retry-ms`. */
#define HW_REPORT_EXIT_WAIT_US (10 * G_TIME_SPAN_SECOND)

/* Like g_log(), but returns at once, so the caller may hold any lock. @domain: a static string. */
void hw_report (const char *domain, GLogLevelFlags level, const char *format, ...)
  G_GNUC_PRINTF (3, 4);

/* Whether the caller is a log handler that has been given a report. */
gboolean hw_report_is_in_handler (void);
/* Like hw_report(), for events that have failed. @is_echo: a log handler has published all these
 * events in response to an earlier report. The report then goes to GLib's default writer instead of
 * the handlers, as does any report that is made inside a handler. Otherwise reports and failing
 * publishes would cause each other without end. */
void hw_report_failure (gboolean is_echo, GLogLevelFlags level, const char *format, ...)
  G_GNUC_PRINTF (3, 4);
/* Sets whether all reports of the calling thread go to the default writer. */
void hw_report_bypass_handlers (gboolean bypasses);

/* Waits until the log handlers have returned from all reports. There is a deadline because a
 * handler may need a lock that the caller holds. Returns: FALSE if the deadline has passed. */
gboolean hw_report_wait (gint64 deadline_us);
/* Waits briefly for the reports to be logged, if the calling thread has used hw_report() since it
 * last called this function. Otherwise a program that ends with _exit() after a call would lose the
 * reports of that call. */
void hw_report_wait_for_own (void);
/* Gives the reports that are left to the default writer. */
void hw_report_write_remaining (void);

/* GIO logs debug messages while it opens a connection for HTTP. This keeps them from the
 * application's log handlers, which could reenter a call that is half done. It also keeps GLib from
 * aborting the program when a log handler is the one that connects. Idempotent. */
void hw_report_divert_gio (void);

G_END_DECLS

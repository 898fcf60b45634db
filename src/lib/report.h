/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The messages that the library logs. A log handler of the application may publish, and GLib aborts
 * a program that logs from within its handler. No call can tell whether a handler has made it, so
 * the messages are logged by a thread of their own, which holds no lock (decision 170). */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* How long a call that ends an object waits for its reports. */
#define HW_REPORT_WAIT_US G_TIME_SPAN_SECOND
/* The same for an exit. A log handler that publishes may need the default `retry-ms`. */
#define HW_REPORT_EXIT_WAIT_US (10 * G_TIME_SPAN_SECOND)

/* Like g_log(), but returns at once, so the caller may hold any lock. @domain: a static string. */
void hw_report (const char *domain, GLogLevelFlags level, const char *format, ...)
  G_GNUC_PRINTF (3, 4);

/* Whether the caller is a log handler that has been given a report. */
gboolean hw_report_is_in_handler (void);
/* Like hw_report(), for events that have failed. @is_echo: a handler has published them all for a
 * report. This report then goes to GLib's default writer instead of the handlers, as does any that
 * is made in a handler, or the two would never end. */
void hw_report_failure (gboolean is_echo, GLogLevelFlags level, const char *format, ...)
  G_GNUC_PRINTF (3, 4);
/* Whether all reports of the calling thread go to the default writer. */
void hw_report_bypass_handlers (gboolean bypasses);

/* Waits until the handlers have returned from all reports. A handler may need a lock of the caller,
 * so there is a deadline. Returns: FALSE if it has passed. */
gboolean hw_report_wait (gint64 deadline_us);
/* Waits briefly if the calling thread has used hw_report() since it last called this. */
void hw_report_wait_for_own (void);
/* Gives the reports that are left to the default writer. */
void hw_report_write_remaining (void);

/* GIO logs debug messages while it opens a connection for HTTP. Keeps them from the handlers, which
 * would enter a call that is half done, and from aborting a handler that connects. Idempotent. */
void hw_report_divert_gio (void);

G_END_DECLS

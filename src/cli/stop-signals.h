/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Calls @func from the main loop for each SIGTERM and SIGINT, and for a SIGHUP that comes first and
 * is not ignored. Signals within half a second of the first count as the same one. A signal is
 * reported before the exit of a child that it has preceded, which g_unix_signal_add() does not
 * guarantee. There can be one watch in a process. Once it is removed, the process is expected to
 * exit, and only a second signal kills it. Returns: the id of the source. */
guint hw_cli_watch_stop_signals (GSourceFunc func, gpointer user_data);

/* For a signal handler: whether this signal only repeats the first one. Async-signal-safe. */
gboolean hw_cli_signal_is_repeat (int number);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "daemon/options.h"

#include <gio/gio.h>

G_BEGIN_DECLS

/* The kind of the records in which the store keeps tokens. */
#define HW_TOKEN_RECORDS "token"
#define HW_GUARD_RECORDS "handler"

#define HW_TYPE_DAEMON (hw_daemon_get_type ())
G_DECLARE_FINAL_TYPE (HwDaemon, hw_daemon, HW, DAEMON, GObject)

/**
 * HwDaemon:
 *
 * Owns and connects all parts of headwayd: settings, store, engine, D-Bus and HTTP.
 *
 * @options: borrowed, outlives the daemon
 */
HwDaemon *hw_daemon_new (const HwDaemonOptions *options);

/* Opens everything but the name on the message bus. Blocks. @error is one line for the user. */
gboolean hw_daemon_start (HwDaemon *self, GError **error);

/* Runs until hw_daemon_stop(), the loss of the name, or an idle exit. Returns: the exit status. */
int hw_daemon_run (HwDaemon *self);

/* Reads the settings again, and says in the log what came of it. */
void hw_daemon_reload (HwDaemon *self);

/* Gives up the name, refuses new work, drains readers, and ends hw_daemon_run(). Idempotent. The
 * name goes first, so that the message bus holds later calls for the next instance while this one
 * answers those that it has received. */
void hw_daemon_stop (HwDaemon *self);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What the clients and threads of one D-Bus connection have sent, and headwayd may not have yet. A
 * line on a publisher socket would overtake that, so shortcut.c then makes a call (decision 239).
 * A blocking publish counts only once it has returned without an answer, because until then no
 * other thread can know that its own publish is the later one.
 * Any thread may call these functions. A @socket is any pointer that stands for one. */
#pragma once

#include <gio/gio.h>

G_BEGIN_DECLS

/* Returns: the argument for hw_traffic_add_call(), taken before the call is sent. */
guint hw_traffic_count_writes (GDBusConnection *connection);
/* The calling thread has just sent a call that later publishes must not overtake. */
void hw_traffic_add_call (GDBusConnection *connection,
                          gboolean is_publish,
                          gboolean is_blocking,
                          guint n_writes);
/* Later publishes must not overtake anything that the calling thread has sent so far. */
void hw_traffic_add_sent (GDBusConnection *connection);
/* headwayd has answered the call @serial, so it has got all that was sent before. */
void hw_traffic_add_reply (GDBusConnection *connection, guint32 serial);

/* Lines have just been written to @socket. */
void hw_traffic_add_lines (GDBusConnection *connection, gconstpointer socket);
/* No line on @socket is waiting for its answer. */
void hw_traffic_remove_lines (GDBusConnection *connection, gconstpointer socket);

/* Whether a line that the calling thread writes to @socket could overtake anything. */
gboolean hw_traffic_is_ahead (GDBusConnection *connection, gconstpointer socket);

G_END_DECLS

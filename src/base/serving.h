/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tells whether a headwayd is running without connecting to it. A running headwayd holds a lock on
 * the folder of its Unix socket. The command checks for that lock, because connecting to a socket
 * that systemd listens on would start headwayd. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Takes the lock. @message_bus: (nullable): the address of the message bus on which headwayd owns
 * its name. Returns: a descriptor that holds the lock until it is closed, or -1. */
int hw_serving_mark (const char *socket_path, const char *message_bus);

/* Whether a headwayd holds the lock. @message_bus: (nullable): if given, only a headwayd on the
 * message bus with that address counts. */
gboolean hw_serving_is_marked (const char *socket_path, const char *message_bus);

G_END_DECLS

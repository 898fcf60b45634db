/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A headwayd that serves has a lock on the folder of its Unix socket. The command looks for that
 * instead of connecting, because a connection to a socket of systemd would start a headwayd. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* @message_bus: (nullable): the address of the one on which it has its name. Returns: a descriptor
 * that holds the lock until it is closed, or -1. */
int hw_serving_mark (const char *socket_path, const char *message_bus);

/* @message_bus: (nullable): the address that the mark must have. */
gboolean hw_serving_is_marked (const char *socket_path, const char *message_bus);

G_END_DECLS

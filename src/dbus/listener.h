/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds the listener of Bus.Monitor(), which is the D-Bus connection that is to get the signals. */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/* Must answer @call, (transfer full). @listener, (transfer none), has been identified and is still
 * connected. */
typedef void (*HwDBusListenerFound) (HwDBusCall *call, HwDBusPeer *listener, gpointer user_data);

/* Finds the connection that @text names by its unique name or its process id, and calls @found, or
 * else refuses @call. A process that has just been started is given time to connect.
 * @user_data: lives as long as @call. */
void hw_dbus_listener_find (HwDBusCall *call,
                            const char *text,
                            HwDBusListenerFound found,
                            gpointer user_data);

G_END_DECLS

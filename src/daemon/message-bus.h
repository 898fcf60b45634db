/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Connects to the message bus. Both functions block, so use them only during startup. */
#pragma once

#include "dbus/connection.h"

G_BEGIN_DECLS

/* Returns: (transfer full) (nullable): the connection for the service. */
HwDBusConnection *hw_message_bus_connect (const char *address, GError **error);
/* Returns: (transfer full) (nullable): a separate GDBus connection, for blocking calls. */
GDBusConnection *hw_message_bus_connect_gdbus (const char *address, GError **error);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/message-bus.h"

#include <errno.h>
#include <fcntl.h>

/* GDBus only connects and authenticates, and headwayd then takes over the socket. No data is lost
 * by that: a message bus sends nothing before Hello(), so GDBus has read nothing beyond the
 * handshake. */
HwDBusConnection *
hw_message_bus_connect (const char *address, GError **error)
{
  g_autoptr (GDBusConnection) first =
    g_dbus_connection_new_for_address_sync (address, G_DBUS_CONNECTION_FLAGS_AUTHENTICATION_CLIENT,
                                            NULL, NULL, error);
  g_autoptr (GSocket) socket = NULL;
  GSocketConnection *stream;
  int fd;

  if (first == NULL)
    return NULL;
  stream = G_SOCKET_CONNECTION (g_dbus_connection_get_stream (first));
  fd = fcntl (g_socket_get_fd (g_socket_connection_get_socket (stream)), F_DUPFD_CLOEXEC, 3);
  if (fd < 0)
    g_set_error_literal (error, G_IO_ERROR, G_IO_ERROR_FAILED, g_strerror (errno));
  else
    socket = g_socket_new_from_fd (fd, error);
  g_dbus_connection_close_sync (first, NULL, NULL);
  if (socket == NULL)
    return NULL;
  return hw_dbus_connection_new (socket, g_dbus_connection_get_capabilities (first), error);
}

GDBusConnection *
hw_message_bus_connect_gdbus (const char *address, GError **error)
{
  GDBusConnectionFlags flags =
    G_DBUS_CONNECTION_FLAGS_AUTHENTICATION_CLIENT | G_DBUS_CONNECTION_FLAGS_MESSAGE_BUS_CONNECTION;

  return g_dbus_connection_new_for_address_sync (address, flags, NULL, NULL, error);
}

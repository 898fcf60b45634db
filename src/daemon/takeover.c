/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/takeover.h"

#include "base/names.h"
#include "daemon/message-bus.h"
#include "http/listener.h"

#include <errno.h>
#include <gio/gunixsocketaddress.h>
#include <glib/gi18n.h>
#include <string.h>
#include <unistd.h>

/* A running instance that hangs answers nothing, and is replaced all the same. */
#define ANSWER_MS 2000

/* Returns: 0 if no instance is running. */
static guint32
find_running (GDBusConnection *connection)
{
  g_autoptr (GVariant) reply =
    g_dbus_connection_call_sync (connection, HW_DBUS_DRIVER_NAME, HW_DBUS_DRIVER_PATH,
                                 HW_DBUS_DRIVER_INTERFACE, "GetConnectionUnixProcessID",
                                 g_variant_new ("(s)", HW_DBUS_NAME), G_VARIANT_TYPE ("(u)"),
                                 G_DBUS_CALL_FLAGS_NONE, -1, NULL, NULL);
  guint32 pid = 0;

  if (reply != NULL)
    g_variant_get (reply, "(u)", &pid);
  return pid;
}

/* Returns: (nullable): NULL if the running instance does not tell. */
static char **
ask_uris (GDBusConnection *connection)
{
  g_autoptr (GVariant) value = NULL;
  g_autoptr (GVariant) reply =
    g_dbus_connection_call_sync (connection, HW_DBUS_NAME, HW_DBUS_PATH,
                                 HW_DBUS_PROPERTIES_INTERFACE, "Get",
                                 g_variant_new ("(ss)", HW_DBUS_MANAGER_INTERFACE, "HttpUris"),
                                 G_VARIANT_TYPE ("(v)"), G_DBUS_CALL_FLAGS_NO_AUTO_START, ANSWER_MS,
                                 NULL, NULL);

  if (reply == NULL)
    return NULL;
  g_variant_get (reply, "(v)", &value);
  return g_variant_dup_strv (value, NULL);
}

/* Returns: whether one of @uris has the port of @address. */
static gboolean
has_port (char **uris, const char *address)
{
  const char *port = strrchr (address, ':');

  for (guint i = 0; uris[i] != NULL; i++)
    if (g_str_has_prefix (uris[i], "http") && g_str_has_suffix (uris[i], port))
      return TRUE;
  return FALSE;
}

static gboolean
has_host (char **uris, const char *host)
{
  g_autofree char *part = g_strdup_printf ("://%s:", host);

  for (guint i = 0; uris[i] != NULL; i++)
    if (g_str_has_prefix (uris[i], "http") && strstr (uris[i], part) != NULL)
      return TRUE;
  return FALSE;
}

static gboolean
check_address (const char *address, char **uris, GError **error)
{
  g_autoptr (GError) refusal = NULL;
  g_autofree char *missing = NULL;
  g_autoptr (HwHttpListener) listener = hw_http_listener_new_tcp (address, &missing, &refusal);
  gboolean is_in_use = g_error_matches (refusal, G_IO_ERROR, G_IO_ERROR_ADDRESS_IN_USE);

  /* A mistyped address must not end an instance that works. */
  if (missing != NULL && !(uris != NULL ? has_host (uris, missing) : is_in_use))
    {
      g_set_error (error, G_IO_ERROR, G_IO_ERROR_FAILED,
                   _ ("cannot listen on %s: this machine does not have the address %s"), address,
                   missing);
      return FALSE;
    }
  if (listener != NULL)
    return TRUE;
  /* The running instance frees its ports when it stops. */
  if (is_in_use && (uris == NULL || has_port (uris, address)))
    return TRUE;
  g_propagate_error (error, g_steal_pointer (&refusal));
  return FALSE;
}

static gboolean
check_folder (const char *path, GError **error)
{
  int code;

  if (g_mkdir_with_parents (path, 0700) == 0 && access (path, W_OK | X_OK) == 0)
    return TRUE;
  code = errno;
  g_set_error (error, G_IO_ERROR, g_io_error_from_errno (code), "%s: %s", path, g_strerror (code));
  return FALSE;
}

/* systemd goes on listening when the running instance has stopped. */
static gboolean
check_socket (const char *path, guint32 running, GError **error)
{
  g_autoptr (GSocketClient) client = g_socket_client_new ();
  g_autoptr (GSocketAddress) address = g_unix_socket_address_new (path);
  g_autoptr (GSocketConnection) connection =
    g_socket_client_connect (client, G_SOCKET_CONNECTABLE (address), NULL, NULL);
  g_autoptr (GCredentials) listener = NULL;
  pid_t pid = 0;

  if (connection == NULL)
    {
      g_autoptr (HwHttpListener) trial = hw_http_listener_new_unix (path, 0600, error);

      return trial != NULL;
    }
  listener = g_socket_get_credentials (g_socket_connection_get_socket (connection), NULL);
  if (listener != NULL)
    pid = g_credentials_get_unix_pid (listener, NULL);
  if (pid == (pid_t) running)
    return TRUE;
  g_set_error (error, G_IO_ERROR, G_IO_ERROR_ADDRESS_IN_USE,
               _ ("process %d is listening on %s, probably for headwayd.socket; "
                  "use “systemctl%s restart headwayd” instead of --replace"),
               (int) pid, path, pid == 1 ? "" : " --user");
  return FALSE;
}

gboolean
hw_takeover_check (const char *message_bus,
                   const HwDaemonOptions *options,
                   char **addresses,
                   GError **error)
{
  g_autoptr (GDBusConnection) connection = hw_message_bus_connect_gdbus (message_bus, error);
  guint32 running = connection != NULL ? find_running (connection) : 0;
  g_auto (GStrv) uris = NULL;

  if (running == 0)
    return connection != NULL;
  if (!check_folder (options->state_dir, error) || !check_folder (options->runtime_dir, error) ||
      (options->has_http && !check_socket (options->http_socket, running, error)))
    return FALSE;
  if (addresses[0] != NULL)
    uris = ask_uris (connection);
  for (guint i = 0; addresses[i] != NULL; i++)
    if (!check_address (addresses[i], uris, error))
      return FALSE;
  return TRUE;
}

gboolean
hw_takeover_is_answered (const char *path)
{
  static const char request[] =
    "GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
  g_autoptr (GSocket) socket = g_socket_new (G_SOCKET_FAMILY_UNIX, G_SOCKET_TYPE_STREAM, 0, NULL);
  g_autoptr (GSocketAddress) address = g_unix_socket_address_new (path);
  char start[sizeof "HTTP/1.1 200"] = "";

  if (socket == NULL)
    return FALSE;
  g_socket_set_timeout (socket, ANSWER_MS / 1000);
  return g_socket_connect (socket, address, NULL, NULL) &&
         g_socket_send (socket, request, strlen (request), NULL, NULL) > 0 &&
         g_socket_receive (socket, start, sizeof start - 1, NULL, NULL) > 0 &&
         !g_str_has_suffix (start, "503");
}

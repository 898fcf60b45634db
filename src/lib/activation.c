/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* dbus-broker misses a service file in a directory that did not exist at the login. The library
 * checks for that before its first call, instead of repeating the calls that fail. This keeps the
 * calls in order, and also helps the calls that the application itself makes on the connection. */
#include "config.h"

#include "lib/activation.h"

#include "base/names.h"

#include <unistd.h>

#define ANSWER_MS 5000

static gboolean
is_own_bus (GDBusConnection *connection)
{
  GIOStream *stream = g_dbus_connection_get_stream (connection);
  g_autoptr (GCredentials) peer = NULL;

  if (!G_IS_SOCKET_CONNECTION (stream) || g_dbus_connection_get_unique_name (connection) == NULL)
    return FALSE;
  peer =
    g_socket_get_credentials (g_socket_connection_get_socket (G_SOCKET_CONNECTION (stream)), NULL);
  return peer != NULL && g_credentials_get_unix_user (peer, NULL) == geteuid ();
}

/* Calls a method of the message bus. Returns: (transfer full) (nullable): NULL on any error. */
static GVariant *
ask (GDBusConnection *connection, const char *method, GVariant *parameters, const char *reply_type)
{
  return g_dbus_connection_call_sync (connection, HW_DBUS_DRIVER_NAME, HW_DBUS_DRIVER_PATH,
                                      HW_DBUS_DRIVER_INTERFACE, method, parameters,
                                      G_VARIANT_TYPE (reply_type), G_DBUS_CALL_FLAGS_NONE,
                                      ANSWER_MS, NULL, NULL);
}

static gboolean
is_unknown (GDBusConnection *connection)
{
  g_autoptr (GVariant) owned = NULL;
  g_autoptr (GVariant) listed = NULL;
  g_autofree const char **names = NULL;
  gboolean is_running = TRUE;

  owned = ask (connection, "NameHasOwner", g_variant_new ("(s)", HW_DBUS_NAME), "(b)");
  if (owned != NULL)
    g_variant_get (owned, "(b)", &is_running);
  if (!is_running)
    listed = ask (connection, "ListActivatableNames", NULL, "(as)");
  if (listed == NULL)
    return FALSE;
  g_variant_get (listed, "(^a&s)", &names);
  return !g_strv_contains (names, HW_DBUS_NAME);
}

gboolean
hw_activation_prepare (GDBusConnection *connection)
{
  [[maybe_unused]] g_autoptr (GVariant) reply = NULL;

  if (!is_own_bus (connection) || !is_unknown (connection))
    return TRUE;
  reply = ask (connection, "ReloadConfig", NULL, "()");
  return !is_unknown (connection);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/discovery.h"

#include "base/names.h"
#include "base/serving.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Returns: (transfer full) (nullable): the path of the HTTP socket of the user's headwayd. Without
 * XDG_RUNTIME_DIR, headwayd puts it in the cache directory. g_get_user_runtime_dir() has the same
 * fallback, but is not used, because it would create that directory. If this process has
 * XDG_RUNTIME_DIR, a socket in the cache directory counts only while a headwayd is running
 * there. */
static char *
find_socket (const char *runtime_dir)
{
  const char *const folders[] = { runtime_dir, g_get_user_cache_dir () };
  char *found = NULL;

  for (gsize i = 0; i < G_N_ELEMENTS (folders); i++)
    {
      g_autofree char *path = g_build_filename (folders[i], "headway", "http.sock", NULL);
      gboolean may_be_idle = i == 0 || g_strcmp0 (g_getenv ("XDG_RUNTIME_DIR"), runtime_dir) != 0;

      if (found == NULL && g_file_test (path, G_FILE_TEST_EXISTS) &&
          (may_be_idle || hw_serving_is_marked (path, NULL)))
        found = g_steal_pointer (&path);
    }
  return found;
}

/* Returns: (transfer full) (nullable): the socket that the first entry of @address names. */
static char *
dup_socket_path (const char *address)
{
  g_autofree char *first = g_strndup (address, strcspn (address, ";"));
  g_autoptr (GHashTable) keys = NULL;

  if (g_str_has_prefix (first, "unix:"))
    keys = g_uri_parse_params (first + strlen ("unix:"), -1, ",", G_URI_PARAMS_NONE, NULL);
  return keys != NULL ? g_strdup (g_hash_table_lookup (keys, "path")) : NULL;
}

static gboolean
is_same_file (const char *first, const char *second)
{
  struct stat a, b;

  return g_str_equal (first, second) || (stat (first, &a) == 0 && stat (second, &b) == 0 &&
                                         a.st_dev == b.st_dev && a.st_ino == b.st_ino);
}

static gboolean
has_owner (const char *message_bus)
{
  GDBusConnectionFlags flags =
    G_DBUS_CONNECTION_FLAGS_AUTHENTICATION_CLIENT | G_DBUS_CONNECTION_FLAGS_MESSAGE_BUS_CONNECTION;
  g_autoptr (GDBusConnection) connection =
    g_dbus_connection_new_for_address_sync (message_bus, flags, NULL, NULL, NULL);
  g_autoptr (GVariant) reply = NULL;

  if (connection == NULL)
    return FALSE;
  reply = g_dbus_connection_call_sync (connection, HW_DBUS_DRIVER_NAME, HW_DBUS_DRIVER_PATH,
                                       HW_DBUS_DRIVER_INTERFACE, "GetNameOwner",
                                       g_variant_new ("(s)", HW_DBUS_NAME), NULL,
                                       G_DBUS_CALL_FLAGS_NONE, -1, NULL, NULL);
  return reply != NULL;
}

/* Whether a headwayd serves @socket_path but is not on @message_bus, so that a call there would
 * start a second headwayd. A running headwayd holds a lock (base/serving.h). The lock is checked
 * again at the end, because the D-Bus name may have no owner only because headwayd is stopping, and
 * headwayd releases the lock before the name. */
static gboolean
runs_elsewhere (const char *socket_path, const char *message_bus)
{
  /* A headwayd without D-Bus has the lock of the empty address, but is on no message bus. */
  return hw_serving_is_marked (socket_path, NULL) &&
         (*message_bus == '\0' ||
          (!hw_serving_is_marked (socket_path, message_bus) && !has_owner (message_bus))) &&
         hw_serving_is_marked (socket_path, NULL);
}

/* Whether a headwayd without D-Bus serves @runtime_dir, while @message_bus belongs to another
 * directory. That is the setup of a test, so the owner of the D-Bus name would be the user's real
 * headwayd. @users_bus: the message bus of @runtime_dir. */
static gboolean
has_own_headwayd (const char *runtime_dir, const char *message_bus, const char *users_bus)
{
  g_autofree char *socket_path = g_build_filename (runtime_dir, "headway", "http.sock", NULL);
  g_autofree char *path = dup_socket_path (message_bus);

  return path != NULL && !is_same_file (path, users_bus) && hw_serving_is_marked (socket_path, "");
}

/* Whether @address may name the private message bus of a test, whose commands must not reach the
 * user's real buses. That is any message bus but @users_bus and /run/user/UID/bus. Those two differ
 * if a test has its own XDG_RUNTIME_DIR. Any UID counts, because su and user namespaces change the
 * user but keep the address. An empty address, `disabled:` and `autolaunch:` name no message bus.
 */
static gboolean
is_private (const char *address, const char *users_bus)
{
  g_autofree char *login_bus = g_strdup_printf ("/run/user/%u/bus", (guint) geteuid ());
  g_autofree char *path = NULL;

  if (address == NULL || *address == '\0' || !g_dbus_is_supported_address (address, NULL) ||
      g_str_has_prefix (address, "autolaunch:"))
    return FALSE;
  path = dup_socket_path (address);
  return path == NULL || !(is_same_file (path, users_bus) || is_same_file (path, login_bus) ||
                           g_regex_match_simple ("^/run/user/[0-9]+/bus$", path, G_REGEX_RAW, 0));
}

/* This search is needed because cron and ssh start a command without the variables of the user's
 * session. */
void
hw_cli_find_session (HwCli *cli, gboolean needs_dbus)
{
  const char *variable = g_getenv ("XDG_RUNTIME_DIR");
  const char *address = g_getenv ("DBUS_SESSION_BUS_ADDRESS");
  g_autofree char *folder = variable != NULL && *variable != '\0'
                              ? g_strdup (variable)
                              : g_strdup_printf ("/run/user/%u", (guint) geteuid ());
  g_autofree char *bus = g_build_filename (folder, "bus", NULL);
  g_autofree char *escaped_bus = g_dbus_address_escape_value (bus);
  g_autofree char *socket_path = NULL;

  g_clear_pointer (&cli->missing_bus, g_free);
  if (cli->use_system || cli->bus_address != NULL || cli->http_url != NULL ||
      is_private (address, bus))
    return;
  if (address == NULL && g_file_test (bus, G_FILE_TEST_EXISTS))
    address = cli->bus_address = g_strconcat ("unix:path=", escaped_bus, NULL);
  socket_path = cli->use_session || needs_dbus ? NULL : find_socket (folder);
  if (socket_path != NULL && (address == NULL || has_own_headwayd (folder, address, bus) ||
                              runs_elsewhere (socket_path, address)))
    {
      g_autofree char *escaped = g_uri_escape_string (socket_path, "/", FALSE);

      cli->http_url = g_strconcat ("unix:", escaped, NULL);
      g_clear_pointer (&cli->bus_address, g_free);
    }
  /* With a display, GLib can still find a message bus through dbus-launch. */
  else if (address == NULL && g_getenv ("DISPLAY") == NULL)
    cli->missing_bus = g_steal_pointer (&bus);
}

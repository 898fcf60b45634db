/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/preflight.h"

#include "daemon/credentials.h"
#include "daemon/user.h"
#include "http/listener.h"

#include <errno.h>
#include <glib/gi18n.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

static gboolean
check_address (const char *address, gboolean has_auth, GError **error)
{
  const char *scheme_end = strstr (address, "://");

  if (!hw_http_listener_check_address (address, error))
    return FALSE;
  /* Only a loopback address may be served without tokens. The listener accepts no other address
   * without a scheme, so checking the part after "://" tells whether @address is loopback. */
  if (has_auth || scheme_end == NULL ||
      hw_http_listener_check_address (scheme_end + strlen ("://"), NULL))
    return TRUE;
  g_set_error (error, G_IO_ERROR, G_IO_ERROR_PERMISSION_DENIED,
               _ ("%s is reachable from other machines, so it requires --http-auth=token"),
               address);
  return FALSE;
}

/* Turns the errno @code into an error about @option=@path. Returns: TRUE if @code is 0. */
static gboolean
check_code (const char *option, const char *path, int code, GError **error)
{
  if (code == 0)
    return TRUE;
  g_set_error (error, G_IO_ERROR, (int) g_io_error_from_errno (code), _ ("cannot use %s=%s: %s"),
               option, path, g_strerror (code));
  return FALSE;
}

/* Returns an errno if @path cannot serve as a file of @type (S_IFDIR or S_IFSOCK), and otherwise 0.
 * EACCES does not count, because the user who runs --check-config may have fewer permissions than
 * the service. */
static int
find_problem (const char *path, mode_t type, gboolean may_be_missing)
{
  struct stat status;

  if (stat (path, &status) < 0)
    return errno == EACCES || (errno == ENOENT && may_be_missing) ? 0 : errno;
  if ((status.st_mode & S_IFMT) == type)
    return 0;
  return type == S_IFDIR ? ENOTDIR : EEXIST;
}

static int
find_socket_problem (const HwDaemonOptions *options)
{
  g_autofree char *parent = g_path_get_dirname (options->http_socket);
  int code = find_problem (options->http_socket, S_IFSOCK, TRUE);

  if (strlen (options->http_socket) >= sizeof ((struct sockaddr_un){ 0 }).sun_path)
    return ENAMETOOLONG;
  /* The parent of the socket may be missing if it is on the path to the runtime or the state
   * directory, because headwayd creates those two with their parents. */
  return code != 0 ? code
                   : find_problem (parent, S_IFDIR,
                                   g_str_has_prefix (options->runtime_dir, parent) ||
                                     g_str_has_prefix (options->state_dir, parent));
}

gboolean
hw_preflight_check (const HwDaemonOptions *options, const HwSettings *settings, GError **error)
{
  g_auto (GStrv) addresses = hw_daemon_options_list_addresses (options, settings);

  for (guint i = 0; addresses[i] != NULL; i++)
    if (!check_address (addresses[i], options->has_auth, error))
      return FALSE;
  if (!hw_http_listener_check_distinct (addresses, error) ||
      !hw_credentials_check (options, settings, error) ||
      (options->bus_address != NULL && !g_dbus_is_address (options->bus_address) &&
       !check_code ("--bus-address", options->bus_address, EINVAL, error)) ||
      !check_code ("--state-dir", options->state_dir,
                   find_problem (options->state_dir, S_IFDIR, TRUE), error))
    return FALSE;
  return !options->has_http ||
         (check_code ("--runtime-dir", options->runtime_dir,
                      find_problem (options->runtime_dir, S_IFDIR, TRUE), error) &&
          check_code ("--http-socket", options->http_socket, find_socket_problem (options), error));
}

gboolean
hw_preflight_check_password (const HwSettings *settings, GError **error)
{
  const char *path = hw_settings_get_string (settings, "cluster-password-file");

  return !hw_user_is_denied (path) || check_code ("cluster-password-file", path, EACCES, error);
}

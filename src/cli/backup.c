/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway backup FILE`: copies all durable buses into a file. */
#include "config.h"

#include "cli/dbus.h"

#include <errno.h>
#include <fcntl.h>
#include <gio/gunixfdlist.h>
#include <glib/gi18n.h>
#include <glib/gstdio.h>

static gboolean
back_up (HwCli *cli, int fd, GError **error)
{
  g_autoptr (GDBusConnection) connection = hw_cli_dbus_connect (cli, error);
  g_autoptr (GUnixFDList) fds = g_unix_fd_list_new_from_array (&fd, 1);
  g_autoptr (GVariant) reply = NULL;
  g_autoptr (GError) failure = NULL;

  if (connection == NULL)
    return FALSE;
  reply = g_dbus_connection_call_with_unix_fd_list_sync (connection, HW_DBUS_NAME, HW_DBUS_PATH,
                                                         HW_DBUS_MANAGER_INTERFACE, "Backup",
                                                         g_variant_new ("(h)", 0), NULL,
                                                         G_DBUS_CALL_FLAGS_NONE, G_MAXINT, fds,
                                                         NULL, NULL, &failure);
  if (reply == NULL)
    g_propagate_error (error, headway_error_from_dbus (failure, NULL));
  return reply != NULL;
}

int
hw_cli_backup (HwCli *cli, char **argv)
{
  const HwCliSyntax syntax = {
    "backup",
    "FILE",
    _ ("Copy all durable buses and their events to a new file. The buses stay available."),
    NULL,
    1,
    1,
    .needs_dbus = TRUE,
  };
  g_auto (GStrv) words = NULL;
  g_autoptr (GError) error = NULL;
  int fd;

  if (!hw_cli_parse (cli, &syntax, NULL, argv, &words))
    return HW_CLI_EXIT_USAGE;
  fd = g_open (words[0], O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0)
    {
      hw_cli_say (_ ("cannot create %s: %s"), words[0], g_strerror (errno));
      return HW_CLI_EXIT_FAILED;
    }
  if (back_up (cli, fd, &error))
    return HW_CLI_EXIT_OK;
  g_unlink (words[0]);
  return hw_cli_fail (error);
}

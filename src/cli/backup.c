/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway backup FILE`: copies all durable buses into a file. */
#include "config.h"

#include "cli/cli.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gi18n.h>
#include <glib/gstdio.h>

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
  };
  g_auto (GStrv) words = NULL;
  g_autoptr (GError) error = NULL;
  gboolean is_complete;
  int fd;

  if (!hw_cli_parse (cli, &syntax, NULL, argv, &words))
    return HW_CLI_EXIT_USAGE;
  fd = g_open (words[0], O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0)
    {
      hw_cli_say (_ ("cannot create %s: %s"), words[0], g_strerror (errno));
      return HW_CLI_EXIT_FAILED;
    }
  is_complete = headway_client_backup (hw_cli_get_client (cli), fd, NULL, &error);
  if (g_close (fd, is_complete ? &error : NULL) && is_complete)
    return HW_CLI_EXIT_OK;
  g_unlink (words[0]);
  return hw_cli_fail (error);
}

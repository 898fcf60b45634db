/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway open`: asks headwayd for a link to the live page, and gives it to the browser. */
#include "config.h"

#include "cli/dbus.h"

#include <glib/gi18n.h>

/* A failure is no error of the command, because people can still follow the printed link. */
static void
start_browser (const char *link)
{
  gboolean has_screen = g_getenv ("DISPLAY") != NULL || g_getenv ("WAYLAND_DISPLAY") != NULL;

  if (!has_screen || !g_app_info_launch_default_for_uri (link, NULL, NULL))
    hw_cli_say (_ ("no browser could be started; open this link within a minute"));
}

int
hw_cli_open (HwCli *cli, char **argv)
{
  const HwCliSyntax syntax = {
    "open",
    "",
    _ ("Open the live page, which shows the events, who floods, who is slow, and what was lost."),
    _ ("The link works once, within a minute. The page may do all that you may."),
  };
  gboolean only_print = FALSE;
  const GOptionEntry entries[] = {
    { "print", 0, 0, G_OPTION_ARG_NONE, &only_print, N_ ("Print the link, and start no browser"),
      NULL },
    { NULL },
  };
  g_auto (GStrv) words = NULL;
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) reply = NULL;
  const char *link;
  int status;

  if (!hw_cli_parse (cli, &syntax, entries, argv, &words))
    return HW_CLI_EXIT_USAGE;
  if (cli->http_url != NULL)
    {
      hw_cli_say (_ ("open asks over D-Bus, not over --http"));
      return HW_CLI_EXIT_USAGE;
    }
  reply =
    hw_cli_dbus_call_once (cli, NULL, HW_DBUS_MANAGER_INTERFACE, "OpenPage", NULL, "(s)", &error);
  if (reply == NULL)
    return hw_cli_fail (error);
  g_variant_get (reply, "(&s)", &link);
  status = hw_cli_print_line (link);
  if (status == HW_CLI_EXIT_OK && !only_print)
    start_browser (link);
  return status;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway open`: asks headwayd for a link to the live page, and gives it to the browser. */
#include "config.h"

#include "cli/cli.h"

#include <glib/gi18n.h>

/* Every user can read the arguments of a browser. So the browser gets a private file, which leads
 * on to @link. */
static gboolean
start_browser (const char *link)
{
  g_autoptr (GAppInfo) browser = g_app_info_get_default_for_uri_scheme ("http");
  g_autoptr (GFile) file =
    g_file_new_build_filename (g_get_user_runtime_dir (), "headway-open.html", NULL);
  g_autofree char *html =
    g_markup_printf_escaped ("<meta http-equiv=refresh content=\"0;url=%s\">\n", link);
  gboolean has_screen = g_getenv ("DISPLAY") != NULL || g_getenv ("WAYLAND_DISPLAY") != NULL;

  return has_screen && browser != NULL &&
         g_file_set_contents_full (g_file_peek_path (file), html, -1,
                                   G_FILE_SET_CONTENTS_CONSISTENT, 0600, NULL) &&
         g_app_info_launch (browser, &(GList){ .data = file }, NULL, NULL);
}

int
hw_cli_open (HwCli *cli, char **argv)
{
  const HwCliSyntax syntax = {
    "open",
    "",
    _ ("Open the live page, which shows events, publishers, slow subscribers and losses."),
    _ ("The link can be used once and expires after a minute. The page has your permissions."),
  };
  gboolean only_print = FALSE;
  const GOptionEntry entries[] = {
    { "print", 0, 0, G_OPTION_ARG_NONE, &only_print,
      N_ ("Print the link without starting a browser"), NULL },
    { NULL },
  };
  g_auto (GStrv) words = NULL;
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) reply = NULL;
  const char *link;
  int status;

  if (!hw_cli_parse (cli, &syntax, entries, argv, &words))
    return HW_CLI_EXIT_USAGE;
  reply = hw_cli_call_manager (cli, "OpenPage", NULL, &error);
  if (reply == NULL)
    return hw_cli_fail (error);
  g_variant_get (reply, "(&s)", &link);
  status = hw_cli_print_line (link);
  if (status == HW_CLI_EXIT_OK && !only_print && !start_browser (link))
    hw_cli_say (_ ("no browser could be started; open this link within a minute"));
  return status;
}

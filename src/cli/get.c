/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway get BUS [PATTERN...]`: prints the last value of each topic. */
#include "config.h"

#include "base/limits.h"
#include "cli/cli.h"
#include "cli/printer.h"

#include <glib/gi18n.h>

int
hw_cli_get (HwCli *cli, char **argv)
{
  const HwCliSyntax syntax = {
    "get",
    "BUS [PATTERN...]",
    _ ("Print the retained value of each topic and exit."),
    _ ("A retained value is the last event that was published to its topic with --retain."),
    1,
    1 + HW_PATTERNS_MAX,
  };
  gboolean json = FALSE;
  const GOptionEntry entries[] = { { "json", 0, 0, G_OPTION_ARG_NONE, &json,
                                     N_ ("Print each event as one line of JSON"), NULL },
                                   { NULL } };
  g_auto (GStrv) words = NULL;
  g_autoptr (GError) error = NULL;
  g_autoptr (GPtrArray) values = NULL;
  g_autoptr (GString) text = g_string_new (NULL);

  if (!hw_cli_parse (cli, &syntax, entries, argv, &words))
    return HW_CLI_EXIT_USAGE;
  hw_cli_explain_patterns (words + 1);
  values = headway_client_get_values (hw_cli_get_client (cli), words[0],
                                      (const char *const *) words + 1, NULL, &error);
  if (values == NULL)
    return hw_cli_fail (error);
  for (guint i = 0; i < values->len; i++)
    {
      if (json)
        hw_cli_printer_append_json (text, values->pdata[i]);
      else
        hw_cli_printer_append_event (text, values->pdata[i], FALSE);
    }
  return values->len > 0 ? hw_cli_print_line (g_strchomp (text->str)) : HW_CLI_EXIT_OK;
}

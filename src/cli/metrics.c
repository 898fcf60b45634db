/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway metrics`: prints the metrics of headwayd in the text format of Prometheus. */
#include "config.h"

#include "cli/cli.h"

#include <glib/gi18n.h>

int
hw_cli_metrics (HwCli *cli, char **argv)
{
  const HwCliSyntax syntax = {
    "metrics", "", _ ("Print the counters and gauges of headwayd as Prometheus text."), NULL, 0, 0
  };
  g_auto (GStrv) words = NULL;
  g_autoptr (GError) error = NULL;
  g_autofree char *text = NULL;

  if (!hw_cli_parse (cli, &syntax, NULL, argv, &words))
    return HW_CLI_EXIT_USAGE;
  text = headway_client_get_metrics (hw_cli_get_client (cli), NULL, &error);
  if (text == NULL)
    return hw_cli_fail (error);
  return hw_cli_print_line (g_strchomp (text));
}

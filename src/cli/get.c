/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway get BUS [PATTERN...]`: prints the last value of each topic. */
#include "config.h"

#include "base/json.h"
#include "base/limits.h"
#include "cli/cli.h"
#include "cli/printer.h"

#include <glib/gi18n.h>
#include <unistd.h>

static gboolean
check_options (HwCli *cli, gpointer format, GError **error)
{
  return hw_cli_printer_check_format (format, error);
}

static void
explain_no_match (HwCli *cli, char **words)
{
  g_autoptr (GPtrArray) all =
    words[1] != NULL
      ? headway_client_get_values (hw_cli_get_client (cli), words[0], NULL, NULL, NULL)
      : NULL;

  if (all != NULL && all->len > 0)
    hw_cli_say (ngettext ("%u retained value does not match; its topic is %s",
                          "none of %u retained values matches; the newest topic is %s", all->len),
                all->len, headway_event_get_topic (all->pdata[all->len - 1]));
  else
    hw_cli_say (_ (
      "no retained values found; publish one with --retain, or read events with \"headway log\""));
}

int
hw_cli_get (HwCli *cli, char **argv)
{
  HwCliFormat format = { .is_terminal = isatty (STDOUT_FILENO) };
  const HwCliSyntax syntax = {
    "get",
    "BUS [PATTERN...]",
    _ ("Print the retained value of each topic and exit."),
    _ ("A retained value is the last event that was published to its topic with --retain."),
    1,
    1 + HW_PATTERNS_MAX,
    check_options,
    &format,
  };
  const GOptionEntry entries[] = { HW_CLI_FORMAT_ENTRIES (&format), { NULL } };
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
    hw_cli_printer_append (text, values->pdata[i], &format);
  if (values->len == 0 && isatty (STDERR_FILENO))
    explain_no_match (cli, words);
  return hw_cli_print (text->str, text->len);
}

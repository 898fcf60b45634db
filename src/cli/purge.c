/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway purge BUS`: deletes what is finished on a bus. */
#include "config.h"

#include "cli/dbus.h"
#include "cli/jobs/confirm.h"

#include <glib/gi18n.h>

typedef struct
{
  char **words;     /* owned: the bus */
  char *until_text; /* owned, nullable, as is the next */
  char *until;
  gboolean yes;
  gboolean json;
} Options;

static gboolean
check_options (HwCli *cli, gpointer user_data, GError **error)
{
  Options *options = user_data;

  return hw_cli_convert_time ("until", options->until_text, &options->until, error);
}

static int
purge (HwCli *cli, gpointer user_data)
{
  const Options *options = user_data;
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) freed = NULL;
  g_autofree char *size = NULL;
  g_autofree char *line = NULL;
  guint64 n_events, n_results, bytes;

  if (!options->yes && !hw_cli_confirm_purge (options->words[0]))
    return HW_CLI_EXIT_FAILED;
  freed =
    headway_client_purge (hw_cli_get_client (cli), options->words[0], options->until, NULL, &error);
  if (freed == NULL)
    return hw_cli_fail (error);
  n_events = hw_cli_dbus_get_number (freed, "events");
  n_results = hw_cli_dbus_get_number (freed, "results");
  bytes = hw_cli_dbus_get_number (freed, "bytes");
  size = options->json ? g_strdup (HW_CLI_NUMBER (bytes))
                       : g_format_size_full (bytes, G_FORMAT_SIZE_IEC_UNITS);
  line = g_strdup_printf (options->json ? "{\"events\":%s,\"results\":%s,\"bytes\":%s}"
                                        : _ ("deleted events: %s, deleted results: %s, freed: %s"),
                          HW_CLI_NUMBER (n_events), HW_CLI_NUMBER (n_results), size);
  return hw_cli_print_line (line);
}

int
hw_cli_purge (HwCli *cli, char **argv)
{
  Options options = {};
  const HwCliSyntax syntax = {
    .command = "purge",
    .parameters = "BUS",
    .summary =
      _ ("Delete the history of a bus, and the results and attempts of its finished jobs."),
    .description = _ ("Unfinished and failed jobs, values, scheduled events and groups stay."),
    .words_min = 1,
    .words_max = 1,
    .check = check_options,
    .options = &options,
  };
  const GOptionEntry entries[] = {
    { "until", 0, 0, G_OPTION_ARG_STRING, &options.until_text, N_ ("Keep what is newer than TIME"),
      N_ ("TIME") },
    { "yes", 0, 0, G_OPTION_ARG_NONE, &options.yes, N_ ("Do not ask before deleting") },
    { "json", 0, 0, G_OPTION_ARG_NONE, &options.json, N_ ("Print a JSON object") },
    { NULL },
  };
  int status = hw_cli_run (cli, &syntax, entries, argv, &options.words, purge);

  g_free (options.until);
  return status;
}

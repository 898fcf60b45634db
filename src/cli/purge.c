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
  guint64 n_events, n_results, bytes, stop_id;

  if (!options->yes && !hw_cli_confirm_purge (options->words[0]))
    return HW_CLI_EXIT_FAILED;
  freed =
    headway_client_purge (hw_cli_get_client (cli), options->words[0], options->until, NULL, &error);
  if (freed == NULL)
    return hw_cli_fail (error);
  n_events = hw_cli_dbus_get_number (freed, "events");
  n_results = hw_cli_dbus_get_number (freed, "results");
  bytes = hw_cli_dbus_get_number (freed, "bytes");
  stop_id = hw_cli_dbus_get_number (freed, "stopped-at");
  size = g_format_size_full (bytes, G_FORMAT_SIZE_IEC_UNITS);
  if (stop_id > 0)
    hw_cli_say (_ ("the history from event %s on stays, because that event is an unfinished or "
                   "failed job, or no group has taken it"),
                HW_CLI_NUMBER (stop_id));
  if (options->json)
    line = g_strdup_printf ("{\"events\":%s,\"results\":%s,\"bytes\":%s%s%s}",
                            HW_CLI_NUMBER (n_events), HW_CLI_NUMBER (n_results),
                            HW_CLI_NUMBER (bytes), stop_id > 0 ? ",\"stoppedAt\":" : "",
                            stop_id > 0 ? HW_CLI_NUMBER (stop_id) : "");
  else
    line = g_strdup_printf (_ ("deleted events: %s, deleted results: %s, freed: %s"),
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

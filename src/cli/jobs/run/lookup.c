/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/lookup.h"

#include "base/text.h"
#include "cli/jobs/run/times.h"

#include <glib/gi18n.h>

static gboolean
is_missing (HwCli *cli, const char *name)
{
  g_autoptr (GError) error = NULL;
  [[maybe_unused]] g_autoptr (GVariant) bus =
    headway_client_describe_bus (hw_cli_get_client (cli), name, NULL, &error);

  return g_error_matches (error, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_BUS);
}

void
hw_run_complete_words (HwCli *cli, char ***words)
{
  const char *first = (*words)[0];
  g_autoptr (GStrvBuilder) all = NULL;

  if (first == NULL || !g_regex_match_simple ("^[0-9]+(-[0-9]+)?$", first, 0, 0) ||
      !is_missing (cli, first) || is_missing (cli, HW_RUN_QUEUE))
    return;
  all = g_strv_builder_new ();
  g_strv_builder_add (all, HW_RUN_QUEUE);
  g_strv_builder_addv (all, (const char **) *words);
  g_strfreev (*words);
  *words = g_strv_builder_end (all);
}

/* Returns: (transfer full) (nullable): the signal or nonzero status that ended the command, as
 * text. */
static char *
describe_exit (const HwRunMark *mark)
{
  if (mark->cause == HW_RUN_KILLED)
    return g_strdup_printf (_ ("signal %u"), mark->code);
  return mark->cause == HW_RUN_EXITED && mark->code != 0 ? g_strdup_printf ("%u", mark->code)
                                                         : NULL;
}

/* Returns: (transfer full) (nullable). */
static HwRunJob *
load_job (HwRunQueue *queue, const HwCliJob *listed)
{
  g_autofree char *meta =
    listed->meta.length > 0 ? g_strndup (listed->meta.text, listed->meta.length) : NULL;

  return hw_run_job_load_event (queue->folder, listed->info.id, meta, NULL);
}

void
hw_run_complete_job (HwRunQueue *queue, HwCliJob *listed)
{
  g_autoptr (HwRunJob) job = NULL;
  HwRunTimes times;

  if (listed->info.status <= HW_STATUS_RETRYING)
    return;
  times = hw_run_times_load (queue, listed->info.id);
  if (times.started_us > 0)
    listed->info.started_ms = times.started_us / G_TIME_SPAN_MILLISECOND;
  listed->duration_us = times.duration_us;
  if (listed->info.status == HW_STATUS_FAILED && (job = load_job (queue, listed)) != NULL)
    listed->exit = describe_exit (&job->row.mark);
}

void
hw_run_append_details (HwRunQueue *queue, const HwCliJob *listed, GString *text)
{
  g_autoptr (HwRunJob) job = queue != NULL ? load_job (queue, listed) : NULL;
  g_auto (HwRunCommand) command = { 0 };
  g_autofree char *folder = NULL;

  if (job == NULL || !hw_run_record_read_command (job->record, &command, NULL))
    return;
  folder = hw_text_escape (command.folder, -1);
  g_string_append_printf (text, _ ("folder     %s\noutput     headway output %s %s\n"), folder,
                          queue->name, HW_CLI_NUMBER (job->row.id));
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway output`, which prints or removes the stored output of the jobs of `headway run`. */
#include "config.h"

#include "cli/dbus.h"
#include "cli/jobs/run/follow.h"
#include "cli/jobs/run/lookup.h"
#include "cli/jobs/run/output.h"

#include <glib/gi18n.h>
#include <unistd.h>

typedef struct
{
  char **words; /* owned: the bus and the id, as far as they are given */
  gboolean follows;
  gboolean removes;
  guint64 id; /* 0: not given */
} Options;

static gboolean
is_done_or (HwRunQueue *queue, guint64 id, const char *state)
{
  g_autoptr (GVariant) jobs =
    headway_client_list_jobs (queue->client, queue->name,
                              g_variant_new_parsed ("{'ids': <[%t]>, 'states': <['done', %s]>}", id,
                                                    state),
                              NULL, NULL);

  return jobs != NULL && g_variant_n_children (jobs) > 0;
}

/* Returns: (transfer full) (nullable). @id: 0 for the latest job. */
static HwRunJob *
find_job (HwRunQueue *queue, guint64 id, GError **error)
{
  g_autoptr (GVariant) bus =
    id == 0 ? headway_client_describe_bus (queue->client, queue->name, NULL, error) : NULL;

  if (id == 0 && bus == NULL)
    return NULL;
  id = id > 0 ? id : hw_cli_dbus_get_number (bus, "last-event-id");
  if (id > 0)
    return hw_run_queue_find_job (queue, id, error);
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED, _ ("queue \"%s\" has no job yet"),
               queue->name);
  return NULL;
}

static gboolean
was_printed (const HwRunJob *job, GError **error)
{
  if (job->row.mark.state != HW_RUN_SUCCEEDED || job->row.shown_start != job->row.mark.n_starts)
    return FALSE;
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
               _ ("the output of job %s was printed by its batch, and is not kept"),
               HW_CLI_NUMBER (job->row.id));
  return TRUE;
}

static gboolean
print (HwRunQueue *queue, HwRunJob *job, const Options *options, GError **error)
{
  gboolean has_ended =
    job->row.mark.state == HW_RUN_STARTED && is_done_or (queue, job->row.id, "failed");
  g_autoptr (GError) cause = NULL;

  if (options->follows)
    hw_run_follow (queue, job, NULL, &cause);
  else if (hw_run_job_reload (job, &cause) && hw_run_output_copy (job, &(HwRunCursor){ 0 }, &cause))
    hw_run_output_check (job, has_ended, &cause);
  if (!hw_run_mark_has_started (&job->row.mark))
    hw_cli_say (_ ("job %s has not started"), HW_CLI_NUMBER (job->row.id));
  if (g_error_matches (cause, G_FILE_ERROR, G_FILE_ERROR_PIPE))
    return TRUE;
  if (hw_run_job_reload (job, NULL) && was_printed (job, error))
    return FALSE;
  if (cause == NULL)
    return TRUE;
  g_propagate_error (error, g_steal_pointer (&cause));
  return FALSE;
}

/* Removes the output of all jobs that have ended, and stored input that is no longer needed. This
 * writes nothing to files or to headwayd, so it works on a full disk. */
static void
remove_all (HwRunQueue *queue)
{
  g_autoptr (GDir) records = g_dir_open (queue->folder, 0, NULL);

  for (const char *name; records != NULL && (name = g_dir_read_name (records)) != NULL;)
    {
      g_autofree char *record = g_build_filename (queue->folder, name, NULL);
      HwRunJob first = { record };

      /* Remove the input only if the job is done or cancelled, because a failed job needs it for a
       * retry. */
      if (hw_run_record_has (record, HW_RUN_INPUT) && hw_run_job_reload (&first, NULL) &&
          is_done_or (queue, first.row.id, "cancelled"))
        hw_run_record_remove (record, HW_RUN_INPUT);
      for (HwRunJob job = { record }; hw_run_job_reload (&job, NULL); job.index++)
        if (job.row.mark.state >= HW_RUN_SUCCEEDED)
          hw_run_output_remove (&job);
    }
}

static gboolean
remove_one (HwRunJob *job, GError **error)
{
  if (job->row.mark.state == HW_RUN_STARTED)
    {
      g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                   _ ("job %s is still writing its output; cancel it first"),
                   HW_CLI_NUMBER (job->row.id));
      return FALSE;
    }
  hw_run_output_remove (job);
  return TRUE;
}

static int
run (HwCli *cli, gpointer user_data)
{
  const Options *options = user_data;
  g_autoptr (GError) error = NULL;
  g_autoptr (HwRunQueue) queue =
    hw_run_queue_open (cli, options->words[0] != NULL ? options->words[0] : HW_RUN_QUEUE, &error);
  g_autoptr (HwRunJob) job = NULL;

  if (queue != NULL && options->removes && options->id == 0)
    remove_all (queue);
  else if (queue != NULL && (job = find_job (queue, options->id, &error)) != NULL)
    (void) (options->removes ? remove_one (job, &error) : print (queue, job, options, &error));
  return error == NULL ? HW_CLI_EXIT_OK : hw_cli_fail (error);
}

static gboolean
check_options (HwCli *cli, gpointer user_data, GError **error)
{
  Options *options = user_data;
  g_autoptr (GArray) ids = g_array_new (FALSE, FALSE, sizeof (guint64));

  if (!hw_run_check_address (cli, error))
    return FALSE;
  if (options->removes && (options->follows || options->words[0] == NULL))
    return hw_cli_refuse (error,
                          _ ("--remove requires BUS or ID, and cannot be used with --follow"));
  hw_run_complete_words (cli, &options->words);
  if (options->words[0] != NULL && !hw_cli_parse_ids (options->words + 1, ids, error))
    return FALSE;
  if (ids->len > 1 && (options->removes || options->words[2] != NULL))
    return hw_cli_refuse (error, _ ("expected one ID"));
  options->id = ids->len > 0 ? g_array_index (ids, guint64, 0) : 0;
  return TRUE;
}

int
hw_cli_print_output (HwCli *cli, char **argv)
{
  Options options = { 0 };
  const HwCliSyntax syntax = {
    .command = "output",
    .parameters = "[BUS] [ID]",
    .summary = _ ("Print what a job of \"headway run\" has written so far."),
    .description = _ ("Its standard output and standard error go to those of this command.\n"
                      "BUS defaults to run, and ID to the latest job."),
    .words_min = 0,
    .words_max = 2,
    .check = check_options,
    .options = &options,
  };
  const GOptionEntry entries[] = {
    { "follow", 'f', 0, G_OPTION_ARG_NONE, &options.follows,
      N_ ("Go on until the job is finished") },
    { "remove", 0, 0, G_OPTION_ARG_NONE, &options.removes,
      N_ ("Remove the output of the job, or without ID of all that have ended") },
    { NULL },
  };

  return hw_cli_run (cli, &syntax, entries, argv, &options.words, run);
}

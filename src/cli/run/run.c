/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway run`: its options, and the queuing of one command. */
#include "config.h"

#include "base/limits.h"
#include "cli/run/batch.h"
#include "cli/run/launcher.h"
#include "cli/run/output.h"
#include "cli/run/resume.h"
#include "cli/run/signals.h"
#include "cli/run/worker.h"

#include <errno.h>
#include <glib/gi18n.h>
#include <sys/stat.h>
#include <unistd.h>

/* How long a publish, and the last outcomes of the worker, wait for a headwayd that is away. */
#define PUBLISH_RETRY_MS 30000
#define WORKER_RETRY_MS  5000

#define ATTEMPTS_MAX 100
#define FULL_US      (200 * G_TIME_SPAN_MILLISECOND)

typedef struct
{
  char **words;   /* owned; always empty */
  char **command; /* borrowed, outlives self */
  char *queue;    /* owned, nullable, as are the next three */
  char *parallel_text;
  char *attempts_text;
  char *again_text;
  gboolean waits;
  gboolean is_batch;
  gboolean uses_nul;
  gboolean detaches;
  gboolean resumes;
  gboolean is_worker;
  guint64 parallel; /* 0 if not given, as are the next two */
  guint64 attempts;
  guint64 again;
} Options;

/* --- One command ----------------------------------------------------------------------------- */

/* The statuses are those of a shell. */
static int
report_end (const HwRunJob *job)
{
  const HwRunMark *mark = &job->row.mark;
  gboolean has_ended = mark->state >= HW_RUN_SUCCEEDED;
  g_autofree char *reason =
    has_ended
      ? hw_run_job_dup_reason (job)
      : g_strdup (_ ("it was cancelled, or another program has taken it, before the command ran"));

  if (has_ended && mark->cause == HW_RUN_EXITED)
    return mark->code;
  if (hw_run_get_signal () != 0)
    return 128 + hw_run_get_signal ();
  hw_cli_say (_ ("job %s: %s"), HW_CLI_NUMBER (job->row.id), reason);
  if (has_ended && mark->cause == HW_RUN_KILLED)
    return 128 + mark->code;
  if (has_ended && mark->cause == HW_RUN_NO_PROGRAM)
    return mark->code == ENOENT ? 127 : 126;
  return HW_CLI_EXIT_FAILED;
}

static int
run_one (HwRunSubmission *submission, gboolean waits)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (HwRunJob) job = NULL;
  const char *id;

  for (guint i = 0; !hw_run_submission_add (submission, NULL, &error); i++)
    {
      if (!g_error_matches (error, G_IO_ERROR, G_IO_ERROR_WOULD_BLOCK) || hw_run_get_signal () != 0)
        return hw_cli_fail (error);
      if (i == 0)
        hw_cli_say (_ ("queue \"%s\" is full; waiting for room"), submission->queue->name);
      g_clear_error (&error);
      g_usleep (FULL_US);
    }
  if (waits)
    {
      job = hw_run_job_load (submission->record, 0, &error);
      return job != NULL && hw_run_output_follow (submission->queue, job, TRUE, &error)
               ? report_end (job)
               : hw_cli_fail (error);
    }
  id = HW_CLI_NUMBER (submission->first_id);
  if (hw_cli_print_line (id) != HW_CLI_EXIT_OK)
    {
      hw_cli_say (_ ("job %s is queued all the same"), id);
      return HW_CLI_EXIT_FAILED;
    }
  if (isatty (STDERR_FILENO))
    hw_cli_say (_ ("to see the output, run: headway output %s %s --follow"),
                submission->queue->name, id);
  return HW_CLI_EXIT_OK;
}

static gboolean
describe_caller (const Options *options, mode_t mask, HwRunCommand *command, GError **error)
{
  *command = (HwRunCommand){
    g_strdupv (options->command), g_get_environ (), getcwd (NULL, 0), mask, 1, options->is_batch
  };
  return command->folder != NULL ||
         hw_run_set_file_error (_ ("cannot find the current folder"), error);
}

static gboolean
read_earlier (HwCli *cli, const char *name, guint64 id, HwRunCommand *command, GError **error)
{
  g_autoptr (HwRunQueue) queue = hw_run_queue_open (cli, name, error);
  g_autoptr (HwRunJob) job = queue != NULL ? hw_run_queue_find_job (queue, id, error) : NULL;
  g_autofree char *line = NULL;

  if (job == NULL || !hw_run_job_read_command (job, command, error))
    return FALSE;
  command->takes_item = FALSE;
  command->attempts = 1;
  line = hw_run_command_describe (command->arguments);
  if (isatty (STDERR_FILENO))
    hw_cli_say (_ ("job %s of queue \"%s\" was: %s"), HW_CLI_NUMBER (id), name, line);
  return TRUE;
}

static int
submit (HwCli *cli, const Options *options, const char *name, mode_t mask)
{
  guint initial = options->is_batch ? MIN (g_get_num_processors (), HW_RUN_PARALLEL_MAX) : 1;
  g_auto (HwRunCommand) command = { 0 };
  g_autoptr (HwRunQueue) queue = NULL;
  g_autoptr (HwRunSubmission) submission = NULL;
  g_autoptr (GError) error = NULL;

  if (!(options->again > 0 ? read_earlier (cli, name, options->again, &command, &error)
                           : describe_caller (options, mask, &command, &error)) ||
      (queue = hw_run_queue_ensure (cli, name, (guint) options->parallel, initial, &error)) == NULL)
    return hw_cli_fail (error);
  if (options->parallel > 0 && isatty (STDERR_FILENO))
    hw_cli_say (_ ("from now on, the limit of queue \"%s\" is %s at a time"), name,
                HW_CLI_NUMBER (options->parallel));
  if (options->is_batch && isatty (STDIN_FILENO))
    hw_cli_say (_ ("reading from standard input; press Ctrl-D to finish"));
  if (command.arguments[0] == NULL)
    return hw_run_resume_queue (queue, &error) ? HW_CLI_EXIT_OK : hw_cli_fail (error);
  command.attempts = options->attempts > 0 ? (guint32) options->attempts : command.attempts;
  hw_run_catch_signals ();
  submission = hw_run_submission_new (queue, &command, &error);
  if (submission == NULL)
    return hw_cli_fail (error);
  return options->is_batch ? hw_run_batch (submission, options->uses_nul, options->detaches)
                           : run_one (submission, options->waits);
}

/* --- Options --------------------------------------------------------------------------------- */

static int
run (HwCli *cli, gpointer user_data)
{
  const Options *options = user_data;
  const char *name = options->queue != NULL ? options->queue : options->is_batch ? "batch" : "run";
  mode_t mask = umask (077);
  g_autoptr (HwRunQueue) queue = NULL;
  g_autoptr (GError) error = NULL;

  cli->retry_ms = options->is_worker ? WORKER_RETRY_MS : PUBLISH_RETRY_MS;
  if ((options->waits || (options->is_batch && !options->detaches)) && hw_run_is_job_of (name))
    {
      hw_cli_say (_ ("a job of queue \"%s\" cannot wait for that queue, because it holds one of "
                     "its places; choose another with --queue"),
                  name);
      return HW_CLI_EXIT_USAGE;
    }
  if (!options->is_worker && !options->resumes)
    return submit (cli, options, name, mask);
  if (!options->is_worker && options->queue == NULL)
    return hw_run_resume_all (cli);
  queue = hw_run_queue_open (cli, name, &error);
  if (queue != NULL && options->is_worker)
    return hw_run_work (queue);
  return queue != NULL && hw_run_resume_queue (queue, &error) ? HW_CLI_EXIT_OK
                                                              : hw_cli_fail (error);
}

static gboolean
check_options (HwCli *cli, gpointer user_data, GError **error)
{
  Options *options = user_data;
  gboolean has_command = options->command[0] != NULL;
  gboolean has_job = has_command || options->again_text != NULL;

  if (!hw_run_check_address (cli, error) ||
      !hw_cli_parse_number ("parallel", options->parallel_text, HW_UNIT_COUNT, 1,
                            HW_RUN_PARALLEL_MAX, &options->parallel, error) ||
      !hw_cli_parse_number ("attempts", options->attempts_text, HW_UNIT_COUNT, 1, ATTEMPTS_MAX,
                            &options->attempts, error) ||
      !hw_cli_parse_number ("again", options->again_text, HW_UNIT_COUNT, 1, HW_ID_MAX,
                            &options->again, error))
    return FALSE;
  if (has_command + (options->again > 0) + options->resumes > 1)
    return hw_cli_refuse (error, _ ("only one of COMMAND, --again and --resume can be given"));
  if ((options->uses_nul || options->detaches) && !options->is_batch)
    return hw_cli_refuse (error, _ ("--null and --detach require --each"));
  if (options->resumes && options->parallel > 0)
    return hw_cli_refuse (error, _ ("--parallel cannot be used with --resume"));
  if (options->waits && options->detaches)
    return hw_cli_refuse (error, _ ("--wait cannot be used with --detach"));
  if ((options->is_batch && !has_command) ||
      (!has_job && (options->waits || options->attempts > 0 ||
                    !(options->resumes || options->is_worker || options->parallel > 0))))
    return hw_cli_refuse (error, _ ("COMMAND is missing; put it after \"--\""));
  return !has_command || hw_run_command_check (options->command, options->is_batch, error);
}

int
hw_cli_queue_command (HwCli *cli, char **argv)
{
  Options options = { 0 };
  const HwCliSyntax syntax = {
    "run",
    "[--] COMMAND [ARGUMENT...]",
    _ ("Queue a command and print the id of its job, or run a command for each line of standard "
       "input."),
    _ (
      "The command runs in this folder and with this environment, also if the terminal is closed.\n"
      "With --each, {} is the item, {.} the item without its extension, {/} its last component,\n"
      "{//} its folder, and {/.} its last component without the extension."),
    0,
    0,
    check_options,
    &options,
  };
  const GOptionEntry entries[] = {
    { "queue", 0, 0, G_OPTION_ARG_STRING, &options.queue,
      N_ ("Use this queue (default: run, or with --each batch)"), N_ ("NAME") },
    { "parallel", 'j', 0, G_OPTION_ARG_STRING, &options.parallel_text,
      N_ ("From now on, let the queue run NUMBER commands at a time"), N_ ("NUMBER") },
    { "attempts", 0, 0, G_OPTION_ARG_STRING, &options.attempts_text,
      N_ ("Start a failing command up to NUMBER times (default: 1)"), N_ ("NUMBER") },
    { "wait", 0, 0, G_OPTION_ARG_NONE, &options.waits,
      N_ ("Show the output, and exit with the status of the command") },
    { "each", 0, 0, G_OPTION_ARG_NONE, &options.is_batch,
      N_ ("Run the command for each line of standard input, and wait") },
    { "null", 0, 0, G_OPTION_ARG_NONE, &options.uses_nul,
      N_ ("With --each, a NUL ends each item") },
    { "detach", 0, 0, G_OPTION_ARG_NONE, &options.detaches,
      N_ ("With --each, exit as soon as all items are queued") },
    { "again", 0, 0, G_OPTION_ARG_STRING, &options.again_text,
      N_ ("Queue the command of this job again"), "ID" },
    { "resume", 0, 0, G_OPTION_ARG_NONE, &options.resumes,
      N_ ("Start the commands that wait without a worker, as after a reboot") },
    { "worker", 0, G_OPTION_FLAG_HIDDEN, G_OPTION_ARG_NONE, &options.is_worker },
    { NULL },
  };
  g_auto (GStrv) ours = hw_cli_split_options (entries, argv, &options.command);

  /* Elsewhere in this program, -0 is a number. */
  for (char **word = ours; *word != NULL; word++)
    if (g_str_equal (*word, "-0"))
      {
        g_free (*word);
        *word = g_strdup ("--null");
      }
  return hw_cli_run (cli, &syntax, entries, ours, &options.words, run);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/options.h"

#include "base/limits.h"
#include "base/operations.h"
#include "cli/jobs/calendar.h"
#include "cli/jobs/run/queue.h"

#include <glib/gi18n.h>

#define ATTEMPTS_MAX 100
/* The ids of --after have to fit into the `_meta` of an event. */
#define AFTER_MAX 100

#define REFUSED_FLAGS (G_OPTION_FLAG_HIDDEN | G_OPTION_FLAG_OPTIONAL_ARG)

static gboolean
parse_priority (HwRunOptions *options, GError **error)
{
  if (options->priority_text != NULL && options->is_next)
    return hw_cli_refuse (error, _ ("only one of --priority and --next can be given"));
  options->priority = options->is_next ? HW_JOB_PRIORITY_MAX : 0;
  return hw_cli_parse_priority (options->priority_text, &options->priority, error);
}

/* Parses the options that delay the start: --at, --in and --after. */
static gboolean
parse_holds (HwRunOptions *options, GError **error)
{
  g_auto (GStrv) ids = hw_cli_split_lists (options->after_texts);
  g_autofree char *past = NULL;
  guint64 delay_ms = 0;

  if (options->in_text != NULL && options->at_text != NULL)
    return hw_cli_refuse (error, _ ("only one of --in and --at can be given"));
  if ((options->at_text != NULL &&
       !hw_cli_calendar_parse_at (options->at_text, &options->at_us, &past, error)) ||
      (options->in_text != NULL &&
       !hw_cli_calendar_parse_in (options->in_text, &delay_ms, error)) ||
      (ids != NULL && !hw_cli_parse_ids (ids, options->after, error)))
    return FALSE;
  /* Refuse an empty list, so that --after="$id" with an unset variable does not start the command
   * at once. */
  if (ids != NULL && (options->after->len == 0 || options->after->len > AFTER_MAX))
    return hw_cli_refuse (error, _ ("--after expects from 1 to %d ids"), AFTER_MAX);
  if (past != NULL)
    hw_cli_say (_ ("--at is in the past (%s); the command does not wait"), past);
  if (options->in_text != NULL)
    options->at_us = g_get_real_time () + (gint64) delay_ms * 1000;
  return TRUE;
}

/* Whether an option is given that describes a new job. */
static gboolean
describes_job (const HwRunOptions *options)
{
  return options->attempts > 0 || options->reads_input || options->is_next ||
         options->priority_text != NULL || options->at_us != 0 || options->after->len > 0;
}

static gboolean
check_combination (const HwRunOptions *options, GError **error)
{
  gboolean has_command = options->command[0] != NULL;
  gboolean has_job = has_command || options->again > 0;

  if (has_command + (options->again > 0) + options->resumes > 1)
    return hw_cli_refuse (error, _ ("only one of COMMAND, --again and --resume can be given"));
  if (options->only_delayed && (!options->resumes || options->queue != NULL))
    return hw_cli_refuse (error, _ ("--delayed requires --resume, which then covers all queues"));
  if (options->continued != NULL)
    return !(has_job || options->resumes || options->parallel > 0 || describes_job (options) ||
             options->uses_nul || options->detaches || options->keeps_order || options->halts) ||
           hw_cli_refuse (error,
                          _ ("--continue keeps the command and the options of its batch, and "
                             "takes only --queue"));
  if ((options->uses_nul || options->detaches) && !options->is_batch)
    return hw_cli_refuse (error, _ ("--null and --detach require --each"));
  if ((options->keeps_order || options->halts) && !options->is_batch)
    return hw_cli_refuse (error, _ ("--keep-order and --halt require --each"));
  if (options->reads_input && options->is_batch)
    return hw_cli_refuse (error,
                          _ ("--stdin cannot be used with --each, which reads the items there"));
  if (options->resumes && options->parallel > 0)
    return hw_cli_refuse (error, _ ("--parallel cannot be used with --resume"));
  if (options->waits && options->detaches)
    return hw_cli_refuse (error, _ ("--wait cannot be used with --detach"));
  if (options->keeps_order && options->detaches)
    return hw_cli_refuse (error,
                          _ ("--keep-order cannot be used with --detach, which prints no output"));
  if ((options->is_batch && !has_command) ||
      (!has_job && (options->waits || describes_job (options) ||
                    !(options->resumes || options->is_worker || options->parallel > 0))))
    return hw_cli_refuse (error, _ ("COMMAND is missing; put it after \"--\""));
  return !has_command || hw_run_command_check (options->command, options->is_batch, error);
}

static gboolean
check_options (HwCli *cli, gpointer user_data, GError **error)
{
  HwRunOptions *options = user_data;

  return hw_run_check_address (cli, error) &&
         hw_cli_parse_number ("parallel", options->parallel_text, HW_UNIT_COUNT, 1,
                              HW_RUN_PARALLEL_MAX, &options->parallel, error) &&
         hw_cli_parse_number ("attempts", options->attempts_text, HW_UNIT_COUNT, 1, ATTEMPTS_MAX,
                              &options->attempts, error) &&
         hw_cli_parse_number ("again", options->again_text, HW_UNIT_COUNT, 1, HW_ID_MAX,
                              &options->again, error) &&
         parse_priority (options, error) && parse_holds (options, error) &&
         check_combination (options, error);
}

static gboolean
refuse_recurrence (const char *option, const char *value, gpointer user_data, GError **error)
{
  return hw_cli_refuse (error,
                        _ ("a queued command does not recur; use \"headway pub %s\" with "
                           "a permanent worker, as in the recipe \"A job at 9:00 on "
                           "weekdays\" in the manual's recipes.md"),
                        option);
}

/* Replaces -0 with --null, because the common option parser takes -0 for a number. */
static void
spell_out_null (char **words)
{
  for (char **word = words; *word != NULL; word++)
    if (g_str_equal (*word, "-0"))
      {
        g_free (*word);
        *word = g_strdup ("--null");
      }
}

int
hw_run_options_apply (HwCli *cli, char **argv, HwCliRunFunc func)
{
  g_autoptr (GArray) after = g_array_new (FALSE, FALSE, sizeof (guint64));
  HwRunOptions options = { .after = after };
  const HwCliSyntax syntax = {
    .command = "run",
    .parameters = "[--] COMMAND [ARGUMENT...]",
    .summary =
      _ ("Queue a command and print the id of its job, or run a command for each line of standard "
         "input."),
    .description = _ (
      "The command runs in this folder and with this environment, also if the terminal is closed.\n"
      "With --each, {} is the item, {.} the item without its extension, {/} its last component,\n"
      "{//} its folder, {/.} its last component without the extension, {#} its number, and {%} its "
      "slot."),
    .words_min = 0,
    .words_max = 0,
    .check = check_options,
    .options = &options,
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
    { "stdin", 0, 0, G_OPTION_ARG_NONE, &options.reads_input,
      N_ ("Store standard input, and give it to the command") },
    { "at", 0, 0, G_OPTION_ARG_STRING, &options.at_text,
      N_ ("Do not start before TIME, such as 18:00"), N_ ("TIME") },
    { "in", 0, 0, G_OPTION_ARG_STRING, &options.in_text,
      N_ ("Do not start before DURATION has passed"), N_ ("DURATION") },
    { "after", 0, 0, G_OPTION_ARG_STRING_ARRAY, &options.after_texts,
      N_ ("Start only when this job has succeeded; may be repeated"), "ID" },
    { "priority", 0, 0, G_OPTION_ARG_STRING, &options.priority_text,
      N_ ("Start before jobs with a lower NUMBER, from -9 to 9"), N_ ("NUMBER") },
    { "next", 0, 0, G_OPTION_ARG_NONE, &options.is_next, N_ ("The same as --priority=9") },
    { "each", 0, 0, G_OPTION_ARG_NONE, &options.is_batch,
      N_ ("Run the command for each line of standard input, and wait") },
    { "null", 0, 0, G_OPTION_ARG_NONE, &options.uses_nul,
      N_ ("With --each, a NUL ends each item") },
    { "detach", 0, 0, G_OPTION_ARG_NONE, &options.detaches,
      N_ ("With --each, exit as soon as all items are queued") },
    { "keep-order", 'k', 0, G_OPTION_ARG_NONE, &options.keeps_order,
      N_ ("With --each, print the output in the order of the items") },
    { "halt", 0, 0, G_OPTION_ARG_NONE, &options.halts,
      N_ ("With --each, start no further job after a failure") },
    { "continue", 0, 0, G_OPTION_ARG_STRING, &options.continued,
      N_ ("Run the items of an earlier batch that have not succeeded"), N_ ("TOPIC") },
    { "again", 0, 0, G_OPTION_ARG_STRING, &options.again_text,
      N_ ("Queue the command of this job again"), "ID" },
    { "resume", 0, 0, G_OPTION_ARG_NONE, &options.resumes,
      N_ ("Start the commands that wait without a worker, as after a reboot") },
    { "delayed", 0, 0, G_OPTION_ARG_NONE, &options.only_delayed,
      N_ ("With --resume, only in queues that have a command with --at or --in") },
    { "worker", 0, G_OPTION_FLAG_HIDDEN, G_OPTION_ARG_NONE, &options.is_worker },
    { "cron", 0, REFUSED_FLAGS, G_OPTION_ARG_CALLBACK, refuse_recurrence },
    { "every", 0, REFUSED_FLAGS, G_OPTION_ARG_CALLBACK, refuse_recurrence },
    { NULL },
  };
  g_auto (GStrv) ours = hw_cli_split_options (entries, argv, &options.command);

  spell_out_null (ours);
  return hw_cli_run (cli, &syntax, entries, ours, &options.words, func);
}

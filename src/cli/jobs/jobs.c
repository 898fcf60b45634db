/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway jobs`, `cancel` and `retry`, which select jobs in the same way. */
#include "config.h"

#include "base/operations.h"
#include "base/trees.h"
#include "cli/dbus.h"
#include "cli/jobs/changes.h"
#include "cli/jobs/group.h"
#include "cli/jobs/job-list.h"
#include "cli/jobs/run/bell.h"
#include "cli/jobs/run/lookup.h"
#include "cli/jobs/run/resume.h"

#include <glib/gi18n.h>

#define LAST_MAX 1000000

typedef struct
{
  char **words; /* owned: the bus, then ids; empty for all buses */
  char *group;  /* owned, nullable, as are the next five */
  char **states;
  char **topics;
  char *principal;
  char *last_text;
  char *since;
  gboolean all;
  gboolean json;

  gboolean is_list;
  guint64 n_last;
  GArray *ids;        /* borrowed, outlives self */
  GVariant *selector; /* owned, nullable */
} Options;

static gboolean
is_narrowed (const Options *options)
{
  return options->ids->len > 0 || options->states != NULL || options->topics != NULL ||
         options->principal != NULL || options->since != NULL;
}

static int
list (HwCli *cli, gpointer user_data)
{
  const Options *options = user_data;

  return hw_cli_list_jobs (cli, &(HwCliJobQuery){ .bus = options->words[0],
                                                  .group = options->group,
                                                  .selector = options->selector,
                                                  .n_ids = options->ids->len,
                                                  .n_last = (guint) options->n_last,
                                                  .is_narrowed = is_narrowed (options),
                                                  .all = options->all,
                                                  .json = options->json });
}

/* --- Changing -------------------------------------------------------------------------------- */

/* Lists the selected jobs in all states. */
static GVariant *
list_selected (HwCli *cli, const Options *options, GError **error)
{
  g_auto (GVariantDict) selector = G_VARIANT_DICT_INIT (options->selector);

  g_variant_dict_remove (&selector, "states");
  return headway_client_list_jobs (hw_cli_get_client (cli), options->words[0],
                                   g_variant_dict_end (&selector), NULL, error);
}

/* Checks that each ID is among the @count changed jobs. @before: (nullable): the result of
 * list_selected() before the change. Returns the exit status. */
static int
check_ids (HwCli *cli, const Options *options, gboolean is_retry, GVariant *before, guint64 count)
{
  g_autofree const char **states = NULL;
  g_autoptr (GVariant) after = before != NULL && count < g_variant_n_children (before)
                                 ? list_selected (cli, options, NULL)
                                 : NULL;
  HwCliChange request = { .is_retry = is_retry, .before = before, .after = after };
  guint64 n_found;

  g_variant_lookup (options->selector, "states", "^a&s", &states);
  request.states = states;
  n_found = hw_cli_change_count_ids (&request, count);
  if (n_found >= options->ids->len)
    return HW_CLI_EXIT_OK;
  hw_cli_say (is_retry ? _ ("not every ID is a retrying or failed job (found %s of %u)")
                       : _ ("not every ID is an unfinished or failed job (found %s of %u)"),
              HW_CLI_NUMBER (n_found), options->ids->len);
  hw_cli_change_say_unchanged (&request);
  return HW_CLI_EXIT_FAILED;
}

static int
change (HwCli *cli, const Options *options, gboolean is_retry)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (GError) list_error = NULL;
  const char *bus = options->words[0];
  g_autoptr (GVariant) before =
    options->ids->len > 0 ? list_selected (cli, options, &list_error) : NULL;
  g_autoptr (HwRunQueue) commands = NULL;
  guint64 count = 0;
  gint64 correction = 0;
  int status;

  if (!is_retry || hw_run_prepare_retry (cli, bus, options->selector, &correction, &error))
    count = (is_retry ? headway_client_retry_jobs
                      : headway_client_cancel_jobs) (hw_cli_get_client (cli), bus,
                                                     options->selector, NULL, &error);
  count = (guint64) MAX ((gint64) count + correction, 0);
  if (error == NULL && is_retry)
    hw_run_resume (cli, bus, &error);
  if (count > 0 && !is_retry && (commands = hw_run_queue_find (cli, bus)) != NULL)
    hw_run_bell_ring (commands);
  if (error != NULL)
    return hw_cli_fail (error);
  if (hw_cli_print_count (count, options->json,
                          is_retry
                            ? g_dngettext (NULL, "job will run again", "jobs will run again", count)
                            : g_dngettext (NULL, "job was cancelled", "jobs were cancelled",
                                           count)) != HW_CLI_EXIT_OK)
    return HW_CLI_EXIT_FAILED;
  if (g_error_matches (list_error, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_JOB))
    return hw_cli_fail (list_error);
  status = check_ids (cli, options, is_retry, before, count);
  if (is_retry && (count == 0 || status != HW_CLI_EXIT_OK))
    hw_cli_groups_say_replaced (hw_cli_get_client (cli), bus, options->group);
  return status;
}

static int
cancel (HwCli *cli, gpointer options)
{
  return change (cli, options, FALSE);
}

static int
retry (HwCli *cli, gpointer options)
{
  return change (cli, options, TRUE);
}

/* --- Options --------------------------------------------------------------------------------- */

static gboolean
check_options (HwCli *cli, gpointer user_data, GError **error)
{
  Options *options = user_data;
  g_auto (GVariantDict) selector = G_VARIANT_DICT_INIT (NULL);
  g_auto (GStrv) states = hw_cli_split_lists (options->states);
  g_autofree char *since = NULL;

  hw_run_complete_words (cli, &options->words);
  if (options->words[0] != NULL && !hw_cli_parse_ids (options->words + 1, options->ids, error))
    return FALSE;
  if (!hw_cli_parse_number ("last", options->last_text, HW_UNIT_COUNT, 1, LAST_MAX,
                            &options->n_last, error))
    return FALSE;
  if (!hw_cli_convert_time ("since", options->since, &since, error))
    return FALSE;
  if (since != NULL)
    g_variant_dict_insert (&selector, "since", "s", since);
  if (options->n_last > 0 && options->ids->len > 0)
    return hw_cli_refuse (error, _ ("expected either ID or --last"));
  for (char **state = states; state != NULL && *state != NULL; state++)
    if (options->is_list && g_str_equal (g_strstrip (*state), "all"))
      options->all = TRUE;
    else if (g_str_equal (g_strstrip (*state), "postponed"))
      return hw_cli_refuse (error,
                            _ ("--state=postponed: such jobs are among those of --state=retrying"));
    else if (!g_strv_contains (hw_job_status_names, g_strstrip (*state)))
      return hw_cli_refuse (
        error,
        _ ("--state=%s: expected waiting, running, retrying, done, failed, cancelled or unknown"),
        *state);
  if (!options->is_list && options->all == is_narrowed (options))
    return hw_cli_refuse (
      error, _ ("expected either --all, or some of ID, --state, --topic and --principal"));
  g_array_sort (options->ids, hw_id_compare);
  if (options->ids->len > 0)
    g_variant_dict_insert_value (&selector, "ids",
                                 hw_cli_ids_to_variant ((guint64 *) (gpointer) options->ids->data,
                                                        options->ids->len));
  if (options->group != NULL)
    g_variant_dict_insert (&selector, "group", "s", options->group);
  if (options->is_list && options->all && states != NULL &&
      !g_strv_contains ((const char *const *) states, "all"))
    return hw_cli_refuse (error, _ ("--all cannot be used with --state"));
  if (options->is_list && options->all)
    g_variant_dict_insert (&selector, "states", "^as", hw_job_status_names);
  else if (states != NULL)
    g_variant_dict_insert (&selector, "states", "^as", states);
  if (options->topics != NULL)
    g_variant_dict_insert (&selector, "topics", "^as", options->topics);
  if (options->principal != NULL)
    g_variant_dict_insert (&selector, "principal", "s", options->principal);
  if (options->all && !options->is_list)
    g_variant_dict_insert (&selector, "all", "b", TRUE);
  options->selector = g_variant_ref_sink (g_variant_dict_end (&selector));
  return TRUE;
}

static int
run (HwCli *cli,
     char **argv,
     const char *name,
     const char *summary,
     const char *description,
     HwCliRunFunc func)
{
  g_autoptr (GArray) ids = g_array_new (FALSE, FALSE, sizeof (guint64));
  Options options = { .ids = ids, .is_list = func == list };
  const HwCliSyntax syntax = { .command = name,
                               .parameters = options.is_list ? "[BUS [ID...]]" : "BUS [ID...]",
                               .summary = summary,
                               .description = description,
                               .words_min = options.is_list ? 0 : 1,
                               .words_max = G_MAXUINT,
                               .check = check_options,
                               .options = &options };
  const GOptionEntry entries[] = {
    { "group", 0, 0, G_OPTION_ARG_STRING, &options.group, N_ ("Only jobs of this group"),
      N_ ("GROUP") },
    { "state", 0, 0, G_OPTION_ARG_STRING_ARRAY, &options.states,
      N_ ("Only jobs in these states, such as retrying,failed"), N_ ("STATE") },
    { "topic", 0, 0, G_OPTION_ARG_STRING_ARRAY, &options.topics,
      N_ ("Only jobs whose topic matches PATTERN; may be repeated"), N_ ("PATTERN") },
    { "principal", 0, 0, G_OPTION_ARG_STRING, &options.principal, N_ ("Only jobs of PRINCIPAL"),
      N_ ("PRINCIPAL") },
    { "json", 0, 0, G_OPTION_ARG_NONE, &options.json, N_ ("Print JSON") },
    { "all", 0, 0, G_OPTION_ARG_NONE, &options.all,
      options.is_list ? N_ ("Jobs in every state, finished ones too")
                      : N_ ("All jobs of the bus, or of --group") },
    /* Only `headway jobs` has --last and --since. For the other commands, NULL ends the array here.
     */
    { options.is_list ? "last" : NULL, 'n', 0, G_OPTION_ARG_STRING, &options.last_text,
      N_ ("Only the newest NUMBER jobs"), N_ ("NUMBER") },
    { "since", 0, 0, G_OPTION_ARG_STRING, &options.since,
      N_ ("Only jobs that were published or have run since TIME"), N_ ("TIME") },
    { NULL },
  };
  int status = hw_cli_run (cli, &syntax, entries, argv, &options.words, func);

  g_clear_pointer (&options.selector, g_variant_unref);
  return status;
}

int
hw_cli_jobs (HwCli *cli, char **argv)
{
  return run (
    cli, argv, "jobs",
    _ ("List the unfinished and failed jobs of one bus or of all, or show everything about some "
       "jobs."),
    _ ("On a terminal, the table has the running and failed jobs first and fits on the screen. In "
       "a pipe it "
       "is complete."),
    list);
}

int
hw_cli_cancel (HwCli *cli, char **argv)
{
  return run (cli, argv, "cancel", _ ("Cancel jobs, and print their number."),
              _ ("A running job is told to stop. Failed jobs are cancelled only if an ID or "
                 "--state selects them."),
              cancel);
}

int
hw_cli_retry (HwCli *cli, char **argv)
{
  return run (cli, argv, "retry",
              _ ("Run retrying and failed jobs again now, and print their number."), NULL, retry);
}

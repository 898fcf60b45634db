/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway jobs`, `cancel` and `retry`, which select jobs in the same way. */
#include "config.h"

#include "base/operations.h"
#include "cli/dbus.h"
#include "cli/group.h"
#include "cli/job-view.h"
#include "cli/run/resume.h"

#include <glib/gi18n.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

/* Far more than a bus has groups, each of which can have a job for the same id. */
#define JSON_BATCH 8192

#define DEFAULT_ROWS    24
#define DEFAULT_COLUMNS 200
/* The heading, the line about the rest, and the prompts before and after. */
#define OTHER_ROWS 4

typedef struct
{
  char **words; /* owned: the bus, then ids; empty for all buses */
  char *group;  /* owned, nullable, as are the next three */
  char **states;
  char **topics;
  char *principal;
  gboolean all;
  gboolean json;

  gboolean is_list;
  GArray *ids;        /* borrowed, outlives self */
  GVariant *selector; /* owned, nullable */
} Options;

/* --- Listing --------------------------------------------------------------------------------- */

/* Adds the selected jobs to @jobs. @extra: (transfer floating): an `a{sv}` that takes precedence.
 */
static gboolean
fetch (HwCli *cli,
       const Options *options,
       const char *bus,
       GVariant *extra,
       GPtrArray *jobs,
       GError **error)
{
  g_autoptr (GVariant) held = g_variant_ref_sink (extra);
  g_auto (GVariantDict) selector = G_VARIANT_DICT_INIT (options->selector);
  g_autoptr (GVariant) list = NULL;
  g_autoptr (GError) cause = NULL;
  GVariantIter iter;
  const char *key;
  GVariant *value;

  g_variant_iter_init (&iter, held);
  while (g_variant_iter_loop (&iter, "{&sv}", &key, &value))
    g_variant_dict_insert_value (&selector, key, value);
  list = headway_client_list_jobs (hw_cli_get_client (cli), bus, g_variant_dict_end (&selector),
                                   NULL, &cause);
  for (gsize i = 0; list != NULL && i < g_variant_n_children (list); i++)
    {
      g_autoptr (GVariant) job = g_variant_get_child_value (list, i);

      g_ptr_array_add (jobs, options->words[0] != NULL ? g_variant_ref (job)
                                                       : hw_cli_dict_add_bus (job, bus));
    }
  if (list != NULL || (options->words[0] == NULL && hw_cli_is_unseen (cause)))
    return TRUE;
  g_propagate_error (error, g_steal_pointer (&cause));
  return FALSE;
}

static guint64
get_id (GPtrArray *jobs, guint index)
{
  return hw_cli_dbus_get_number (jobs->pdata[index], "id");
}

/* Prints in batches, so that a long queue needs little memory. */
static int
print_all (HwCli *cli, const Options *options, const char *bus)
{
  guint64 after_id = 0;
  guint n_ids = 0;

  for (gboolean has_more = TRUE; has_more;)
    {
      g_autoptr (GPtrArray) jobs =
                   g_ptr_array_new_with_free_func ((GDestroyNotify) g_variant_unref);
      g_autoptr (GString) text = g_string_new (NULL);
      g_autoptr (GError) error = NULL;

      if (!fetch (cli, options, bus,
                  g_variant_new_parsed ("{'after': <%s>, 'limit': <%u>}", HW_CLI_NUMBER (after_id),
                                        JSON_BATCH),
                  jobs, &error))
        return hw_cli_fail (error);
      has_more = jobs->len == JSON_BATCH;
      /* The limit may have divided the jobs of the last id, so the next batch gets those. */
      for (guint i = 0;
           i < jobs->len && (!has_more || get_id (jobs, i) < get_id (jobs, jobs->len - 1)); i++)
        {
          if (options->json)
            hw_cli_job_append_json (text, jobs->pdata[i]);
          else
            hw_cli_job_append_details (g_string_append (text, n_ids > 0 ? "\n" : ""),
                                       jobs->pdata[i]);
          n_ids += get_id (jobs, i) != after_id ? 1 : 0;
          after_id = get_id (jobs, i);
        }
      if (hw_cli_print (text->str, text->len) != HW_CLI_EXIT_OK)
        return HW_CLI_EXIT_FAILED;
      has_more = has_more && !ferror (stdout);
    }
  if (n_ids >= options->ids->len)
    return HW_CLI_EXIT_OK;
  hw_cli_say (_ ("not every ID is a selected job (found %u of %u)"), n_ids, options->ids->len);
  return HW_CLI_EXIT_FAILED;
}

static gboolean
is_narrowed (const Options *options)
{
  return options->ids->len > 0 || options->states != NULL || options->topics != NULL ||
         options->principal != NULL;
}

/* What the table shows of one bus. */
typedef struct
{
  GPtrArray *jobs;  /* owned: the running ones first */
  GVariant *groups; /* owned, nullable */
  guint n_shown;
} Part;

static void
clear_part (gpointer data)
{
  Part *part = data;

  g_ptr_array_unref (part->jobs);
  g_clear_pointer (&part->groups, g_variant_unref);
}

static gboolean
fetch_part (
  HwCli *cli, const Options *options, const char *bus, guint limit, Part *part, GError **error)
{
  g_auto (GStrv) states = options->states != NULL
                            ? hw_cli_split_lists (options->states)
                            : g_strsplit ("running,waiting,retrying,failed", ",", -1);
  g_autoptr (GPtrArray) others = g_ptr_array_new ();

  *part = (Part){ g_ptr_array_new_with_free_func ((GDestroyNotify) g_variant_unref),
                  headway_client_list_groups (hw_cli_get_client (cli), bus, NULL, NULL) };
  for (char **state = states; *state != NULL; state++)
    if (!g_str_equal (g_strstrip (*state), "running"))
      g_ptr_array_add (others, *state);
  if (others->len < g_strv_length (states) &&
      !fetch (cli, options, bus,
              g_variant_new_parsed ("{'states': <['running']>, 'limit': <%u>}", limit), part->jobs,
              error))
    return FALSE;
  return part->jobs->len >= limit || (others->len == 0 && *states != NULL) ||
         fetch (cli, options, bus,
                g_variant_new_parsed ("{'states': <%@as>, 'limit': <%u>}",
                                      g_variant_new_strv ((const char *const *) others->pdata,
                                                          others->len),
                                      limit),
                part->jobs, error);
}

/* Gives each bus an equal share of the rows. Returns: whether jobs are left out. */
static gboolean
share_rows (GArray *parts, guint n_rows)
{
  for (gboolean has_more = TRUE; has_more;)
    {
      has_more = FALSE;
      for (guint i = 0; i < parts->len; i++)
        {
          Part *part = &g_array_index (parts, Part, i);

          if (part->n_shown == part->jobs->len)
            continue;
          if (n_rows-- == 0)
            return TRUE;
          part->n_shown++;
          has_more = TRUE;
        }
    }
  return FALSE;
}

static void
append_rest (GArray *parts, const Options *options, guint n_shown, GString *text)
{
  static const char *const keys[] = { "waiting", "in-flight", "retrying", "failed" };
  guint64 n_jobs = 0;

  for (guint k = 0; k < parts->len && !is_narrowed (options); k++)
    for (gsize i = 0; g_array_index (parts, Part, k).groups != NULL && i < G_N_ELEMENTS (keys); i++)
      n_jobs += hw_cli_groups_sum (g_array_index (parts, Part, k).groups, options->group, keys[i]);
  if (n_jobs > n_shown)
    g_string_append_printf (text, _ ("… and %s more; --json lists all"),
                            HW_CLI_NUMBER (n_jobs - n_shown));
  else
    g_string_append (text, _ ("… and more; --json lists all"));
  g_string_append_c (text, '\n');
}

static void
append_obstacles (const Part *part, const Options *options, const char *bus, GString *text)
{
  g_autofree char *obstacles = hw_cli_groups_dup_obstacles (part->groups, options->group);

  if (obstacles != NULL && options->words[0] == NULL)
    g_string_append_printf (text, _ ("bus \"%s\", "), bus);
  if (obstacles == NULL && part->jobs->len > 0)
    obstacles = hw_cli_groups_dup_missing (bus, part->jobs->pdata[0]);
  if (obstacles != NULL)
    g_string_append_printf (text, "%s\n", obstacles);
}

static int
print_table (HwCli *cli, const Options *options, char **buses)
{
  g_autoptr (GArray) parts = g_array_new (FALSE, TRUE, sizeof (Part));
  g_autoptr (GPtrArray) jobs = g_ptr_array_new ();
  g_autoptr (GString) text = g_string_new (NULL);
  g_autoptr (GError) error = NULL;
  struct winsize size = { 0 };
  gboolean has_more;
  guint n_rows;

  if (ioctl (STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row <= OTHER_ROWS ||
      size.ws_col == 0)
    size = (struct winsize){ DEFAULT_ROWS, DEFAULT_COLUMNS };
  n_rows = (guint) size.ws_row - OTHER_ROWS;
  g_array_set_clear_func (parts, clear_part);
  for (guint i = 0; buses[i] != NULL; i++)
    if (!fetch_part (cli, options, buses[i], n_rows + 1,
                     &g_array_index (g_array_set_size (parts, i + 1), Part, i), &error))
      return hw_cli_fail (error);
  has_more = share_rows (parts, n_rows);
  for (guint i = 0; i < parts->len; i++)
    for (guint k = 0; k < g_array_index (parts, Part, i).n_shown; k++)
      g_ptr_array_add (jobs, g_array_index (parts, Part, i).jobs->pdata[k]);
  hw_cli_jobs_append_table (text, jobs, options->words[0] == NULL, size.ws_col);
  if (has_more)
    append_rest (parts, options, n_rows, text);
  for (guint i = 0; i < parts->len; i++)
    append_obstacles (&g_array_index (parts, Part, i), options, buses[i], text);
  return hw_cli_print (text->str, text->len);
}

static int
list (HwCli *cli, gpointer user_data)
{
  const Options *options = user_data;
  g_autoptr (GError) error = NULL;
  g_auto (GStrv) buses = options->words[0] != NULL
                           ? g_strdupv ((char *[]){ options->words[0], NULL })
                           : hw_cli_list_job_buses (hw_cli_get_client (cli), &error);
  int status = HW_CLI_EXIT_OK;

  if (buses == NULL)
    return hw_cli_fail (error);
  if (!options->json && options->ids->len == 0)
    return print_table (cli, options, buses);
  for (char **bus = buses; *bus != NULL && status == HW_CLI_EXIT_OK; bus++)
    status = print_all (cli, options, *bus);
  return status;
}

/* --- Changing -------------------------------------------------------------------------------- */

static int
change (HwCli *cli, const Options *options, gboolean is_retry)
{
  g_autoptr (GError) error = NULL;
  const char *bus = options->words[0];
  guint64 count = 0;

  if (!is_retry || hw_run_prepare_retry (cli, bus, options->selector, &error))
    count = (is_retry ? headway_client_retry_jobs
                      : headway_client_cancel_jobs) (hw_cli_get_client (cli), bus,
                                                     options->selector, NULL, &error);
  if (error == NULL && is_retry)
    hw_run_resume (cli, bus, &error);

  if (error != NULL)
    return hw_cli_fail (error);
  if (hw_cli_print_count (count, options->json) != HW_CLI_EXIT_OK)
    return HW_CLI_EXIT_FAILED;
  if (count >= MAX (options->ids->len, 1))
    return HW_CLI_EXIT_OK;
  if (count < options->ids->len)
    hw_cli_say (is_retry ? _ ("not every ID is a retrying or failed job (found %s of %u)")
                         : _ ("not every ID is an unfinished or failed job (found %s of %u)"),
                HW_CLI_NUMBER (count), options->ids->len);
  if (is_retry)
    hw_cli_groups_say_replaced (hw_cli_get_client (cli), options->words[0], options->group);
  return count < options->ids->len ? HW_CLI_EXIT_FAILED : HW_CLI_EXIT_OK;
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

  if (options->words[0] != NULL && !hw_cli_parse_ids (options->words + 1, options->ids, error))
    return FALSE;
  for (char **state = states; state != NULL && *state != NULL; state++)
    if (!g_strv_contains (hw_job_status_names, g_strstrip (*state)))
      return hw_cli_refuse (
        error,
        _ ("--state=%s: expected waiting, running, retrying, done, failed, cancelled or unknown"),
        *state);
  if (!options->is_list && options->all == is_narrowed (options))
    return hw_cli_refuse (
      error, _ ("expected either --all, or some of ID, --state, --topic and --principal"));
  if (options->ids->len > 0)
    g_variant_dict_insert_value (&selector, "ids",
                                 hw_cli_ids_to_variant ((guint64 *) (gpointer) options->ids->data,
                                                        options->ids->len));
  if (options->group != NULL)
    g_variant_dict_insert (&selector, "group", "s", options->group);
  if (states != NULL)
    g_variant_dict_insert (&selector, "states", "^as", states);
  if (options->topics != NULL)
    g_variant_dict_insert (&selector, "topics", "^as", options->topics);
  if (options->principal != NULL)
    g_variant_dict_insert (&selector, "principal", "s", options->principal);
  if (options->all)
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
  const HwCliSyntax syntax = { name,
                               options.is_list ? "[BUS [ID...]]" : "BUS [ID...]",
                               summary,
                               description,
                               options.is_list ? 0 : 1,
                               G_MAXUINT,
                               check_options,
                               &options };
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
    { options.is_list ? NULL : "all", 0, 0, G_OPTION_ARG_NONE, &options.all,
      N_ ("All jobs of the bus, or of --group") },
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
    _ ("The table has the running jobs first and fits on the screen. --json prints all jobs, one "
       "per line."),
    list);
}

int
hw_cli_cancel (HwCli *cli, char **argv)
{
  return run (cli, argv, "cancel", _ ("Cancel jobs, and print their number."),
              _ ("A running job is told to stop. Dead letters are cancelled only if an ID or "
                 "--state selects them."),
              cancel);
}

int
hw_cli_retry (HwCli *cli, char **argv)
{
  return run (cli, argv, "retry",
              _ ("Run retrying and failed jobs again now, and print their number."), NULL, retry);
}

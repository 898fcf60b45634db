/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway group`: shows, creates and changes consumer groups, and retries or discards their failed
 * jobs. */
#include "config.h"

#include "cli/jobs/group.h"

#include "base/fields-json.h"
#include "base/json.h"
#include "base/operations.h"
#include "base/text.h"
#include "base/zone.h"
#include "cli/dbus.h"
#include "cli/jobs/changes.h"
#include "cli/jobs/confirm.h"
#include "cli/jobs/group-counts.h"
#include "cli/jobs/group-options.h"
#include "cli/jobs/run/disk.h"
#include "cli/jobs/run/resume.h"
#include "cli/printer.h"

#include <glib/gi18n.h>

#define WORDS                                                                                      \
  "list [BUS] | create|set BUS GROUP [PATTERN...] | pause|resume BUS [GROUP] | "                   \
  "failed|retry|discard BUS GROUP [ID...] | delete BUS GROUP"

/* Commands are reported as lacking a worker only after they have waited this long, because the
 * worker that `headway run` has started may not have connected yet. */
#define WORKER_START_MS 1000

typedef struct
{
  HwCli *cli; /* borrowed, outlives self, as do the next four */
  HeadwayClient *client;
  const char *bus;
  const char *group;
  GArray *ids; /* of guint64, each once; empty for all */
  gboolean json;
  gboolean yes;
  char **words; /* owned */
  HwCliGroupOptions options;
} Request;

/* --- Describing groups ---------------------------------------------------------------------- */

static char *
dup_name (GVariant *group)
{
  g_autofree char *name = hw_cli_dbus_dup_text (group, "name");

  return hw_text_escape (name, -1);
}

static char *
format_lost (GVariant *group)
{
  gboolean is_unknown = FALSE;

  g_variant_lookup (group, "lost-unknown", "b", &is_unknown);
  return g_strconcat (HW_CLI_NUMBER (hw_cli_dbus_get_number (group, "lost")), is_unknown ? "+" : "",
                      NULL);
}

char *
hw_cli_format_age (guint64 ms)
{
  guint seconds = (guint) MIN (ms / 1000, G_MAXUINT);

  if (seconds >= 86400)
    return g_strdup_printf ("%ud%uh", seconds / 86400, seconds / 3600 % 24);
  if (seconds >= 3600)
    return g_strdup_printf ("%uh%um", seconds / 3600, seconds / 60 % 60);
  if (seconds >= 60)
    return g_strdup_printf ("%um%us", seconds / 60, seconds % 60);
  return g_strdup_printf ("%us", seconds);
}

static char *
format_oldest (GVariant *group)
{
  return hw_cli_dbus_get_number (group, "waiting") > 0
           ? hw_cli_format_age (hw_cli_dbus_get_number (group, "oldest-waiting-ms"))
           : g_strdup ("-");
}

#define COUNT(key) HW_CLI_NUMBER (hw_cli_dbus_get_number (group, key))

/* Appends the counters that are 0 for most groups, each behind a comma. */
static void
append_rare_counts (GString *text, GVariant *group)
{
  /* The counter `cancelled` includes the discarded jobs, which are shown apart. */
  gint64 n_cancelled = (gint64) (hw_cli_dbus_get_number (group, "cancelled") -
                                 hw_cli_dbus_get_number (group, "discarded"));

  if (n_cancelled > 0)
    g_string_append_printf (text, _ (", %s cancelled"), HW_CLI_NUMBER ((guint64) n_cancelled));
  if (hw_cli_dbus_get_number (group, "postponed") > 0)
    g_string_append_printf (text, _ (", %s postponed"), COUNT ("postponed"));
  if (hw_cli_dbus_get_number (group, "discarded") > 0)
    g_string_append_printf (text, _ (", %s discarded"), COUNT ("discarded"));
  if (hw_cli_dbus_get_number (group, "reports-waiting") > 0)
    g_string_append_printf (text, _ (", reports waiting: %s"), COUNT ("reports-waiting"));
  if (hw_cli_dbus_get_number (group, "reports-dropped") > 0)
    g_string_append_printf (text, _ (", reports dropped: %s"), COUNT ("reports-dropped"));
  if (hw_cli_dbus_get_number (group, "shared-queues") > 0)
    g_string_append_printf (text, _ (", lanes that several principals or topics share: %s"),
                            COUNT ("shared-queues"));
}

/* Returns: (nullable): why no job of @group starts. */
static const char *
get_obstacle (GVariant *group)
{
  static const char *const causes[][2] = {
    { "no-worker", N_ ("jobs are waiting, but there is no worker") },
    { "max-running", N_ ("jobs are waiting for --max-running") },
    { "max-running-per-queue", N_ ("jobs are waiting for --max-running-per-queue") },
    { "rate", N_ ("jobs are waiting for --rate") },
    { "quota", N_ ("the quota of its creator is spent; retry or discard failed jobs") },
    { "reports", N_ ("jobs are waiting until the bus of --report-to accepts more reports") },
  };
  g_autofree char *blocked = hw_cli_dbus_dup_text (group, "blocked");
  g_autofree char *name = hw_cli_dbus_dup_text (group, "name");
  g_autoptr (GVariant) paused = g_variant_lookup_value (group, "paused", G_VARIANT_TYPE_BOOLEAN);

  if (paused != NULL && g_variant_get_boolean (paused))
    return _ ("paused");
  if (g_str_equal (name, HW_RUN_GROUP) && hw_run_disk_is_short ())
    return hw_run_disk_explain ();
  if (g_str_equal (blocked, "no-worker") && g_str_equal (name, HW_RUN_GROUP))
    return hw_cli_dbus_get_number (group, "oldest-waiting-ms") < WORKER_START_MS
             ? NULL
             : _ (
                 "commands are waiting without a worker; to start them, run: headway run --resume");
  /* Do not report the limit for a queue of commands, whose purpose is to make them wait for their
   * turn. */
  if (g_str_equal (blocked, "max-running") && g_str_equal (name, HW_RUN_GROUP))
    return NULL;
  for (gsize i = 0; i < G_N_ELEMENTS (causes); i++)
    if (g_str_equal (blocked, causes[i][0]))
      return _ (causes[i][1]);
  return NULL;
}

char *
hw_cli_groups_dup_obstacles (GVariant *groups, const char *name)
{
  GString *text = g_string_new (NULL);

  for (gsize i = 0; groups != NULL && i < g_variant_n_children (groups); i++)
    {
      g_autoptr (GVariant) group = g_variant_get_child_value (groups, i);
      g_autofree char *found = dup_name (group);

      if ((name == NULL || g_str_equal (found, name)) && get_obstacle (group) != NULL &&
          hw_cli_dbus_get_number (group, "waiting") + hw_cli_dbus_get_number (group, "retrying") >
            0)
        g_string_append_printf (g_string_append (text, text->len > 0 ? "; " : ""),
                                _ ("group \"%s\": %s"), found, get_obstacle (group));
    }
  return g_string_free (text, text->len == 0);
}

char *
hw_cli_groups_dup_missing (const char *bus, const char *group, const char *state)
{
  if (*group != '\0' || !g_str_equal (state, "waiting"))
    return NULL;
  return g_strdup_printf (
    _ ("no worker has come to bus \"%s\" yet; start one with \"headway work\""), bus);
}

void
hw_cli_groups_say_replaced (HeadwayClient *client, const char *bus, const char *name)
{
  g_autoptr (GVariant) groups = hw_cli_peek_groups (client, bus);
  gboolean is_set = FALSE;

  for (gsize i = 0; groups != NULL && i < g_variant_n_children (groups) && !is_set; i++)
    {
      g_autoptr (GVariant) group = g_variant_get_child_value (groups, i);
      g_autofree char *found = dup_name (group);

      if (name == NULL || g_str_equal (found, name))
        g_variant_lookup (group, "newest-only", "b", &is_set);
    }
  if (is_set)
    hw_cli_say (
      _ ("a group with --newest-only does not retry a job whose topic has had a newer one"));
}

/* Returns: (transfer full): the last column of the table, which has the rare counters of @group,
 * why its jobs wait, and its limits as options. */
static char *
describe_limits (GVariant *group)
{
  static const char *const counts[] = { "max-running", "max-running-per-queue", "lane-depth" };
  g_autofree char *rate = hw_cli_dbus_dup_text (group, "rate");
  g_autofree char *timeout =
    hw_unit_format (hw_cli_dbus_get_number (group, "timeout-ms"), HW_UNIT_MILLISECONDS);
  g_autoptr (GString) text = g_string_new (NULL);
  g_autofree char *report_to = hw_cli_dbus_dup_text (group, "report-to");
  gboolean is_newest_only;

  append_rare_counts (text, group);
  if (get_obstacle (group) != NULL)
    g_string_append_printf (text, ", %s", get_obstacle (group));
  for (gsize i = 0; i < G_N_ELEMENTS (counts); i++)
    if (hw_cli_dbus_get_number (group, counts[i]) > 0)
      g_string_append_printf (text, ", --%s=%s", counts[i],
                              HW_CLI_NUMBER (hw_cli_dbus_get_number (group, counts[i])));
  if (*rate != '\0' && !g_str_equal (rate, "0"))
    g_string_append_printf (text, ", --rate=%s", rate);
  if (!g_str_equal (timeout, "0"))
    g_string_append_printf (text, ", --timeout=%s", timeout);
  if (g_variant_lookup (group, "newest-only", "b", &is_newest_only) && is_newest_only)
    g_string_append (text, ", --newest-only");
  if (*report_to != '\0')
    g_string_append_printf (text, ", --report-to=%s", report_to);
  return hw_text_escape (text->str + (text->len > 0 ? strlen (", ") : 0), -1);
}

static void
append_string (GString *json, const char *text)
{
  hw_json_append_bytes (json, text, strlen (text));
}

void
hw_cli_groups_append_json (GVariant *groups, GString *json)
{
  g_string_append_c (json, '[');
  for (gsize i = 0; i < g_variant_n_children (groups); i++)
    {
      g_autoptr (GVariant) group = g_variant_get_child_value (groups, i);
      const char *bus;

      hw_dict_append_json (g_string_append (json, i > 0 ? "," : ""), hw_group_fields, group, FALSE);
      if (!g_variant_lookup (group, "bus", "&s", &bus))
        continue;
      append_string (g_string_append (g_string_truncate (json, json->len - 1), ",\"bus\":"), bus);
      g_string_append_c (json, '}');
    }
  g_string_append_c (json, ']');
}

void
hw_cli_groups_append_summary (GVariant *groups, GString *text)
{
  for (gsize i = 0; i < g_variant_n_children (groups); i++)
    {
      g_autoptr (GVariant) group = g_variant_get_child_value (groups, i);
      g_autofree char *name = dup_name (group);
      g_autofree char *lost = format_lost (group);
      g_autofree char *oldest = format_oldest (group);

      g_string_append_c (text, '\n');
      g_string_append_printf (
        text, _ ("group        %s: %s waiting, %s running, %s retrying, %s failed, %s lost"), name,
        COUNT ("waiting"), COUNT ("in-flight"), COUNT ("retrying"), COUNT ("failed"), lost);
      append_rare_counts (text, group);
      if (hw_cli_dbus_get_number (group, "waiting") > 0)
        g_string_append_printf (text, _ ("; the oldest job has waited %s"), oldest);
    }
}

void
hw_cli_groups_say_deleted (guint64 n_jobs)
{
  if (n_jobs > 0)
    hw_cli_say (g_dngettext (GETTEXT_PACKAGE, "%s unfinished job was deleted",
                             "%s unfinished jobs were deleted", (gulong) MIN (n_jobs, G_MAXULONG)),
                HW_CLI_NUMBER (n_jobs));
}

/* --- Actions -------------------------------------------------------------------------------- */

#define N_COLUMNS 10

/* The names are aligned left and the numbers right. The last column is free text. */
static void
append_table (GVariant *groups, gboolean has_bus, GString *table)
{
  const char *const headings[N_COLUMNS] = {
    _ ("BUS"),  _ ("GROUP"),  _ ("WAITING"), _ ("RUNNING"), _ ("RETRYING"),
    _ ("DONE"), _ ("FAILED"), _ ("LOST"),    _ ("OLDEST"),  ""
  };
  g_autoptr (GPtrArray) cells = g_ptr_array_new_with_free_func (g_free);
  glong widths[N_COLUMNS] = { 0 };

  for (guint i = 0; i < N_COLUMNS; i++)
    g_ptr_array_add (cells, g_strdup (headings[i]));
  for (gsize i = 0; i < g_variant_n_children (groups); i++)
    {
      g_autoptr (GVariant) group = g_variant_get_child_value (groups, i);
      char *row[N_COLUMNS] = { hw_cli_dbus_dup_text (group, "bus"),
                               dup_name (group),
                               g_strdup (COUNT ("waiting")),
                               g_strdup (COUNT ("in-flight")),
                               g_strdup (COUNT ("retrying")),
                               g_strdup (COUNT ("done")),
                               g_strdup (COUNT ("failed")),
                               format_lost (group),
                               format_oldest (group),
                               describe_limits (group) };

      for (guint column = 0; column < N_COLUMNS; column++)
        g_ptr_array_add (cells, row[column]);
    }
  for (guint i = 0; i < cells->len; i++)
    widths[i % N_COLUMNS] = MAX (widths[i % N_COLUMNS], g_utf8_strlen (cells->pdata[i], -1));
  g_string_truncate (table, 0);
  for (guint i = 0; i < cells->len; i++)
    {
      const char *cell = cells->pdata[i];
      guint column = i % N_COLUMNS;
      int padding = (int) (widths[column] - g_utf8_strlen (cell, -1));

      if (column == N_COLUMNS - 1)
        g_string_append_printf (table, "%s%s%s", *cell != '\0' ? "  " : "", cell,
                                i + 1 < cells->len ? "\n" : "");
      else if (column > 1)
        g_string_append_printf (table, "  %*s%s", padding, "", cell);
      else if (column == 1 || has_bus)
        g_string_append_printf (table, "%s%*s", cell, padding + (column == 0 ? 2 : 0), "");
    }
}

/* Returns: (transfer full) (nullable): the groups of all buses, each with the key `bus`. */
static GVariant *
list_all_groups (HeadwayClient *client, GError **error)
{
  g_auto (GStrv) buses = hw_cli_select_buses (client, NULL, error);
  g_auto (GVariantBuilder) all = G_VARIANT_BUILDER_INIT (G_VARIANT_TYPE ("aa{sv}"));

  for (char **bus = buses; buses != NULL && *bus != NULL; bus++)
    {
      g_autoptr (GError) cause = NULL;
      g_autoptr (GVariant) groups = headway_client_list_groups (client, *bus, NULL, &cause);

      if (groups == NULL && !hw_cli_is_unseen (cause))
        {
          g_propagate_error (error, g_steal_pointer (&cause));
          return NULL;
        }
      for (gsize i = 0; groups != NULL && i < g_variant_n_children (groups); i++)
        {
          g_autoptr (GVariant) group = g_variant_get_child_value (groups, i);
          g_autoptr (GVariant) named = hw_cli_dict_add_bus (group, *bus);

          g_variant_builder_add_value (&all, named);
        }
    }
  return buses != NULL ? g_variant_ref_sink (g_variant_builder_end (&all)) : NULL;
}

static int
list_groups (const Request *request)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) groups =
    request->bus != NULL ? headway_client_list_groups (request->client, request->bus, NULL, &error)
                         : list_all_groups (request->client, &error);
  g_autoptr (GString) text = g_string_new (NULL);

  if (groups == NULL)
    return hw_cli_fail (error);
  if (request->json)
    hw_cli_groups_append_json (groups, text);
  else
    append_table (groups, request->bus == NULL, text);
  return hw_cli_print_line (text->str);
}

static int
delete_group (const Request *request)
{
  g_autoptr (GVariant) group =
    headway_client_describe_group (request->client, request->bus, request->group, NULL, NULL);
  guint64 n_jobs = group != NULL ? hw_cli_group_count_unfinished (group) : 0;
  g_autoptr (GString) json = g_string_new ("{\"name\":");
  g_autoptr (GError) error = NULL;

  if (!headway_client_delete_group (request->client, request->bus, request->group, NULL, &error))
    return hw_cli_fail (error);
  hw_cli_groups_say_deleted (n_jobs);
  append_string (json, request->group);
  g_string_append_printf (json, ",\"deleted\":true,\"unfinished\":%s}", HW_CLI_NUMBER (n_jobs));
  return request->json ? hw_cli_print_line (json->str) : HW_CLI_EXIT_OK;
}

/* Creates or changes the group @name. Only `group create` passes @is_new, so that the other actions
 * do not create a group from a mistyped name. */
static int
put_group (const Request *request, const char *name, GVariant *options, gboolean is_new)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) group =
    is_new
      ? hw_cli_group_join (request->client, request->bus, name, options, &error)
      : headway_client_change_group (request->client, request->bus, name, options, NULL, &error);
  g_autoptr (GString) json = g_string_new (NULL);

  if (group == NULL)
    return hw_cli_fail (error);
  hw_dict_append_json (json, hw_group_fields, group, FALSE);
  return request->json ? hw_cli_print_line (json->str) : HW_CLI_EXIT_OK;
}

static int
configure_group (const Request *request, gboolean is_new)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) options =
    hw_cli_group_options_collect (&request->options, request->group, request->words + 3, &error);

  if (options == NULL)
    return hw_cli_fail (error);
  hw_cli_explain_patterns (request->words + 3);
  return put_group (request, request->group, options, is_new);
}

static int
set_paused (const Request *request, gboolean is_paused)
{
  g_autoptr (GVariant) options =
    g_variant_ref_sink (g_variant_new_parsed ("{'paused': <%b>}", is_paused));
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) groups = NULL;
  int status = HW_CLI_EXIT_OK;

  if (request->group != NULL)
    return put_group (request, request->group, options, FALSE);
  groups = headway_client_list_groups (request->client, request->bus, NULL, &error);
  if (groups == NULL)
    return hw_cli_fail (error);
  if (g_variant_n_children (groups) == 0)
    {
      hw_cli_say (_ ("bus \"%s\" has no group; \"headway group create\" makes one"), request->bus);
      return HW_CLI_EXIT_FAILED;
    }
  for (gsize i = 0; i < g_variant_n_children (groups); i++)
    {
      g_autoptr (GVariant) group = g_variant_get_child_value (groups, i);
      g_autofree char *name = hw_cli_dbus_dup_text (group, "name");

      if (put_group (request, name, options, FALSE) != HW_CLI_EXIT_OK)
        status = HW_CLI_EXIT_FAILED;
    }
  return status;
}

/* Starts the worker of a queue of commands after a change that may have made its jobs runnable.
 * @status: the exit status of that change. Returns: the final exit status. */
static int
resume_commands (const Request *request, int status)
{
  g_autoptr (GError) error = NULL;

  return status != HW_CLI_EXIT_OK ||
             (request->group != NULL && !g_str_equal (request->group, HW_RUN_GROUP)) ||
             hw_run_resume (request->cli, request->bus, &error)
           ? status
           : hw_cli_fail (error);
}

static gboolean
contains (GArray *ids, guint64 id)
{
  for (guint i = 0; i < ids->len; i++)
    if (g_array_index (ids, guint64, i) == id)
      return TRUE;
  return FALSE;
}

static int
check_all_found (const Request *request, guint64 n_found)
{
  if (n_found >= request->ids->len)
    return HW_CLI_EXIT_OK;
  hw_cli_say (_ ("not every ID is a failed job of group \"%s\" (found %s of %u)"), request->group,
              HW_CLI_NUMBER (n_found), request->ids->len);
  return HW_CLI_EXIT_FAILED;
}

static void
append_dead_letter (GString *out, HeadwayJob *job, gboolean json)
{
  const char *reason = headway_job_get_reason (job) != NULL ? headway_job_get_reason (job) : "";
  g_autoptr (GDateTime) time =
    hw_zone_new_local_time (headway_job_get_failed_at (job) / G_USEC_PER_SEC);
  g_autofree char *when = time != NULL ? g_date_time_format (time, "%F %T") : g_strdup ("?");
  g_autofree char *event = json ? headway_event_to_json (headway_job_get_event (job)) : NULL;
  g_auto (GStrv) lines = g_strsplit (reason, "\n", -1);
  g_autoptr (GString) text = g_string_new (NULL);

  if (json)
    {
      g_string_append_printf (out, "{\"attempts\":%u,\"reason\":", headway_job_get_attempt (job));
      append_string (out, reason);
      g_string_append_printf (out, ",\"failedAt\":%" G_GINT64_FORMAT ",\"event\":%s}\n",
                              headway_job_get_failed_at (job) / 1000, event);
      return;
    }
  hw_cli_printer_append (out, headway_job_get_event (job), &(HwCliFormat){ .dates = TRUE });
  for (char **line = lines; *line != NULL; line++)
    hw_text_append_escaped (g_string_append (text, line > lines ? "\n      " : ""), *line, -1);
  g_string_append_printf (out, _ ("    failed at %s in attempt %u: %s\n"), when,
                          headway_job_get_attempt (job), text->str);
}

static int
list_failed (const Request *request)
{
  guint64 last_id = 0;
  guint64 n_found = 0;

  for (;;)
    {
      g_autoptr (GError) error = NULL;
      g_autoptr (GPtrArray) jobs =
        headway_client_list_failed (request->client, request->bus, request->group, last_id, NULL,
                                    &error);
      g_autoptr (GString) text = g_string_new (NULL);

      if (jobs == NULL)
        return hw_cli_fail (error);
      if (jobs->len == 0)
        return check_all_found (request, n_found);
      for (guint i = 0; i < jobs->len; i++)
        {
          last_id = headway_event_get_id (headway_job_get_event (jobs->pdata[i]));
          if (request->ids->len > 0 && !contains (request->ids, last_id))
            continue;
          append_dead_letter (text, jobs->pdata[i], request->json);
          n_found++;
        }
      if (hw_cli_print (text->str, text->len) != HW_CLI_EXIT_OK)
        return HW_CLI_EXIT_FAILED;
    }
}

static int
settle_failed (const Request *request, gboolean is_retry)
{
  const guint64 *ids = (const guint64 *) (gpointer) request->ids->data;
  guint n_ids = request->ids->len;
  g_autoptr (GVariant) selector = g_variant_ref_sink (
    n_ids > 0 ? g_variant_new_parsed ("{'group': <%s>, 'ids': <%@at>}", request->group,
                                      hw_cli_ids_to_variant (ids, n_ids))
              : g_variant_new_parsed ("{'group': <%s>}", request->group));
  g_autoptr (GVariant) before =
    is_retry && n_ids > 0
      ? headway_client_list_jobs (request->client, request->bus, selector, NULL, NULL)
      : NULL;
  g_autoptr (GError) error = NULL;
  guint64 count = 0;
  int status;

  if (!is_retry || hw_run_prepare_retry (request->cli, request->bus, selector, NULL, &error))
    count =
      (is_retry ? headway_client_retry_failed
                : headway_client_discard_failed) (request->client, request->bus, request->group,
                                                  ids, n_ids, n_ids == 0, NULL, &error);
  if (error == NULL && is_retry)
    hw_run_resume (request->cli, request->bus, &error);
  if (error != NULL)
    return hw_cli_fail (error);
  if (hw_cli_print_count (count, request->json,
                          is_retry
                            ? g_dngettext (NULL, "job will run again", "jobs will run again", count)
                            : g_dngettext (NULL, "job was discarded", "jobs were discarded",
                                           count)) != HW_CLI_EXIT_OK)
    return HW_CLI_EXIT_FAILED;
  status = check_all_found (request, count);
  if (count < n_ids)
    hw_cli_change_say_unchanged (&(HwCliChange){
      .is_retry = TRUE, .states = (const char *const[]){ "failed", NULL }, .before = before });
  if (is_retry && count < MAX (n_ids, 1))
    hw_cli_groups_say_replaced (request->client, request->bus, request->group);
  return status;
}

static gboolean
has_options (const HwCliGroupOptions *options)
{
  g_autoptr (GVariant) given = hw_cli_group_options_collect (options, "any", NULL, NULL);

  return given == NULL || g_variant_n_children (given) > 0;
}

static int
run (HwCli *cli, gpointer user_data)
{
  static const char *const with_ids[] = { "failed", "retry", "discard", NULL };
  Request *request = user_data;
  char **words = request->words;
  const char *action = words[0];
  guint n_words = g_strv_length (words);
  g_autoptr (GError) error = NULL;

  request->bus = words[1];
  request->group = n_words > 2 ? words[2] : NULL;
  request->cli = cli;
  request->client = hw_cli_get_client (cli);
  if ((g_str_equal (action, "create") || g_str_equal (action, "set")) && n_words >= 3)
    return resume_commands (request, configure_group (request, g_str_equal (action, "create")));
  if (has_options (&request->options) && !g_str_equal (action, "create") &&
      !g_str_equal (action, "set"))
    {
      hw_cli_say (_ ("only \"group create\" and \"group set\" take the options of a group"));
      return HW_CLI_EXIT_USAGE;
    }
  if ((g_str_equal (action, "pause") || g_str_equal (action, "resume")) && n_words >= 2 &&
      n_words <= 3)
    return g_str_equal (action, "pause") ? set_paused (request, TRUE)
                                         : resume_commands (request, set_paused (request, FALSE));
  if (g_str_equal (action, "list") && n_words <= 2)
    return list_groups (request);
  if (g_str_equal (action, "delete") && n_words == 3)
    return request->yes || hw_cli_confirm_deletion (request->client, request->bus, request->group)
             ? delete_group (request)
             : HW_CLI_EXIT_FAILED;
  if (!g_strv_contains (with_ids, action) || n_words < 3)
    {
      hw_cli_say (_ ("usage: headway %s [OPTION...] %s"), "group", WORDS);
      return HW_CLI_EXIT_USAGE;
    }
  if (!hw_cli_parse_ids (words + 3, request->ids, &error))
    return hw_cli_fail (error);
  return g_str_equal (action, "failed") ? list_failed (request)
                                        : settle_failed (request, g_str_equal (action, "retry"));
}

int
hw_cli_group (HwCli *cli, char **argv)
{
  g_autoptr (GArray) ids = g_array_new (FALSE, FALSE, sizeof (guint64));
  Request request = { .ids = ids };
  const HwCliSyntax syntax = {
    .command = "group",
    .parameters = WORDS,
    .summary =
      _ ("List, create, change, pause or delete consumer groups, and show, retry or discard failed "
         "jobs."),
    .description =
      _ ("Without an ID, failed, retry and discard apply to all failed jobs of the group."),
    .words_min = 1,
    .words_max = G_MAXUINT,
    .options = &request,
  };
  const GOptionEntry entries[] = {
    { "json", 0, 0, G_OPTION_ARG_NONE, &request.json, N_ ("Print JSON") },
    { "yes", 0, 0, G_OPTION_ARG_NONE, &request.yes,
      N_ ("Do not ask before deleting unfinished jobs") },
    { NULL },
  };
  g_autofree GOptionEntry *all = hw_cli_group_options_add_entries (&request.options, entries, TRUE);

  return hw_cli_run (cli, &syntax, all, argv, &request.words, run);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/job-view.h"

#include "base/json-slice.h"
#include "base/operations.h"
#include "cli/dbus.h"
#include "cli/jobs/group.h"
#include "cli/jobs/run/queue.h"

#include <glib/gi18n.h>

#define INDENT "\n           "

/* A shorter duration is shown with a fraction. */
#define PRECISE_US (10 * G_TIME_SPAN_SECOND)

void
hw_cli_jobs_add (GPtrArray *jobs, GVariant *list)
{
  for (gsize i = 0; i < g_variant_n_children (list); i++)
    g_ptr_array_add (jobs, g_variant_get_child_value (list, i));
}

void
hw_cli_job_append_json (GString *out, GVariant *job)
{
  const char *bus;
  gint64 duration_us;

  for (const HwField *at = hw_job_fields; at->key != NULL; at++)
    {
      g_autoptr (GVariant) value = g_variant_lookup_value (job, at->key, NULL);
      g_autofree char *text = hw_cli_dbus_dup_text (job, at->key);

      if (value == NULL && (at->flags & HW_FIELD_NULLABLE) == 0)
        continue;
      g_string_append_printf (out, "%c\"%s\":", at == hw_job_fields ? '{' : ',',
                              hw_field_get_json_name (at));
      if (value == NULL)
        g_string_append (out, "null");
      else if (at->type == HW_FIELD_TIME)
        g_string_append (out, HW_CLI_NUMBER ((guint64) g_variant_get_int64 (value) / 1000));
      else if (at->type == HW_FIELD_JSON || at->type == HW_FIELD_EVENT)
        g_string_append (out, g_strdelimit (text, "\r\n", ' '));
      else if (at->type == HW_FIELD_STRING || at->type == HW_FIELD_WORD)
        hw_json_slice_append_string (out, text, strlen (text));
      else
        g_variant_print_string (value, out, FALSE);
    }
  if (g_variant_lookup (job, "duration-us", "x", &duration_us))
    g_string_append_printf (out, ",\"durationMs\":%s",
                            HW_CLI_NUMBER ((guint64) duration_us / 1000));
  if (g_variant_lookup (job, "bus", "&s", &bus))
    hw_json_slice_append_string (g_string_append (out, ",\"bus\":"), bus, strlen (bus));
  g_string_append (out, "}\n");
}

/* --- Facts ----------------------------------------------------------------------------------- */

/* Returns: (transfer full): a member of the event of @job as JSON; "" if there is none. */
static char *
dup_of_event (GVariant *job, const char *name)
{
  g_autofree char *event = hw_cli_dbus_dup_text (job, "event");
  HwJsonSlice value;

  return hw_json_slice_get_member (hw_json_slice_of (event), name, &value)
           ? g_strndup (value.text, value.length)
           : g_strdup ("");
}

/* @json: (transfer full). Returns: (transfer full): the value of @json if that is a JSON string,
 * and otherwise @json itself. */
static char *
unquote (char *json)
{
  g_autofree char *held = json;
  char *text = hw_json_slice_dup_string (hw_json_slice_of (json));

  return text != NULL ? text : g_steal_pointer (&held);
}

/* Returns: microseconds since 1970, or 0. @key: NULL for the time of the event. */
static gint64
get_time (GVariant *job, const char *key)
{
  g_autofree char *meta = key == NULL ? dup_of_event (job, "_meta") : NULL;
  gint64 time_us = 0;

  if (key == NULL)
    return (gint64) hw_json_text_get_uint64 (meta, "serverTimestamp") * 1000;
  g_variant_lookup (job, key, "x", &time_us);
  return time_us;
}

gint64
hw_cli_job_get_time (GVariant *job)
{
  return get_time (job, NULL);
}

/* Returns: (transfer full): the time since @since_us, or "" for 0. */
static char *
dup_elapsed (gint64 since_us)
{
  return since_us > 0 ? hw_cli_format_age ((guint64) MAX (g_get_real_time () - since_us, 0) / 1000)
                      : g_strdup ("");
}

/* Returns: (transfer full): "" unless the job is running. */
static char *
dup_running_time (GVariant *job)
{
  return dup_elapsed (hw_cli_dbus_has_text (job, "state", "running") ? get_time (job, "started-at")
                                                                     : 0);
}

/* Returns: (transfer full): the duration of a finished command, or else how long the job has been
 * running, or "". */
static char *
dup_run_time (GVariant *job)
{
  gint64 duration_us = get_time (job, "duration-us");

  if (duration_us == 0)
    return dup_running_time (job);
  return duration_us < PRECISE_US ? g_strdup_printf ("%.2fs", (double) duration_us / G_USEC_PER_SEC)
                                  : hw_cli_format_age ((guint64) duration_us / 1000);
}

static char *
dup_state (GVariant *job)
{
  g_autofree char *state = hw_cli_dbus_dup_text (job, "state");
  gboolean is_cancelling;

  if (g_variant_lookup (job, "postponed", "b", NULL))
    return g_strdup ("postponed");
  return g_variant_lookup (job, "cancelling", "b", &is_cancelling)
           ? g_strdup_printf (_ ("%s, cancelling"), state)
           : g_steal_pointer (&state);
}

static int
get_priority (GVariant *job)
{
  int priority = 0;

  g_variant_lookup (job, "priority", "i", &priority);
  return priority;
}

/* --- Details --------------------------------------------------------------------------------- */

static char *
dup_time (GVariant *job, const char *key)
{
  return get_time (job, key) > 0 ? hw_cli_format_time (get_time (job, key)) : g_strdup ("");
}

void
hw_cli_job_append_details (GString *out, GVariant *job)
{
  guint64 attempts = hw_cli_dbus_get_number (job, "attempts");
  g_autofree char *state = hw_cli_dbus_dup_text (job, "state");
  /* The worker of `headway run` wakes a postponed command itself, so its `retry-at` would mislead
   * and is not shown. */
  gboolean is_held = g_variant_lookup (job, "postponed", "b", NULL) &&
                     hw_cli_dbus_has_text (job, "group", HW_RUN_GROUP);
  gboolean is_expired;
  const struct
  {
    const char *label;
    char *text;
  } facts[] = {
    { _ ("job"), g_strdup (HW_CLI_NUMBER (hw_cli_dbus_get_number (job, "id"))) },
    { _ ("group"), hw_cli_dbus_dup_text (job, "group") },
    { _ ("state"), dup_state (job) },
    { _ ("priority"),
      get_priority (job) != 0 ? g_strdup_printf ("%d", get_priority (job)) : g_strdup ("") },
    { _ ("attempts"), g_strdup (attempts > 0 ? HW_CLI_NUMBER (attempts) : "") },
    { _ ("worker"), hw_cli_dbus_dup_text (job, "worker") },
    { _ ("published"), dup_time (job, NULL) },
    { _ ("started"), dup_time (job, "started-at") },
    { _ ("run time"), dup_run_time (job) },
    { _ ("retry at"), is_held ? g_strdup ("") : dup_time (job, "retry-at") },
    { _ ("finished"), dup_time (job, "finished-at") },
    { _ ("topic"), unquote (dup_of_event (job, "topic")) },
    { _ ("type"), unquote (dup_of_event (job, "type")) },
    { _ ("principal"), unquote (dup_of_event (job, "principal")) },
    { _ ("data"), dup_of_event (job, "data") },
    { _ ("progress"), unquote (hw_cli_dbus_dup_text (job, "progress")) },
    { g_str_equal (state, "done") ? _ ("last error") : _ ("reason"),
      hw_cli_dbus_dup_text (job, "reason") },
    { _ ("stack"), hw_cli_dbus_dup_text (job, "stack") },
    { _ ("result"), g_variant_lookup (job, "result-expired", "b", &is_expired)
                      ? g_strdup (_ ("(no longer kept)"))
                      : unquote (hw_cli_dbus_dup_text (job, "result")) },
  };

  for (gsize i = 0; i < G_N_ELEMENTS (facts); i++)
    {
      g_autofree char *text = facts[i].text;
      g_auto (GStrv) lines = g_strsplit (text, "\n", -1);
      int padding = (int) (strlen (INDENT) - 2) - (int) g_utf8_strlen (facts[i].label, -1);

      if (*text == '\0')
        continue;
      g_string_append_printf (out, "%s%*s ", facts[i].label, MAX (padding, 0), "");
      for (char **line = lines; *line != NULL; line++)
        hw_cli_append_neutralised (g_string_append (out, line > lines ? INDENT : ""), *line, -1);
      g_string_append_c (out, '\n');
    }
}

/* --- Cells ----------------------------------------------------------------------------------- */

/* Returns: (transfer full): @text, (transfer full), without the matches of @pattern. */
static char *
remove_matches (char *text, const char *pattern)
{
  g_autofree char *held = text;
  g_auto (GStrv) parts = g_regex_split_simple (pattern, text, 0, 0);

  return g_strjoinv ("", parts);
}

/* Returns: (transfer full): the one line of the job's reason that best describes the error. That is
 * usually the last line, without the exit status that `headway work` puts in front of the reason.
 * Node.js prints the error above its stack trace instead. */
static char *
dup_error (GVariant *job)
{
  char *text = g_strchomp (hw_cli_dbus_dup_text (job, "reason"));
  g_autofree char *reason =
    strchr (text, '\033') != NULL ? g_strchomp (remove_matches (text, "\033\\[[0-9;]*[mK]")) : text;
  g_auto (GStrv) lines = g_strsplit_set (reason, "\r\n", -1);
  guint n_lines = g_strv_length (lines);
  const char *status = _ ("the command exited with status %d");
  gsize n_words = strcspn (status, "%");
  const char *colon = strstr (reason, ": ");

  for (guint i = 1; i < n_lines && g_str_has_prefix (lines[n_lines - 1], "Node.js v"); i++)
    if (g_str_has_prefix (lines[i], "    at "))
      return g_strdup (lines[i - 1]);
  if (n_lines > 1)
    return g_strdup (lines[n_lines - 1]);
  if (strncmp (reason, status, n_words) != 0)
    return g_steal_pointer (&reason);
  return colon != NULL ? g_strdup (colon + 2) : g_strdup_printf (_ ("status %s"), reason + n_words);
}

/* Returns: (transfer full) (nullable): what a command of `headway run` waits for before it starts.
 * Until the worker has seen and postponed the job, this comes from the `_meta` of its event. */
static char *
dup_hold (GVariant *job)
{
  g_autofree char *meta = dup_of_event (job, "_meta");
  gint64 at_us = (gint64) hw_json_text_get_uint64 (meta, "at") * 1000;
  g_autofree char *time = at_us > g_get_real_time () ? hw_cli_format_time (at_us) : NULL;
  HwJsonSlice after;

  if (!hw_cli_dbus_has_text (job, "group", HW_RUN_GROUP))
    return NULL;
  if (g_variant_lookup (job, "postponed", "b", NULL))
    return hw_cli_dbus_dup_text (job, "reason");
  if (!hw_cli_dbus_has_text (job, "state", "waiting"))
    return NULL;
  if (time != NULL)
    return g_strdup_printf (_ ("waits until %s"), time);
  if (!hw_json_slice_get_member (hw_json_slice_of (meta), "after", &after) || after.length < 3)
    return NULL;
  /* `after` is a JSON array of ids. Show it without its brackets. */
  time = g_strndup (after.text + 1, after.length - 2);
  return g_strdup_printf (_ ("waits for job %s"), time);
}

/* @running_time: (transfer full): is mentioned unless it is empty. */
static char *
dup_note (GVariant *job, char *running_time)
{
  static const char *const keys[] = { "progress", "result", "worker" };
  g_autofree char *elapsed = running_time;
  g_autofree char *group = hw_cli_dbus_dup_text (job, "group");
  gint64 wait_us = get_time (job, "retry-at") - g_get_real_time ();
  g_autofree char *note = dup_hold (job);
  const char *text;

  if (note != NULL)
    return g_steal_pointer (&note);
  /* For a command of `headway run`, only the progress is of interest, because its queue has just
   * one worker. That progress is an empty string except in the pause between two attempts. */
  for (gsize i = 0;
       note == NULL && i < (g_str_equal (group, HW_RUN_GROUP) ? 1 : G_N_ELEMENTS (keys)); i++)
    if (g_variant_lookup (job, keys[i], "&s", &text) &&
        !(g_str_equal (group, HW_RUN_GROUP) && g_str_equal (text, "\"\"")))
      note = unquote (g_strdup (text));
  if (note == NULL && wait_us > 0)
    {
      g_autofree char *error = dup_error (job);
      g_autofree char *wait = hw_cli_format_age ((guint64) wait_us / 1000);

      return g_strchug (g_strdup_printf (_ ("%s (again in %s)"), error, wait));
    }
  if (*elapsed == '\0')
    return note != NULL ? g_steal_pointer (&note) : dup_error (job);
  return note != NULL ? g_strdup_printf (_ ("for %s: %s"), elapsed, note)
                      : g_strdup_printf (_ ("for %s"), elapsed);
}

/* @note: (transfer full). Returns: (transfer full). */
static char *
add_priority (char *note, int priority)
{
  g_autofree char *rest = note;

  if (priority == 0)
    return g_steal_pointer (&rest);
  return *rest != '\0' ? g_strdup_printf (_ ("priority %d, %s"), priority, rest)
                       : g_strdup_printf (_ ("priority %d"), priority);
}

static char *
dup_outcome (GVariant *job)
{
  g_autofree char *state = dup_state (job);
  const char *exit;

  return g_variant_lookup (job, "exit", "&s", &exit) ? g_strdup_printf ("%s (%s)", state, exit)
                                                     : g_steal_pointer (&state);
}

/* Whether the note of a command says more than its outcome. */
static gboolean
is_remarkable (GVariant *job)
{
  return !g_variant_lookup (job, "exit", "&s", NULL) &&
         !hw_cli_dbus_has_text (job, "state", "done");
}

/* Returns: (transfer full). */
static char *
dup_cell (GVariant *job, HwCliJobFact fact)
{
  guint64 attempts = hw_cli_dbus_get_number (job, "attempts");

  switch (fact)
    {
    case HW_CLI_JOB_BUS:
      return hw_cli_dbus_dup_text (job, "bus");
    case HW_CLI_JOB_ID:
      return g_strdup (HW_CLI_NUMBER (hw_cli_dbus_get_number (job, "id")));
    case HW_CLI_JOB_GROUP:
      return hw_cli_dbus_dup_text (job, "group");
    case HW_CLI_JOB_STATE:
      return dup_state (job);
    case HW_CLI_JOB_TRIES:
      return g_strdup (attempts > 0 ? HW_CLI_NUMBER (attempts) : "-");
    case HW_CLI_JOB_AGE:
      return get_time (job, NULL) > 0 ? dup_elapsed (get_time (job, NULL)) : g_strdup ("-");
    case HW_CLI_JOB_TOPIC:
      return unquote (dup_of_event (job, "topic"));
    case HW_CLI_JOB_DATA:
      return unquote (dup_of_event (job, "data"));
    case HW_CLI_JOB_NOTE:
      return add_priority (dup_note (job, dup_running_time (job)), get_priority (job));
    case HW_CLI_JOB_OUTCOME:
      return dup_outcome (job);
    case HW_CLI_JOB_RUN_TIME:
      return dup_run_time (job);
    case HW_CLI_JOB_REMARK:
    default:
      return add_priority (is_remarkable (job) ? dup_note (job, g_strdup ("")) : g_strdup (""),
                           get_priority (job));
    }
}

char *
hw_cli_job_dup_fact (GVariant *job, HwCliJobFact fact)
{
  g_autofree char *text = dup_cell (job, fact);

  return hw_cli_neutralise (g_strdelimit (text, "\n\t", ' '), -1);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/job-view.h"

#include "base/fields-json.h"
#include "base/text.h"
#include "cli/jobs/group.h"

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
hw_cli_job_append_json (GString *out, const HwCliJob *job)
{
  gsize start = out->len;

  hw_fields_append_members (g_string_append_c (out, '{'), hw_job_fields, &job->info,
                            &(HwJsonFormat){ 0 });
  if (job->event.length > 0)
    g_string_append_len (g_string_append (out, ",\"event\":"), job->event.text,
                         (gssize) job->event.length);
  if (job->duration_us > 0)
    g_string_append_printf (out, ",\"durationMs\":%s",
                            HW_CLI_NUMBER ((guint64) job->duration_us / 1000));
  if (job->bus != NULL)
    hw_json_append_bytes (g_string_append (out, ",\"bus\":"), job->bus, strlen (job->bus));
  /* A result or a progress may have line breaks between its tokens. */
  for (char *at = out->str + start; (at = strpbrk (at, "\r\n")) != NULL;)
    *at = ' ';
  g_string_append (out, "}\n");
}

/* --- Facts ----------------------------------------------------------------------------------- */

/* Returns: (transfer full): the value of @json if that is a JSON string, and otherwise @json
 * itself. */
static char *
unquote (HwJson json)
{
  char *text = *json.text == '"' ? hw_json_dup_string (&json, NULL) : NULL;

  return text != NULL ? text : g_strndup (json.text, json.length);
}

/* Returns: (transfer full): the time since @since_ms, or "" for 0. */
static char *
dup_elapsed (gint64 since_ms)
{
  return since_ms > 0 ? hw_cli_format_age ((guint64) MAX (g_get_real_time () / 1000 - since_ms, 0))
                      : g_strdup ("");
}

/* Returns: (transfer full): "" unless the job is running. */
static char *
dup_running_time (const HwCliJob *job)
{
  return dup_elapsed (job->info.status == HW_STATUS_RUNNING ? job->info.started_ms : 0);
}

static char *
format_duration (guint64 us)
{
  return us < PRECISE_US ? g_strdup_printf ("%.2fs", (double) us / G_USEC_PER_SEC)
                         : hw_cli_format_age (us / 1000);
}

/* Returns: (transfer full): the duration of a finished command, or else how long the job has been
 * running, or "". */
static char *
dup_run_time (const HwCliJob *job)
{
  return job->duration_us > 0 ? format_duration ((guint64) job->duration_us)
                              : dup_running_time (job);
}

static char *
dup_state (const HwCliJob *job)
{
  const char *state = hw_job_status_names[job->info.status];

  if (job->info.is_postponed)
    return g_strdup ("postponed");
  return job->info.is_cancelling ? g_strdup_printf (_ ("%s, cancelling"), state) : g_strdup (state);
}

/* --- Details --------------------------------------------------------------------------------- */

static char *
dup_time (gint64 time_ms)
{
  return time_ms > 0 ? hw_cli_format_time (time_ms * 1000) : g_strdup ("");
}

/* Returns: (transfer full): a line for each attempt, and its reason below it. */
static char *
dup_history (const HwJobInfo *info)
{
  GString *text = g_string_new (NULL);

  for (guint i = 0; info->history != NULL && i < info->history->len; i++)
    {
      const HwAttempt *attempt = &g_array_index (info->history, HwAttempt, i);
      g_autofree char *start = dup_time (attempt->started_ms);
      g_autofree char *duration = format_duration (attempt->duration_ms * 1000);
      g_auto (GStrv) lines = g_strsplit (attempt->reason != NULL ? attempt->reason : "", "\n", -1);

      g_string_append_printf (text, "%s%u  %s  %s  %s  %s", i > 0 ? "\n" : "", attempt->attempt,
                              start, duration, hw_job_status_names[attempt->outcome],
                              attempt->worker != NULL ? attempt->worker : "");
      for (char **line = lines; *line != NULL; line++)
        g_string_append_printf (text, "\n   %s", *line);
    }
  return g_string_free (text, FALSE);
}

void
hw_cli_job_append_details (GString *out, const HwCliJob *job)
{
  const HwJobInfo *info = &job->info;
  /* The worker of `headway run` wakes a postponed command itself, so its `retry-at` would mislead
   * and is not shown. */
  gboolean is_held = info->is_postponed && hw_cli_job_is_command (job);
  const struct
  {
    const char *label;
    char *text;
  } facts[] = {
    { _ ("job"), g_strdup (HW_CLI_NUMBER (info->id)) },
    { _ ("group"), g_strdup (info->group) },
    { _ ("state"), dup_state (job) },
    { _ ("priority"),
      info->priority != 0 ? g_strdup_printf ("%d", info->priority) : g_strdup ("") },
    { _ ("attempts"), g_strdup (info->attempts > 0 ? HW_CLI_NUMBER (info->attempts) : "") },
    { _ ("worker"), g_strdup (info->worker) },
    { _ ("published"), dup_time (job->published_ms) },
    { _ ("started"), dup_time (info->started_ms) },
    { _ ("run time"), dup_run_time (job) },
    { _ ("retry at"), dup_time (is_held ? 0 : info->retry_ms) },
    { _ ("finished"), dup_time (info->finished_ms) },
    { _ ("topic"), unquote (job->topic) },
    { _ ("type"), unquote (job->type) },
    { _ ("principal"), unquote (job->principal) },
    { _ ("data"), g_strndup (job->data.text, job->data.length) },
    { _ ("progress"), unquote (hw_json_parse (info->progress)) },
    { info->status == HW_STATUS_DONE ? _ ("last error") : _ ("reason"), g_strdup (info->reason) },
    { _ ("stack"), g_strdup (info->stack) },
    { _ ("result"), info->is_result_expired ? g_strdup (_ ("(no longer kept)"))
                                            : unquote (hw_json_parse (info->result)) },
    /* A command of `headway run` shows its own tries, which are all in one attempt. */
    { _ ("history"), hw_cli_job_is_command (job) ? g_strdup ("") : dup_history (info) },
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
        hw_text_append_escaped (g_string_append (out, line > lines ? INDENT : ""), *line, -1);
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
dup_error (const HwCliJob *job)
{
  char *text = g_strchomp (g_strdup (job->info.reason));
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
dup_hold (const HwCliJob *job)
{
  HwJson at, after;
  guint64 at_ms = 0;
  g_autofree char *time = NULL;

  if (!hw_cli_job_is_command (job))
    return NULL;
  if (job->info.is_postponed)
    return g_strdup (job->info.reason);
  if (job->info.status != HW_STATUS_WAITING)
    return NULL;
  if (hw_json_get_member (&job->meta, "at", &at) && hw_json_get_uint (&at, G_MAXUINT64, &at_ms) &&
      (gint64) at_ms * 1000 > g_get_real_time ())
    {
      time = hw_cli_format_time ((gint64) at_ms * 1000);
      return g_strdup_printf (_ ("waits until %s"), time);
    }
  if (!hw_json_get_member (&job->meta, "after", &after) || after.length < 3)
    return NULL;
  /* `after` is a JSON array of ids. Show it without its brackets. */
  time = g_strndup (after.text + 1, after.length - 2);
  return g_strdup_printf (_ ("waits for job %s"), time);
}

/* @running_time: (transfer full): is mentioned unless it is empty. */
static char *
dup_note (const HwCliJob *job, char *running_time)
{
  const char *const texts[] = { job->info.progress, job->info.result, job->info.worker };
  gboolean is_command = hw_cli_job_is_command (job);
  g_autofree char *elapsed = running_time;
  gint64 wait_us = job->info.retry_ms * 1000 - g_get_real_time ();
  g_autofree char *note = dup_hold (job);

  if (note != NULL)
    return g_steal_pointer (&note);
  /* For a command of `headway run`, only the progress is of interest, because its queue has just
   * one worker. That progress is an empty string except in the pause between two attempts. */
  for (gsize i = 0; note == NULL && i < (is_command ? 1 : G_N_ELEMENTS (texts)); i++)
    if (*texts[i] != '\0' && !(is_command && g_str_equal (texts[i], "\"\"")))
      note = unquote (hw_json_parse (texts[i]));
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
dup_outcome (const HwCliJob *job)
{
  g_autofree char *state = dup_state (job);

  return job->exit != NULL ? g_strdup_printf ("%s (%s)", state, job->exit)
                           : g_steal_pointer (&state);
}

/* Whether the note of a command says more than its outcome. */
static gboolean
is_remarkable (const HwCliJob *job)
{
  return job->exit == NULL && job->info.status != HW_STATUS_DONE;
}

/* Returns: (transfer full). */
static char *
dup_cell (const HwCliJob *job, HwCliJobFact fact)
{
  switch (fact)
    {
    case HW_CLI_JOB_BUS:
      return g_strdup (job->bus != NULL ? job->bus : "");
    case HW_CLI_JOB_ID:
      return g_strdup (HW_CLI_NUMBER (job->info.id));
    case HW_CLI_JOB_GROUP:
      return g_strdup (job->info.group);
    case HW_CLI_JOB_STATE:
      return dup_state (job);
    case HW_CLI_JOB_TRIES:
      return g_strdup (job->info.attempts > 0 ? HW_CLI_NUMBER (job->info.attempts) : "-");
    case HW_CLI_JOB_AGE:
      return job->published_ms > 0 ? dup_elapsed (job->published_ms) : g_strdup ("-");
    case HW_CLI_JOB_TOPIC:
      return unquote (job->topic);
    case HW_CLI_JOB_DATA:
      return unquote (job->data);
    case HW_CLI_JOB_NOTE:
      return add_priority (dup_note (job, dup_running_time (job)), job->info.priority);
    case HW_CLI_JOB_OUTCOME:
      return dup_outcome (job);
    case HW_CLI_JOB_RUN_TIME:
      return dup_run_time (job);
    case HW_CLI_JOB_REMARK:
    default:
      return add_priority (is_remarkable (job) ? dup_note (job, g_strdup ("")) : g_strdup (""),
                           job->info.priority);
    }
}

char *
hw_cli_job_dup_fact (const HwCliJob *job, HwCliJobFact fact)
{
  g_autofree char *text = dup_cell (job, fact);

  for (char *at = text; (at = strpbrk (at, "\n\t")) != NULL;)
    *at = ' ';
  return hw_text_escape (text, -1);
}

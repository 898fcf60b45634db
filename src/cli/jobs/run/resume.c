/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/resume.h"

#include "base/json.h"
#include "cli/dbus.h"
#include "cli/jobs/run/launcher.h"
#include "cli/jobs/run/place.h"
#include "cli/jobs/run/submission.h"

#include <glib/gi18n.h>
#include <sys/stat.h>

#define JOBS_PER_CALL 4096
/* The coarsest timestamps of any file system have a resolution of two seconds, so a modification
 * time is trusted only after this long. */
#define SETTLED_SECONDS 3

/* Returns: the modification time of @folder, or 0 if it is so recent that a further change could
 * get the same timestamp. */
static gint64
get_settled_mtime_ns (const char *folder)
{
  struct stat status;

  if (stat (folder, &status) < 0 ||
      ABS (g_get_real_time () / G_USEC_PER_SEC - status.st_mtime) < SETTLED_SECONDS)
    return 0;
  return status.st_mtim.tv_sec * G_GINT64_CONSTANT (1000000000) + status.st_mtim.tv_nsec;
}

gboolean
hw_run_handle_notes (HwRunQueue *queue, gboolean is_worker)
{
  gint64 mtime_ns = get_settled_mtime_ns (queue->folder);
  g_autoptr (GDir) entries = NULL;
  gboolean has_queued = FALSE;

  /* Skip the listing if the directory has not changed since it last had no notes. It also holds the
   * records of all past commands, so listing it is expensive. */
  if (mtime_ns != 0 && mtime_ns == queue->quiet_mtime_ns)
    return FALSE;
  entries = g_dir_open (queue->folder, 0, NULL);
  queue->quiet_mtime_ns = entries != NULL ? mtime_ns : 0;
  for (const char *name; entries != NULL && (name = g_dir_read_name (entries)) != NULL;)
    {
      gboolean is_reading = g_str_has_prefix (name, HW_RUN_READING_PREFIX);

      if (!is_reading && !g_str_has_prefix (name, HW_RUN_PROBE_PREFIX))
        continue;
      /* List the directory again next time, because the writer of this note can die without
       * changing the modification time. */
      queue->quiet_mtime_ns = 0;
      if (is_reading)
        has_queued = hw_run_submission_queue_cut_job (queue, name) || has_queued;
      else if (is_worker)
        hw_run_place_answer (queue, name);
    }
  return has_queued;
}

/* --- Retrying -------------------------------------------------------------------------------- */

/* Prepares the files of @job for a retry. @correction: (inout): adjusts headwayd's count of retried
 * jobs, which includes postponed jobs that the worker will only postpone again, and omits jobs
 * whose delay only the worker knows of. */
static gboolean
prepare_job (GVariant *listed, HwRunJob *job, gboolean has_ids, gint64 *correction, GError **error)
{
  const HwRunMark *mark = &job->row.mark;
  gboolean is_postponed = g_variant_lookup (listed, "postponed", "b", NULL);
  g_auto (HwRunCommand) command = { 0 };
  gboolean is_early;

  if (hw_cli_dbus_has_text (listed, "state", "failed"))
    {
      hw_run_record_remove (job->record, HW_RUN_HALTED);
      return hw_run_job_confirm (job, error);
    }
  /* headwayd lists a job as running while it keeps its place between two attempts; see
   * begin_pause() in worker.c. */
  if (hw_cli_dbus_has_text (listed, "state", "running") && mark->state == HW_RUN_QUEUED &&
      mark->n_failures > 0)
    {
      ++*correction;
      return hw_run_job_hurry (job, error);
    }
  is_early = has_ids && mark->n_starts == 0 &&
             hw_run_record_read_command (job->record, &command, NULL) &&
             command.at_us > g_get_real_time ();
  *correction += is_early - is_postponed;
  if (command.n_after > 0 && mark->n_starts == 0)
    hw_cli_say (_ ("job %s still waits for the jobs of its --after"), HW_CLI_NUMBER (job->row.id));
  return !is_early || hw_run_job_hurry (job, error);
}

/* Returns: (transfer floating): the states in which the jobs of @selector may need
 * prepare_job(). */
static GVariant *
select_states (GVariant *selector, gboolean is_only_failed, gboolean has_ids)
{
  GVariantBuilder states = G_VARIANT_BUILDER_INIT ((const GVariantType *) "as");
  g_autofree const char **given = NULL;

  g_variant_lookup (selector, "states", "^a&s", &given);
  if (given == NULL || g_strv_contains (given, "failed"))
    g_variant_builder_add (&states, "s", "failed");
  if (!is_only_failed && (given == NULL || g_strv_contains (given, "retrying")))
    {
      g_variant_builder_add (&states, "s", "retrying");
      g_variant_builder_add (&states, "s", "running");
      if (has_ids)
        g_variant_builder_add (&states, "s", "waiting");
    }
  return g_variant_builder_end (&states);
}

gboolean
hw_run_prepare_retry (
  HwCli *cli, const char *bus, GVariant *selector, gint64 *correction, GError **error)
{
  g_autoptr (GVariant) given = g_variant_ref_sink (selector);
  g_autoptr (HwRunQueue) queue = hw_run_queue_find (cli, bus);
  gboolean has_ids = g_variant_lookup (given, "ids", "*", NULL);
  g_autoptr (GVariant) states =
    g_variant_ref_sink (select_states (given, correction == NULL, has_ids));
  guint64 after_id = 0;
  gint64 sum = 0;

  for (gsize n_jobs = JOBS_PER_CALL;
       queue != NULL && n_jobs == JOBS_PER_CALL && g_variant_n_children (states) > 0;)
    {
      g_auto (GVariantDict) page = G_VARIANT_DICT_INIT (given);
      g_autoptr (GVariant) jobs = NULL;

      g_variant_dict_remove (&page, "all");
      g_variant_dict_insert (&page, "after", "s", HW_CLI_NUMBER (after_id));
      g_variant_dict_insert (&page, "limit", "u", JOBS_PER_CALL);
      g_variant_dict_insert_value (&page, "states", states);
      jobs = headway_client_list_jobs (queue->client, bus, g_variant_dict_end (&page), NULL, error);
      if (jobs == NULL)
        return FALSE;
      n_jobs = g_variant_n_children (jobs);
      for (gsize i = 0; i < n_jobs; i++)
        {
          g_autoptr (GVariant) listed = g_variant_get_child_value (jobs, i);
          g_autoptr (HwRunJob) job = hw_cli_dbus_has_text (listed, "group", HW_RUN_GROUP)
                                       ? hw_run_queue_load_listed (queue, listed)
                                       : NULL;

          after_id = hw_cli_dbus_get_number (listed, "id");
          if (job != NULL && !prepare_job (listed, job, has_ids, &sum, error))
            return FALSE;
        }
    }
  if (correction != NULL)
    *correction = sum;
  return TRUE;
}

/* --- Workers --------------------------------------------------------------------------------- */

gboolean
hw_run_resume_queue (HwRunQueue *queue, GError **error)
{
  int is_busy = hw_run_handle_notes (queue, FALSE) ? 1 : hw_run_queue_is_busy (queue, NULL, error);

  return is_busy == 0 || (is_busy > 0 && hw_run_launch_worker (queue, error));
}

gboolean
hw_run_resume (HwCli *cli, const char *bus, GError **error)
{
  g_autoptr (HwRunQueue) queue = hw_run_queue_find (cli, bus);
  g_autoptr (GError) cause = NULL;

  if (queue == NULL || hw_run_resume_queue (queue, &cause) ||
      g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_GROUP))
    return TRUE;
  g_propagate_error (error, g_steal_pointer (&cause));
  return FALSE;
}

static gboolean
is_delayed (HwRunQueue *queue, GVariant *listed)
{
  g_autofree char *event = hw_cli_dbus_dup_text (listed, "event");
  g_autofree char *meta = NULL;
  g_autoptr (HwRunJob) job = NULL;
  HwJson member;

  if (hw_json_text_get_member (event, "_meta", &member))
    meta = g_strndup (member.text, member.length);
  if (meta != NULL && hw_json_text_get_member (meta, "at", &member))
    job = hw_run_queue_load_listed (queue, listed);
  return job != NULL && job->row.mark.n_starts == 0;
}

/* Whether a delayed command has yet to start. It is assumed to if headwayd does not tell. */
static gboolean
search_delayed (HwRunQueue *queue)
{
  guint64 after_id = 0;

  for (gsize n_jobs = JOBS_PER_CALL; n_jobs == JOBS_PER_CALL;)
    {
      g_autoptr (GError) error = NULL;
      g_autoptr (GVariant) jobs = headway_client_list_jobs (
        queue->client, queue->name,
        g_variant_new_parsed ("{'group': <%s>, 'after': <%s>, 'limit': <%u>, "
                              "'states': <['waiting', 'running', 'retrying']>}",
                              HW_RUN_GROUP, HW_CLI_NUMBER (after_id), JOBS_PER_CALL),
        NULL, &error);

      if (jobs == NULL)
        return !g_error_matches (error, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_GROUP) &&
               !g_error_matches (error, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_BUS);
      n_jobs = g_variant_n_children (jobs);
      for (gsize i = 0; i < n_jobs; i++)
        {
          g_autoptr (GVariant) listed = g_variant_get_child_value (jobs, i);

          if (is_delayed (queue, listed))
            return TRUE;
          after_id = hw_cli_dbus_get_number (listed, "id");
        }
    }
  return FALSE;
}

/* Like search_delayed(), but also removes an outdated file HW_RUN_DELAYED. */
static gboolean
review_delay (HwRunQueue *queue)
{
  if (!hw_run_record_has (queue->folder, HW_RUN_DELAYED))
    return FALSE;
  if (search_delayed (queue))
    return TRUE;
  hw_run_record_remove (queue->folder, HW_RUN_DELAYED);
  /* A command may have been queued between the search and the removal. Its caller starts the
   * worker. */
  if (search_delayed (queue))
    hw_run_queue_note_delay (queue);
  return FALSE;
}

int
hw_run_resume_all (HwCli *cli, gboolean only_delayed)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (GPtrArray) folders = hw_run_list_folders (&error);
  int status = folders != NULL ? HW_CLI_EXIT_OK : hw_cli_fail (error);

  for (guint i = 0; folders != NULL && i < folders->len; i++)
    {
      g_autofree char *name = hw_run_dup_name_of_folder (folders->pdata[i]);
      HwRunQueue queue = {
        .cli = cli, .client = hw_cli_get_client (cli), .name = name, .folder = folders->pdata[i]
      };
      g_autoptr (GError) cause = NULL;

      if (only_delayed && !review_delay (&queue))
        continue;
      if (!hw_run_queue_is_closed (&queue) && !hw_run_resume_queue (&queue, &cause) &&
          !g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_GROUP))
        status = hw_cli_fail (cause);
    }
  return status;
}

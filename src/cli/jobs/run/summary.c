/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/summary.h"

#include "cli/jobs/progress-bar.h"

#include <glib/gi18n.h>

#define NAMED_FAILURES 10

gboolean
hw_run_job_has_failed (const HwRunJob *job)
{
  return job->row.mark.state >= HW_RUN_FAILED && job->row.mark.cause != HW_RUN_CANCELLED;
}

static void
append_failure (GPtrArray *lines, const HwRunJob *job)
{
  g_autofree char *item = hw_run_job_dup_item (job, NULL);
  g_autofree char *reason = hw_run_job_dup_reason (job);

  g_ptr_array_add (lines, g_strdup_printf (_ ("job %s, %s: %s"), HW_CLI_NUMBER (job->row.id),
                                           item != NULL && *item != '\0' ? item : "?", reason));
}

static void
say_unread (HwRunSubmission *submission)
{
  g_autoptr (HwRunJob) last = submission->n_jobs > 0
                                ? hw_run_job_load (submission->record, submission->n_jobs - 1, NULL)
                                : NULL;
  g_autofree char *item = last != NULL ? hw_run_job_dup_item (last, NULL) : NULL;

  if (item != NULL)
    hw_cli_say (_ ("the input after item %s, %s, was not queued"),
                HW_CLI_NUMBER (submission->n_jobs), item);
}

/* Prints the commands that continue or retry the batch. @n_left: how many items have not
 * succeeded. */
static void
say_commands (HwRunSubmission *submission, guint64 n_left, guint64 n_failed)
{
  const char *queue = submission->queue->name;
  g_autofree char *option = g_str_equal (queue, HW_RUN_BATCH_QUEUE)
                              ? g_strdup ("")
                              : g_strconcat (" --queue=", queue, NULL);

  if (n_left > 0)
    hw_cli_say (_ (
                  "to run the items that are left, and wait for them: headway run%s --continue=%s"),
                option, submission->topic);
  if (n_failed > 0)
    hw_cli_say (_ ("to run the failed jobs again: headway retry %s --topic=%s"), queue,
                submission->topic);
}

gboolean
hw_run_summarize (HwRunSubmission *submission, gboolean has_unread_input)
{
  g_autoptr (GPtrArray) lines = g_ptr_array_new_with_free_func (g_free);
  guint64 n_done = 0, n_failed = 0, n_unsuccessful = 0, n_cuts = 0;

  for (HwRunJob job = { submission->record };
       job.index < submission->n_jobs && hw_run_job_reload (&job, NULL); job.index++)
    {
      n_done += job.row.mark.state == HW_RUN_SUCCEEDED ? 1 : 0;
      n_failed += hw_run_job_has_failed (&job) ? 1 : 0;
      n_cuts += job.row.item_length == 0 ? 1 : 0;
      /* The list of failures also names jobs that were cancelled while they ran. */
      if (job.row.mark.state >= HW_RUN_FAILED && ++n_unsuccessful <= NAMED_FAILURES)
        append_failure (lines, &job);
    }
  if (n_done < submission->n_jobs || (hw_cli_bar_is_wanted () && n_done > 0))
    hw_cli_say (_ ("%s done, %s failed, %s total"), HW_CLI_NUMBER (n_done),
                HW_CLI_NUMBER (n_failed), HW_CLI_NUMBER (submission->n_jobs));
  for (guint i = 0; i < lines->len; i++)
    hw_cli_say ("  %s", (char *) lines->pdata[i]);
  if (n_unsuccessful > lines->len)
    hw_cli_say (_ ("  … and %s more"), HW_CLI_NUMBER (n_unsuccessful - lines->len));
  if (n_done + n_failed < submission->n_jobs)
    hw_cli_say (_ ("cancelled or not run: %s"),
                HW_CLI_NUMBER (submission->n_jobs - n_done - n_failed));
  if (has_unread_input)
    say_unread (submission);
  say_commands (submission, submission->n_jobs - n_done - n_cuts,
                n_failed - MIN (n_failed, n_cuts));
  return n_done == submission->n_jobs;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A batch keeps nothing in memory for a job that it has queued, and reads the outcomes from the
 * record. A job that is cancelled before it starts gets no outcome there, so the batch also asks
 * headwayd whether any of its jobs is unfinished. */
#include "config.h"

#include "cli/jobs/run/batch.h"

#include "cli/jobs/group.h"
#include "cli/jobs/progress-bar.h"
#include "cli/jobs/run/items.h"
#include "cli/jobs/run/launcher.h"
#include "cli/jobs/run/output.h"
#include "cli/jobs/run/signals.h"
#include "cli/jobs/run/summary.h"

#include <fcntl.h>
#include <glib/gi18n.h>
#include <signal.h>
#include <unistd.h>

#define OUTCOMES_PER_READ 256

#define POLL_MS_MIN 2
#define POLL_MS_MAX 100
#define DRAW_US     (100 * G_TIME_SPAN_MILLISECOND)
#define FULL_US     (200 * G_TIME_SPAN_MILLISECOND)
#define CHECK_US    (500 * G_TIME_SPAN_MILLISECOND)

typedef struct
{
  HwRunSubmission *submission; /* borrowed, outlives self, as do the next two */
  HwRunQueue *queue;
  HwRunItems *items;
  /* With --continue: how many rows at the end of the record have yet to be checked, and queued
   * again if necessary. */
  guint64 n_unsent;
  gboolean is_cancelled;
  gboolean can_print;
  gboolean has_error; /* an error has been printed */
  guint64 n_outcomes; /* entries read from the file `finished` */
  guint64 n_in_order; /* rows that --keep-order has printed */
  guint64 last_finished_id;
  guint64 n_done;
  guint64 n_failed;
  guint64 n_timed; /* jobs that have ended since `began_us` */
  gint64 began_us;
  gint64 publish_us; /* when the next publish, check and redraw are due */
  gint64 check_us;
  gint64 draw_us;
  HwCliBar bar;
} Batch;

static void
fail (Batch *self, const GError *error)
{
  hw_cli_bar_clear (&self->bar);
  hw_cli_fail (error);
  self->has_error = TRUE;
}

/* --- Queuing --------------------------------------------------------------------------------- */

static void
stop_queuing (Batch *self)
{
  hw_run_items_abandon (self->items);
  self->n_unsent = 0;
}

static gboolean
is_queuing (const Batch *self)
{
  return hw_run_items_has_more (self->items) || self->n_unsent > 0;
}

/* Reads items, and publishes some of the pending ones. Returns: whether the queuing has
 * advanced. */
static gboolean
queue_items (Batch *self)
{
  HwRunSubmission *submission = self->submission;
  g_autoptr (GError) error = NULL;
  gboolean is_queued;

  if (!hw_run_items_read (self->items, &error))
    fail (self, error);
  g_clear_error (&error);
  if (is_queuing (self) && submission->command->halts &&
      hw_run_record_has (submission->record, HW_RUN_HALTED))
    stop_queuing (self);
  /* Queue nothing after a signal. Ctrl-C also ends the program that writes the items, so the last
   * item may be incomplete. */
  if (self->items->pending->len + self->n_unsent == 0 ||
      g_get_monotonic_time () < self->publish_us || hw_run_get_signal () != 0)
    return FALSE;
  if (self->n_unsent > 0)
    is_queued = hw_run_submission_resend (submission, &self->n_unsent, &self->n_done, &error);
  else
    is_queued = hw_run_submission_add (submission, self->items->pending, &error);
  if (is_queued)
    return TRUE;
  if (g_error_matches (error, G_IO_ERROR, G_IO_ERROR_WOULD_BLOCK))
    self->publish_us = g_get_monotonic_time () + FULL_US;
  else
    {
      fail (self, error);
      stop_queuing (self);
    }
  return FALSE;
}

/* --- Outcomes -------------------------------------------------------------------------------- */

/* Whether @job has ended, and the output of its latest start has not been printed yet. */
static gboolean
is_new (const HwRunJob *job)
{
  return job->row.mark.state >= HW_RUN_SUCCEEDED && job->row.shown_start != job->row.mark.n_starts;
}

/* Prints the output of @job if it has ended and was not printed before. The stored output of a
 * successful job is then removed. */
static void
show (Batch *self, HwRunJob *job)
{
  HwRunRow *row = &job->row;
  g_autoptr (GError) error = NULL;
  HwRunCursor cursor = { 0 };

  if (!is_new (job) || !self->can_print)
    return;
  if (hw_run_output_exists (job))
    {
      hw_cli_bar_clear (&self->bar);
      self->can_print = hw_run_output_copy (job, &cursor, &error);
      /* End an unfinished line of output, because the progress bar would overwrite it. */
      if (cursor.is_in_line && isatty (cursor.stream) && hw_cli_bar_is_wanted ())
        g_printerr ("\n");
    }
  if (g_error_matches (error, G_FILE_ERROR, G_FILE_ERROR_PIPE))
    hw_run_set_signal (SIGPIPE);
  else if ((error != NULL && error->code != G_FILE_ERROR_INTR) ||
           (error == NULL && !hw_run_output_check (job, FALSE, &error)))
    fail (self, error);
  if (!self->can_print)
    return;
  row->shown_start = row->mark.n_starts;
  hw_run_record_write (job->record, "jobs", 0,
                       job->index * sizeof *row + offsetof (HwRunRow, shown_start),
                       &row->shown_start, sizeof row->shown_start, NULL);
  if (row->mark.state == HW_RUN_SUCCEEDED && cursor.offset > 0)
    hw_run_output_remove (job);
}

/* Whether --keep-order must stop printing at @job, because the cancellation of the batch has kept
 * it from finishing. --continue can then print the rest in order. */
static gboolean
is_gap (const Batch *self, const HwRunJob *job)
{
  return self->is_cancelled && self->submission->command->keeps_order &&
         job->row.mark.state != HW_RUN_SUCCEEDED && !hw_run_job_has_failed (job);
}

/* Prints the output of further jobs in the order of their items. Stops at the first job that has
 * not ended, unless @is_final. */
static void
show_in_order (Batch *self, gboolean is_final)
{
  for (HwRunJob job = { self->submission->record, self->n_in_order };
       job.index < self->submission->n_jobs - self->n_unsent && hw_run_job_reload (&job, NULL) &&
       (is_final || job.row.mark.state >= HW_RUN_SUCCEEDED) && !is_gap (self, &job);
       self->n_in_order = ++job.index)
    show (self, &job);
}

/* Counts the outcome of @job. @is_retry: an earlier failure of the job was counted, and this
 * outcome replaces it. */
static void
count (Batch *self, const HwRunJob *job, gboolean is_retry)
{
  self->n_failed -= is_retry && self->n_failed > 0 ? 1 : 0;
  self->n_failed += hw_run_job_has_failed (job) ? 1 : 0;
  self->n_done += job->row.mark.state == HW_RUN_SUCCEEDED ? 1 : 0;
  self->n_timed++;
  self->last_finished_id = job->row.id;
}

/* Counts and prints the jobs that are new in the file `finished`. Returns: whether there were
 * any. */
static gboolean
show_outcomes (Batch *self)
{
  gboolean keeps_order = self->submission->command->keeps_order;
  guint64 indexes[OUTCOMES_PER_READ];
  gssize n_bytes =
    hw_run_record_read (self->submission->record, "finished", self->n_outcomes * sizeof *indexes,
                        indexes, sizeof indexes, NULL);
  gsize n = (gsize) MAX (n_bytes, 0) / sizeof *indexes;

  for (gsize i = 0; i < n; i++, self->n_outcomes++)
    {
      g_autoptr (HwRunJob) job = hw_run_job_load (self->submission->record, indexes[i], NULL);
      /* Print the job here, unless --keep-order has yet to reach its row. */
      gboolean is_passed = job != NULL && (!keeps_order || job->index < self->n_in_order);

      /* With --keep-order, a job may have been printed before its entry in `finished` is read. If
       * an earlier start was printed instead, the job was retried. HW_RUN_RESENT is not a start. */
      if (job != NULL && keeps_order && !is_new (job))
        count (self, job, FALSE);
      else if (job != NULL && is_new (job))
        count (self, job, job->row.shown_start % HW_RUN_RESENT != 0);
      if (is_passed)
        show (self, job);
    }
  if (keeps_order && n > 0)
    show_in_order (self, FALSE);
  return n > 0;
}

static void
draw (Batch *self)
{
  guint64 n_jobs = self->submission->n_jobs + self->items->pending->len;
  guint64 n_left = n_jobs - MIN (n_jobs, self->n_done + self->n_failed);
  gint64 now_us = g_get_monotonic_time ();
  g_autofree char *total =
    g_strconcat (HW_CLI_NUMBER (n_jobs), self->items->has_ended ? "" : "+", NULL);
  g_autoptr (GString) text = g_string_new (NULL);

  g_string_printf (text, _ ("%s done, %s failed, %s total"), HW_CLI_NUMBER (self->n_done),
                   HW_CLI_NUMBER (self->n_failed), total);
  if (self->items->has_ended && self->n_timed > 0 && n_left > 0)
    {
      g_autofree char *left =
        hw_cli_format_age ((guint64) (now_us - self->began_us) / 1000 * n_left / self->n_timed);

      g_string_append_printf (text, _ (", %s left"), left);
    }
  hw_cli_bar_draw (&self->bar, self->n_done + self->n_failed, n_jobs, text->str);
  self->draw_us = now_us + DRAW_US;
}

/* Asks headwayd for unfinished jobs of the batch, and replaces a dead worker. Returns: TRUE if the
 * wait is over, because the batch has ended or an error has occurred. */
static gboolean
check (Batch *self)
{
  g_autoptr (GError) error = NULL;
  int is_busy = hw_run_queue_is_busy (self->queue, self->submission->topic, &error);

  self->check_us = g_get_monotonic_time () + (self->is_cancelled ? DRAW_US : CHECK_US);
  /* Until the first job starts, keep resetting the time from which the remaining time is estimated.
   * The time spent waiting says nothing about the speed of the batch. */
  if (self->n_timed == 0 && !hw_run_submission_has_started (self->submission))
    self->began_us = g_get_monotonic_time ();
  if (is_busy > 0)
    {
      hw_cli_bar_clear (&self->bar);
      self->draw_us = 0;
      hw_run_supervise_worker (self->queue, &error);
    }
  if (error == NULL || g_error_matches (error, HEADWAY_ERROR, HEADWAY_ERROR_UNAVAILABLE))
    return is_busy == 0 && !is_queuing (self);
  fail (self, error);
  return TRUE;
}

/* Cancels all jobs of the batch. Returns: FALSE if that failed, so that they may still run. */
static gboolean
cancel (Batch *self)
{
  g_autoptr (GError) error = NULL;

  stop_queuing (self);
  self->is_cancelled = TRUE;
  self->check_us = 0;
  if (hw_run_forward_signal (self->queue, self->submission->record,
                             g_variant_new_parsed ("{'topics': <[%s]>}", self->submission->topic),
                             &error))
    return TRUE;
  g_prefix_error (&error, _ ("the jobs may not be cancelled: "));
  fail (self, error);
  return FALSE;
}

/* --- The end --------------------------------------------------------------------------------- */

/* Removes the record once headwayd has stored the outcomes. If headwayd crashed before that, it
 * would deliver the jobs again, and the worker would need the record. */
static void
remove_record (Batch *self)
{
  guint64 id = self->last_finished_id > 0 ? self->last_finished_id : self->submission->last_id;
  g_autoptr (GVariant) jobs =
    headway_client_wait_for_jobs (self->queue->client, self->queue->name,
                                  g_variant_new_parsed ("{'ids': <[%t]>}", id), 1000, NULL, NULL);

  if (jobs != NULL)
    hw_run_remove_folder (self->submission->record);
}

/* Queues the items and prints outcomes until the batch ends. Returns: FALSE if the jobs are left
 * running after SIGHUP or a failed cancellation. */
static gboolean
await_jobs (Batch *self)
{
  for (int pause_ms = POLL_MS_MIN;; pause_ms = MIN (2 * pause_ms, POLL_MS_MAX))
    {
      gboolean has_news;

      if (hw_run_get_signal () == SIGHUP ||
          (hw_run_get_signal () != 0 && !self->is_cancelled && !cancel (self)))
        return FALSE;
      has_news = queue_items (self);
      if (!is_queuing (self) && self->items->is_whole)
        hw_run_submission_end_input (self->submission);
      has_news = show_outcomes (self) || has_news;
      /* Listing the jobs of a long queue is expensive, so put off the next check while items are
       * being queued or outcomes arrive. */
      if (has_news && !self->is_cancelled)
        self->check_us = g_get_monotonic_time () + CHECK_US;
      if ((g_get_monotonic_time () >= self->check_us ||
           (!is_queuing (self) && self->n_done + self->n_failed >= self->submission->n_jobs)) &&
          check (self))
        return TRUE;
      if (hw_cli_bar_is_wanted () && g_get_monotonic_time () >= self->draw_us &&
          self->submission->n_jobs > 0)
        draw (self);
      pause_ms = has_news ? POLL_MS_MIN : pause_ms;
      hw_run_items_await (self->items,
                          is_queuing (self) && has_news && self->items->pending->len == 0
                            ? 0
                            : pause_ms);
    }
}

/* Runs the batch in the foreground, and prints its summary. Returns: whether every job has
 * succeeded. */
static gboolean
attend (Batch *self)
{
  gboolean is_good;

  if (!await_jobs (self))
    return FALSE;
  /* Record that input is missing, so that the summary of a later --continue reports it too. */
  if (!self->items->is_whole && self->submission->n_jobs > 0)
    hw_run_record_write (self->submission->record, HW_RUN_UNREAD, O_CREAT, 0, "", 0, NULL);
  hw_run_submission_end_input (self->submission);
  /* Go through all rows once more, to print any outcome that is missing from `finished`. */
  self->n_in_order = 0;
  show_in_order (self, TRUE);
  hw_cli_bar_clear (&self->bar);
  is_good = hw_run_summarize (self->submission, !self->items->is_whole && !self->has_error);
  if (is_good && self->can_print && self->submission->n_jobs > 0)
    remove_record (self);
  return is_good;
}

static gboolean
detach (Batch *self)
{
  HwRunSubmission *submission = self->submission;
  g_autofree char *line = NULL;

  while (is_queuing (self) && hw_run_get_signal () == 0)
    if (!queue_items (self) && is_queuing (self))
      hw_run_items_await (self->items, POLL_MS_MAX);
  if (is_queuing (self))
    hw_cli_say (_ ("interrupted; the jobs that were queued go on"));
  else if (self->items->is_whole)
    hw_run_submission_end_input (submission);
  else if (!self->has_error)
    hw_cli_say (_ ("a job has failed, so the rest of the input was not queued"));
  if (submission->n_jobs == 0)
    return TRUE;
  line = g_strdup_printf ("%s-%s %s", HW_CLI_NUMBER (submission->first_id),
                          HW_CLI_NUMBER (submission->last_id), HW_CLI_NUMBER (submission->n_jobs));
  if (hw_cli_print_line (line) != HW_CLI_EXIT_OK)
    return FALSE;
  if (isatty (STDERR_FILENO))
    hw_cli_say (_ ("to wait for these jobs, run: headway wait %s --topic=%s"), self->queue->name,
                submission->topic);
  return TRUE;
}

static int
carry_out (Batch *self, gboolean detaches)
{
  HwRunSubmission *submission = self->submission;
  gboolean is_good;

  self->queue = submission->queue;
  self->can_print = TRUE;
  self->began_us = g_get_monotonic_time ();
  is_good = (detaches ? detach (self) : attend (self)) && self->items->is_whole;
  if (submission->n_jobs == 0 && !self->has_error && hw_run_get_signal () == 0)
    hw_cli_say (_ ("standard input has no items"));
  /* A closed output pipe is not a failure if all jobs have succeeded anyway. */
  if (is_good && hw_run_get_signal () == SIGPIPE)
    hw_run_set_signal (0);
  return is_good && submission->n_jobs > 0 && !self->has_error && hw_run_get_signal () == 0
           ? HW_CLI_EXIT_OK
           : HW_CLI_EXIT_FAILED;
}

int
hw_run_batch (HwRunSubmission *submission, gboolean uses_nul, gboolean detaches)
{
  g_auto (HwRunItems) items = { { .uses_nul = uses_nul }, g_ptr_array_new_with_free_func (g_free) };

  return carry_out (&(Batch){ submission, .items = &items }, detaches);
}

int
hw_run_batch_continue (HwRunSubmission *submission)
{
  g_auto (HwRunItems) items = { .pending = g_ptr_array_new (),
                                TRUE,
                                !hw_run_record_has (submission->record, HW_RUN_UNREAD) };

  return carry_out (&(Batch){ submission, .items = &items, .n_unsent = submission->n_jobs,
                              .n_outcomes = hw_run_record_measure (submission->record, "finished") /
                                            sizeof (guint64) },
                    FALSE);
}

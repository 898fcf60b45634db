/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A batch keeps nothing in memory for a job that it has queued. It learns the outcomes from the
 * record, and asks headwayd only whether any job is left, which covers those that were cancelled.
 */
#include "config.h"

#include "cli/run/batch.h"

#include "base/line-buffer.h"
#include "cli/child.h"
#include "cli/progress-bar.h"
#include "cli/run/launcher.h"
#include "cli/run/output.h"
#include "cli/run/signals.h"

#include <errno.h>
#include <glib/gi18n.h>
#include <signal.h>
#include <unistd.h>

#define READ_BYTES        ((gsize) 64 * 1024)
#define ITEMS_PER_PUBLISH 256
#define OUTCOMES_PER_READ 256
#define NAMED_FAILURES    10
#define BYTE_ORDER_MARK   "\xef\xbb\xbf"

#define POLL_MS_MIN 2
#define POLL_MS_MAX 100
#define DRAW_US     (100 * G_TIME_SPAN_MILLISECOND)
#define FULL_US     (200 * G_TIME_SPAN_MILLISECOND)
#define CHECK_US    (500 * G_TIME_SPAN_MILLISECOND)

typedef struct
{
  HwRunSubmission *submission; /* borrowed, outlives self, as do the next three */
  HwRunQueue *queue;
  HwLineBuffer *input;
  GPtrArray *items; /* read, but not queued yet */
  gboolean has_input;
  gboolean is_cancelled;
  gboolean can_print;
  gboolean has_error; /* which the user has been told */
  guint64 n_outcomes; /* that were read from the file `finished` */
  guint64 last_finished_id;
  guint64 n_done;
  guint64 n_failed;
  gint64 publish_us; /* when these are due */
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

/* --- Items ----------------------------------------------------------------------------------- */

/* Returns: FALSE if the item cannot be an argument. */
static gboolean
add_item (Batch *self, const char *text, gsize length)
{
  gboolean is_line = !self->input->uses_nul;

  if (is_line && self->input->line == 1 && length >= 3 && memcmp (text, BYTE_ORDER_MARK, 3) == 0)
    {
      text += 3;
      length -= 3;
    }
  length -= is_line && length > 0 && text[length - 1] == '\r' ? 1 : 0;
  if (memchr (text, '\0', length) != NULL)
    return FALSE;
  if (length > 0)
    g_ptr_array_add (self->items, g_strndup (text, length));
  return TRUE;
}

/* Takes the items that have arrived, without waiting. */
static gboolean
read_items (Batch *self, GError **error)
{
  while (self->has_input && self->items->len < ITEMS_PER_PUBLISH)
    {
      const char *text;
      gsize length;
      HwLineKind kind =
        hw_line_buffer_next (self->input, HW_CLI_ARGUMENT_BYTES_MAX, &text, &length);
      char *room;
      gssize n;

      if (kind == HW_LINE_TOO_LONG || (kind != HW_LINE_NONE && !add_item (self, text, length)))
        {
          g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                       _ ("item %s and later ones are not run: an argument can have at most %d "
                          "bytes, and no NUL; for the output of \"find -print0\", use --null"),
                       HW_CLI_NUMBER (self->input->line), HW_CLI_ARGUMENT_BYTES_MAX);
          return FALSE;
        }
      if (kind != HW_LINE_NONE)
        continue;
      self->has_input = !self->input->is_complete;
      if (!self->has_input || g_poll (&(GPollFD){ STDIN_FILENO, G_IO_IN }, 1, 0) <= 0)
        break;
      room = hw_line_buffer_reserve (self->input, READ_BYTES, &length);
      n = read (STDIN_FILENO, room, length);
      if (n < 0)
        return errno == EINTR || errno == EAGAIN ||
               hw_run_set_file_error (_ ("cannot read standard input"), error);
      hw_line_buffer_commit (self->input, (gsize) n);
      if (n == 0)
        hw_line_buffer_end (self->input);
    }
  return TRUE;
}

static void
stop_queuing (Batch *self)
{
  self->has_input = FALSE;
  g_ptr_array_set_size (self->items, 0);
}

static gboolean
is_queuing (const Batch *self)
{
  return self->has_input || self->items->len > 0;
}

/* Returns: whether it has queued anything. */
static gboolean
queue_items (Batch *self)
{
  g_autoptr (GError) error = NULL;

  if (!read_items (self, &error))
    {
      fail (self, error);
      g_clear_error (&error);
      self->has_input = FALSE;
    }
  /* Ctrl-C also ends the program that writes the items, perhaps in the middle of one. */
  if (self->items->len == 0 || g_get_monotonic_time () < self->publish_us ||
      hw_run_get_signal () != 0)
    return FALSE;
  if (hw_run_submission_add (self->submission, self->items, &error))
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

static gboolean
has_failed (const HwRunJob *job)
{
  return (job->row.mark.state == HW_RUN_FAILED || job->row.mark.state == HW_RUN_DEAD_LETTER) &&
         job->row.mark.cause != HW_RUN_CANCELLED;
}

/* Prints the output of @job once it has ended. */
static void
show (Batch *self, HwRunJob *job)
{
  HwRunRow *row = &job->row;
  g_autoptr (GError) error = NULL;
  HwRunCursor cursor = { 0 };

  if (row->mark.state < HW_RUN_SUCCEEDED || row->shown_start == row->mark.n_starts)
    return;
  /* An earlier failure has been retried. */
  self->n_failed -= row->shown_start != 0 && self->n_failed > 0 ? 1 : 0;
  self->n_failed += has_failed (job) ? 1 : 0;
  self->n_done += row->mark.state == HW_RUN_SUCCEEDED ? 1 : 0;
  self->last_finished_id = row->id;
  if (!self->can_print)
    return;
  if (hw_run_output_exists (job))
    {
      hw_cli_bar_clear (&self->bar);
      self->can_print = hw_run_output_copy (job, &cursor, &error);
      /* The bar would overwrite an unfinished line. */
      if (cursor.is_in_line && isatty (cursor.stream) && hw_cli_bar_is_wanted ())
        g_printerr ("\n");
    }
  if (error != NULL && error->code != G_FILE_ERROR_PIPE && error->code != G_FILE_ERROR_INTR)
    fail (self, error);
  if (error != NULL)
    return;
  row->shown_start = row->mark.n_starts;
  hw_run_record_write (job->record, "jobs", 0,
                       job->index * sizeof *row + offsetof (HwRunRow, shown_start),
                       &row->shown_start, sizeof row->shown_start, NULL);
  if (row->mark.state == HW_RUN_SUCCEEDED && cursor.offset > 0)
    hw_run_output_remove (job);
}

/* Returns: whether there were any. */
static gboolean
show_outcomes (Batch *self)
{
  guint64 indexes[OUTCOMES_PER_READ];
  gssize n_bytes =
    hw_run_record_read (self->submission->record, "finished", self->n_outcomes * sizeof *indexes,
                        indexes, sizeof indexes, NULL);
  gsize n = (gsize) MAX (n_bytes, 0) / sizeof *indexes;

  for (gsize i = 0; i < n; i++, self->n_outcomes++)
    {
      g_autoptr (HwRunJob) job = hw_run_job_load (self->submission->record, indexes[i], NULL);

      if (job != NULL)
        show (self, job);
    }
  return n > 0;
}

static void
draw (Batch *self)
{
  guint64 n_jobs = self->submission->n_jobs + self->items->len;
  g_autofree char *total = g_strconcat (HW_CLI_NUMBER (n_jobs), self->has_input ? "+" : "", NULL);
  g_autofree char *text =
    g_strdup_printf (_ ("%s done, %s failed, %s total"), HW_CLI_NUMBER (self->n_done),
                     HW_CLI_NUMBER (self->n_failed), total);

  hw_cli_bar_draw (&self->bar, self->n_done + self->n_failed, n_jobs, text);
  self->draw_us = g_get_monotonic_time () + DRAW_US;
}

/* Returns: whether there is nothing more to wait for. */
static gboolean
check (Batch *self)
{
  g_autoptr (GError) error = NULL;
  int is_busy = hw_run_queue_is_busy (self->queue, self->submission->topic, &error);

  self->check_us = g_get_monotonic_time () + CHECK_US;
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

/* Returns: FALSE if the jobs go on. */
static gboolean
cancel (Batch *self)
{
  g_autoptr (GError) error = NULL;

  stop_queuing (self);
  self->is_cancelled = TRUE;
  self->check_us = 0;
  headway_client_cancel_jobs (self->queue->client, self->queue->name,
                              g_variant_new_parsed ("{'topics': <[%s]>}", self->submission->topic),
                              NULL, &error);
  if (error == NULL)
    return TRUE;
  g_prefix_error (&error, _ ("the jobs may not be cancelled: "));
  fail (self, error);
  return FALSE;
}

/* --- The end --------------------------------------------------------------------------------- */

static void
append_failure (GPtrArray *lines, const HwRunJob *job)
{
  g_autofree char *item = hw_run_job_dup_item (job, NULL);
  g_autofree char *reason = hw_run_job_dup_reason (job);

  g_ptr_array_add (lines, g_strdup_printf (_ ("job %s, %s: %s"), HW_CLI_NUMBER (job->row.id),
                                           item != NULL ? item : "?", reason));
}

/* Returns: whether every job has succeeded. */
static gboolean
summarize (Batch *self)
{
  HwRunSubmission *submission = self->submission;
  g_autoptr (GPtrArray) lines = g_ptr_array_new_with_free_func (g_free);
  guint64 n_done = 0, n_failed = 0, n_unsuccessful = 0;

  for (HwRunJob job = { submission->record };
       job.index < submission->n_jobs && hw_run_job_reload (&job, NULL); job.index++)
    {
      show (self, &job);
      n_done += job.row.mark.state == HW_RUN_SUCCEEDED ? 1 : 0;
      n_failed += has_failed (&job) ? 1 : 0;
      /* This includes those that were cancelled halfway. */
      if (job.row.mark.state >= HW_RUN_FAILED && ++n_unsuccessful <= NAMED_FAILURES)
        append_failure (lines, &job);
    }
  hw_cli_bar_clear (&self->bar);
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
  if (n_failed > 0)
    hw_cli_say (_ ("to run the failed jobs again: headway retry %s --topic=%s"), self->queue->name,
                submission->topic);
  return n_done == submission->n_jobs;
}

/* Until headwayd has stored the outcomes, a crash would deliver jobs that have no record. */
static void
remove_record (Batch *self)
{
  g_autoptr (GVariant) jobs =
               headway_client_wait_for_jobs (self->queue->client, self->queue->name,
                                             g_variant_new_parsed ("{'ids': <[%t]>}",
                                                                   self->last_finished_id),
                                             1000, NULL, NULL);

  if (jobs != NULL)
    hw_run_remove_folder (self->submission->record);
}

static void
pause_for (Batch *self, int timeout_ms)
{
  gboolean reads = self->has_input && self->items->len < ITEMS_PER_PUBLISH;

  g_poll (&(GPollFD){ STDIN_FILENO, G_IO_IN }, reads ? 1 : 0, timeout_ms);
}

/* Returns: FALSE if it leaves the jobs before they are finished. */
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
      has_news = show_outcomes (self) || has_news;
      /* The list of a long queue is expensive, so headwayd is asked only when nothing happens. */
      if (has_news)
        self->check_us = g_get_monotonic_time () + CHECK_US;
      if ((g_get_monotonic_time () >= self->check_us ||
           (!is_queuing (self) && self->n_done + self->n_failed >= self->submission->n_jobs)) &&
          check (self))
        return TRUE;
      if (hw_cli_bar_is_wanted () && g_get_monotonic_time () >= self->draw_us &&
          self->submission->n_jobs > 0)
        draw (self);
      pause_ms = has_news ? POLL_MS_MIN : pause_ms;
      pause_for (self, is_queuing (self) && has_news && self->items->len == 0 ? 0 : pause_ms);
    }
}

static gboolean
detach (Batch *self)
{
  HwRunSubmission *submission = self->submission;
  g_autofree char *line = NULL;

  while (is_queuing (self) && hw_run_get_signal () == 0)
    if (!queue_items (self) && is_queuing (self))
      pause_for (self, POLL_MS_MAX);
  if (is_queuing (self))
    hw_cli_say (_ ("interrupted; the jobs that were queued go on"));
  line = g_strdup_printf ("%s-%s %s", HW_CLI_NUMBER (submission->first_id),
                          HW_CLI_NUMBER (submission->last_id), HW_CLI_NUMBER (submission->n_jobs));
  return submission->n_jobs == 0 || hw_cli_print_line (line) == HW_CLI_EXIT_OK;
}

int
hw_run_batch (HwRunSubmission *submission, gboolean uses_nul, gboolean detaches)
{
  g_auto (HwLineBuffer) input = { .uses_nul = uses_nul };
  g_autoptr (GPtrArray) items = g_ptr_array_new_with_free_func (g_free);
  Batch self = {
    submission, submission->queue, &input, items, .has_input = TRUE, .can_print = TRUE
  };
  gboolean is_good = detaches ? detach (&self) : await_jobs (&self) && summarize (&self);

  if (is_good && !detaches && self.can_print && submission->n_jobs > 0)
    remove_record (&self);
  if (submission->n_jobs == 0 && !self.has_error && hw_run_get_signal () == 0)
    hw_cli_say (_ ("standard input has no items"));
  return is_good && submission->n_jobs > 0 && !self.has_error && hw_run_get_signal () == 0
           ? HW_CLI_EXIT_OK
           : HW_CLI_EXIT_FAILED;
}

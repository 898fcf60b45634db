/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/follow.h"

#include "cli/jobs/run/launcher.h"
#include "cli/jobs/run/output.h"
#include "cli/jobs/run/signals.h"

#include <glib/gi18n.h>
#include <signal.h>
#include <unistd.h>

#define FOLLOW_MS 100
/* How many periods of FOLLOW_MS pass between two checks that the worker is alive. */
#define PERIODS_PER_CHECK 10

typedef struct
{
  HwRunQueue *queue; /* borrowed, outlives self, as do the next three */
  HwRunJob *job;
  const HwRunCommand *command; /* nullable */
  GVariant *selector;
  HwRunCursor cursor;
  /* A command with several attempts should write only the standard output of its final attempt to a
   * file or a pipe. In that case, `cursor` skips standard output, and this second cursor prints it
   * once no further attempt can follow. */
  HwRunCursor held;
  GError *print_error; /* owned, nullable */
  gboolean is_cancelled;
  gboolean is_explained;
} Follow;

/* Waits up to FOLLOW_MS for the job to finish, and cancels it first if a signal has arrived.
 * Returns: 1 if headwayd has stored that the job is finished, 0 if not yet, or -1 on error. */
static int
await_end (Follow *self, GError **error)
{
  g_autoptr (GError) cause = NULL;
  g_autoptr (GVariant) jobs = NULL;

  if (hw_run_get_signal () != 0 && !self->is_cancelled)
    {
      hw_run_forward_signal (self->queue, self->job->record, self->selector, &cause);
      self->is_cancelled = TRUE;
    }
  if (cause == NULL)
    jobs = headway_client_wait_for_jobs (self->queue->client, self->queue->name, self->selector,
                                         FOLLOW_MS, NULL, &cause);
  if (jobs != NULL || g_error_matches (cause, G_IO_ERROR, G_IO_ERROR_TIMED_OUT))
    return jobs != NULL;
  g_propagate_error (error, g_steal_pointer (&cause));
  return -1;
}

/* Whether to wait in a call to headwayd during this @period, instead of sleeping.
 *
 * Each call wakes headwayd and the message bus, whereas the mark shows the end of a job without a
 * call. So most periods only sleep. In the first second, every period makes the call, because only
 * the call returns as soon as a short job ends. After that, there is still one call a second,
 * because the mark does not change if the job is cancelled before it starts. */
static gboolean
needs_call (const Follow *self, guint period)
{
  return period <= PERIODS_PER_CHECK || period % PERIODS_PER_CHECK == 0 ||
         hw_run_get_signal () != 0 || self->job->row.mark.state > HW_RUN_STARTED;
}

/* Whether the running attempt is the last one, so that no later attempt can replace its output. */
static gboolean
is_last_attempt (const Follow *self)
{
  const HwRunMark *mark = &self->job->row.mark;

  return mark->state == HW_RUN_STARTED &&
         hw_run_mark_count_failures (mark) + 1 >= self->command->attempts;
}

static void
print (Follow *self, gboolean is_finished)
{
  const HwRunMark *mark = &self->job->row.mark;

  /* A failed job that the user has retried keeps the output of its failure until it starts again.
   * Do not print that old output. */
  if (self->print_error != NULL || !hw_run_job_reload (self->job, NULL) ||
      (!is_finished && mark->state == HW_RUN_DEAD_LETTER))
    return;
  /* Only `headway output --follow` says where the output of a new start begins. */
  if (self->command == NULL && self->cursor.offset > 0 && self->cursor.n_starts != mark->n_starts)
    hw_cli_say (_ ("job %s has been started again"), HW_CLI_NUMBER (self->job->row.id));
  if (hw_run_output_copy (self->job, &self->cursor, &self->print_error) &&
      self->cursor.skipped != 0 && (is_finished || is_last_attempt (self)))
    hw_run_output_copy (self->job, &self->held, &self->print_error);
  if (self->command != NULL && g_error_matches (self->print_error, G_FILE_ERROR, G_FILE_ERROR_PIPE))
    hw_run_set_signal (SIGPIPE);
}

/* Tells a user at a terminal, once, that the job has not started yet. Says nothing if the user has
 * already been told that the queue is paused or the disk is full. */
static void
explain (Follow *self)
{
  HwRunQueue *queue = self->queue;

  if (self->is_explained || self->job->row.mark.n_starts > 0 || queue->has_obstacle ||
      !isatty (STDERR_FILENO))
    return;
  self->is_explained = TRUE;
  hw_cli_say (_ ("job %s has not started yet; see \"headway jobs %s\""),
              HW_CLI_NUMBER (self->job->row.id), queue->name);
}

/* Whether a signal has interrupted the printing although the command has exited. This needs an
 * error, because the command's own exit status would hide that output is missing. SIGINT needs
 * none, because this process then dies of that signal, and after SIGPIPE nobody reads the rest. */
static gboolean
is_cut_short (const HwRunJob *job, const GError *print_error)
{
  return print_error != NULL &&
         (hw_run_get_signal () == SIGTERM || hw_run_get_signal () == SIGHUP) &&
         job->row.mark.state >= HW_RUN_SUCCEEDED && job->row.mark.cause == HW_RUN_EXITED;
}

gboolean
hw_run_follow (HwRunQueue *queue, HwRunJob *job, const HwRunCommand *command, GError **error)
{
  g_autoptr (GVariant) selector = g_variant_ref_sink (
    g_variant_new_parsed ("{'ids': <[%t]>, 'group': <%s>}", job->row.id, HW_RUN_GROUP));
  gboolean holds_back = command != NULL && command->attempts > 1 && !isatty (STDOUT_FILENO);
  Follow self = { .queue = queue,
                  .job = job,
                  .command = command,
                  .selector = selector,
                  .cursor = { .skipped = holds_back ? STDOUT_FILENO : 0 },
                  .held = { .skipped = STDERR_FILENO } };
  g_autoptr (GError) cause = NULL;
  g_autoptr (GError) print_error = NULL;
  int outcome = 0;

  /* If printing fails, `headway output` stops, but `headway run --wait` still waits for its job,
   * which it has to cancel after a closed pipe. */
  for (guint i = 1; outcome == 0 && cause == NULL && hw_run_get_signal () != SIGHUP &&
                    (self.print_error == NULL || command != NULL);
       i++)
    {
      if (needs_call (&self, i))
        outcome = await_end (&self, &cause);
      else
        g_poll (NULL, 0, FOLLOW_MS);
      print (&self, outcome > 0);
      if (outcome == 0 && i % PERIODS_PER_CHECK == 0 && hw_run_supervise_worker (queue, &cause))
        explain (&self);
    }
  print_error = g_steal_pointer (&self.print_error);
  hw_run_job_reload (job, NULL);
  if (cause != NULL)
    g_propagate_prefixed_error (error, g_steal_pointer (&cause), _ ("job %s may go on: "),
                                HW_CLI_NUMBER (job->row.id));
  else if (is_cut_short (job, print_error))
    g_propagate_prefixed_error (error, g_steal_pointer (&print_error),
                                _ ("the output of job %s was not printed to its end: "),
                                HW_CLI_NUMBER (job->row.id));
  else if (hw_run_get_signal () != 0)
    return TRUE;
  else if (print_error != NULL)
    g_propagate_error (error, g_steal_pointer (&print_error));
  else
    return hw_run_output_check (job, TRUE, error);
  return FALSE;
}

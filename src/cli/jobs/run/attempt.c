/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/attempt.h"

#include "cli/cli.h"
#include "cli/jobs/run/output.h"
#include "cli/jobs/run/times.h"

void
hw_run_job_begin (HwRunJob *job)
{
  HwRunMark *mark = &job->row.mark;

  if (mark->n_starts > 0)
    {
      hw_run_output_remove (job);
      hw_run_times_save (job, (HwRunTimes){ 0 });
    }
  /* Wrap around to 1, because 0 means that the job has never started. */
  mark->n_starts = mark->n_starts % G_MAXUINT16 + 1;
  /* Clear the flag HW_RUN_HAS_OUTPUT, which describes the previous start. */
  mark->n_failures = (guint16) hw_run_mark_count_failures (mark);
  mark->state = HW_RUN_STARTED;
}

void
hw_run_job_conclude (HwRunJob *job, HwRunCause cause, int code, guint attempts)
{
  HwRunMark *mark = &job->row.mark;
  gboolean has_failed = cause != HW_RUN_EXITED || code != 0;
  g_autoptr (GError) error = NULL;

  mark->cause = (guint8) cause;
  mark->code = (guint16) code;
  mark->state = has_failed ? HW_RUN_FAILED : HW_RUN_SUCCEEDED;
  /* A command that has filled the disk gets no further attempt, which would fill it again. The
   * modulo removes the flag HW_RUN_HAS_OUTPUT from the count of failures. */
  if (has_failed && cause != HW_RUN_CANCELLED && cause != HW_RUN_NO_ROOM &&
      ++mark->n_failures % HW_RUN_HAS_OUTPUT < attempts)
    {
      mark->state = HW_RUN_QUEUED;
      /* Clear the flag, because the worker reads `n_failures` of a queued job as a plain count. */
      mark->n_failures = (guint16) hw_run_mark_count_failures (mark);
    }
  if (!hw_run_job_save_mark (job, &error))
    hw_cli_say ("%s", error->message);
}

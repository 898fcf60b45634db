/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Updates the mark of a job (see record.h) at the beginning and at the end of an attempt. */
#pragma once

#include "cli/jobs/run/record.h"

G_BEGIN_DECLS

/* Counts a start in the mark of @job, and removes the output and the times of the previous start.
 * This does not save the mark. The caller must save it before it runs the command, or else call
 * hw_run_job_conclude(). */
void hw_run_job_begin (HwRunJob *job);
/* Records the end of an attempt in the mark, and saves the mark. HwRunCause says what @code means.
 * After a failure, the state is HW_RUN_QUEUED again if the job has some of its @attempts left,
 * unless the command was cancelled or its output has filled the disk. */
void hw_run_job_conclude (HwRunJob *job, HwRunCause cause, int code, guint attempts);

G_END_DECLS

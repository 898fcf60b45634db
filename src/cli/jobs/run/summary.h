/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Prints the summary at the end of a batch. */
#pragma once

#include "cli/jobs/run/submission.h"

G_BEGIN_DECLS

/* Whether @job has failed by itself, rather than been cancelled. */
gboolean hw_run_job_has_failed (const HwRunJob *job);
/* Prints the counts, the first failures, and the commands that run the remaining items.
 * @has_unread_input: the input may have further items that were never queued. Returns: whether
 * every job has succeeded. */
gboolean hw_run_summarize (HwRunSubmission *submission, gboolean has_unread_input);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What a batch says at its end. */
#pragma once

#include "cli/jobs/run/submission.h"

G_BEGIN_DECLS

/* Whether @job has failed by itself, rather than been cancelled. */
gboolean hw_run_job_has_failed (const HwRunJob *job);
/* Names the failures, and the commands that run what is left. @has_unread_input: items may be
 * missing that were never queued. Returns: whether every job has succeeded. */
gboolean hw_run_summarize (HwRunSubmission *submission, gboolean has_unread_input);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The caller's side of `headway run --each`, which queues one job for each item of standard
 * input. */
#pragma once

#include "cli/jobs/run/submission.h"

G_BEGIN_DECLS

/* Queues a job for each item of standard input. Unless @detaches, it prints their output and a
 * summary. Returns the exit status. */
int hw_run_batch (HwRunSubmission *submission, gboolean uses_nul, gboolean detaches);
/* Like hw_run_batch(), for the items of an earlier batch that have not succeeded. */
int hw_run_batch_continue (HwRunSubmission *submission);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Gets the jobs of a queue of commands going again. */
#pragma once

#include "cli/run/queue.h"

G_BEGIN_DECLS

/* Starts a worker if jobs are waiting for one. */
gboolean hw_run_resume_queue (HwRunQueue *queue, GError **error);
/* The same for all queues. Returns the exit status. */
int hw_run_resume_all (HwCli *cli);

/* Handles the files in the directory of @queue with which callers leave work to others: a batch
 * whose input was cut off, and if @is_worker, a question about a folder. Returns: whether it has
 * queued a job. */
gboolean hw_run_read_notes (HwRunQueue *queue, gboolean is_worker);

/* These do nothing unless @bus is a queue of commands. */

/* Goes before a retry of the jobs of @selector, (transfer floating). It lets dead letters start
 * again, even if their worker has not seen headwayd confirm the failure, and ends the pauses that
 * only the worker knows. @correction: (out) (optional): what to add to the count of headwayd; NULL
 * if only failed jobs are retried. */
gboolean hw_run_prepare_retry (
  HwCli *cli, const char *bus, GVariant *selector, gint64 *correction, GError **error);
/* Goes after anything that can make a job runnable. */
gboolean hw_run_resume (HwCli *cli, const char *bus, GError **error);

G_END_DECLS

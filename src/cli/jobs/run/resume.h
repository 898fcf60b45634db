/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Restarts the work on a queue of commands, after a reboot or when the user retries jobs. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* Starts a worker if jobs are waiting for one. */
gboolean hw_run_resume_queue (HwRunQueue *queue, GError **error);
/* Calls hw_run_resume_queue() for every open queue, or with @only_delayed for those in which a
 * command with --at or --in has yet to start. Returns the exit status. */
int hw_run_resume_all (HwCli *cli, gboolean only_delayed);

/* Handles the notes in the directory of @queue. A note is a file that another process has left
 * there: reading.RECORD (see submission.h), or probe.RECORD (see place.h), which is answered only
 * if @is_worker. Returns: whether a job was queued for input that was cut off. */
gboolean hw_run_handle_notes (HwRunQueue *queue, gboolean is_worker);

/* The following functions do nothing unless @bus is a queue of commands. */

/* Call this before retrying the jobs of @selector, (transfer floating). It lets failed jobs start
 * again, even if their worker has not seen headwayd confirm the failure, and ends the delays that
 * only the worker knows of. @correction: (out) (optional): what to add to the number of retried
 * jobs that headwayd reports. Pass NULL if only failed jobs are retried. */
gboolean hw_run_prepare_retry (
  HwCli *cli, const char *bus, GVariant *selector, gint64 *correction, GError **error);
/* Starts a worker if one is needed. Call this after anything that can make a job runnable. */
gboolean hw_run_resume (HwCli *cli, const char *bus, GError **error);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A queue has a worker while its file `worker.lock` is locked. Whoever gets the lock starts one,
 * and hands it the lock as its standard input.
 *
 * A publisher looks at the lock after it has published, and a worker that wants to exit looks at
 * the queue after it has unlocked. So one of them always sees the other. A worker that has been
 * told to stop makes the file one byte long, and a publisher waits for its end. */
#pragma once

#include "cli/run/queue.h"

G_BEGIN_DECLS

/* Starts a worker unless the queue has one. */
gboolean hw_run_launch_worker (HwRunQueue *queue, GError **error);
/* Whether this process belongs to a job of the queue @name, whose place it would wait for. */
gboolean hw_run_is_job_of (const char *name);
/* For a caller that is waiting for unfinished jobs: replaces a worker that has died, and fails if
 * its successors keep dying. Says so when the queue has been paused. */
gboolean hw_run_supervise_worker (HwRunQueue *queue, GError **error);

G_END_DECLS

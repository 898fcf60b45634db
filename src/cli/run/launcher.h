/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A queue has a worker while its file `worker.lock` is locked. Whoever gets the lock starts one,
 * and hands it the lock as its standard input.
 *
 * A publisher looks at the lock after it has published, and a worker that wants to exit looks at
 * the queue after it has unlocked. So one of them always sees the other. A worker that has been
 * told to stop makes the file one byte long, and a publisher waits for its end.
 *
 * The time of the file tells how far a worker has got with its start. Version 0.4 leaves the
 * current time there, which is how one of its workers is recognized. */
#pragma once

#include "cli/run/queue.h"

G_BEGIN_DECLS

/* Starts a worker unless the queue has one, and then waits until it runs. */
gboolean hw_run_launch_worker (HwRunQueue *queue, GError **error);
/* Whether the queue has a worker of version 0.4. */
gboolean hw_run_has_old_worker (HwRunQueue *queue);
/* Whether workers are units of a service manager. */
gboolean hw_run_has_manager (void);
/* Warns if the worker will be stopped when a remote or text login ends. */
void hw_run_warn_of_logout (HwRunQueue *queue);
/* Returns: (transfer full) (nullable): this program with `run`, @option and the queue. */
char **hw_run_dup_own_command (HwRunQueue *queue, const char *option, GError **error);

/* For the worker: takes the lock on its standard input, or makes a new one after the directory of
 * the queue was deleted. */
gboolean hw_run_lock_take (HwRunQueue *queue);
void hw_run_lock_repair (HwRunQueue *queue);
/* A unit that systemd has restarted does not get the lock again. Returns: FALSE if another worker
 * has taken its place. */
gboolean hw_run_lock_reopen (HwRunQueue *queue);

/* Whether this process belongs to a job of the queue @name, whose place it would wait for. */
gboolean hw_run_is_job_of (const char *name);
/* For a caller that is waiting for unfinished jobs: replaces a worker that has died, and fails if
 * its successors keep dying. Says so when the queue is paused or the disk is short. */
gboolean hw_run_supervise_worker (HwRunQueue *queue, GError **error);

G_END_DECLS

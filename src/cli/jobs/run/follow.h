/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Prints the output of one job while it runs, for `headway run --wait` and `headway output
 * --follow`. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* Prints the output of @job until the job is finished, and updates @job. Restarts the worker if it
 * dies meanwhile. A failure of the job is not an error of this function.
 *
 * @command: (nullable): the command of the job, if this process has queued it and has called
 * hw_run_catch_signals(). SIGINT, SIGTERM and a closed output pipe then cancel the job, and the
 * function waits for it to end. After SIGHUP, the function returns and leaves the job running.
 * hw_run_get_signal() tells the caller which of these has happened. */
gboolean hw_run_follow (HwRunQueue *queue,
                        HwRunJob *job,
                        const HwRunCommand *command,
                        GError **error);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Prints the output of one job while it runs, for `headway run --wait` and `headway output
 * --follow`. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* Prints the output of @job until the job is finished, and updates @job. Restarts the worker if it
 * dies meanwhile.
 *
 * @command: (nullable): the command of the job, if this process has queued it. The job is then
 * cancelled by any signal except SIGHUP, and by a closed output pipe, which is recorded as
 * SIGPIPE. */
gboolean hw_run_follow (HwRunQueue *queue,
                        HwRunJob *job,
                        const HwRunCommand *command,
                        GError **error);

G_END_DECLS

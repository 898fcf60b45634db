/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Prints the output of one job while it runs. */
#pragma once

#include "cli/run/queue.h"

G_BEGIN_DECLS

/* Returns when the job is finished, and updates @job. It keeps a worker running.
 *
 * @command: (nullable): that of the job if the caller has queued it. A signal other than SIGHUP, or
 * a reader that has left, then cancels the job. The latter sets the signal SIGPIPE. */
gboolean hw_run_follow (HwRunQueue *queue,
                        HwRunJob *job,
                        const HwRunCommand *command,
                        GError **error);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The worker of `headway run`: the background process that takes the jobs of one queue from
 * headwayd, runs their commands, and reports the outcomes. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* Runs the commands of @queue until none is unfinished. Standard input must be the lock of
 * launcher.h. Returns the exit status. */
int hw_run_work (HwRunQueue *queue);

G_END_DECLS

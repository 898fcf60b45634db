/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tells the worker of a queue at which address it can reach headwayd.
 *
 * A worker can outlive the session that started it, and the next session may reach headwayd at
 * another address. So each caller writes its address to the file `worker.address` before it checks
 * the lock (see launcher.h). A worker that has lost its message bus connects to that address. If
 * the worker gives up, it releases the lock and then runs `headway run --resume` with that address,
 * so that no job is left without a worker. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* For a caller: writes the address of this process to `worker.address`. */
void hw_run_address_announce (HwRunQueue *queue);

/* For the worker: makes its client reconnect when the message bus ends. */
void hw_run_address_follow (HwRunQueue *queue);
/* For the worker: whether its address no longer works. On D-Bus, this tries to reconnect, and is
 * TRUE if no message bus can be reached. Over HTTP, it is TRUE if a caller has announced a
 * different address. */
gboolean hw_run_address_probe_stale (HwRunQueue *queue);
/* Runs @command with the address of the latest caller, and waits for it. */
void hw_run_address_hand_over (HwRunQueue *queue, char **command);

G_END_DECLS

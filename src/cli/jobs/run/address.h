/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A worker can outlive the session that has started it, and the next session may reach headwayd at
 * another address. So each caller leaves its address in the file `worker.address` before it checks
 * the lock (see launcher.h). A worker that has lost its message bus connects to that address. If it
 * gives up, it resumes the queue there after it has unlocked, so no job is left behind. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* For a caller. */
void hw_run_address_announce (HwRunQueue *queue);

/* For the worker: makes its client reconnect when the message bus ends. */
void hw_run_address_follow (HwRunQueue *queue);
/* Whether no message bus can be reached, or else, over HTTP, a caller has left another address. */
gboolean hw_run_address_is_stale (HwRunQueue *queue);
/* Runs @command with the address of the latest caller, and waits for it. */
void hw_run_address_hand_over (HwRunQueue *queue, char **command);

G_END_DECLS

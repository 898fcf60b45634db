/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A FIFO in the folder of a queue, by which a command tells the worker to look for cancelled jobs.
 * Otherwise the worker learns of them only when it next extends their leases. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* Tells the worker of @queue to look for cancelled jobs. Does nothing if there is no worker. */
void hw_run_bell_ring (HwRunQueue *queue);

/* Returns: a descriptor that becomes readable when the bell rings, or -1. */
int hw_run_bell_open (HwRunQueue *queue);
void hw_run_bell_silence (int fd);

G_END_DECLS

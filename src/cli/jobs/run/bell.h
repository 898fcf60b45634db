/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The bell is a FIFO in the directory of a queue. A process that has cancelled jobs writes to it,
 * so that the worker ends their commands at once. Otherwise the worker would learn of the
 * cancellation only when it next extends the leases. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* Tells the worker of @queue to look for cancelled jobs. Does nothing if there is no worker. */
void hw_run_bell_ring (HwRunQueue *queue);

/* Returns: a descriptor that becomes readable when the bell rings, or -1. */
int hw_run_bell_open (HwRunQueue *queue);
/* Drains @fd, so that it is not readable until the bell rings again. */
void hw_run_bell_silence (int fd);

G_END_DECLS

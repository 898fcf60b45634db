/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Gets the jobs of a queue of commands going again. */
#pragma once

#include "cli/run/queue.h"

G_BEGIN_DECLS

/* Starts a worker if jobs are waiting for one. */
gboolean hw_run_resume_queue (HwRunQueue *queue, GError **error);
/* The same for all queues. Returns the exit status. */
int hw_run_resume_all (HwCli *cli);

/* These go before and after a retry, and do nothing unless @bus is a queue of commands. */

/* Lets the dead letters among the jobs of @selector, (transfer floating), start again, even if
 * their worker has not seen headwayd confirm the failure. */
gboolean hw_run_prepare_retry (HwCli *cli, const char *bus, GVariant *selector, GError **error);
gboolean hw_run_resume (HwCli *cli, const char *bus, GError **error);

G_END_DECLS

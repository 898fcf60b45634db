/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* Removes the records, of all queues, whose jobs finished more than seven days ago, and their dead
 * letters. It does so in a thread, at most once an hour. What fails is left for the next time. All
 * zeros, with the first two members set, is the beginning. */
typedef struct
{
  HwCli *cli;         /* borrowed, outlives self, as does the next */
  GCancellable *stop; /* ends the work early */
  GThread *thread;    /* owned, nullable */
  int is_busy;        /* atomic */
} HwRunExpiry;

/* Starts the work if it is due. */
void hw_run_expiry_poll (HwRunExpiry *self);
/* Waits for its end. */
void hw_run_expiry_finish (HwRunExpiry *self);

G_END_DECLS

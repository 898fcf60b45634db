/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Deletes the files of old commands in the background. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* Removes the records, of all queues, whose jobs finished more than seven days ago, and their dead
 * letters. A pass runs in a thread, at most once an hour, and leaves what it cannot remove to the
 * next pass. To initialize the struct, zero it and set `cli` and `stop`. */
typedef struct
{
  HwCli *cli;         /* borrowed, outlives self, as does the next */
  GCancellable *stop; /* ends the work early */
  GThread *thread;    /* owned, nullable */
  int is_busy;        /* atomic */
} HwRunExpiry;

/* Starts a pass if one is due. */
void hw_run_expiry_poll (HwRunExpiry *self);
/* Waits until the current pass, if any, has ended. */
void hw_run_expiry_finish (HwRunExpiry *self);

G_END_DECLS

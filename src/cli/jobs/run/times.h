/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Stores when the latest attempt of each command started, and for how long it ran. The record of a
 * successful batch is removed at once, so these times are kept in the directory of the queue: the
 * file `times.N` has an HwRunTimes for each of the 4096 ids from N on. Nothing is synced, and a
 * failure to write only leaves the times unknown. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

#define HW_RUN_TIMES_PREFIX "times."

/* The times of one attempt. A member is 0 while it is not known. */
typedef struct
{
  gint64 started_us; /* since 1970 */
  gint64 duration_us;
} HwRunTimes;

void hw_run_times_save (const HwRunJob *job, HwRunTimes times);
HwRunTimes hw_run_times_load (const HwRunQueue *queue, guint64 id);

G_END_DECLS

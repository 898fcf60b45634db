/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* One start of a command, from the mark before it to the outcome after it. */
#pragma once

#include "cli/run/series.h"

#include <headway.h>

G_BEGIN_DECLS

/* It frees itself after its callback. */
typedef struct _HwRunTask HwRunTask;

/* The outcome is in the mark of @job, (transfer full). @deliveries: each HeadwayJob that has
 * brought this job, to be settled. */
typedef void (*HwRunTaskFunc) (HwRunSeries *series,
                               HwRunJob *job,
                               GPtrArray *deliveries,
                               gpointer user_data);

/* @job: (transfer full). Returns: (transfer none) (nullable): NULL if the command could not start;
 * @func has then been called. */
HwRunTask *hw_run_task_start (HwRunRoster *roster,
                              HwRunSeries *series,
                              HwRunJob *job,
                              HeadwayJob *delivery,
                              HwRunTaskFunc func,
                              gpointer user_data);
/* headwayd has delivered the job again. */
void hw_run_task_add_delivery (HwRunTask *self, HeadwayJob *delivery);
/* Whether no delivery is left that would tell of a cancellation. */
gboolean hw_run_task_has_lost_lease (HwRunTask *self);
void hw_run_task_cancel (HwRunTask *self);
/* Sends SIGTERM, and SIGKILL later or on the second call. */
void hw_run_task_interrupt (HwRunTask *self);

G_END_DECLS

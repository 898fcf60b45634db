/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A task is one start of a command: it records the start in the job's mark, runs the process,
 * stores the output, and records the outcome. */
#pragma once

#include "cli/jobs/run/series.h"

#include <headway.h>

G_BEGIN_DECLS

/* A task frees itself after it has called its HwRunTaskFunc. */
typedef struct _HwRunTask HwRunTask;

/* Called when a task has ended. The outcome is in the mark of @job, (transfer full). @deliveries: a
 * HeadwayJob for each time that headwayd has delivered the job; the callee must settle them. */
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
/* Adds a further delivery of the running job, to be settled when the command ends. */
void hw_run_task_add_delivery (HwRunTask *self, HeadwayJob *delivery);
/* Whether the latest delivery has lost its lease, so that headwayd cannot report a cancellation
 * through it. */
gboolean hw_run_task_has_lost_lease (HwRunTask *self);
/* Ends the command, beginning with SIGINT after a Ctrl-C of its caller, and else with SIGTERM. */
void hw_run_task_cancel (HwRunTask *self);
/* Ends the command because the worker is stopping. Sends SIGTERM and later SIGKILL, or SIGKILL at
 * once if the command is already being ended. */
void hw_run_task_interrupt (HwRunTask *self);

G_END_DECLS

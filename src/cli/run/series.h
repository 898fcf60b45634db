/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What the worker knows of the jobs of one record, and whether the next of them may start.
 *
 * A job that may not is postponed, so it takes no slot. headwayd brings it back at its time, and
 * otherwise the worker does, with a retry. A further delivery is therefore never a reason to start
 * a job: each one is judged anew. */
#pragma once

#include "cli/run/queue.h"

G_BEGIN_DECLS

typedef struct
{
  char *record; /* owned */
  HwRunCommand command;
  guint n_running;
  guint n_followed; /* the first ids of `command.after`, whose jobs have succeeded */
  GTree *parked;    /* owned: the ids (owned) of the jobs that the worker has to bring back */
  guint8 slots[HW_RUN_PARALLEL_MAX + 1]; /* whether one of its jobs has that number */
  gboolean is_recent;
} HwRunSeries;

/* All series of a worker. */
typedef struct
{
  HwRunQueue *queue;                      /* borrowed, outlives self */
  HeadwayWorker *worker;                  /* borrowed, nullable: the current one */
  GHashTable *series;                     /* owned: record → HwRunSeries (owned) */
  guint16 slots[HW_RUN_PARALLEL_MAX + 1]; /* how many running jobs have that number */
} HwRunRoster;

void hw_run_roster_init (HwRunRoster *self, HwRunQueue *queue);
void hw_run_roster_clear (HwRunRoster *self);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwRunRoster, hw_run_roster_clear)

/* Returns: (transfer none) (nullable): it lasts while it has a running job, or else until the next
 * tick. */
HwRunSeries *hw_run_roster_get (HwRunRoster *self, const char *record, GError **error);

typedef enum
{
  HW_RUN_VERDICT_START,
  HW_RUN_VERDICT_SETTLED, /* the delivery has been postponed or cancelled */
  HW_RUN_VERDICT_FAILED,  /* the mark says why */
} HwRunVerdict;

HwRunVerdict hw_run_roster_judge (HwRunRoster *self,
                                  HwRunSeries *series,
                                  HwRunJob *job,
                                  HeadwayJob *delivery);

/* Returns: the slot of a job that starts, from 1. */
guint hw_run_roster_occupy (HwRunRoster *self, HwRunSeries *series);
void hw_run_roster_vacate (HwRunRoster *self, HwRunSeries *series, guint slot);
/* @job has a new outcome, which has not been reported yet. */
void hw_run_roster_note_outcome (HwRunRoster *self, HwRunSeries *series, const HwRunJob *job);

/* Brings back the jobs that may start now that the job @ended_id has an outcome. */
void hw_run_roster_wake (HwRunRoster *self, guint64 ended_id);
/* Brings back those that an earlier worker has postponed. */
void hw_run_roster_wake_inherited (HwRunRoster *self);
/* About once a second: notices cancelled jobs, and forgets idle series. */
void hw_run_roster_tick (HwRunRoster *self);

G_END_DECLS

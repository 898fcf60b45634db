/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Decides whether a job that headwayd has delivered may start.
 *
 * A job that may not start yet is postponed in headwayd, so that it occupies no slot. headwayd
 * delivers a single command with --at again when it is due. Any other such job is "parked": the
 * worker postpones it for a day, remembers its id, and wakes it with a retry as soon as it may
 * start. Parked jobs wait for --after, for the --at or the --parallel limit of their batch, or with
 * --halt for a job of their batch that is being retried.
 *
 * A postponed job can also come back too early, so the conditions are checked at every delivery. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* A series is what the worker keeps in memory about the jobs of one record, that is, of one batch
 * or one single command. The roster owns it, and frees it when it is idle. */
typedef struct
{
  char *record; /* owned */
  HwRunCommand command;
  /* How many jobs may run at once, or 0 for no limit. This is `command.cap`, except that a batch
   * without a limit borrows that of the queue for a while; see update_cap(). */
  guint cap;
  guint n_running;
  guint n_followed; /* how many jobs at the start of `command.after` have succeeded */
  GTree *parked;    /* owned: the ids (owned) of the parked jobs */
  GTree *retried;   /* owned: with --halt, the ids (owned) of the jobs that are being retried */
  guint8 slots[HW_RUN_PARALLEL_MAX + 1]; /* by slot: whether a job of this series occupies it */
  gboolean is_recent;                    /* the series was used since the last tick */
} HwRunSeries;

/* The roster is a worker's table of all its series, and of the slots in use. A slot is the number
 * of a running job, which a batch sees as {%}. The worker owns one roster for as long as it
 * runs. */
typedef struct
{
  HwRunQueue *queue;                      /* borrowed, outlives self */
  HeadwayWorker *worker;                  /* borrowed, nullable: the current one */
  GHashTable *series;                     /* owned: record → HwRunSeries (owned) */
  guint16 slots[HW_RUN_PARALLEL_MAX + 1]; /* by slot: how many running jobs occupy it */
} HwRunRoster;

void hw_run_roster_init (HwRunRoster *self, HwRunQueue *queue);
void hw_run_roster_clear (HwRunRoster *self);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwRunRoster, hw_run_roster_clear)

/* Returns: (transfer none) (nullable): the series of @record, which is loaded if necessary. It is
 * valid while it has a running job, and otherwise until the next hw_run_roster_tick(). */
HwRunSeries *hw_run_roster_get (HwRunRoster *self, const char *record, GError **error);

typedef enum
{
  HW_RUN_VERDICT_START,
  HW_RUN_VERDICT_SETTLED, /* the delivery has been postponed or cancelled */
  HW_RUN_VERDICT_FAILED,  /* the job cannot run; the cause is in its mark */
} HwRunVerdict;

/* Whether the job @id of @queue has succeeded, so that an --after with that id would not wait. */
gboolean hw_run_has_succeeded (HwRunQueue *queue, guint64 id);

/* Decides whether @job may start now. If not, the job is postponed, cancelled or marked failed. */
HwRunVerdict hw_run_roster_judge (HwRunRoster *self,
                                  HwRunSeries *series,
                                  HwRunJob *job,
                                  HeadwayJob *delivery);

/* Assigns a slot to a job of @series that is starting. Returns: the slot, counted from 1. */
guint hw_run_roster_occupy (HwRunRoster *self, HwRunSeries *series);
void hw_run_roster_vacate (HwRunRoster *self, HwRunSeries *series, guint slot);
/* For a batch with --halt: halts the batch if @job has failed for good, and holds back its other
 * jobs while @job is being retried. Call this before reporting the outcome, so that the waiting
 * jobs are cancelled before headwayd can deliver the next one. */
void hw_run_roster_note_outcome (HwRunRoster *self, HwRunSeries *series, const HwRunJob *job);

/* Wakes the parked jobs that may start now that the job @ended_id has an outcome. */
void hw_run_roster_wake (HwRunRoster *self, guint64 ended_id);
/* Wakes all postponed jobs, because a new worker does not know which ones its predecessor
 * parked. */
void hw_run_roster_wake_inherited (HwRunRoster *self);
/* Forgets cancelled parked jobs, wakes those that may start, and frees idle series. Call this about
 * once a second. */
void hw_run_roster_tick (HwRunRoster *self);

G_END_DECLS

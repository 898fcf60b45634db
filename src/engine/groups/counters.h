/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The job counters of a group, and its warnings. Every event that matches a group is in exactly one
 * of its counters. Trouble is announced in the journal, losses and dropped reports also in the
 * metrics, and losses also to the workers. A group writes to the journal at most once a minute, so
 * that no caller can flood it. */
#pragma once

#include "engine/groups/private.h"

typedef enum
{
  /* The states of an HwJob. */
  HW_JOB_WAITING,
  HW_JOB_IN_FLIGHT,
  HW_JOB_RETRYING,
  HW_JOB_FAILED,
  /* Counts as done, but a later attempt is still running and holds up an ordered queue. */
  HW_JOB_ACKED_LATE,

  HW_JOB_IN_BACKLOG,
  HW_JOB_UNSCANNED, /* was in a backlog before a restart, and the scan has yet to find it */
  HW_JOB_DONE,
  HW_JOB_CANCELLED,
  HW_JOB_LOST,
  HW_N_JOB_STATES
} HwJobState;

typedef enum
{
  HW_TROUBLE_UNKNOWN_LOSS,
  HW_TROUBLE_LOST_JOBS,
  HW_TROUBLE_DROPPED_REPORTS,
  HW_TROUBLE_QUOTA, /* this kind and those below have no metric */
  HW_TROUBLE_SHARED_QUEUES,
  HW_TROUBLE_PRIORITIES,
  HW_N_TROUBLES
} HwTroubleKind;

typedef struct _HwCounters
{
  guint64 n[HW_N_JOB_STATES];
  /* The discarded failed jobs. HW_JOB_DONE includes them, as the stored head does, but callers see
   * them among the cancelled jobs. */
  guint64 n_discarded;
  gboolean has_unknown_loss;    /* jobs may have been lost that no counter includes */
  guint64 n_unreported;         /* lost jobs that no worker has been told of */
  gboolean has_unreported_loss; /* no worker has been told of the latest unknown loss */
  guint64 n_dropped_reports;
  guint64 n_attempts; /* that have ended in this run, and their time */
  guint64 attempts_ms;
  guint64 n_unlogged[HW_N_TROUBLES];
  /* The first error of each kind that is not logged yet. */
  char *causes[HW_N_TROUBLES]; /* owned, nullable */
  gint64 next_log_us;
} HwCounters;

static inline void
hw_group_count_attempt (HwGroup *self, guint64 duration_ms)
{
  self->counters->n_attempts++;
  self->counters->attempts_ms += duration_ms;
}

static inline guint64
hw_group_count (const HwGroup *self, HwJobState state)
{
  return self->counters->n[state];
}

static inline guint64
hw_group_count_waiting (const HwGroup *self)
{
  return hw_group_count (self, HW_JOB_IN_BACKLOG) + hw_group_count (self, HW_JOB_UNSCANNED) +
         hw_group_count (self, HW_JOB_WAITING);
}

static inline guint64
hw_group_count_unfinished (const HwGroup *self)
{
  return hw_group_count_waiting (self) + hw_group_count (self, HW_JOB_IN_FLIGHT) +
         hw_group_count (self, HW_JOB_RETRYING);
}

void hw_group_add_count (HwGroup *self, HwJobState state, gint64 n);
void hw_group_count_discarded (HwGroup *self);
/* Notes a loss of unknown size. @is_restore: it comes from a restore, which the operator knows of,
 * so it need not be discarded. @cause: (nullable). */
void hw_group_add_unknown_loss (HwGroup *self, gboolean is_restore, const GError *cause);
/* Counts @n cases of @kind for the next warning. @cause: (nullable). */
void hw_group_add_trouble (HwGroup *self, HwTroubleKind kind, gint64 n, const GError *cause);
/* Writes the collected trouble to the journal, unless the group has done so within the last minute.
 * @is_last: the group is ending, so it writes in any case. */
void hw_group_log_trouble (HwGroup *self, gboolean is_last);
/* Moves the losses that no worker has heard of into @reply. */
void hw_group_report_losses (HwGroup *self, HwReply *reply);
void hw_counters_load (HwCounters *self, const guint64 *head);
void hw_counters_load_discarded (HwCounters *self, guint64 n);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Every event that matches a group is in exactly one of its counters, and every loss is announced
 * to the workers, the journal and the metrics. */
#pragma once

#include "engine/groups/private.h"

typedef enum
{
  /* The states of an HwJob. */
  HW_JOB_WAITING,
  HW_JOB_IN_FLIGHT,
  HW_JOB_RETRYING,
  HW_JOB_FAILED,
  HW_JOB_ACKED_LATE, /* also done, but a later attempt still holds up an ordered queue */

  HW_JOB_IN_BACKLOG,
  HW_JOB_UNSCANNED, /* was in a backlog in an earlier run, and the scan has yet to find it */
  HW_JOB_DONE,
  HW_JOB_CANCELLED,
  HW_JOB_LOST,
  HW_N_JOB_STATES
} HwJobState;

typedef struct _HwCounters
{
  guint64 n[HW_N_JOB_STATES];
  gboolean has_unknown_loss;
  guint64 n_unreported; /* losses that no worker has heard of */
  gboolean has_unreported_loss;
} HwCounters;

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
void hw_group_count_unknown_loss (HwGroup *self);
/* Moves the losses that no worker has heard of into @reply. */
void hw_group_report_losses (HwGroup *self, HwReply *reply);
void hw_counters_load (HwCounters *self, const guint64 *head);

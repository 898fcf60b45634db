/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/counters.h"

#include "engine/groups/changes.h"
#include "engine/groups/trouble.h"

static void
announce_loss (HwGroup *self, HwTroubleKind kind, HwMetric metric, gint64 n)
{
  hw_trouble_note (self->trouble, kind, (guint64) n, NULL);
  hw_metrics_add (self->groups->metrics, metric, n);
  hw_group_touch (self);
  if (self->n_takes > 0)
    hw_groups_wake (self->groups);
}

void
hw_group_add_count (HwGroup *self, HwJobState state, gint64 n)
{
  self->counters->n[state] += (guint64) n;
  if (state == HW_JOB_DONE)
    hw_metrics_add (self->groups->metrics, HW_METRIC_JOBS_DONE, n);
  if (state != HW_JOB_LOST || n == 0)
    return;
  self->counters->n_unreported += (guint64) n;
  announce_loss (self, HW_TROUBLE_LOST_JOBS, HW_METRIC_JOBS_LOST, n);
}

void
hw_group_count_unknown_loss (HwGroup *self)
{
  self->counters->has_unknown_loss = self->counters->has_unreported_loss = TRUE;
  announce_loss (self, HW_TROUBLE_UNKNOWN_LOSS, HW_METRIC_JOBS_LOST_UNKNOWN,
                 self->trouble->n[HW_TROUBLE_UNKNOWN_LOSS] == 0);
}

void
hw_group_report_losses (HwGroup *self, HwReply *reply)
{
  reply->lost = self->counters->n_unreported;
  reply->lost_unknown = self->counters->has_unreported_loss;
  if (reply->lost > 0 || reply->lost_unknown)
    hw_group_touch (self);
  self->counters->n_unreported = 0;
  self->counters->has_unreported_loss = FALSE;
}

void
hw_counters_load (HwCounters *self, const guint64 *head)
{
  self->n[HW_JOB_UNSCANNED] = head[HW_HEAD_IN_BACKLOGS];
  self->n[HW_JOB_DONE] = head[HW_HEAD_DONE];
  self->n[HW_JOB_CANCELLED] = head[HW_HEAD_CANCELLED];
  self->n[HW_JOB_LOST] = head[HW_HEAD_LOST];
  self->has_unknown_loss = head[HW_HEAD_UNKNOWN_LOSS] != 0;
  self->n_unreported = head[HW_HEAD_UNREPORTED];
  self->has_unreported_loss = head[HW_HEAD_UNREPORTED_LOSS] != 0;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/counters.h"

#include "engine/groups/changes.h"
#include "engine/groups/setbacks.h"

#define LOG_INTERVAL_US ((gint64) 60 * G_USEC_PER_SEC)

void
hw_group_add_trouble (HwGroup *self, HwTroubleKind kind, gint64 n, const GError *cause)
{
  static const HwMetric metrics[] = { HW_METRIC_JOBS_LOST_UNKNOWN, HW_METRIC_JOBS_LOST,
                                      HW_METRIC_REPORTS_DROPPED };
  HwCounters *counters = self->counters;

  if (kind == HW_TROUBLE_UNKNOWN_LOSS)
    {
      counters->has_unknown_loss = counters->has_unreported_loss = TRUE;
      n = counters->n_unlogged[kind] == 0;
    }
  counters->n_unreported += kind == HW_TROUBLE_LOST_JOBS ? (guint64) n : 0;
  counters->n_dropped_reports += kind == HW_TROUBLE_DROPPED_REPORTS ? (guint64) n : 0;
  counters->n_unlogged[kind] += (guint64) n;
  if (counters->causes[kind] == NULL && cause != NULL)
    counters->causes[kind] = g_strdup (cause->message);
  if (kind >= G_N_ELEMENTS (metrics) || self->groups->is_stopped)
    return;
  hw_metrics_add (self->groups->metrics, metrics[kind], n);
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
  if (state == HW_JOB_LOST && n > 0)
    {
      hw_group_add_trouble (self, HW_TROUBLE_LOST_JOBS, n, NULL);
      hw_group_add_loss (self, (guint64) n);
    }
}

void
hw_group_count_discarded (HwGroup *self)
{
  self->counters->n[HW_JOB_DONE]++;
  self->counters->n_discarded++;
}

void
hw_group_add_unknown_loss (HwGroup *self, gboolean is_restore, const GError *cause)
{
  hw_group_add_trouble (self, HW_TROUBLE_UNKNOWN_LOSS, 1, cause);
  if (!is_restore)
    hw_group_add_loss (self, 0);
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
  self->n_dropped_reports = head[HW_HEAD_DROPPED_REPORTS];
  self->has_unknown_loss = head[HW_HEAD_UNKNOWN_LOSS] != 0;
  self->n_unreported = head[HW_HEAD_UNREPORTED];
  self->has_unreported_loss = head[HW_HEAD_UNREPORTED_LOSS] != 0;
}

void
hw_counters_load_discarded (HwCounters *self, guint64 n)
{
  self->n_discarded = n;
}

/* Returns: (transfer full). */
static char *
describe (const HwGroup *self, HwTroubleKind kind, guint64 n, const char *cause)
{
  if (kind == HW_TROUBLE_UNKNOWN_LOSS && cause != NULL)
    return g_strdup_printf ("may have lost jobs: %s", cause);
  if (kind == HW_TROUBLE_UNKNOWN_LOSS)
    return g_strdup (self->groups->is_durable
                       ? "cannot tell whether it still has all its jobs: the state of headwayd may "
                         "have been restored from a backup, or have a gap"
                       : "may have lost jobs: the bus has lost events that the group had not "
                         "finished");
  if (kind == HW_TROUBLE_LOST_JOBS)
    return g_strdup_printf ("has lost %" G_GUINT64_FORMAT " job%s because %s; a durable bus with "
                            "when-full \"refuse\" keeps them",
                            n, n > 1 ? "s" : "",
                            self->groups->is_durable
                              ? "the events were removed first"
                              : "the bus is in memory, and was full or went through a reboot");
  if (kind == HW_TROUBLE_SHARED_QUEUES)
    return g_strdup ("has too many lanes for their limit or its quota, so further principals or "
                     "topics share lanes, in which they do not take turns and newest-only does not "
                     "apply");
  if (kind == HW_TROUBLE_PRIORITIES)
    return g_strdup_printf ("is short of quota, and has ignored the priority of %" G_GUINT64_FORMAT
                            " job%s",
                            n, n > 1 ? "s" : "");
  if (kind == HW_TROUBLE_QUOTA)
    return g_strdup_printf ("starts no further job until others are finished or discarded: %s",
                            cause);
  return g_strdup_printf ("has dropped %" G_GUINT64_FORMAT " report%s: %s", n, n > 1 ? "s" : "",
                          cause);
}

void
hw_group_log_trouble (HwGroup *self, gboolean is_last)
{
  HwCounters *counters = self->counters;
  gint64 now_us = hw_groups_get_time (self->groups).monotonic_us;
  gboolean is_due = is_last || now_us >= counters->next_log_us;

  for (HwTroubleKind kind = 0; kind < HW_N_TROUBLES && is_due; kind++)
    if (counters->n_unlogged[kind] > 0)
      {
        g_autofree char *cause = g_steal_pointer (&counters->causes[kind]);
        g_autofree char *text = describe (self, kind, counters->n_unlogged[kind], cause);

        g_warning ("group \"%s\" of bus \"%s\" %s", self->name, self->groups->log->name, text);
        counters->n_unlogged[kind] = 0;
        counters->next_log_us = now_us + LOG_INTERVAL_US;
      }
}

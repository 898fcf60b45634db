/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A transactional outbox. The report of an outcome is stored in the commit that has the outcome,
 * and published after that commit. It leaves only when the other bus has it, or when it is counted
 * as dropped. One batch is in progress at a time, so the reports keep their order. */
#pragma once

#include "engine/groups/changes.h"

typedef enum
{
  HW_REPORT_STARTED,
  HW_REPORT_PROGRESS,
  HW_REPORT_RETRYING,
  HW_REPORT_DONE, /* from here on, they are stored with the outcome */
  HW_REPORT_FAILED,
  HW_REPORT_CANCELLED,
} HwReportType;

typedef struct
{
  HwGroupRecord record;
  HwReportType type;
  guint64 flush; /* has its outcome */
  char *topic;   /* owned, as is the next */
  char *data;
} HwReport;

/* While more reports than this are waiting, a group starts no job. Those of cancelled jobs do not
 * count, so that cancelling many does not hold up the others. */
#define HW_REPORTS_MAX 1024
/* While more of those are waiting, it cancels no job that a request has not named by its id. */
#define HW_CANCEL_REPORTS_MAX (4 * HW_REPORTS_MAX)

typedef struct _HwReports
{
  GTree *waiting;     /* owned: number → HwReport (owned) */
  guint n_cancelled;  /* of these are of that type */
  guint n_publishing; /* the first reports */
  guint batch_max;
  gint64 paused_until_us;
  gint64 refused_us; /* monotonic: all attempts since have met a temporary refusal; or 0 */
} HwReports;

static inline gboolean
hw_group_reports (const HwGroup *self)
{
  return *self->options.report_to != '\0';
}

static inline guint
hw_group_count_reports (const HwGroup *self)
{
  return (guint) g_tree_nnodes (self->reports->waiting);
}

/* Does nothing unless the group reports. @detail: (nullable): the result or the progress as JSON,
 * or the reason, as @type requires. */
void hw_group_report (HwGroup *self, const HwJobFacts *job, HwReportType type, const char *detail);
gboolean hw_group_load_report (HwGroup *self, guint64 number, const char *text);
/* Frees the last report, without counting it. FALSE if there is none. */
gboolean hw_group_remove_report (HwGroup *self);

void hw_group_send_reports (HwGroup *self);
/* Whether the other bus has refused them for too long to make a caller wait any further. */
gboolean hw_group_has_stuck_reports (const HwGroup *self);
/* Sends the reports of a deleted group, or drops them. Returns: whether none is left. */
gboolean hw_group_drain_reports (HwGroup *self, gboolean may_wait);

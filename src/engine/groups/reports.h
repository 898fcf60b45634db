/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Publishes reports about jobs on the bus that `report-to` names, as a transactional outbox. The
 * report of an outcome is stored in the commit that has the outcome, and published after that
 * commit. It is removed only when the other bus has it, or when it is counted as dropped. One batch
 * is in progress at a time, so the reports keep their order. A crash can repeat a report but not
 * lose one, although the two buses have no common transaction. */
#pragma once

#include "engine/groups/changes.h"

typedef enum
{
  HW_REPORT_STARTED,
  HW_REPORT_PROGRESS,
  HW_REPORT_RETRYING,
  HW_REPORT_DONE, /* this type and those below are stored with the outcome */
  HW_REPORT_FAILED,
  HW_REPORT_CANCELLED,
} HwReportType;

typedef struct
{
  HwGroupRecord record;
  HwReportType type;
  guint64 flush; /* the flush that must be committed before it is sent; 0 for none */
  char *topic;   /* owned, as is the next */
  char *data;
} HwReport;

/* While more reports than this are waiting, a group starts no job. The reports of cancelled jobs do
 * not count, so that cancelling many jobs does not hold up the remaining ones. */
#define HW_REPORTS_MAX 1024
/* While more reports of cancelled jobs than this are waiting, a group cancels no further job. A
 * request that names its jobs by id may go up to twice as many. */
#define HW_CANCEL_REPORTS_MAX (4 * HW_REPORTS_MAX)

typedef struct _HwReports
{
  GTree *waiting;     /* owned: number → HwReport (owned) */
  guint n_cancelled;  /* the waiting reports of cancelled jobs */
  guint n_publishing; /* this many of the first reports are in the batch in progress */
  guint batch_max;
  gint64 paused_until_us;
  gint64 refused_us; /* monotonic: since when every batch has been refused temporarily; or 0 */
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
/* Whether the other bus has been refusing the reports for so long that no caller should wait for
 * them any more. */
gboolean hw_group_has_stuck_reports (const HwGroup *self);
/* Sends the reports of a deleted group. It drops them instead if they are stuck, or unless
 * @may_wait is set. Returns: whether none is left. */
gboolean hw_group_drain_reports (HwGroup *self, gboolean may_wait);

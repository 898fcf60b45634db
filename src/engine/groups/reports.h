/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A transactional outbox. The report of an outcome is stored in the commit that has the outcome,
 * and leaves only when relay.h has published it or when it is counted as dropped. */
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

/* Indexed by HwReportType. */
extern const char *const hw_report_types[];

typedef struct
{
  HwGroupRecord record;
  HwReportType type;
  guint64 flush; /* has its outcome */
  char *topic;   /* owned, as is the next */
  char *data;
} HwReport;

/* While more reports than this are waiting, a group starts no job. */
#define HW_REPORTS_MAX 1024
/* Likewise, it cancels no job that a request has not named by its id. */
#define HW_CANCEL_REPORTS_MAX (4 * HW_REPORTS_MAX)

typedef struct _HwReports
{
  GTree *waiting; /* owned: number → HwReport (owned) */
  guint64 last_number;
  guint64 n_dropped;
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
void hw_reports_load (HwReports *self, const guint64 *head);
void hw_group_count_dropped_report (HwGroup *self, const GError *error);
/* @error: (nullable): why it is dropped. */
void hw_group_remove_first_report (HwGroup *self, const GError *error);

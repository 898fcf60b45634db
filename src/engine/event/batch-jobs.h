/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* The part of a batch that only consumer groups need. */
typedef struct
{
  /* The events are a group's reports about its jobs, for the bus that `report-to` names. Publishing
   * them frees more of the budget than it takes, so a queue accepts them up to the full budget
   * (HW_PRIORITY_LEASE). They are tried again if a guard is absent or late. */
  gboolean has_reports;
  /* The events already count as backlog on their way into the log, so that later publishes are not
   * promised the same room. The bus undoes hw_backlogs_reserve() when it answers the batch. */
  gboolean is_reserved;
} HwBatchJobs;

G_END_DECLS

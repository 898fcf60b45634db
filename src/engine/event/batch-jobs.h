/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* The part of a batch that only consumer groups need. */
typedef struct
{
  /* The batch has reports of jobs; publishing them frees more of the budget than it takes. */
  gboolean has_reports;
  gboolean is_reserved; /* the batch counts as backlog; see hw_backlogs_reserve() */
} HwBatchJobs;

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* The part of a batch that only consumer groups need. */
typedef struct
{
  gboolean has_reports; /* it frees more of the budget than it takes */
  gboolean is_reserved; /* it counts as backlog, see hw_backlogs_reserve() */
} HwBatchJobs;

G_END_DECLS

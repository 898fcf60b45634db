/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Lets queries wait for single jobs. Each watch gets the outcome of its job at the moment that the
 * job finishes, so it does not depend on what the group remembers afterwards. */
#pragma once

#include "engine/groups/private.h"

typedef struct
{
  guint64 id;
  HwGroup *group; /* borrowed */
  HwJobStatus status;
  guint *n_unfinished; /* borrowed: the query's count of unfinished watches */
  GList link;          /* to the other watches of the job */
} HwJobWatch;

typedef struct _HwWatches
{
  GHashTable *by_id; /* owned: id → `link` of its first HwJobWatch (borrowed) */
} HwWatches;

void hw_job_watch_start (HwJobWatch *self);
void hw_job_watch_stop (HwJobWatch *self);
/* Tells the watches of the job @id that it has finished with @status, and wakes the groups if a
 * query may be complete. */
void hw_group_notify (HwGroup *self, guint64 id, HwJobStatus status);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Requests for jobs. Each is answered exactly once, and the jobs of one that fails or is cancelled
 * are released without the loss of an attempt. */
#pragma once

#include "engine/groups/private.h"
#include "engine/log/cache.h"

typedef struct _HwTakes
{
  GQueue waiting; /* HwJobTake (owned): for jobs */
  GQueue filled;  /* HwJobTake (owned): for a commit, or for their turn to answer */
  HwLogCache cache;
} HwTakes;

/* Gives jobs to the takes that wait, and answers those that are complete. TRUE: call again. */
gboolean hw_group_dispatch (HwGroup *self);
void hw_group_tick_takes (HwGroup *self);
void hw_group_end_takes (HwGroup *self, const GError *error);

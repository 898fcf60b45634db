/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Serves takes, which are the requests of workers for jobs. Each take is answered exactly once. If
 * it fails or is cancelled, its jobs are released without using an attempt. */
#pragma once

#include "engine/groups/private.h"
#include "engine/log/cache.h"

typedef struct _HwTakes
{
  GQueue waiting; /* HwJobTake (owned): those that wait for jobs */
  GQueue filled;  /* HwJobTake (owned): those that wait for a commit, or for their turn to answer */
  HwLogCache cache;
} HwTakes;

/* Gives jobs to the takes that wait, and answers those that are complete. TRUE: call again. */
gboolean hw_group_dispatch (HwGroup *self);
void hw_group_tick_takes (HwGroup *self);
void hw_group_end_takes (HwGroup *self, const GError *error);

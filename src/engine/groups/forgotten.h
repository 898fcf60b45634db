/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The outcomes of attempts whose start a crash has made the group forget. Such a job waits again,
 * or the scan has yet to find it. An outcome cannot be applied without the event, so it is kept in
 * memory until the scan comes to the job or the event has been read. */
#pragma once

#include "engine/groups/queue.h"

/* Both do nothing unless @receipt is genuine and from an earlier run. @result: (nullable). */
void hw_group_ack_forgotten (HwGroup *self, const char *receipt, const char *result);
void hw_group_nack_forgotten (HwGroup *self, const char *receipt, const HwRequest *request);
/* Ends the job of @event, which waits in @self, if it was acknowledged. */
gboolean hw_job_level_apply_ack (HwJobLevel *self, const HwEvent *event);
/* Applies the kept outcomes, and counts the work in @n_steps, up to about HW_SLICE_JOBS.
 * Precondition: the scan has ended. Returns: FALSE while an event is being read. */
gboolean hw_group_apply_outcomes (HwGroup *self, guint *n_steps);

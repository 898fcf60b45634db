/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Handles acks and nacks for attempts whose start the group has forgotten in a crash. Such a job is
 * waiting again, or the scan has yet to find it. An outcome cannot be applied without the event, so
 * it is kept in memory until the scan reaches the job or the event has been read. */
#pragma once

#include "engine/groups/queue.h"

/* These two functions do nothing unless @receipt is genuine and was issued before the last restart.
 * @result: (nullable). */
void hw_group_ack_forgotten (HwGroup *self, const char *receipt, const char *result);
void hw_group_nack_forgotten (HwGroup *self, const char *receipt, const HwRequest *request);
/* Ends the job of @event, which waits in @self, if an ack is kept for it. Returns: whether it
 * has. */
gboolean hw_job_level_apply_ack (HwJobLevel *self, const HwEvent *event);
/* Applies the kept outcomes, and counts the work in @n_steps, up to about HW_SLICE_JOBS.
 * Precondition: the scan has ended. Returns: FALSE while an event is being read. */
gboolean hw_group_apply_outcomes (HwGroup *self, guint *n_steps);

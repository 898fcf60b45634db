/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Acknowledgments of attempts whose start a crash has made the group forget. Such a job is back in
 * a backlog, or the scan has yet to find it. If its queue cannot be told without its event, the
 * acknowledgment is kept in memory until the scan comes to the job or the event has been read. */
#pragma once

#include "engine/groups/queue.h"

/* Precondition: the receipt for @id is genuine, and there is no HwJob. @result: (nullable). */
void hw_group_ack_forgotten (HwGroup *self, guint64 id, const char *result);
/* Ends the job of @event, which waits in the backlog of @self, if it was acknowledged. */
gboolean hw_job_queue_apply_ack (HwJobQueue *self, const HwEvent *event);
/* Applies the kept acknowledgments, and counts them in @n_applied, up to HW_SLICE_JOBS.
 * Precondition: the scan has ended. Returns: FALSE while an event is being read. */
gboolean hw_group_apply_acks (HwGroup *self, guint *n_applied);

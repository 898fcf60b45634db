/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The backlogs of a queue, one for each priority in use. An urgent job leaves before older ones, so
 * the dispatched id of the queue cannot cover it. Its own record does that while it is unfinished,
 * and then a mark. Older releases read both in the same way. */
#pragma once

#include "engine/groups/queue.h"

/* Returns: (nullable). */
HwJobLevel *hw_job_queue_find_level (const HwJobQueue *self, const HwEvent *event);
/* Returns: (transfer none): the level that has got it. */
HwJobLevel *hw_job_queue_push (HwJobQueue *self, const HwEvent *event);
/* The job @id has left the queue. */
void hw_job_queue_note_end (HwJobQueue *self, guint64 id, HwJobEnd end);

/* All of the following free the level with its last entry. */

/* The caller takes over the reference to the event. */
void hw_job_level_pop (HwJobLevel *self);
/* Drops the first job. @is_lost: counts it as lost. */
void hw_job_level_drop (HwJobLevel *self, gboolean is_lost);
/* Precondition: the job @id waits in it. @end: done or cancelled. */
void hw_job_level_end (HwJobLevel *self, guint64 id, HwJobEnd end);
/* Likewise, with a report. @topic: (nullable) unless the group reports. */
void hw_job_level_cancel (HwJobLevel *self, guint64 id, const char *topic);

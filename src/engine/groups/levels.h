/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The backlogs of a queue: one level for each priority in use.
 *
 * An urgent job leaves its backlog before older jobs do, so the dispatched id of the queue cannot
 * advance past it. What keeps a scan from adding that job again is its own record while it is
 * unfinished, and its mark (finished.h) afterwards. Older releases read both in the same way. */
#pragma once

#include "engine/groups/queue.h"

/* Returns: (nullable): the level in which the job of @event waits, if it waits in @self. */
HwJobLevel *hw_job_queue_find_level (const HwJobQueue *self, const HwEvent *event);
/* Appends the job of @event to a backlog. Returns: (transfer none): the level of that backlog. */
HwJobLevel *hw_job_queue_push (HwJobQueue *self, const HwEvent *event);
/* Notes that the job @id of this queue has ended, and gives it a mark if it needs one. */
void hw_job_queue_note_end (HwJobQueue *self, guint64 id, HwJobEnd end);

/* All of the following functions free the level when they remove its last entry. */

/* Removes the first entry. The caller takes over its reference to the event; see held.h. */
void hw_job_level_pop (HwJobLevel *self);
/* Drops the first job. @is_lost: counts it as lost. */
void hw_job_level_drop (HwJobLevel *self, gboolean is_lost);
/* Ends the job @id, which must be waiting in @self. @end: done or cancelled. */
void hw_job_level_end (HwJobLevel *self, guint64 id, HwJobEnd end);
/* Cancels the job @id in the same way, and reports that. @topic: (nullable) unless the group sends
 * reports. */
void hw_job_level_cancel (HwJobLevel *self, guint64 id, const char *topic, const char *traceparent);

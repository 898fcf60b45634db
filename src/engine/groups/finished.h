/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Remembers how jobs have ended, as a mark of two bits for each id. A finished job without a mark
 * counts as done, so a plain success costs nothing to remember. An id with a mark never becomes a
 * job again, which is how a scan and a backlog know to skip a job that was cancelled before its
 * turn. Marks are removed after their events have been deleted. */
#pragma once

#include "engine/groups/changes.h"

typedef enum
{
  HW_END_NONE,
  HW_END_DONE,
  HW_END_CANCELLED,
  HW_END_LOST,
} HwJobEnd;

static inline HwJobStatus
hw_job_end_get_status (HwJobEnd end)
{
  return (HwJobStatus[]) { HW_STATUS_OPEN, HW_STATUS_DONE, HW_STATUS_CANCELLED,
                           HW_STATUS_UNKNOWN }[end];
}

/* Whether a job needs a mark even if its outcome is the one that is assumed without a mark. */
typedef enum
{
  HW_NEED_NONE,
  HW_NEED_WANTED,
  /* Even beyond the budget, because a scan would otherwise take the event for a job. */
  HW_NEED_REQUIRED,
} HwNeed;

#define HW_FINISHED_CHUNK_IDS 256

typedef struct _HwFinished
{
  GTree *chunks;                 /* owned: first id → Chunk of finished.c (owned) */
  struct _HwFinishedChunk *last; /* borrowed, nullable: caches the last lookup */
  /* Where hw_group_sweep_finished() goes on. */
  guint64 swept_id;
  guint64 unknown_id; /* up to here, a finished job without a mark may have been lost */
  guint64 last_id;    /* no job above this one has ended */
} HwFinished;

/* @id: the stored `last_id`, or any higher one. */
static inline void
hw_finished_load_last_id (HwFinished *self, guint64 id)
{
  self->last_id = id;
}

HwJobEnd hw_finished_get (HwFinished *self, guint64 id);
/* Gives the job @id a mark if its outcome or @need calls for one. Returns: whether it has done
 * so. */
gboolean hw_group_record_end (HwGroup *self, guint64 id, HwJobEnd end, HwNeed need);
/* Keeps the mark of @id while a backlog still has an entry for that job. @sign: 1 to pin the mark,
 * and -1 to unpin it. */
void hw_finished_pin (HwFinished *self, guint64 id, int sign);
/* Raises `unknown_id` to @id, so that jobs up to there are no longer assumed to be done. */
void hw_finished_doubt (HwFinished *self, guint64 id);
/* Removes some of the marks whose events are gone. Precondition: the group is not scanning. */
void hw_group_sweep_finished (HwGroup *self, guint64 ack_floor);
/* FALSE if there was no chunk to remove. */
gboolean hw_group_remove_finished (HwGroup *self);
gboolean hw_group_load_finished (HwGroup *self, guint64 first_id, const char *text);

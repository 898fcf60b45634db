/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* How jobs have ended. A finished job counts as done unless its id is recorded here, so a plain
 * success costs nothing to remember. A recorded id is never a job again, which is how a scan and a
 * backlog know of a job that was cancelled ahead of its turn. The ids go with their events. */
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
  return (HwJobStatus[]){ HW_STATUS_OPEN, HW_STATUS_DONE, HW_STATUS_CANCELLED,
                          HW_STATUS_UNKNOWN }[end];
}

/* Whether an end is to be recorded although it goes without saying. */
typedef enum
{
  HW_NEED_NONE,
  HW_NEED_WANTED,
  HW_NEED_REQUIRED, /* whatever the budget says, or a scan would take the event for a job */
} HwNeed;

#define HW_FINISHED_CHUNK_IDS 256

typedef struct _HwFinished
{
  GTree *chunks;                 /* owned: first id → the struct in finished.c (owned) */
  struct _HwFinishedChunk *last; /* borrowed, nullable: was looked up last */
  guint64 swept_id;
  guint64 unknown_id; /* up to here, a finished job that is not recorded may have been lost */
  guint64 last_id;    /* no job above this one has ended */
} HwFinished;

/* @id: the stored `last_id`, or any higher one. */
static inline void
hw_finished_load_last_id (HwFinished *self, guint64 id)
{
  self->last_id = id;
}

HwJobEnd hw_finished_get (HwFinished *self, guint64 id);
/* Remembers how a job has ended, if necessary. Returns: whether it has. */
gboolean hw_group_record_end (HwGroup *self, guint64 id, HwJobEnd end, HwNeed need);
/* A backlog has begun (1) or ceased (-1) to have an entry for the recorded @id. */
void hw_finished_pin (HwFinished *self, guint64 id, int sign);
/* Raises `unknown_id`. */
void hw_finished_doubt (HwFinished *self, guint64 id);
/* Removes some of the ids whose events are gone. Precondition: the group is not scanning. */
void hw_group_sweep_finished (HwGroup *self, guint64 ack_floor);
/* FALSE if there was no chunk to remove. */
gboolean hw_group_remove_finished (HwGroup *self);
gboolean hw_group_load_finished (HwGroup *self, guint64 first_id, const char *text);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What workers say with an acknowledgment. A result is a convenience for whoever waits for the job,
 * so results give way to each other, and to the jobs of their bus. Each result is both in its group
 * and in the pool of its bus. */
#pragma once

#include "engine/groups/changes.h"
#include "engine/groups/costs.h"

typedef struct
{
  HwGroupRecord record; /* its number is the time of the ack, in microseconds since 1970 */
  HwJobFacts job;       /* owns the principal; the topic follows `text` */
  HwGroup *group;       /* borrowed, owns self */
  HwRankingNode *rank;  /* borrowed */
  guint size;           /* of the strings */
  char text[];
} HwResult;

typedef struct _HwResults
{
  GTree *by_id; /* owned: id → HwResult (owned) */
  guint64 bytes;
  guint64 expired_id; /* up to here, a job may have lost its result */
} HwResults;

typedef struct _HwResultPool
{
  GTree *by_time; /* owned: time → HwResult (borrowed) */
  HwRanking ranking;
  guint64 bytes;
  guint64 last_us;
} HwResultPool;

/* Like hw_group_afford(), but gives up some of the owner's results first if that is necessary. */
gboolean hw_group_afford_jobs (
  HwGroup *self, HwCostKind kind, guint64 n, guint64 bytes, HwPriority priority, GError **error);
/* Keeps @text, which is JSON, if necessary at the expense of older results. */
void hw_group_add_result (HwGroup *self, const HwJobFacts *job, const char *text);
gboolean hw_group_load_result (HwGroup *self, guint64 time_us, const char *text);
/* Raises `expired_id`. */
void hw_results_note_expiry (HwResults *self, guint64 id);
void hw_result_remove (HwResult *self);
/* Removes some of the results that are too old, or too many. */
void hw_groups_expire_results (HwGroups *self);

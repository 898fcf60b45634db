/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What remains of a job that is done: what its worker has said, and the history of a job that has
 * failed before. Both are conveniences, so they are evictable state in the budget, and give way to
 * each other. Each result is both in its group and in the pool of its bus. */
#pragma once

#include "engine/groups/changes.h"

typedef struct
{
  HwGroupRecord record; /* its number is the time of the ack, in microseconds since 1970 */
  HwJobFacts job;       /* owns the principal; the topic follows `text` */
  HwGroup *group;       /* borrowed, owns self */
  HwRankingNode *rank;  /* borrowed */
  const char *reason;   /* follows the topic; "" for none */
  guint size;           /* of the strings */
  char text[];          /* JSON; "" for none */
} HwResult;

typedef struct _HwResults
{
  GTree *by_id; /* owned: id → HwResult (owned) */
  guint64 bytes;
  gint64 overdraft;   /* that is charged for them */
  guint64 expired_id; /* up to here, a job may have lost its result */
} HwResults;

typedef struct _HwResultPool
{
  GTree *by_time; /* owned: time → HwResult (borrowed) */
  HwRanking ranking;
  guint64 bytes;
  guint64 last_us;
  gboolean is_expiring; /* hw_groups_expire_results() has more to do */
} HwResultPool;

/* Keeps @text and @reason, both (nullable), if necessary at the expense of older results. */
void hw_group_add_result (HwGroup *self,
                          const HwJobFacts *job,
                          const char *text,
                          const char *reason);
gboolean hw_group_load_result (HwGroup *self, guint64 time_us, const char *text);
/* Raises `expired_id`. */
void hw_results_note_expiry (HwResults *self, guint64 id);
void hw_result_remove (HwResult *self);
/* Removes some of the results that are too old, or too many. */
void hw_groups_expire_results (HwGroups *self);

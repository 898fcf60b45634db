/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The results of jobs that are done: the JSON that the worker has returned and, for a job that had
 * failed before, the number of attempts and the last reason. Results are only a convenience, so the
 * budget treats them as evictable, and new results displace old ones. Each result is both in its
 * group and in the pool of its bus.
 *
 * The attempts of attempts.h count toward the same room and charge, and are the first to go. */
#pragma once

#include "engine/groups/attempts.h"

typedef struct
{
  HwGroupRecord record; /* its number is the time of the ack, in microseconds since 1970 */
  HwJobFacts job;       /* owns the principal; the topic is stored after `text` */
  HwGroup *group;       /* borrowed, owns self */
  HwRankingNode *rank;  /* borrowed */
  const char *reason;   /* is stored after the topic; "" for none */
  guint size;           /* of the three strings together */
  char text[];          /* JSON; "" for none */
} HwResult;

typedef struct _HwResults
{
  GTree *by_id;         /* owned: id → HwResult (owned) */
  guint64 bytes;        /* including `attempt_bytes` */
  gint64 attempt_bytes; /* what the attempts count */
  gint64 attempt_memory;
  gint64 overdraft; /* the disk space that is charged for them beyond the reservation of the bus */
  guint64 expired_id; /* up to this id, the result of a job may have been deleted */
} HwResults;

typedef struct _HwResultPool
{
  GTree *by_time; /* owned: time → HwResult (borrowed) */
  HwRanking ranking;
  guint64 bytes;
  gint64 attempt_bytes;
  guint64 last_us;
  gboolean is_expiring; /* hw_groups_expire_results() has more to do */
} HwResultPool;

/* Keeps @text and @reason, both (nullable), if necessary at the expense of older results. */
void hw_group_add_result (HwGroup *self,
                          const HwJobFacts *job,
                          const char *text,
                          const char *reason);
/* Whether the job @id should leave an empty result, which keeps its topic and principal known. That
 * is so if its event has left the history, as after a purge, and there is ample room. */
gboolean hw_group_wants_remains (HwGroup *self, guint64 id);
gboolean hw_group_load_result (HwGroup *self, guint64 time_us, const char *text);
/* Keeps @attempt of the job @id, if necessary at the expense of older attempts. */
void hw_group_add_attempt (HwGroup *self, guint64 id, const HwAttempt *attempt);
/* Brings the charge for the attempts up to date. Call this after they have changed. */
void hw_group_charge_attempts (HwGroup *self);
/* Raises `expired_id`. */
void hw_results_note_expiry (HwResults *self, guint64 id);
void hw_result_remove (HwResult *self);
/* Removes the results and attempts of the jobs that have ended up to @until_us, as far as @budget,
 * (inout), goes. Returns: the number of results among them. */
guint hw_groups_remove_results (HwGroups *self, gint64 until_us, guint *budget);
/* Removes some of the results that are too old, or too many. */
void hw_groups_expire_results (HwGroups *self);

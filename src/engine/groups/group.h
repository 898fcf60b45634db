/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/caller.h"
#include "engine/event/event.h"

G_BEGIN_DECLS

/**
 * HwGroup:
 *
 * A consumer group hands each matching event of a bus to one worker as a job, and remembers which
 * jobs are done (docs/groups.md). The bus owns it. Adapters get it from engine/consumers.h, which
 * checks permissions, and do not keep the pointer beyond the current callback.
 */
typedef struct _HwGroup HwGroup;

/* A request for jobs that has not been answered yet. */
typedef struct _HwJobTake HwJobTake;

#define HW_GROUP_NAME_MAX         64
#define HW_GROUPS_MAX             256
#define HW_GROUP_ATTEMPTS_DEFAULT 8
#define HW_GROUP_ATTEMPTS_MAX     1000
#define HW_GROUP_RETRY_MS_DEFAULT 1000
#define HW_GROUP_RETRY_MS_MAX     (60 * 60 * 1000)
#define HW_TAKE_JOBS_MAX          1024
#define HW_TAKE_WAIT_MS_MAX       20000
#define HW_LEASE_MS_DEFAULT       60000
#define HW_LEASE_MS_MAX           (24 * 60 * 60 * 1000)
#define HW_RECEIPTS_MAX           4096
#define HW_RECEIPT_SIZE           40
#define HW_WORKER_NAME_MAX        128

/* Longer reasons of a nack are shortened to this many bytes. */
#define HW_REASON_MAX 1024

/* A number that the caller has not given. */
#define HW_UNSET (-1)

/* The options of a group as a caller gives them, still unchecked. NULL and HW_UNSET select the
 * stored value, or the default in a new group. Everything is borrowed. */
typedef struct
{
  const char *const *topics;
  const char *const *types;
  const char *from; /* "oldest" or "now" */
  const char *by;   /* "principal" or "topic" */
  int ordered;
  gint64 attempts;
  gint64 retry_ms;
} HwGroupOptions;

#define HW_GROUP_OPTIONS_INIT                                                                      \
  {                                                                                                \
    .ordered = HW_UNSET, .attempts = HW_UNSET, .retry_ms = HW_UNSET                                \
  }

/* Every matching event is in exactly one of the first six counters. */
typedef struct
{
  guint64 waiting;
  guint64 in_flight;
  guint64 retrying;
  guint64 done;
  guint64 failed;
  guint64 lost;
  gboolean lost_unknown;     /* an unknown number of jobs has been lost as well */
  guint64 oldest_waiting_ms; /* 0 if no job waits */
  gboolean is_scanning;      /* the log is still being read, so `waiting` may grow */
} HwGroupCounts;

const char *hw_group_get_name (const HwGroup *self);
/* Returns the stored options, all of them set. They live as long as @self. */
HwGroupOptions hw_group_get_options (const HwGroup *self);
HwGroupCounts hw_group_get_counts (const HwGroup *self, HwInstant now);

/* --- Taking jobs ----------------------------------------------------------------------------- */

typedef struct
{
  char receipt[HW_RECEIPT_SIZE]; /* ASCII letters, digits and hyphens */
  guint attempt;                 /* from 1 */
  HwEvent *event;                /* borrowed */
} HwLeasedJob;

typedef struct
{
  const HwLeasedJob *jobs;
  guint n_jobs;
  guint64 lost;          /* jobs lost since the previous answer to any worker */
  gboolean lost_unknown; /* likewise */
  gboolean is_empty;     /* no job of the group is waiting, in flight or retrying */
} HwTaken;

/* @taken: (nullable): valid during the call; NULL with @error: CLOSED, NO_SUCH_GROUP (deleted),
 * NOT_AUTHORIZED (the permission has ended) or UNAVAILABLE (try again). */
typedef void (*HwTakeDone) (const HwTaken *taken, const GError *error, gpointer user_data);

/**
 * HwTakeOptions:
 * @worker: (nullable): names the process that holds the jobs, across its requests. Without a name,
 *   each request counts as a worker of its own
 * @until_empty: answer without waiting for @wait_ms as soon as the group is empty
 */
typedef struct
{
  gint64 max;
  gint64 wait_ms;
  gint64 lease_ms;
  const char *worker;
  gboolean until_empty;
} HwTakeOptions;

#define HW_TAKE_OPTIONS_INIT                                                                       \
  {                                                                                                \
    .max = 1, .wait_ms = HW_TAKE_WAIT_MS_MAX, .lease_ms = HW_LEASE_MS_DEFAULT                      \
  }

/* FALSE with INVALID_OPTION. Lets an adapter refuse a request before it has changed anything. */
gboolean hw_take_options_check (const HwTakeOptions *self, GError **error);

/* Calls @done exactly once, from hw_engine_run(), unless the take is cancelled. Returns: (nullable)
 * (transfer none): valid until @done; NULL with INVALID_OPTION or BUSY. */
HwJobTake *hw_group_take (HwGroup *self,
                          const HwCaller *caller,
                          const HwTakeOptions *options,
                          HwInstant now,
                          HwTakeDone done,
                          gpointer user_data,
                          GError **error);
/* The client has gone. Jobs that were collected for it are released. */
void hw_take_cancel (HwJobTake *self, HwInstant now);

/* --- Settling jobs --------------------------------------------------------------------------- */

/* @receipts end with NULL. These functions change nothing and fail with INVALID_OPTION if one is
 * malformed or a number is out of range. A receipt that no longer applies is ignored. */

gboolean hw_group_ack (HwGroup *self, const char *const *receipts, HwInstant now, GError **error);

typedef struct
{
  const char *reason; /* nullable, UTF-8 */
  gint64 delay_ms;    /* HW_UNSET: the group's growing pause */
  gboolean is_final;  /* "retry":false */
  gboolean is_release;
} HwNackOptions;

gboolean hw_group_nack (HwGroup *self,
                        const char *const *receipts,
                        const HwNackOptions *options,
                        HwInstant now,
                        GError **error);

/* @lease_ms: HW_UNSET keeps the length of each lease. @worker: (nullable): becomes the holder,
 * which restores that link after a restart. Returns: (transfer container) (nullable): those of
 * @receipts that hold no lease any more. */
GPtrArray *hw_group_extend (HwGroup *self,
                            const char *const *receipts,
                            gint64 lease_ms,
                            const char *worker,
                            HwInstant now,
                            GError **error);

/* The worker of that name has died. Cancel its takes first. */
void hw_group_abandon (HwGroup *self, const char *worker, HwInstant now);

/* --- Dead letters ---------------------------------------------------------------------------- */

typedef struct
{
  guint attempts;
  const char *reason; /* borrowed, UTF-8 */
  gint64 failed_at_ms;
  HwEvent *event; /* borrowed */
} HwDeadLetter;

/* Lists dead letters with ids above @after, at most @limit and 1 MiB, but at least one. @has_more:
 * (out). Returns: (transfer full) (element-type HwDeadLetter). */
GArray *hw_group_list_failed (HwGroup *self, guint64 after, guint limit, gboolean *has_more);

/* @ids: (nullable): NULL selects all dead letters. Both return how many they have found. A
 * discarded job counts as done. */
guint64 hw_group_retry (HwGroup *self, const guint64 *ids, gsize n_ids, HwInstant now);
guint64 hw_group_discard (HwGroup *self, const guint64 *ids, gsize n_ids, HwInstant now);

G_END_DECLS

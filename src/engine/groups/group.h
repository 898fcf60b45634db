/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/operations.h"
#include "engine/caller.h"
#include "engine/event/event.h"

G_BEGIN_DECLS

/**
 * HwGroup:
 *
 * A consumer group hands each matching event of a bus to one worker as a job, and remembers which
 * jobs are done (docs/groups.md). The bus owns it. Adapters reach it through engine/requests.h, and
 * the options here have passed the checks of their table in base/operations.c.
 */
typedef struct _HwGroup HwGroup;

/* A request for jobs that has not been answered yet. */
typedef struct _HwJobTake HwJobTake;

/* Likewise, a request about selected jobs. */
typedef struct _HwJobQuery HwJobQuery;

#define HW_GROUP_NAME_MAX 64
#define HW_GROUPS_MAX     256

/* Longer reasons of a nack are shortened to this many bytes. */
#define HW_REASON_MAX 4096

/* Its strings live as long as @self has these options. */
HwGroupInfo hw_group_describe (const HwGroup *self, HwInstant now);
const HwGroupOptions *hw_group_get_options (const HwGroup *self);
HwGroupCounts hw_group_get_counts (const HwGroup *self, HwInstant now);

/* --- Taking jobs ----------------------------------------------------------------------------- */

/**
 * hw_group_take:
 * @worker: (nullable): names the process that holds the jobs, across its requests. Without a name,
 *   each request counts as a worker of its own
 * @done: called exactly once, from hw_engine_run(), unless the take is cancelled. Errors: CLOSED,
 *   NO_SUCH_GROUP (deleted), NOT_AUTHORIZED (the permission has ended), UNAVAILABLE (try again)
 *
 * Returns: (nullable) (transfer none): valid until @done; NULL with BUSY.
 */
HwJobTake *hw_group_take (HwGroup *self,
                          const HwCaller *caller,
                          const HwRequest *request,
                          const char *worker,
                          HwInstant now,
                          HwReplyFunc done,
                          gpointer user_data,
                          GError **error);
/* The client has gone. Jobs that were collected for it are released. */
void hw_take_cancel (HwJobTake *self, HwInstant now);
/* Releases the jobs of the take with that `delivery`, whose reply has not arrived. It may have been
 * served before a restart. */
void hw_group_recall (HwGroup *self, guint64 delivery, HwInstant now);

/* --- Settling jobs --------------------------------------------------------------------------- */

/* @receipts end with NULL. These functions change nothing and fail with INVALID_OPTION if one is
 * malformed, or with INVALID_DATA for text that is not JSON. A receipt that no longer applies is
 * ignored. */

/* Acknowledges `receipts` and the receipts in `results`. */
gboolean hw_group_ack (HwGroup *self, const HwRequest *request, HwInstant now, GError **error);

typedef struct
{
  const char *reason; /* nullable, UTF-8 */
  guint delay_ms;     /* HW_UNSET: the group's growing pause */
  gboolean is_final;  /* "retry":false */
  gboolean is_release;
} HwNackOptions;

gboolean hw_group_nack (HwGroup *self,
                        const char *const *receipts,
                        const HwNackOptions *options,
                        HwInstant now,
                        GError **error);

/* @worker: (nullable): becomes the holder, which restores that link after a restart. @reply: gets
 * `expired` and `cancelled`, both (transfer container). */
gboolean hw_group_extend (HwGroup *self,
                          const HwRequest *request,
                          const char *worker,
                          HwInstant now,
                          HwReply *reply,
                          GError **error);

guint hw_group_count_leases (const HwGroup *self, const char *worker);
/* The worker of that name has died. Cancel its takes first. @held_several: in all its groups. */
void hw_group_abandon (HwGroup *self, const char *worker, gboolean held_several, HwInstant now);

G_END_DECLS

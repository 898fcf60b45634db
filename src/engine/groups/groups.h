/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/tasks.h"
#include "engine/event/batch.h"
#include "engine/groups/selection.h"
#include "engine/log/log.h"
#include "engine/rights.h"
#include "engine/watch/metrics.h"

G_BEGIN_DECLS

/**
 * HwGroups:
 *
 * The consumer groups of one bus, and what they share: the scan of the log, the events that they
 * have not finished, and the capacity of `when-full=refuse`. A bus that needs none of these has no
 * HwGroups, so its publishers pay nothing for them.
 */
typedef struct _HwGroups HwGroups;

/**
 * HwGroup:
 *
 * A consumer group hands each matching event of a bus to one worker as a job, and remembers which
 * jobs are done (docs/groups.md). The bus owns it. Adapters reach it through engine/requests.h, and
 * the options here have passed the checks of their table in base/operations.c.
 */
typedef struct _HwGroup HwGroup;

/* A request for jobs, and one about selected jobs, that have not been answered yet. */
typedef struct _HwJobTake HwJobTake;
typedef struct _HwJobQuery HwJobQuery;

/* A request whose answer may come later. It is served at the time of the HwTasks. */
typedef struct
{
  const HwCaller *caller;
  const HwRequest *request;
  HwReplyFunc done;
  gpointer user_data;
} HwGroupCall;

#define HW_GROUP_NAME_MAX 64
#define HW_GROUPS_MAX     256

/* The reason and the stack of a nack are each shortened to this many bytes. */
#define HW_REASON_MAX 4096

/* The bytes of all unfinished events, the large backlogs of principals and, with a group by topic,
 * of buckets, the cause, why the budget refuses all publishes, and the last event that is included.
 */
#define HW_BACKLOGS_TYPE "(ta{st}ma{qt}smst)"

/* Publishes @batch, (transfer full), on the bus @target as the saved caller @reporter. */
typedef void (*HwReportFunc) (
  HwBus *bus, GVariant *reporter, const char *target, HwBatch *batch, HwInstant now);

/* The groups call these functions of their bus. */
typedef struct
{
  void (*publish) (HwBus *bus, HwBatch *batch, HwInstant now); /* after hw_groups_defer() */
  void (*drained) (HwBus *bus); /* hw_groups_is_drained() has become true */
  HwReportFunc report;
} HwGroupsHost;

/* @tasks, @metrics: borrowed until hw_groups_stop(). */
HwGroups *hw_groups_new (HwLog *log, HwTasks *tasks, HwMetrics *metrics, const HwGroupsHost *host);
/* Deletes all groups, and ends their requests and the deferred publishes with @error. */
void hw_groups_close (HwGroups *self, const GError *error);
/* Whether the jobs of deleted groups have been freed. */
gboolean hw_groups_is_drained (const HwGroups *self);
/* Ends all work, and saves the progress for the next start. Idempotent. */
void hw_groups_stop (HwGroups *self);
/* Stops and frees @self, and ends its requests with @error. Deferred publishes go on without it. */
void hw_groups_discard (HwGroups *self, const GError *error);
/* Precondition: @self is stopped. */
void hw_groups_unref (HwGroups *self);

/* --- The groups ------------------------------------------------------------------------------ */

/* Returns: (transfer none) (element-type HwGroup): sorted by name. */
const GPtrArray *hw_groups_list (const HwGroups *self);
/* Returns: (transfer none) (nullable). */
HwGroup *hw_groups_find (const HwGroups *self, const char *name);

/* Its strings live as long as @self has these options. */
HwGroupInfo hw_group_describe (const HwGroup *self, HwInstant now);
const HwGroupOptions *hw_group_get_options (const HwGroup *self);

/* The next three either fail at once, or call `done` when the change is as durable as the bus,
 * maybe before they return. After an error, nothing has changed. */

/* Precondition: @options have passed hw_group_options_check(), and the name is free. `done` may be
 * NULL. Returns: (transfer none) (nullable). */
HwGroup *hw_groups_add (HwGroups *self,
                        HwGroupCall call,
                        const HwGroupOptions *options,
                        GError **error);
/* Takes over the set @changed of @options. */
gboolean hw_group_change (
  HwGroup *self, HwGroupCall call, const HwGroupOptions *options, guint64 changed, GError **error);
gboolean hw_group_delete (HwGroup *self, HwGroupCall call, GError **error);

static inline guint64
hw_group_option_get_bit (const char *key)
{
  return hw_field_get_bit (hw_fields_find (hw_group_option_fields, key), hw_group_option_fields);
}

/* FALSE with INVALID_PATTERN or INVALID_TYPE. */
gboolean hw_group_options_check (const HwGroupOptions *options, GError **error);
/* Compares the set @given of @options with the group. FALSE with GROUP_EXISTS if one differs that
 * cannot change. @changed: (out): the set of those that differ and can. */
gboolean hw_group_compare (const HwGroup *self,
                           const HwGroupOptions *options,
                           guint64 given,
                           guint64 *changed,
                           GError **error);
HwGroupCounts hw_group_get_counts (const HwGroup *self, HwInstant now);
const HwOwner *hw_group_get_owner (const HwGroup *self);
/* Returns: (transfer none) (nullable): the caller who has set `report_to`, see hw_caller_save(). */
GVariant *hw_group_get_reporter (const HwGroup *self);
/* These end the takes and the queries whose permission has ended. */
void hw_group_review (HwGroup *self, const HwRights *rights);
void hw_groups_review_queries (HwGroups *self, const HwRights *rights);

/* --- Jobs ------------------------------------------------------------------------------------ */

/* @worker: (nullable): names the process that holds the jobs, across its requests. Without a name,
 * each request counts as a worker of its own. `done` is called exactly once, from hw_engine_run(),
 * unless the take is cancelled. Its errors are CLOSED, NO_SUCH_GROUP, NOT_AUTHORIZED and
 * UNAVAILABLE. Returns: (nullable) (transfer none): valid until then; NULL with BUSY. */
HwJobTake *hw_group_take (HwGroup *self, HwGroupCall call, const char *worker, GError **error);
/* The client has gone. Jobs that were collected for it are released. */
void hw_take_cancel (HwJobTake *self, HwInstant now);
/* Releases the jobs of the take with that `delivery`, whose reply has not arrived. It may have been
 * served before a restart. */
void hw_group_recall (HwGroup *self, guint64 delivery, HwInstant now);

/* The next three change nothing and fail with INVALID_OPTION if a receipt is malformed, or with
 * INVALID_DATA for text that is not JSON. A receipt that no longer applies is ignored. */
gboolean hw_group_ack (HwGroup *self, const HwRequest *request, GError **error);
gboolean hw_group_nack (HwGroup *self, const HwRequest *request, GError **error);
/* @worker: (nullable): becomes the holder, which restores that link after a restart. */
gboolean hw_group_extend (HwGroup *self, HwGroupCall call, const char *worker, GError **error);

guint hw_group_count_leases (const HwGroup *self, const char *worker);
/* The worker of that name has died. Cancel its takes first. @held_several: in all its groups. */
void hw_group_abandon (HwGroup *self, const char *worker, gboolean held_several, HwInstant now);

/* Lists, cancels or retries jobs, or waits for reports, and takes over the members of @selection. A
 * page has at most 1 MiB, or a single job. `done` and the result are as for a take. */
HwJobQuery *hw_groups_query (HwGroups *self,
                             HwGroupCall call,
                             HwSelection *selection,
                             GError **error);
void hw_job_query_cancel (HwJobQuery *self);

/* --- Events ---------------------------------------------------------------------------------- */

gboolean hw_groups_is_counting (const HwGroups *self);
/* Takes @batch, (transfer full), if the backlogs are being counted. It is published afterwards. */
gboolean hw_groups_defer (HwGroups *self, HwBatch *batch, HwInstant now);
/* FALSE with BUS_FULL, TOO_LARGE or INVALID_OPTION if `when-full=refuse` rules out @batch. */
gboolean hw_groups_check_room (HwGroups *self, const HwBatch *batch, GError **error);
/* The same on a machine that has only the `backlogs` of @log, which may be NULL. */
gboolean hw_backlogs_check_room (HwLog *log, const HwBatch *batch, GError **error);
/* Returns: (transfer floating) (nullable): those backlogs; NULL unless the bus is a queue. */
GVariant *hw_groups_share_backlogs (HwGroups *self);
/* Begins or ceases to count @batch as backlog on its way into the log. */
void hw_backlogs_reserve (HwLog *log, HwBatch *batch, gboolean is_reserved);

/* The log has got @event. A seed event only takes its id. */
void hw_groups_offer (HwGroups *self, HwEvent *event, gboolean is_seed, HwInstant now);
/* @event is about to leave a log that is only in memory. */
void hw_groups_hold (HwGroups *self, HwEvent *event);
/* Whether some group has not finished the event @id, or has not examined it yet. */
gboolean hw_groups_need (const HwGroups *self, guint64 id);
/* FALSE with QUOTA_EXCEEDED if the owners cannot pay for the events of their jobs in flight. */
gboolean hw_groups_check_move_into_memory (HwGroups *self, GError **error);
/* A change to @options has been accepted. Charges what it will cost. */
void hw_groups_expect (HwGroups *self, const HwBusOptions *options);
/* The options of the log have changed, or are about to change to @options. */
void hw_groups_configure (HwGroups *self, const HwBusOptions *options);

/* The size of the events that the groups need, or an estimate during a scan. */
guint64 hw_groups_measure_unfinished (const HwGroups *self);
/* Loses one held job of a bus in memory. FALSE if there is none to lose. */
gboolean hw_groups_shed (HwGroups *self);

/* Call this about once a second. */
void hw_groups_tick (HwGroups *self, HwInstant now);

/* --- Storage --------------------------------------------------------------------------------- */

/* @text: (transfer full). */
typedef void (*HwRecordFunc) (const char *name, char *text, gpointer user_data);

/* While the groups are paused, they change nothing by themselves, so their records can be loaded or
 * copied over several turns. They must get no requests meanwhile. @error ends those that wait.
 * Returns: FALSE if they are too busy to pause; try again later. */
gboolean hw_groups_pause (HwGroups *self, const GError *error);
void hw_groups_unpause (HwGroups *self);
gboolean hw_groups_is_paused (const HwGroups *self);
/* Passes all changes to the store now. */
void hw_groups_flush_now (HwGroups *self);
/* Returns: the first event from @id on that retention has passed and a job needs, or else @end_id.
 * @end_id: (out): the groups know that for all events below it. */
guint64 hw_groups_next_held (const HwGroups *self, guint64 id, guint64 *end_id);

/* Takes one stored record. The definitions of the groups come first. */
void hw_groups_load (HwGroups *self, const char *name, const char *text);
/* All records have been loaded. */
void hw_groups_resume (HwGroups *self, HwInstant now);
/* Passes a slice of the progress of all groups to @put, with NULL for a record to delete. Later
 * calls also pass what has changed since, until hw_groups_configure(). Returns: TRUE if that was
 * all. */
gboolean hw_groups_save (HwGroups *self, HwRecordFunc put, gpointer user_data);
void hw_groups_save_definitions (HwGroups *self, HwRecordFunc put, gpointer user_data);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The two structs that tie this folder together. Apart from the members noted here, all state is in
 * parts. Each part has a header that states its invariant, and only its own file changes it once
 * it has been allocated. A file includes the parts that it uses, which are all above it here:
 *
 *   receipt, ranking, unfinished, selection   know no group
 *   costs, changes, counters, reasons         bookkeeping
 *   results, held, finished, watches, reports what remains of jobs
 *   workers, order, queue, levels, job,       unfinished jobs
 *   forgotten
 *   throttle, scan, take, settle              their way from the log to the workers
 *   walk, queries                             requests about selected jobs
 *   retention, capacity                       a full bus
 *   definition, records, lifecycle, driver    whole groups, and the turn of a bus
 */
#pragma once

#include "base/error.h"
#include "base/links.h"
#include "base/units.h"
#include "engine/groups/groups.h"
#include "engine/groups/ranking.h"
#include "engine/groups/unfinished.h"

/* Work on many jobs handles this many at a time. */
#define HW_SLICE_JOBS 2048

/* Follows the name of a group in that of the record with its further counters. */
#define HW_MORE_RECORD "+ head"

/* The numbers in the head record of a group, from which its parts load theirs. */
enum
{
  HW_HEAD_ACK_FLOOR,
  HW_HEAD_SEEN_ID,
  HW_HEAD_IN_BACKLOGS,
  HW_HEAD_DONE,
  HW_HEAD_LOST,
  HW_HEAD_UNKNOWN_LOSS,
  HW_HEAD_UNREPORTED,
  HW_HEAD_UNREPORTED_LOSS,
  HW_HEAD_LAST_START_US, /* since 1970. Format 3 ends before it */
  HW_HEAD_CANCELLED,
  HW_HEAD_UNKNOWN_ID,
  HW_HEAD_EXPIRED_RESULT_ID,
  HW_HEAD_DROPPED_REPORTS,
  HW_N_HEAD_NUMBERS
};

/* Tells the source of a job without its event. Both pointers are NULL where that is not known. */
typedef struct
{
  HwPrincipal *principal;
  const char *topic;
  gint64 published_ms; /* since 1970 */
} HwOrigin;

static inline HwOrigin
hw_origin_of_event (const HwEvent *event)
{
  return (HwOrigin){ event->principal, hw_event_get_topic (event),
                     hw_event_get_timestamp (event) / 1000 };
}

/* What a result or a report keeps of a job. */
typedef struct
{
  guint64 id;
  HwOrigin origin;
  guint attempts; /* with the one in flight */
  gint8 priority;
  guint8 is_postponed; /* until its next start */
} HwJobFacts;

struct _HwGroup
{
  /* definition.c changes these. */
  HwGroups *groups; /* borrowed, owns self */
  char *name;       /* owned */
  HwOwner owner;
  guint64 key[2];     /* signs its receipts */
  guint32 nonce;      /* is in the receipts of version 0.2 */
  guint64 start_id;   /* the ack floor when it was created */
  GVariant *reporter; /* owned, nullable: the caller who has set `report_to` */
  HwGroupOptions options;
  GVariant *definition; /* owned: `options` as an `a{sv}`, which has their strings */
  HwFilter *filter;     /* owned */
  HwStartRate rate;

  /* lifecycle.c changes these. */
  guint n_commits;      /* of its definition, that are in progress */
  gboolean is_creating; /* until that commit */
  gboolean is_deleting; /* likewise */
  gboolean is_deleted;  /* its jobs are being freed */
  HwGroupCall deletion; /* its `done` is called after that, unless it is NULL */

  guint n_takes;   /* of take.c: those that wait for a job */
  GTree *outcomes; /* owned, of forgotten.c: id → the struct there (owned) */
  gsize outcome_bytes;

  /* The parts, all owned. */
  struct _HwCosts *costs;
  struct _HwChanges *changes;
  struct _HwCounters *counters;
  struct _HwResults *results;
  struct _HwFinished *finished;
  struct _HwWatches *watches;
  struct _HwReports *reports;
  struct _HwWorkers *workers;
  struct _HwQueues *queues;
  struct _HwJobs *jobs;
  struct _HwThrottle *throttle;
  struct _HwScanPosition *position;
  struct _HwTakes *takes;
  struct _HwStored *stored;
};

/* A GRcBox, so that it outlives the answers that it waits for. */
struct _HwGroups
{
  /* driver.c changes these. */
  HwLog *log;         /* owned */
  HwTasks *tasks;     /* borrowed, until `is_stopped` */
  HwMetrics *metrics; /* borrowed, likewise */
  const HwGroupsHost *host;
  GDestroyNotify clear;
  gboolean is_durable;
  gboolean is_leaving_disk;
  gboolean refuses; /* `when-full` */
  gboolean is_closed;
  gboolean is_paused;
  gboolean is_stopped;
  HwInstant stop_time; /* takes the place of the time of `tasks` then */
  HwTask work;         /* these three always have their `run` */
  HwTask alarm;
  HwTask flush;

  GPtrArray *list;      /* owned: HwGroup (owned), sorted by name */
  GPtrArray *deleted;   /* owned: HwGroup (owned); see lifecycle.h */
  guint n_waiters;      /* of queries.c: those that wait for jobs to finish */
  guint n_news;         /* of watches.c: grows when one of those may have got what it waits for */
  guint64 stored_floor; /* of records.c: for `unclaimed_id` at a start */
  guint64 last_report;  /* of reports.c: the highest number */
  guint64 reason_bytes; /* of reasons.c */
  guint64 leased_held_bytes; /* of job.c: of the jobs in flight that are held */

  /* The parts, as above. */
  HwUnfinished unfinished;
  HwRanking ranking; /* of the held jobs */
  struct _HwFlushes *flushes;
  struct _HwResultPool *result_pool;
  struct _HwHeld *held;
  struct _HwScan *scan;
  struct _HwQueries *queries;
  struct _HwCapacity *capacity;
};

/* Runs the next statement for each @group in the list, which it may change. `break` acts like
 * `continue`. */
#define HW_FOR_EACH_GROUP(group, groups)                                                           \
  for (guint group##_index = 0; group##_index < (groups)->list->len; group##_index++)              \
    for (HwGroup *group = (groups)->list->pdata[group##_index]; group != NULL; group = NULL)

/* Allocates a part with that initializer. */
#define HW_PART(type, ...) g_memdup2 (&(type){ __VA_ARGS__ }, sizeof (type))

static inline void
hw_groups_release (HwGroups *self)
{
  g_rc_box_release_full (self, self->clear);
}

static inline HwInstant
hw_groups_get_time (const HwGroups *self)
{
  return self->is_stopped ? self->stop_time
                          : hw_log_get_time (self->log, self->tasks, self->tasks->now);
}

/* Has @task, one of the three above, run by the monotonic time @at_us. */
static inline void
hw_groups_schedule (HwGroups *self, HwTask *task, gint64 at_us)
{
  if (!self->is_stopped && !self->is_paused && !hw_task_is_due_by (task, at_us))
    hw_tasks_add (self->tasks, task, at_us, task->run, self);
}

/* Schedules the scan, retention and pending requests. @groups: an HwGroups. */
static inline void
hw_groups_wake (gpointer groups)
{
  HwGroups *self = groups;

  if (!hw_timer_is_set (&self->work.timer))
    hw_groups_schedule (self, &self->work, 0);
}

/* The limit that held jobs and reasons each get a quarter of. */
static inline guint64
hw_groups_get_byte_limit (const HwGroups *self)
{
  return self->is_durable ? self->log->options.keep_bytes : self->log->options.ring_max_bytes;
}

/* Returns: the id below which retention has removed all events. */
static inline guint64
hw_groups_get_first_kept (const HwGroups *self)
{
  guint64 first_id = hw_log_get_first_id (self->log);

  return first_id > 0 ? first_id : self->log->last_id + 1;
}

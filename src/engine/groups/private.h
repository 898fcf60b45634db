/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What the files of this folder share. Each file calls only those that are listed above it.
 *
 * A waiting job is normally just an entry in the backlog of its queue, which points into the log.
 * It becomes an HwJob when it starts, or when a bus that drops has to hold its event. No job keeps
 * an event, because the log holds it until all groups have finished it. So the stored state of a
 * group is small: an ack floor, the last dispatched id of each queue, and each HwJob. A scan of the
 * log rebuilds the rest. */
#pragma once

#include "base/units.h"
#include "engine/fairness/backlog.h"
#include "engine/groups/groups.h"
#include "engine/groups/ranking.h"
#include "engine/groups/unfinished.h"
#include "engine/log/cache.h"
#include "engine/match/filter.h"

G_BEGIN_DECLS

/* Work on many jobs handles this many at a time. */
#define HW_SLICE_JOBS 2048

/* A group pays for this many waiting jobs in advance, and loses none of them for the budget. */
#define HW_BACKLOG_MIN 1024

/* A monotonic time before all others, to which any period can be added. */
#define HW_LONG_AGO_US (G_MININT64 / 2)

/* Changes are collected this long, so a job that is done by then never reaches the disk. */
#define HW_FLUSH_US 20000

typedef enum
{
  HW_JOB_WAITING,
  HW_JOB_IN_FLIGHT,
  HW_JOB_RETRYING,
  HW_JOB_FAILED,
  HW_JOB_ACKED_LATE, /* done by an earlier attempt, while a later one holds up an ordered queue */
  HW_N_JOB_STATES
} HwJobState;

/* The jobs of one principal or topic. Its group owns it. Both arrays are indexed by `is_suspect`.
 */
typedef struct
{
  HwGroup *group; /* borrowed */
  char *name;     /* owned; NULL for the `unscanned` of a group */
  HwBacklog backlog;
  guint64 n_skipped;     /* entries of `backlog` that are cancelled; the first never is */
  guint64 dispatched_id; /* the last id that has left `backlog` */
  GTree *waiting[2];     /* owned, NULL if empty: id → HwJob (borrowed), all ahead of `backlog` */
  gboolean is_ready[2];
  guint n_jobs; /* of any state */
  guint n_leases;
  guint n_retrying;
  gboolean is_saved;
  guint64 turn;     /* orders the queues that have equally many leases */
  guint64 mixed_id; /* of a shared queue whose last two jobs had different keys: the last; else 0 */
  guint key_hash;   /* of that job */
  GList idle_link;  /* these two are linked while their `data` is set */
  GList dirty_link;
} HwJobQueue;

typedef struct _HwGroupRecord HwGroupRecord;

typedef struct
{
  const char *name;
  char *(*print) (const HwGroupRecord *record); /* returns (transfer full) its text */
} HwGroupRecordKind;

/* The first member of something that a group stores under a number. */
struct _HwGroupRecord
{
  guint64 number;
  const HwGroupRecordKind *kind; /* nullable: it is never stored */
  gboolean is_saved;
  GList dirty_link; /* is linked while its `data` is set */
};

/* Tells the source of a job without its event. Both pointers are NULL where that is not known. */
typedef struct
{
  HwPrincipal *principal;
  const char *topic;
  gint64 published_ms; /* since 1970 */
} HwOrigin;

/* Its group owns it. */
typedef struct
{
  HwGroupRecord record; /* its number is the time of the ack, in microseconds since 1970 */
  guint64 id;
  HwGroup *group;      /* borrowed */
  HwRankingNode *rank; /* borrowed */
  HwOrigin origin;     /* owns the principal; the topic follows `text` */
  guint attempts;
  guint size; /* of both strings */
  char text[];
} HwResult;

typedef enum
{
  HW_REPORT_STARTED,
  HW_REPORT_PROGRESS,
  HW_REPORT_RETRYING,
  HW_REPORT_DONE, /* from here on, they are stored with the outcome */
  HW_REPORT_FAILED,
  HW_REPORT_CANCELLED,
} HwReportType;

/* Indexed by HwReportType. */
extern const char *const hw_report_types[];

typedef struct
{
  HwGroupRecord record;
  HwReportType type;
  guint64 flush; /* has its outcome */
  char *topic;   /* owned, as is the next */
  char *data;
} HwReport;

/* While more reports than this are waiting, a group starts no job. */
#define HW_REPORTS_MAX 1024
/* Likewise, it cancels no job that a request has not named by its id. */
#define HW_CANCEL_REPORTS_MAX (4 * HW_REPORTS_MAX)

/* The reports of a group on their way to another bus. */
typedef struct
{
  GVariant
    *reporter;    /* owned, nullable: the caller who has set `report_to`, see hw_caller_save() */
  GTree *waiting; /* owned: number → HwReport (owned) */
  guint64 last_number;
  guint n_publishing; /* the first ones */
  guint batch_max;
  gint64 paused_until_us;
  gint64
    refused_us; /* monotonic: all attempts since then have failed for a temporary reason; or 0 */
  guint64 n_dropped;
  guint64 n_unlogged; /* of these */
  char *refusal;      /* owned, nullable: of the first of those */
} HwOutbox;

typedef enum
{
  HW_MARK_NONE,
  HW_MARK_DONE,
  HW_MARK_CANCELLED,
  HW_MARK_LOST,
} HwMark;

#define HW_MARK_CHUNK_IDS 256

/* The marks of consecutive ids. Its group owns it. */
typedef struct
{
  HwGroupRecord record; /* its number is the first id */
  guint8 bits[HW_MARK_CHUNK_IDS / 4];
  guint n_marks;
  guint n_skipped; /* of these belong to entries that are still in a backlog */
} HwMarkChunk;

/* An unfinished job that a caller waits for. It gets the outcome even if the event is gone then. */
typedef struct
{
  guint64 id;
  HwGroup *group; /* borrowed */
  HwJobStatus status;
  guint *n_unfinished; /* borrowed: counts the watches of that caller */
  GList link;          /* to the other watches of the job */
} HwJobWatch;

typedef struct _HwJob HwJob;

/* A process that holds jobs. Its jobs and its takes count references. */
typedef struct
{
  guint ref_count;
  HwGroup *group;       /* borrowed */
  char *name;           /* owned, nullable */
  char *label;          /* owned, nullable: the principal of the process, for people */
  GQueue jobs;          /* HwJob (borrowed) */
  HwJob *suspect;       /* borrowed, nullable: one of them, so it gets no further job */
  gboolean is_draining; /* it gets no job until it is free for a suspect one */
  gboolean has_held_several;
} HwWorker;

/* Its group owns it. */
struct _HwJob
{
  guint64 id;
  HwJobQueue *queue; /* borrowed */
  gint64 time_ms;    /* since 1970: when it has started or failed, or when its retry is due */
  gint64 started_us; /* monotonic, while it has a lease */
  char *reason;      /* owned, nullable */
  char *progress;    /* owned, nullable: of the attempt in flight */
  HwOrigin origin;   /* owns its pointers, which are known once the job has started */
  guint32 size;      /* of its envelope; 0 after a start, until the scan has found the event */
  guint32 token;     /* tells the receipts of different attempts apart */
  guint64 signature; /* of the receipt with that token; 0 after a start */
  guint64 delivery;  /* of the take that has started it */
  guint lease_ms;
  guint32 outage_ms;         /* of the `contact` of the log, when the lease last began */
  guint attempts : 16;       /* with the one in flight */
  guint state : 3;           /* HwJobState */
  guint is_held : 1;         /* it has been given space for its event after retention */
  guint is_suspect : 1;      /* it may have killed a worker, so it is handed out alone */
  guint is_cancelled : 1;    /* it only has to wait for the end of its lease */
  guint has_old_receipt : 1; /* version 0.2 has started it */
  guint is_saved : 1;        /* the store has a record */
  guint is_dirty : 1;
  HwTask task;         /* ends its lease or pause */
  HwWorker *worker;    /* owned, nullable */
  HwRankingNode *rank; /* borrowed, nullable */
  GList worker_link;
};

struct _HwGroup
{
  HwGroups *groups; /* borrowed, owns self */
  char *name;       /* owned */
  HwOwner owner;
  guint64 key[2];   /* signs its receipts */
  guint32 nonce;    /* is in the receipts of version 0.2 */
  HwFilter *filter; /* owned */
  guint64 start_id; /* the ack floor when it was created */
  HwGroupOptions options;
  GVariant *definition; /* owned: `options` as an `a{sv}`, which has their strings */

  HwStartRate rate;     /* of `options` */
  gint64 last_start_us; /* monotonic, as the rate counts it */

  guint n_commits;      /* of its definition, that are in progress */
  gboolean is_creating; /* until that commit */
  gboolean is_deleting; /* likewise */
  gboolean is_deleted;  /* its jobs are being freed */
  HwReplyFunc deleted;  /* nullable: is called after that */
  gpointer deleted_data;

  guint64 ack_floor;    /* no id up to here belongs into a backlog */
  guint64 next_id;      /* the first event that the group has not examined */
  guint64 seen_id;      /* an earlier run has examined the events up to here */
  guint64 n_unscanned;  /* jobs that were in the backlogs then, and that the scan has yet to find */
  HwJobQueue unscanned; /* has each HwJob whose event it has yet to find */
  gboolean is_scanning;

  GHashTable *queues;  /* owned: name → HwJobQueue (owned) */
  GTree *ready[2];     /* owned: the queues that can start a job, in the order of service */
  GTree *backlogs;     /* owned: first id of a backlog → HwJobQueue */
  GQueue idle;         /* HwJobQueue: without jobs, kept until the ack floor has passed them */
  HwJobQueue *longest; /* borrowed, nullable: had the longest backlog at its last addition */
  guint64 last_turn;
  guint64 mixed_turn;   /* is common to the queues with a `mixed_id` */
  guint n_mixed_starts; /* that it has left */
  HwLogCache cache;
  gboolean has_used_cache; /* since the last tick */

  GTree *jobs;    /* owned: id → HwJob (owned) */
  GTree *waiting; /* owned: id → HwJob (borrowed) in that state, as for `failed` */
  GTree *failed;
  GHashTable *delivered; /* owned: the set of HwJob (borrowed) with a lease and a `delivery` */
  guint64 n_jobs[HW_N_JOB_STATES];
  guint64 n_in_backlogs;
  guint64 n_skipped; /* further entries there, of jobs that are cancelled */
  guint32 last_token;
  char *last_topic;         /* owned GRefString, nullable: is shared by the origins of jobs */
  GHashTable *workers;      /* owned: name → HwWorker (weak) */
  guint n_workers;          /* with those that have no name */
  gint64 last_worker_us;    /* monotonic: when one was last seen */
  guint n_draining;         /* of these */
  guint n_isolating;        /* of these hold a suspect job */
  guint64 n_suspects;       /* that wait */
  gint64 suspects_since_us; /* none of them has started since */
  GQueue takes;             /* HwJobTake: waiting for jobs */
  GQueue filled;            /* HwJobTake: waiting for a commit, or for their turn to answer */

  GTree *marks;            /* owned: first id → HwMarkChunk (owned) */
  HwMarkChunk *last_marks; /* borrowed, nullable: was looked up last */
  guint64 n_marks;
  guint64 swept_id;
  guint64 unknown_id;  /* up to here, a finished job without a mark may have been lost */
  GHashTable *watches; /* owned: id → `link` of its first HwJobWatch (borrowed) */

  GTree *results; /* owned: id → HwResult (owned) */
  guint64 result_bytes;
  guint64 expired_result_id; /* up to here, a job may have lost its result */
  HwOutbox outbox;
  guint64 report_bytes;

  guint64 leased_bytes;
  guint64 unstored_bytes; /* of the topics and the progress of its jobs */
  guint64 text_bytes;     /* of its reasons and the names of its queues */
  HwCost charged;
  gboolean is_over_budget; /* its backlogs may not grow */
  gboolean lacks_budget;   /* for the last job that it has tried to start */
  char *obstacle;          /* owned, nullable: why the budget has kept a job from starting */

  guint64 n_done;
  guint64 n_cancelled;
  guint64 n_lost;
  gboolean has_unknown_loss;
  guint64 n_unreported; /* losses that no worker has heard of */
  gboolean has_unreported_loss;
  guint64 n_unlogged; /* losses that the journal has not heard of */
  gboolean has_unlogged_loss;
  gint64 next_log_us;

  gboolean has_progress; /* a start has found its progress in the store */
  guint64 rewrite_id;    /* the jobs from this id on lack a record in this format; 0: none does */
  gboolean is_dirty;
  GQueue dirty_queues;
  GQueue dirty_records;
  GArray *dirty_jobs; /* owned, of guint64: their ids */
};

/* What `when-full=refuse` needs besides the unfinished events. */
typedef struct
{
  guint64 shared_id;      /* the last event that the shared backlogs include */
  guint64 unshared_bytes; /* of the later ones */
  GQueue deferred;        /* HwBatch (owned): waiting for the scan */
  HwBatch *resumed;       /* borrowed, nullable: is being published after its wait */
} HwCapacity;

struct _HwGroups
{
  HwLog *log;         /* owned */
  HwTasks *tasks;     /* borrowed, until `is_stopped` */
  HwMetrics *metrics; /* borrowed, likewise */
  const HwGroupsHost *host;
  GPtrArray *list;    /* owned: HwGroup (owned), sorted by name */
  GPtrArray *deleted; /* owned: HwGroup (owned) */
  gboolean is_durable;
  gboolean is_saving; /* hw_groups_save() takes the changes, because the bus moves to the disk */
  gboolean is_leaving_disk;
  gboolean refuses; /* `when-full` */
  gboolean is_closed;
  gboolean is_paused;
  gboolean is_stopped;
  HwInstant stop_time; /* takes the place of the time of `tasks` then */
  HwTask work;         /* these three always have their `run` */
  HwTask alarm;
  HwTask flush;

  HwUnfinished unfinished;
  /* The events of a queue without a group are jobs of the group to come. That has yet to examine
   * those from this id on; G_MAXUINT64 on other buses. */
  guint64 unclaimed_id;
  guint64 stored_floor;      /* for `unclaimed_id` at a start */
  gboolean counts_unclaimed; /* they are in `unfinished` */
  gboolean is_scanning;
  HwLogReader scanner;
  guint64 scan_id; /* where `scanner` goes on */

  guint64 examined_id; /* the unfinished events below this id are held, and the others released */
  guint64 n_held;
  guint64 held_bytes;
  guint64 leased_held_bytes; /* for each job in flight that is held */
  HwRanking ranking;
  GArray *released;    /* owned, of HwIdRange: for the next flush */
  GPtrArray *obsolete; /* owned: names of records, likewise */

  GQueue queries; /* HwJobQuery (owned), as are the next two: those that walk */
  GQueue waiters;
  GQueue committing;
  gboolean has_news; /* a waiter may have got what it waits for */
  HwLogCache cache;
  gboolean has_used_cache; /* since the last tick */

  GTree *results; /* owned: time → HwResult (borrowed), of all groups */
  HwRanking result_ranking;
  guint64 result_bytes;
  guint64 last_result_us;

  HwCapacity capacity;
  guint64 reason_bytes;
  HwCost charged; /* to the creator of the bus */

  guint64 n_flushes;
  guint64 n_answered;    /* of these */
  guint64 n_committed;   /* likewise */
  guint64 slice_flush;   /* has the last slice of work on many jobs */
  guint64 awaited_flush; /* the last one that a query or a report waits for */
};

/* Returns: (nullable): the value of the first node of @tree, (nullable). */
static inline gpointer
hw_tree_peek (GTree *tree)
{
  GTreeNode *node = tree != NULL ? g_tree_node_first (tree) : NULL;

  return node != NULL ? g_tree_node_value (node) : NULL;
}

static inline gboolean
hw_job_has_lease (const HwJob *self)
{
  return self->state == HW_JOB_IN_FLIGHT || self->state == HW_JOB_ACKED_LATE;
}

static inline gboolean
hw_group_is_empty (const HwGroup *self)
{
  const guint64 *n = self->n_jobs;

  return !self->is_scanning &&
         self->n_in_backlogs + n[HW_JOB_WAITING] + n[HW_JOB_IN_FLIGHT] + n[HW_JOB_RETRYING] == 0;
}

/* The limit that held jobs and reasons each get a quarter of. */
static inline guint64
hw_groups_get_byte_limit (const HwGroups *self)
{
  return self->is_durable ? self->log->options.keep_bytes : self->log->options.ring_max_bytes;
}

static inline guint32
hw_groups_get_outage_ms (const HwGroups *self)
{
  return self->log->contact != NULL ? self->log->contact->outage_ms : 0;
}

/* Returns: the id below which retention has removed all events. */
static inline guint64
hw_groups_get_first_kept (const HwGroups *self)
{
  guint64 first_id = hw_log_get_first_id (self->log);

  return first_id > 0 ? first_id : self->log->last_id + 1;
}

/* Returns: (transfer full) (nullable): NULL if @name is invalid. */
static inline HwPrincipal *
hw_groups_intern_principal (const HwGroups *self, const char *name)
{
  HwPrincipal *system = self->log->system;

  return *name != '\0' ? hw_principal_table_intern (system->table, name, NULL)
                       : hw_principal_ref (system);
}

/* --- costs.c --------------------------------------------------------------------------------- */

/* These two bring the charges up to date. */
void hw_group_charge (HwGroup *self);
void hw_groups_charge (HwGroups *self);
/* Whether the owner of the group may add @cost. FALSE with QUOTA_EXCEEDED. */
gboolean hw_group_afford (HwGroup *self, HwCost cost, HwPriority priority, GError **error);
/* The same for the creator of the bus. */
gboolean hw_groups_afford (HwGroups *self, HwCost cost, HwPriority priority, GError **error);

/* What a group with @definition costs before it has jobs. */
HwCost hw_measure_definition (GVariant *definition);
HwCost hw_measure_backlog (guint64 n_jobs);
/* @bytes: of names or reasons. */
HwCost hw_group_measure_queues (const HwGroup *self, guint64 n, guint64 bytes);
HwCost hw_group_measure_jobs (const HwGroup *self, guint64 n, guint64 bytes);
HwCost hw_group_measure_marks (const HwGroup *self, guint64 n_chunks, guint64 n_marks);
/* Results or reports with @bytes of text. */
HwCost hw_group_measure_texts (const HwGroup *self, guint64 n, guint64 bytes);
/* For both, @bytes is that of the envelopes. */
HwCost hw_group_measure_leases (const HwGroup *self, guint64 n, guint64 bytes);
HwCost hw_measure_unfinished (guint64 n, guint64 bytes);

/* --- changes.c ------------------------------------------------------------------------------- */

/* Schedules the scan, retention and pending requests. */
void hw_groups_wake (HwGroups *self);
/* The same at the monotonic time @at_us. */
void hw_groups_wake_at (HwGroups *self, gint64 at_us);
/* Schedules a flush within @delay_us. */
void hw_groups_schedule_flush (HwGroups *self, gint64 delay_us);
/* The same, and wakes the groups when its commit has ended. Returns: its number. */
guint64 hw_groups_await_flush (HwGroups *self, gint64 delay_us);
/* Whether the disk has caught up with the last slice of work on many jobs. */
gboolean hw_groups_may_slice (const HwGroups *self);
/* Schedules the next slice, after the changes of this one have been committed. */
void hw_groups_end_slice (HwGroups *self);

/* These note a change that the store needs. */
void hw_group_touch (HwGroup *self);
void hw_job_queue_touch (HwJobQueue *self);
void hw_job_touch (HwJob *self);
void hw_group_touch_record (HwGroup *self, HwGroupRecord *record);
void hw_group_delete_record (HwGroup *self, HwGroupRecord *record);
void hw_job_queue_delete_record (HwJobQueue *self);
void hw_job_delete_record (HwJob *self);
void hw_group_delete_head (HwGroup *self);
/* These return (transfer full) the name of the record. */
char *hw_group_name_head (const HwGroup *self);
char *hw_job_queue_name_record (const HwJobQueue *self);
char *hw_group_name_record (const HwGroup *self, const HwGroupRecord *record);
char *hw_job_name_record (const HwJob *self);

/* Passes the deleted records of a stopped group to the store. */
void hw_group_put_deletions (HwGroup *self);

/* A group has begun or ceased to need an event. */
void hw_groups_ref_event (HwGroups *self, const HwEvent *event);
void hw_groups_unref_event (HwGroups *self, guint64 id);
/* No group needs these events, which retention has passed. */
void hw_groups_release_range (HwGroups *self, HwIdRange range);

void hw_group_count_done (HwGroup *self);
void hw_group_count_lost (HwGroup *self, guint64 n);
void hw_group_count_unknown_loss (HwGroup *self);
/* Tells the journal of losses and of the `obstacle`, at most once a minute. */
void hw_group_log_trouble (HwGroup *self, HwInstant now);

/* --- throttle.c ------------------------------------------------------------------------------ */

/* Whether the options let @queue start a job. The group is woken when its rate allows that. */
gboolean hw_group_may_start (HwGroup *self, const HwJobQueue *queue);
void hw_group_count_start (HwGroup *self);
/* Returns: `blocked` of HwGroupInfo. */
const char *hw_group_explain_wait (const HwGroup *self, gint64 now_us);

/* --- outcomes.c ------------------------------------------------------------------------------ */

/* Returns: (nullable): the chunk that has @id. */
HwMarkChunk *hw_group_find_marks (HwGroup *self, guint64 id);
HwMark hw_group_get_mark (HwGroup *self, guint64 id);
/* Remembers how a job has ended, unless that goes without saying. */
void hw_group_mark (HwGroup *self, guint64 id, HwMark mark);
void hw_group_remove_marks (HwGroup *self, HwMarkChunk *chunk);
/* Removes some of the marks whose events are gone. */
void hw_group_sweep_marks (HwGroup *self);
gboolean hw_group_load_marks (HwGroup *self, guint64 first_id, const char *text);

/* Tells the callers who wait for it that a job has finished. */
void hw_group_notify (HwGroup *self, guint64 id, HwJobStatus status);
void hw_job_watch_start (HwJobWatch *self);
void hw_job_watch_stop (HwJobWatch *self);

/* --- results.c ------------------------------------------------------------------------------- */

/* Like hw_group_afford(), but gives up some of the owner's results first if that is necessary. */
gboolean hw_group_afford_jobs (HwGroup *self, HwCost cost, HwPriority priority, GError **error);
/* Keeps @text, which is JSON, if necessary at the expense of older results. */
void hw_job_add_result (const HwJob *self, const char *text);
gboolean hw_group_load_result (HwGroup *self, guint64 time_us, const char *text);
void hw_result_remove (HwResult *self);
/* Removes some of the results that are too old, or too many. */
void hw_groups_expire_results (HwGroups *self);

/* --- reports.c ------------------------------------------------------------------------------- */

/* Precondition: the group reports. @job: needs only its id, origin and attempts. @detail:
 * (nullable): the result or the progress as JSON, or the reason, as @type requires. */
void hw_group_add_report (HwGroup *self, const HwJob *job, HwReportType type, const char *detail);
gboolean hw_group_load_report (HwGroup *self, guint64 number, const char *text);
void hw_group_count_dropped_report (HwGroup *self, const GError *error);
void hw_group_remove_first_report (HwGroup *self);

static inline gboolean
hw_group_reports (const HwGroup *self)
{
  return *self->options.report_to != '\0';
}

/* --- queue.c --------------------------------------------------------------------------------- */

int hw_job_queue_compare (gconstpointer a, gconstpointer b);
/* Returns: (nullable): the queue that has, or had, the job of @event. */
HwJobQueue *hw_job_queue_find (HwGroup *group, const HwEvent *event);
HwJobQueue *hw_job_queue_choose (HwGroup *group, const HwEvent *event);
HwJobQueue *hw_job_queue_ensure (HwGroup *group, const char *name);
/* Precondition: it is idle. Also deletes its record. */
void hw_job_queue_remove (HwJobQueue *self);
void hw_job_queue_push (HwJobQueue *self, const HwEvent *event);
/* The caller takes over the reference to the event. */
void hw_job_queue_pop (HwJobQueue *self);
/* Drops the first job of the backlog. @is_lost: counts it as lost. */
void hw_job_queue_drop (HwJobQueue *self, gboolean is_lost);
/* Precondition: the job @id waits in the backlog. @topic: (nullable) unless the group reports. */
void hw_job_queue_cancel (HwJobQueue *self, guint64 id, const char *topic);
/* A change of the counters, of `waiting` or of `turn` lies between these two. */
void hw_job_queue_unschedule (HwJobQueue *self);
void hw_job_queue_schedule (HwJobQueue *self);
/* Unschedules the queue, which starts a job of @event, and sends it to the end of the line. */
void hw_job_queue_end_turn (HwJobQueue *self, const HwEvent *event);

/* --- job.c ----------------------------------------------------------------------------------- */

/* Makes a waiting job of the first entry in the backlog of @queue. */
HwJob *hw_job_new (HwJobQueue *queue);
/* Adds a stored job. @stored: has what its record has, but no reason. */
HwJob *hw_job_load (HwGroup *group, HwJob stored, const char *reason);
/* The event of a loaded job has been found. */
void hw_job_resolve (HwJob *self, HwJobQueue *queue, const HwEvent *event);
/* Also schedules the end of a lease or pause, from `lease_ms` or `time_ms`. */
void hw_job_set_state (HwJob *self, HwJobState state);
/* Starts its lease again. @lease_ms: HW_UNSET keeps the length, and then nothing is stored. */
void hw_job_extend (HwJob *self, guint lease_ms);
void hw_job_hold (HwJob *self);
/* Does nothing if it is known already. @topic: (nullable). */
void hw_job_set_origin (HwJob *self, HwPrincipal *principal, const char *topic);
/* @text: (nullable): JSON. */
void hw_job_set_progress (HwJob *self, const char *text);
/* Counts the job as done. @result: (nullable): JSON. */
void hw_job_succeed (HwJob *self, const char *result);
/* @worker: (nullable). */
void hw_job_set_worker (HwJob *self, HwWorker *worker);
/* These end a lease, and may free the job. */
void hw_job_release (HwJob *self);
void hw_job_fail (HwJob *self, const HwNackOptions *options);
/* These free the job. The first counts nothing. */
void hw_job_remove (HwJob *self);
/* Precondition: it has succeeded. */
void hw_job_finish (HwJob *self);
void hw_job_lose (HwJob *self);
/* These may free it. A job in flight is cancelled when its attempt ends without an ack. */
void hw_job_cancel (HwJob *self, const char *topic);
/* Cancels @job, or with NULL the first of the backlog, if `newest-only` says so. Returns: whether
 * it has. */
gboolean hw_job_queue_supersede (HwJobQueue *self, HwJob *job);
/* @state: waiting or retrying. */
void hw_job_requeue (HwJob *self, HwJobState state);

HwRankingPath hw_job_queue_get_path (const HwJobQueue *self, const HwPrincipal *principal);
/* Returns: (transfer none) (nullable): NULL if @is_lost, (out), or until the disk answers. */
HwEvent *hw_group_load_event (HwGroup *self, guint64 id, guint n_queues, gboolean *is_lost);

/* @name: (nullable). Returns: (transfer full). */
HwWorker *hw_worker_get (HwGroup *group, const char *name);
void hw_worker_unref (HwWorker *self);
void hw_worker_set_draining (HwWorker *self, gboolean is_draining);

/* --- receipt.c ------------------------------------------------------------------------------- */

void hw_job_write_receipt (HwJob *self, char receipt[HW_RECEIPT_SIZE]);
/* FALSE with INVALID_OPTION if one of @receipts is malformed. */
gboolean hw_receipts_check (const char *const *receipts, GError **error);
/* @holds_lease: (out): @receipt is that of the attempt in flight. Returns: (nullable). */
HwJob *hw_receipt_find_job (const HwGroup *group, const char *receipt, gboolean *holds_lease);
/* Returns: (nullable): the job whose lease @receipt holds. */
HwJob *hw_receipt_find_lease (const HwGroup *group, const char *receipt);

/* --- group.c --------------------------------------------------------------------------------- */

/* The group is not in the list yet. */
HwGroup *hw_group_new (HwGroups *groups, const char *name, const HwGroupOptions *options);
void hw_group_insert (HwGroup *self);
/* Takes over the set @changed of @options. */
void hw_group_set_options (HwGroup *self, const HwGroupOptions *options, guint64 changed);
/* Frees about @n jobs, without counting them. Returns: TRUE if none is left. */
gboolean hw_group_empty (HwGroup *self, guint n);
/* Precondition: it is empty and in no list, and has no takes or requests. */
void hw_group_free (HwGroup *self);
/* Lets the group examine the log from @id on, as far as it needs to. */
void hw_group_seek (HwGroup *self, guint64 id);
/* Examines the next event of the log. */
void hw_group_feed (HwGroup *self, HwEvent *event);
/* The scan has reached the end of the log. */
void hw_group_end_scan (HwGroup *self);
/* Raises the ack floor, and frees some of the queues below it. TRUE: more are left. */
gboolean hw_group_compact (HwGroup *self);

/* --- scan.c ---------------------------------------------------------------------------------- */

/* Returns: the first event that some group, or the group to come, has yet to examine. */
guint64 hw_groups_get_scan_start (const HwGroups *self);
/* Passes @event to those who wait for it. They have come as far as @from_id, and the log has no
 * event in between. */
void hw_groups_feed (HwGroups *self, HwEvent *event, guint64 from_id);
/* One pass over the log serves all who are behind. Returns: TRUE if it needs another turn. */
gboolean hw_groups_scan (HwGroups *self);

/* --- take.c ---------------------------------------------------------------------------------- */

/* Gives jobs to the takes that wait, and answers those that are complete. */
void hw_group_dispatch (HwGroup *self);
void hw_group_end_takes (HwGroup *self, const GError *error);

/* --- relay.c --------------------------------------------------------------------------------- */

void hw_group_send_reports (HwGroup *self);

/* --- status.c -------------------------------------------------------------------------------- */

/* Returns: borrowed members. @self, @event: (nullable). */
HwOrigin hw_group_find_origin (HwGroup *self, guint64 id, const HwEvent *event);
/* Returns: the state as far as it is known without the event. */
HwJobStatus hw_group_guess_status (HwGroup *self, guint64 id);
/* @event: (nullable): NULL if the bus no longer has it. */
HwJobStatus hw_group_get_status (HwGroup *self, guint64 id, const HwEvent *event);
/* @info: (inout): has the id. Its strings are borrowed. */
void hw_group_describe_job (HwGroup *self, HwJobInfo *info);
/* Precondition: the job is unfinished or failed. @event: (nullable) unless its state is open. */
void hw_group_cancel_job (HwGroup *self, guint64 id, const HwEvent *event);
/* Precondition: the job is retrying or failed. */
void hw_group_retry_job (HwGroup *self, guint64 id);

/* --- queries.c ------------------------------------------------------------------------------- */

/* Returns: TRUE if they need another turn. */
gboolean hw_groups_run_queries (HwGroups *self);
void hw_groups_tick_queries (HwGroups *self, HwInstant now);
/* @group: (nullable): only the queries that have selected it. */
void hw_groups_end_queries (HwGroups *self, const HwGroup *group, const GError *error);
/* Answers the callers who have waited without a group, so that they ask again. */
void hw_groups_interrupt_waiters (HwGroups *self);

/* --- retention.c ----------------------------------------------------------------------------- */

/* Holds or loses the jobs below @first_id. TRUE if the work of one turn was not enough. */
gboolean hw_groups_examine (HwGroups *self, guint64 first_id);
/* Has all events examined again. */
void hw_groups_reexamine (HwGroups *self);

/* --- capacity.c ------------------------------------------------------------------------------ */

/* Starts or stops counting for the group to come, as the list of groups and `refuses` require. */
void hw_capacity_review (HwGroups *groups);
/* Publishes some of the deferred batches unless a scan is in progress. TRUE: call again. */
gboolean hw_capacity_resume (HwGroups *groups, HwInstant now);
/* Returns: (transfer full): the first deferred batch. */
HwBatch *hw_capacity_pop (HwGroups *groups);
/* Refuses the batches that were deferred before @until_us. */
void hw_capacity_refuse (HwGroups *groups, gint64 until_us, const GError *error);

/* --- records.c ------------------------------------------------------------------------------- */

/* These only prepare the next commit. */
void hw_group_put_definition (HwGroup *self);
void hw_group_delete_definition (HwGroup *self);
/* Keeps the events that are held now from becoming jobs of a first group after a crash. */
void hw_groups_put_floor (HwGroups *self);
/* Lets the next start tell what a group in memory has lost. */
void hw_group_put_stop (HwGroup *self);
/* Passes all changes to the store, and lets it delete the events that no job needs. Returns:
 * whether there were any. */
gboolean hw_groups_put_changes (HwGroups *self);
/* The same with a commit. */
void hw_groups_flush (HwGroups *self);
/* Has a slice of the records of format 3 written again. FALSE if none was left. */
gboolean hw_group_upgrade (HwGroup *self);

/* --- lifecycle.c ----------------------------------------------------------------------------- */

/* Moves the group to `deleted`, and ends its takes and requests with @error. */
void hw_group_retire (HwGroup *self, const GError *error);
/* Frees a slice of the deleted groups. */
void hw_groups_collect (HwGroups *self);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/fairness/backlog.h"
#include "engine/groups/groups.h"
#include "engine/log/cache.h"
#include "engine/match/filter.h"

G_BEGIN_DECLS

/* What the files of this folder share.
 *
 * A waiting job is normally just an entry in the tail of its queue, which points into the log. It
 * becomes an HwJob when it starts, or when retention reaches it. So the stored state of a group is
 * small: a floor, a mark for each queue, and each HwJob. A scan of the log rebuilds the tails. */

typedef struct _HwCopyShare HwCopyShare;

typedef enum
{
  HW_JOB_WAITING,
  HW_JOB_IN_FLIGHT,
  HW_JOB_RETRYING,
  HW_JOB_FAILED,
  HW_JOB_OVERTAKEN, /* done by an earlier attempt, while a later one holds up an ordered queue */
  HW_N_JOB_STATES
} HwJobState;

/* The jobs of one principal or topic. Its group owns it. */
typedef struct
{
  HwGroup *group;         /* borrowed */
  char *name;             /* owned */
  HwPrincipal *principal; /* owned, nullable: of all jobs in `tail`, unless these differ */
  HwBacklog tail;
  guint64 mark;   /* the last id that has left `tail` */
  GTree *waiting; /* owned: id → HwJob (borrowed), all of them ahead of `tail` */
  guint n_jobs;   /* of any state */
  guint n_leases;
  guint n_retrying;
  guint64 turn; /* orders the queues that have equally many leases */
  gboolean is_ready;
  gboolean is_saved;
  GList idle_link; /* these two are linked while their `data` is set */
  GList dirty_link;
} HwJobQueue;

/* A process that holds jobs. Its jobs and its takes count references. */
typedef struct
{
  guint ref_count;
  HwGroup *group; /* borrowed */
  char *name;     /* owned, nullable */
  GQueue jobs;    /* HwJob (borrowed) */
  gboolean has_held_several;
} HwWorker;

/* Its group owns it. */
typedef struct
{
  guint64 id;
  HwJobQueue *queue; /* borrowed */
  HwEvent *event;    /* owned; NULL after a start, until the scan has found it */
  HwJobState state;
  guint attempts; /* with the one in flight */
  guint32 token;  /* tells the receipts of different attempts apart */
  guint lease_ms;
  gint64 time_ms;     /* since 1970: when it has failed, or when its retry is due */
  char *reason;       /* owned, nullable */
  gboolean is_copy;   /* the log need not keep the event */
  gboolean is_solo;   /* it may have killed a worker, so it is handed out alone */
  gboolean is_saved;  /* the store has a record */
  HwTask task;        /* ends its lease or pause */
  HwWorker *worker;   /* owned, nullable */
  HwCopyShare *share; /* borrowed, nullable: pays for the copy */
  GList worker_link;
  GList dirty_link; /* linked while its `data` is set */
} HwJob;

struct _HwGroup
{
  HwGroups *groups; /* borrowed, owns self */
  char *name;       /* owned */
  guint32 account;
  guint32 nonce;    /* keeps out the receipts of an earlier group of this name */
  HwFilter *filter; /* owned */
  guint64 start_id; /* the floor when it was created */
  HwGroupOptions options;
  GVariant *definition; /* owned: `options` as an `a{sv}`, which has their strings */

  guint64 floor;     /* no id up to here belongs into a tail */
  guint64 next_id;   /* the first event that the group has not examined */
  guint64 seen_id;   /* an earlier run has examined the events up to here */
  guint64 n_unfound; /* jobs that waited in the tails then, and that the scan has yet to find */
  gboolean is_scanning;

  GHashTable *queues; /* owned: name → HwJobQueue (owned) */
  GTree *ready;       /* owned: the queues that can start a job, in the order of service */
  GTree *tails;       /* owned: first id of a tail → HwJobQueue */
  GQueue idle;        /* HwJobQueue: without jobs, kept until the floor has passed its mark */
  guint64 last_turn;
  HwLogCache cache;
  gboolean has_used_cache; /* since the last tick */

  GTree *logged;  /* owned: id → HwJob (owned) that needs its event in the log */
  GTree *copies;  /* owned: id → HwJob (owned) that does not */
  GTree *waiting; /* owned: id → HwJob (borrowed) in that state, as for `failed` */
  GTree *failed;
  guint64 n_jobs[HW_N_JOB_STATES];
  guint64 n_in_tails;
  guint64 leased_bytes;
  guint32 last_token;
  GHashTable *workers; /* owned: name → HwWorker (weak) */
  GQueue takes;        /* HwJobTake: waiting for jobs */
  GQueue filled;       /* HwJobTake: waiting for a commit, or for their turn to answer */

  guint64 n_done;
  guint64 n_lost;
  gboolean has_unknown_loss;
  guint64 n_untold; /* losses that no worker has heard of */
  gboolean has_untold_loss;
  guint64 n_unlogged; /* losses that the journal has not heard of */
  gboolean has_unlogged_loss;
  gint64 next_log_us;

  gboolean has_progress; /* a start has found its progress in the store */
  gboolean is_dirty;
  GQueue dirty_queues;
  GQueue dirty_jobs;
  GPtrArray *deleted; /* owned: names of records */
};

/* The room for copies on a bus. */
typedef struct
{
  GHashTable *owners; /* owned: HwPrincipal → its copies (owned) */
  GTree *by_size;     /* owned: the same, the largest first */
  guint64 bytes;
} HwCopies;

/* The backlogs of the principals of a bus that refuses when it is full. */
typedef struct
{
  GHashTable *backlogs; /* owned: HwPrincipal (owned) → bytes; NULL on other buses */
  guint64 total;
  GHashTable *reserved; /* owned: the same for events on their way into the log */
  guint64 total_reserved;
  guint64 next_id;     /* the first event that has not been counted */
  GHashTable *counted; /* owned; NULL unless a count is under way: ids that it has begun with */
  GQueue deferred;     /* HwBatch (owned): waiting for that count */
  gsize deferred_weight;
  HwBatch *resumed; /* borrowed, nullable: is being published after its wait */
} HwQuota;

struct _HwGroups
{
  HwLog *log;         /* owned */
  HwTasks *tasks;     /* borrowed */
  HwMetrics *metrics; /* borrowed */
  void (*publish) (HwBus *bus, HwBatch *batch, HwInstant now);
  GPtrArray *list; /* owned: HwGroup (owned), sorted by name */
  HwCopies copies;
  HwQuota quota;
  HwLogReader scanner;
  guint64 scan_id; /* where `scanner` goes on */
  HwTask work;
  HwTask flush;
  gboolean is_durable;
  gboolean is_closed;
  guint64 n_flushes;
  guint64 n_committed; /* of these */
};

/* --- groups.c -------------------------------------------------------------------------------- */

/* Has the scan, retention and waiting takes looked after soon. */
void hw_groups_wake (HwGroups *self);
void hw_groups_insert (HwGroups *self, HwGroup *group);
/* The first event that the groups need in the log. */
guint64 hw_groups_get_first_needed (const HwGroups *self);

/* --- group.c --------------------------------------------------------------------------------- */

HwGroup *hw_group_new (HwGroups *groups, const char *name, const HwGroupOptions *options);
/* Stops its timers and reads for good. */
void hw_group_suspend (HwGroup *self);
/* Precondition: it has no takes. */
void hw_group_free (HwGroup *self);
/* Examines the next event of the log. */
void hw_group_feed (HwGroup *self, HwEvent *event);
/* The scan has reached the end of the log. */
void hw_group_end_scan (HwGroup *self);
gboolean hw_group_is_unfinished (const HwGroup *self, const HwEvent *event);
/* The first event that it needs in the log. */
guint64 hw_group_get_first_needed (const HwGroup *self);
/* Raises the floor, and frees the queues below it. */
void hw_group_compact (HwGroup *self);
void hw_group_count_done (HwGroup *self);
void hw_group_count_lost (HwGroup *self, guint64 n);
void hw_group_count_unknown_loss (HwGroup *self);
void hw_group_log_losses (HwGroup *self, HwInstant now);

/* --- queue.c --------------------------------------------------------------------------------- */

/* Trees keyed by a pointer to an id. */
GTree *hw_id_tree_new (void);
/* Returns: (nullable): the value of the first node. */
gpointer hw_tree_peek (GTree *tree);

int hw_job_queue_compare (gconstpointer a, gconstpointer b);
/* Returns: (nullable): the queue that @event belongs to, if it exists. */
HwJobQueue *hw_job_queue_find (const HwGroup *group, const HwEvent *event);
HwJobQueue *hw_job_queue_choose (HwGroup *group, const HwEvent *event);
HwJobQueue *hw_job_queue_ensure (HwGroup *group, const char *name);
void hw_job_queue_free (gpointer data);
void hw_job_queue_push (HwJobQueue *self, const HwEvent *event);
void hw_job_queue_pop (HwJobQueue *self);
/* A change of the counters or of `turn` lies between these two. */
void hw_job_queue_unschedule (HwJobQueue *self);
void hw_job_queue_schedule (HwJobQueue *self);

/* Finds the event of the first job in the tail. Returns: (transfer none) (nullable): NULL with
 * @is_lost if the job turned out to be lost and is gone; otherwise NULL until the disk answers. */
HwEvent *hw_job_queue_load (HwJobQueue *self, gboolean *is_lost);

/* --- job.c ----------------------------------------------------------------------------------- */

/* The job waits. @event: (nullable). */
HwJob *hw_job_new (HwJobQueue *queue, guint64 id, HwEvent *event);
void hw_job_free (HwJob *self);
/* Returns: (nullable). */
HwJob *hw_job_find (const HwGroup *group, guint64 id);
/* Also schedules the end of a lease or pause, from `lease_ms` or `time_ms`. */
void hw_job_set_state (HwJob *self, HwJobState state);
void hw_job_set_event (HwJob *self, HwEvent *event);
void hw_job_make_copy (HwJob *self);
/* @worker: (nullable). */
void hw_job_set_worker (HwJob *self, HwWorker *worker);
/* These end a lease, and may free the job. */
void hw_job_release (HwJob *self);
void hw_job_fail (HwJob *self, const HwNackOptions *options);
/* These free the job. */
void hw_job_finish (HwJob *self);
void hw_job_lose (HwJob *self);

static inline gboolean
hw_job_has_lease (const HwJob *self)
{
  return self->state == HW_JOB_IN_FLIGHT || self->state == HW_JOB_OVERTAKEN;
}

/* @name: (nullable). Returns: (transfer full). */
HwWorker *hw_worker_get (HwGroup *group, const char *name);
void hw_worker_unref (HwWorker *self);

/* --- settle.c -------------------------------------------------------------------------------- */

void hw_job_write_receipt (const HwJob *self, char receipt[HW_RECEIPT_SIZE]);
/* Returns: (nullable): the job whose lease @receipt holds. */
HwJob *hw_job_find_leased (const HwGroup *group, const char *receipt);

/* --- take.c ---------------------------------------------------------------------------------- */

/* Gives jobs to the takes that wait, and answers those that are complete. */
void hw_group_dispatch (HwGroup *self);
void hw_group_end_takes (HwGroup *self, const GError *error);

/* --- retention.c ----------------------------------------------------------------------------- */

void hw_copies_init (HwCopies *self);
void hw_copies_clear (HwCopies *self);
void hw_copies_charge (HwCopies *self, HwJob *job);
void hw_copies_refund (HwCopies *self, HwJob *job);
/* Loses copies until they fit into their room. */
void hw_groups_fit_copies (HwGroups *self);
/* Copies or loses the jobs with ids below @first_id. TRUE if the work of one turn was not enough.
 */
gboolean hw_group_evacuate (HwGroup *self, guint64 first_id);

/* --- quota.c --------------------------------------------------------------------------------- */

void hw_quota_init (HwQuota *self);
void hw_quota_clear (HwQuota *self);
/* Begins to count the backlogs anew, if the bus has a quota. */
void hw_quota_recount (HwGroups *groups);
void hw_quota_feed (HwGroups *groups, const HwEvent *event);
/* A group has finished with @event. */
void hw_quota_refund (HwGroups *groups, const HwEvent *event);
/* Publishes some of the deferred batches unless a count is under way. TRUE: call again. */
gboolean hw_quota_resume (HwGroups *groups, HwInstant now);
/* Refuses the batches that were deferred before @until_us. */
void hw_quota_refuse (HwQuota *self, gint64 until_us, const GError *error);

/* --- records.c ------------------------------------------------------------------------------- */

/* These note a change that the store needs. */
void hw_group_touch (HwGroup *self);
void hw_job_queue_touch (HwJobQueue *self);
void hw_job_touch (HwJob *self);
void hw_job_queue_unsave (HwJobQueue *self);
void hw_job_unsave (HwJob *self);
void hw_group_touch_all (HwGroup *self);

void hw_group_save_definition (HwGroup *self);
void hw_group_delete_records (HwGroup *self);
/* Passes all changes to the store, and lets it delete the events that no job needs. */
void hw_groups_flush (HwGroups *self);

G_END_DECLS

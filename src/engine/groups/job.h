/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A job becomes an HwJob when it starts, or when a bus that drops has to hold its event. It has a
 * reference to its event in held.h, but never the event itself. While it exists, it is in the lists
 * and counters of its state, and its timer runs while it is retrying or a worker has it. */
#pragma once

#include "engine/groups/queue.h"
#include "engine/groups/workers.h"

typedef struct
{
  HwJobFacts facts;   /* owns its pointers, which are known once the job has started */
  HwJobQueue *queue;  /* borrowed */
  gint64 time_ms;     /* since 1970: when it has started or failed, or when its retry is due */
  gint64 started_us;  /* monotonic, while it has a lease */
  gint64 renewed_us;  /* likewise: when the lease last began */
  char *reason;       /* owned, nullable */
  char *stack;        /* owned, nullable: of the last failure, until the next start */
  char *progress;     /* owned, nullable: of the attempt in flight */
  gint64 progress_ms; /* since 1970: when that has changed */
  guint32 size;       /* of its envelope; 0 after a start, until the scan has found the event */
  guint32 token;      /* tells the receipts of different attempts apart */
  guint64 signature;  /* of the receipt with that token; 0 after a start */
  guint64 delivery;   /* of the take that has started it */
  guint lease_ms;
  guint32 outage_ms;      /* of the `contact` of the log, when the lease last began */
  guint state : 3;        /* HwJobState */
  guint is_held : 1;      /* it has been given space for its event after retention */
  guint is_suspect : 1;   /* it may have killed a worker, so it is handed out alone */
  guint is_isolated : 1;  /* this attempt cannot kill its worker, so it does not become suspect */
  guint is_cancelled : 1; /* it only has to wait for the end of its lease */
  guint has_old_receipt : 1; /* version 0.2 has started it */
  guint is_unconfirmed : 1;  /* its worker has not been heard of since the job was loaded */
  guint has_grace : 1;       /* its timer has fired late, and was set again */
  guint is_settling : 1;     /* its timeout has been moved, to let an acknowledgment arrive */
  guint is_saved : 1;        /* the store has a record */
  guint is_dirty : 1;
  HwTask task;         /* ends its lease or pause */
  HwWorker *worker;    /* owned, nullable */
  HwRankingNode *rank; /* borrowed, nullable */
  GList worker_link;
  GList lease_link;
} HwJob;

/* What a take says about its attempts. */
typedef struct
{
  guint lease_ms;
  gboolean is_isolated;
  guint64 delivery;
} HwLeaseTerms;

typedef struct _HwJobs
{
  GTree *all;     /* owned: id → HwJob (owned) */
  GTree *waiting; /* owned: id → HwJob (borrowed) in that state, as for `failed` */
  GTree *failed;
  GQueue leased;        /* HwJob (borrowed) */
  guint64 n_postponed;  /* and not yet due */
  guint64 n_unresolved; /* without a `size` */
  guint32 base_token;   /* the tokens after it were given out since the group was loaded */
  guint32 last_token;
  char *last_topic;         /* owned GRefString, nullable: is shared by the jobs */
  guint64 n_suspects;       /* that wait */
  gint64 suspects_since_us; /* none of them has started since */
} HwJobs;

static inline gboolean
hw_job_has_lease (const HwJob *self)
{
  return self->state == HW_JOB_IN_FLIGHT || self->state == HW_JOB_ACKED_LATE;
}

static inline gboolean
hw_jobs_have_issued (const HwJobs *self, guint32 token)
{
  return token - self->base_token - 1 < self->last_token - self->base_token;
}

/* Returns: (nullable). */
static inline HwJob *
hw_job_find (const HwGroup *group, guint64 id)
{
  return g_tree_lookup (group->jobs->all, &id);
}

/* Returns: (nullable): the job whose lease @receipt holds. */
HwJob *hw_job_find_lease (const HwGroup *group, const char *receipt);
/* Whether @token, which is from an earlier run, belongs to a later attempt than any it knows. */
gboolean hw_job_has_forgotten (const HwJob *self, guint32 token);

/* Makes a waiting job of the first entry of @level, which may be freed. */
HwJob *hw_job_new (HwJobLevel *level);
/* Adds a stored job. @stored: has what its record has, with borrowed pointers. */
HwJob *hw_job_load (HwGroup *group, const HwJob *stored);
/* The event of a loaded job has been found. @queue: (nullable): NULL to look it up. */
void hw_job_resolve (HwJob *self, HwJobQueue *queue, const HwEvent *event);
void hw_job_touch (HwJob *self);
/* The store has got its record. */
void hw_job_set_saved (HwJob *self);
void hw_job_hold (HwJob *self);
/* Cancels the timers of all jobs. */
void hw_group_stop_jobs (HwGroup *self);

HwLeasedJob hw_job_start (HwJob *self, HwEvent *event, HwWorker *worker, HwLeaseTerms terms);
/* The clocks of the attempt stand still while its reply waits, and start when that leaves. */
void hw_job_set_delivered (HwJob *self, gboolean is_delivered);
/* The option has changed. */
void hw_group_apply_timeout (HwGroup *self);
/* Starts its lease again. @worker: (nullable): the new holder. @lease_ms: HW_UNSET keeps the
 * length, and then nothing is stored. */
void hw_job_extend (HwJob *self, HwWorker *worker, guint lease_ms);
/* @text: (nullable): JSON. */
void hw_job_set_progress (HwJob *self, const char *given);

/* All of the following may free the job. */

/* The receipt of an earlier attempt counts too. @result: (nullable): JSON.
 * Returns: FALSE if the group knows no start of that job. */
gboolean hw_job_ack (HwGroup *group, const char *receipt, const char *result);
/* Fails, releases or postpones it. */
void hw_job_nack (HwJob *self, const HwRequest *request);
/* The same for an attempt whose start the group has forgotten. */
void hw_job_ack_forgotten (HwJob *self, HwOrigin origin, const char *result);
void hw_job_nack_forgotten (HwJob *self, HwOrigin origin, guint32 token, const HwRequest *request);
void hw_job_release (HwJob *self);
/* Its worker has died. */
void hw_job_abandon (HwJob *self, gboolean held_several);
/* Precondition: it is retrying or failed. FALSE if `newest-only` rules that out. */
gboolean hw_job_retry (HwJob *self);
/* A job in flight is cancelled when its attempt ends without an ack. @topic: (nullable). */
void hw_job_cancel (HwJob *self, const char *topic);
/* Cancels @job, or with NULL the first of the backlog, if `newest-only` says so. While that would
 * pile up reports, it parks the queue instead. Returns: whether it has done either. */
gboolean hw_job_queue_supersede (HwJobQueue *self, HwJob *job);
void hw_job_lose (HwJob *self);
/* Counts nothing. */
void hw_job_remove (HwJob *self);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The queues of a group, which the manual calls lanes. A waiting job is normally just an entry in a
 * backlog of its queue, which points into the log. So publishing costs no extra write for each
 * group, and a large backlog needs little memory.
 *
 * The backlogs are not stored. An event that matches the group is in a backlog exactly if its id is
 * above both the ack floor and the dispatched id of its queue, and it is recorded neither as a job
 * nor as finished. That is all that a scan needs to rebuild the backlogs.
 *
 * When a group has too many queues or too little quota, further principals or topics are hashed to
 * shared queues, whose names begin with an asterisk. */
#pragma once

#include "engine/fairness/backlog.h"
#include "engine/groups/changes.h"
#include "engine/groups/counters.h"
#include "engine/groups/finished.h"

#define HW_SHARED_QUEUES    1024
#define HW_N_JOB_PRIORITIES (2 * HW_JOB_PRIORITY_MAX + 1)

typedef struct _HwJobQueue HwJobQueue;

/* The backlog of one priority in a queue. It exists while it has entries. */
typedef struct _HwJobLevel
{
  HwBacklog backlog;
  guint64 n_skipped; /* entries whose jobs have ended; the first entry is never one of them */
  HwJobQueue *queue; /* borrowed, owns self */
  struct _HwJobLevel *next; /* owned, nullable: the next less urgent level */
  int priority;
} HwJobLevel;

/* The kinds of waiting HwJob. The first two values equal FALSE and TRUE, and are also the indexes
 * of the arrays of two below, which have one element for plain and one for suspect jobs. */
typedef enum
{
  HW_WAIT_PLAIN,
  HW_WAIT_SUSPECT,
  HW_WAIT_DUE, /* a postponed job that has become due */
  HW_N_WAITS
} HwWaitKind;

/* The jobs of one principal or topic. */
struct _HwJobQueue
{
  HwGroupRecord record;
  HwGroup *group;        /* borrowed, owns self */
  char *name;            /* owned; NULL for `unassigned` */
  HwJobLevel *levels;    /* owned, nullable: a list that begins with the most urgent level */
  guint64 n_entries;     /* of all levels */
  guint64 dispatched_id; /* no id up to here is in a backlog */
  /* The last finished job that has no mark. If the queue were freed before the ack floor reaches
   * this id, a scan would take that event for a job again. */
  guint64 unrecorded_id;
  GTree *waiting[HW_N_WAITS]; /* owned, NULL if empty: HwJob (borrowed), by priority and then id */
  /* Whether the queue is in the tree of the same index in `ready` of HwQueues. */
  guint8 is_ready[2];
  gint8 rank[2];          /* while it is ready, in a group by topic: the priority of its next job */
  gint8 lowest;           /* likewise: the lowest priority among its waiting jobs */
  guint8 took_due;        /* the last job that it started had been postponed */
  guint8 took_due_by_age; /* likewise, among the starts that have ignored priorities */
  guint n_jobs;           /* its HwJob, in any state */
  guint n_leases;
  guint n_retrying;
  /* In a shared queue: the hash of the principal or topic of the last job that it started. */
  guint key_hash;
  guint64 turn; /* orders the queues that have equally many leases */
  /* In a shared queue whose last two jobs had different principals or topics: the id of the last
   * job. Otherwise 0. See hw_job_queue_end_turn(). */
  guint64 mixed_id;
  GQueue *list; /* borrowed, nullable: the list of HwQueues that contains `link` */
  GList link;
};

typedef struct _HwQueues
{
  GHashTable *by_name; /* owned: name → HwJobQueue (owned) */
  GTree *ready[2];     /* owned: the queues that can start a job, in the order of service */
  GTree *backlogs;     /* owned: first id of a backlog → HwJobLevel */
  GQueue idle;         /* HwJobQueue: the queues without jobs */
  GQueue pinned;       /* likewise, but kept until the ack floor reaches their `unrecorded_id` */
  /* HwJobQueue: the queues whose next job is superseded, and is cancelled as soon as there is room
   * for its report. */
  GQueue parked;
  guint n_shared;
  /* The queue that had the longest backlog when it last grew. */
  HwJobQueue *longest; /* borrowed, nullable */
  /* A placeholder queue, which starts no jobs. It has failed jobs, and loaded jobs whose event the
   * scan has yet to find. */
  HwJobQueue unassigned;
  guint64 ack_floor; /* no id up to here belongs in a backlog */
  guint64 last_turn;
  guint64 mixed_turn;     /* the `turn` that all queues with a `mixed_id` share */
  guint n_mixed_starts;   /* the starts that are left in that turn */
  guint n_passing_starts; /* consecutive starts that have overtaken a less urgent job */
  /* The number of ready queues for each value of `lowest`, from the least urgent up. */
  guint n_by_lowest[HW_N_JOB_PRIORITIES];
} HwQueues;

/* Returns: (nullable): the queue that has, or had, the job from @origin. */
HwJobQueue *hw_job_queue_find (HwGroup *group, HwOrigin origin);
/* Like hw_job_queue_find(), but creates a queue if there is none. */
HwJobQueue *hw_job_queue_choose (HwGroup *group, HwOrigin origin);
/* Finds or creates a queue while loading. @key: the key in the name of its record. */
HwJobQueue *hw_job_queue_ensure (HwGroup *group, const char *key);
void hw_job_queue_load (HwJobQueue *self, guint64 dispatched_id);
void hw_queues_load (HwQueues *self, guint64 ack_floor);
/* Raises the ack floor to just below the oldest entry of any backlog, or below @next_id if there is
 * none, and frees some of the idle queues. Returns: TRUE if more may be left to free. */
gboolean hw_group_compact (HwGroup *self, guint64 next_id);
/* Frees an idle or pinned queue. FALSE if there is none. */
gboolean hw_group_remove_queue (HwGroup *self);

/* Returns: the key of @origin in @group, which is its topic or a part of that in @buffer, or the
 * name of its principal. A queue that is not shared has its key as its name. */
static inline const char *
hw_job_queue_get_key (const HwGroup *group, HwOrigin origin, char buffer[HW_TOPIC_MAX + 1])
{
  return group->options.by == HW_BY_TOPIC
           ? hw_topic_get_lane (origin.topic, group->options.lane_depth, buffer)
           : origin.principal->name;
}

/* Returns: (nullable): the level with the lowest id. */
static inline HwJobLevel *
hw_job_queue_find_oldest (const HwJobQueue *self)
{
  HwJobLevel *oldest = self->levels;

  for (HwJobLevel *at = oldest; at != NULL; at = at->next)
    oldest = at->backlog.first.id < oldest->backlog.first.id ? at : oldest;
  return oldest;
}

/* Whether the queue belongs to a single principal or topic. Their names never have an asterisk, so
 * they cannot be taken for that of a shared queue. */
static inline gboolean
hw_job_queue_is_own (const HwJobQueue *self)
{
  return self->name != NULL && *self->name != '*';
}

/* Returns: where the held jobs of @principal in this queue belong in the HwRanking of the bus. */
static inline HwRankingPath
hw_job_queue_get_path (const HwJobQueue *self, const HwPrincipal *principal)
{
  return (HwRankingPath) { { GUINT_TO_POINTER (self->group->owner.account), principal, self } };
}

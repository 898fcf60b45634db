/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The queues of a group. A waiting job is normally just an
 * entry in a backlog of its queue, which points into the log. An event that matches the group is
 * in a backlog exactly if its id is above the ack floor and the dispatched id of its queue, and it
 * is recorded neither as a job nor as finished. That is all that a scan needs to rebuild the
 * backlogs. */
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
  guint64 n_skipped;        /* entries that have ended; the first never has */
  HwJobQueue *queue;        /* borrowed, owns self */
  struct _HwJobLevel *next; /* owned, nullable: the next less urgent one */
  int priority;
} HwJobLevel;

/* The first two are also the index of all that depends on whether jobs are suspect. */
typedef enum
{
  HW_WAIT_PLAIN,
  HW_WAIT_SUSPECT,
  HW_WAIT_DUE, /* was postponed */
  HW_N_WAITS
} HwWaitKind;

/* The jobs of one principal or topic. */
struct _HwJobQueue
{
  HwGroupRecord record;
  HwGroup *group;             /* borrowed, owns self */
  char *name;                 /* owned; NULL for `unassigned` */
  HwJobLevel *levels;         /* owned, nullable: the most urgent one */
  guint64 n_entries;          /* of all levels */
  guint64 dispatched_id;      /* no id up to here is in a backlog */
  guint64 unrecorded_id;      /* the last one that a scan would take for a job without this queue */
  GTree *waiting[HW_N_WAITS]; /* owned, NULL if empty: HwJob (borrowed), by priority and then id */
  guint8 is_ready[2];
  gint8 rank[2];          /* while it is ready, in a group by topic: the priority of its next job */
  gint8 lowest;           /* likewise: of any waiting job */
  guint8 took_due;        /* its last start was that of a postponed job */
  guint8 took_due_by_age; /* likewise, among the starts that have ignored priorities */
  guint n_jobs;           /* of any state */
  guint n_leases;
  guint n_retrying;
  guint key_hash;   /* of the job `mixed_id` */
  guint64 turn;     /* orders the queues that have equally many leases */
  guint64 mixed_id; /* of a shared queue whose last two jobs had different keys: the last; else 0 */
  GQueue *list;     /* borrowed, nullable: of the group, has `link` */
  GList link;
};

typedef struct _HwQueues
{
  GHashTable *by_name; /* owned: name → HwJobQueue (owned) */
  GTree *ready[2];     /* owned: the queues that can start a job, in the order of service */
  GTree *backlogs;     /* owned: first id of a backlog → HwJobLevel */
  GQueue idle;         /* HwJobQueue: without jobs */
  GQueue pinned;       /* likewise, and kept until the ack floor reaches their `unrecorded_id` */
  GQueue parked;       /* HwJobQueue: their next job is to be cancelled when its report has room */
  guint n_shared;
  HwJobQueue *longest;   /* borrowed, nullable: had the longest backlog at its last addition */
  HwJobQueue unassigned; /* has dead letters, and jobs whose event a scan has yet to find */
  guint64 ack_floor;     /* no id up to here belongs into a backlog */
  guint64 last_turn;
  guint64 mixed_turn;                     /* is common to the queues with a `mixed_id` */
  guint n_mixed_starts;                   /* that it has left */
  guint n_passing_starts;                 /* in a row, that have passed a less urgent job */
  guint n_by_lowest[HW_N_JOB_PRIORITIES]; /* the ready queues, from the lowest priority up */
} HwQueues;

/* Returns: (nullable): the queue that has, or had, the job from @origin. */
HwJobQueue *hw_job_queue_find (HwGroup *group, HwOrigin origin);
HwJobQueue *hw_job_queue_choose (HwGroup *group, HwOrigin origin);
/* @key: that of its record. */
HwJobQueue *hw_job_queue_ensure (HwGroup *group, const char *key);
void hw_job_queue_load (HwJobQueue *self, guint64 dispatched_id);
void hw_queues_load (HwQueues *self, guint64 ack_floor);
/* Raises the ack floor toward @next_id, and frees some idle queues. TRUE: more are left. */
gboolean hw_group_compact (HwGroup *self, guint64 next_id);
/* Frees an idle or pinned queue. FALSE if there is none. */
gboolean hw_group_remove_queue (HwGroup *self);

/* The name of the queue of its own that @origin would have. */
static inline const char *
hw_job_queue_get_key (const HwGroup *group, HwOrigin origin)
{
  return group->options.by == HW_BY_TOPIC ? origin.topic : origin.principal->name;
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

/* Whether it has a single principal or topic. No name of those has an asterisk. */
static inline gboolean
hw_job_queue_is_own (const HwJobQueue *self)
{
  return self->name != NULL && *self->name != '*';
}

static inline HwRankingPath
hw_job_queue_get_path (const HwJobQueue *self, const HwPrincipal *principal)
{
  return (HwRankingPath){ { GUINT_TO_POINTER (self->group->owner.account), principal, self } };
}

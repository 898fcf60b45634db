/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The queues of a group, and the order in which they are served. A waiting job is normally just an
 * entry in the backlog of its queue, which points into the log. An event that matches the group is
 * in a backlog exactly if its id is above the ack floor and the dispatched id of its queue, and is
 * not recorded as finished. That is all that a scan needs to rebuild the backlogs. */
#pragma once

#include "engine/fairness/backlog.h"
#include "engine/groups/changes.h"
#include "engine/groups/counters.h"
#include "engine/groups/finished.h"

/* The jobs of one principal or topic. Both arrays are indexed by whether the jobs are suspect. */
typedef struct
{
  HwGroupRecord record;
  HwGroup *group; /* borrowed, owns self */
  char *name;     /* owned; NULL for `unassigned` */
  HwBacklog backlog;
  guint64 n_skipped;     /* entries of `backlog` that have ended; the first never has */
  guint64 dispatched_id; /* the last id that has left `backlog` */
  guint64 unrecorded_id; /* the last one that a scan would take for a job without this queue */
  GTree *waiting[2];     /* owned, NULL if empty: id → HwJob (borrowed), all ahead of `backlog` */
  gboolean is_ready[2];
  guint n_jobs; /* of any state */
  guint n_leases;
  guint n_retrying;
  guint key_hash;   /* of the job `mixed_id` */
  guint64 turn;     /* orders the queues that have equally many leases */
  guint64 mixed_id; /* of a shared queue whose last two jobs had different keys: the last; else 0 */
  GQueue *list;     /* borrowed, nullable: of the group, has `link` */
  GList link;
} HwJobQueue;

typedef struct _HwQueues
{
  GHashTable *by_name; /* owned: name → HwJobQueue (owned) */
  GTree *ready[2];     /* owned: the queues that can start a job, in the order of service */
  GTree *backlogs;     /* owned: first id of a backlog → HwJobQueue */
  GQueue idle;         /* HwJobQueue: without jobs */
  GQueue pinned;       /* likewise, and kept until the ack floor reaches their `unrecorded_id` */
  GQueue parked;       /* HwJobQueue: their next job is to be cancelled when its report has room */
  guint n_shared;
  HwJobQueue *longest;   /* borrowed, nullable: had the longest backlog at its last addition */
  HwJobQueue unassigned; /* has dead letters, and jobs whose event a scan has yet to find */
  guint64 ack_floor;     /* no id up to here belongs into a backlog */
  guint64 last_turn;
  guint64 mixed_turn;   /* is common to the queues with a `mixed_id` */
  guint n_mixed_starts; /* that it has left */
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

int hw_job_queue_compare (gconstpointer a, gconstpointer b);
/* Adds @job, which begins with its id, or with a @sign of -1 takes it out. Call
 * hw_job_queue_schedule() when the change is complete. */
void hw_job_queue_count (
  HwJobQueue *self, gpointer job, HwJobState state, gboolean is_suspect, int sign);
void hw_job_queue_schedule (HwJobQueue *self);
/* Likewise. The queue starts a job of @event, and goes to the end of the line. */
void hw_job_queue_end_turn (HwJobQueue *self, const HwEvent *event);

/* Sends it to the end of the line without a start, unless it is parked. */
void hw_job_queue_yield (HwJobQueue *self);
/* Takes it out of line, until it is scheduled again. */
void hw_job_queue_park (HwJobQueue *self);

/* The job @id has left the queue. */
void hw_job_queue_note_end (HwJobQueue *self, guint64 id, HwJobEnd end);
void hw_job_queue_push (HwJobQueue *self, const HwEvent *event);
/* The caller takes over the reference to the event. */
void hw_job_queue_pop (HwJobQueue *self);
/* Drops the first job of the backlog. @is_lost: counts it as lost. */
void hw_job_queue_drop (HwJobQueue *self, gboolean is_lost);
/* Precondition: the job @id waits in the backlog. @end: done or cancelled. */
void hw_job_queue_end (HwJobQueue *self, guint64 id, HwJobEnd end);
/* Likewise, with a report. @topic: (nullable) unless the group reports. */
void hw_job_queue_cancel (HwJobQueue *self, guint64 id, const char *topic);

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

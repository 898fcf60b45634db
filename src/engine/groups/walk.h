/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A query, and its walk: that visits the selected jobs, by id and then by group, and lists,
 * watches, cancels or retries each. It reads an event only where the group cannot tell enough
 * without it. */
#pragma once

#include "engine/groups/private.h"
#include "engine/log/cache.h"

/* Units of work: looking at a job is 1. */
#define HW_TURN_WORK  (8 * HW_SLICE_JOBS)
#define HW_EVENT_WORK 4

#define HW_WATCH_MEMORY 112

typedef enum
{
  HW_QUERY_WATCHING,
  HW_QUERY_WAITING,    /* for its jobs to finish */
  HW_QUERY_COMMITTING, /* `flush` has their outcomes, or the changes of the walk */
  HW_QUERY_WALKING,
} HwQueryPhase;

typedef enum
{
  HW_WALK_ON,
  HW_WALK_READING, /* it goes on when the disk has answered */
  HW_WALK_PAUSED,  /* something else will wake it */
  HW_WALK_END,     /* of a walk */
} HwWalkStatus;

struct _HwJobQuery
{
  HwGroups *groups;  /* borrowed, owns self */
  HwLogCache *cache; /* borrowed: that of all queries */
  GQueue *list;      /* borrowed: has `link` */
  GList link;
  HwSelection selection; /* owns its members */
  HwOperationId operation;
  guint32 account;
  guint n_places;         /* among the requests that wait */
  HwStanding *standing;   /* owned; NULL for a caller that never loses a permission */
  HwPrincipal *principal; /* owned: of the caller */
  HwCost charged;
  gint64 start_us;
  gint64 end_us; /* of its wait; 0: it does not wait */
  HwTask timeout;

  HwQueryPhase phase;
  guint64 last_id;   /* of the log, or the number of the last report, at its arrival */
  guint64 id;        /* the walk goes on with this one, or a later one in its order */
  guint index;       /* of the next group for that id */
  guint next_listed; /* in the `ids` of the selection */
  guint64 flush;
  GPtrArray *watches; /* owned: HwJobWatch (owned), in the order of the walk */
  guint next_watch;
  guint n_unfinished;

  guint limit;
  int page_work;
  gsize bytes;
  HwReply reply; /* owns its `items` */
  HwReplyFunc done;
  gpointer user_data; /* borrowed */
};

static inline gboolean
hw_query_is_list (const HwJobQuery *self)
{
  return self->operation == HW_OPERATION_LIST_JOBS || self->operation == HW_OPERATION_LIST_FAILED;
}

/* Returns: what leads from one id of the walk to the next. */
static inline gint64
hw_query_get_step (const HwJobQuery *self)
{
  return self->selection.is_descending ? -1 : 1;
}

/* @group: (nullable). */
static inline gboolean
hw_query_is_tracked (const HwJobQuery *self, const HwGroup *group)
{
  return g_ptr_array_find (self->selection.tracked, group, NULL);
}

/* Acts on the selected jobs from the current one on. @work: (inout): limits how far it goes. */
HwWalkStatus hw_query_walk (HwJobQuery *self, int *work, GError **error);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The state of a query, and its walk over the jobs. The walk visits the selected jobs, by id and
 * then by group, and lists, watches, cancels or retries each. It reads an event only where the
 * group cannot tell enough without it.
 *
 * A query for LIST_JOBS begins in the phase WATCHING, in which a first walk finds its unfinished
 * jobs. If it is to wait, WAITING and COMMITTING follow. In WALKING, a second walk then collects
 * the page. A query that changes jobs begins with WALKING, and ends with COMMITTING. */
#pragma once

#include "engine/groups/verdict.h"
#include "engine/log/cache.h"

/* The work of one turn is limited, and counted in units. Looking at a job takes one unit, and
 * getting its event takes HW_EVENT_WORK. */
#define HW_TURN_WORK  (8 * HW_SLICE_JOBS)
#define HW_EVENT_WORK 4

#define HW_WATCH_MEMORY 112

typedef enum
{
  HW_QUERY_WATCHING,
  HW_QUERY_WAITING, /* for its jobs to finish */
  /* Waits for `flush`, which has the outcomes of those jobs or the changes of the walk. */
  HW_QUERY_COMMITTING,
  HW_QUERY_WALKING,
} HwQueryPhase;

typedef enum
{
  HW_WALK_ON,
  HW_WALK_READING, /* the walk goes on when the disk has answered */
  HW_WALK_PAUSED,  /* the walk waits for a commit or for reports, which will wake the groups */
  HW_WALK_END,     /* the walk is complete, or has failed */
} HwWalkStatus;

struct _HwJobQuery
{
  HwGroups *groups;  /* borrowed, owns self */
  HwLogCache *cache; /* borrowed: shared by all queries of the bus */
  GQueue *list;      /* borrowed: the list of HwQueries that contains `link` */
  GList link;
  HwSelection selection; /* owns its members */
  HwOperationId operation;
  guint32 account;
  guint n_places;         /* what it counts toward the limit on waiting requests */
  HwStanding *standing;   /* owned; NULL for a caller that never loses a permission */
  HwPrincipal *principal; /* owned: of the caller */
  HwCost charged;
  gint64 start_us;
  gint64 end_us; /* monotonic: when it stops waiting; 0 if it does not wait */
  HwTask timeout;

  HwQueryPhase phase;
  /* The last id that the walk visits, or the number of the last report to wait for. */
  guint64 last_id;
  guint64 id;        /* the walk goes on with this id, or a later one in its order */
  guint index;       /* of the next group for that id */
  guint next_listed; /* the next index in the `ids` of the selection */
  guint64 flush;
  GPtrArray *watches; /* owned: HwJobWatch (owned), in the order of the walk */
  guint next_watch;
  guint n_unfinished;

  HwBaseline *baseline;   /* owned; NULL unless the query is to give a verdict */
  gboolean is_first;      /* the baseline is new, so the wait has begun with this query */
  gboolean checks_topics; /* it is to say whether jobs on its topics may be missing */
  gboolean is_outdated;   /* the bus has got a group that the query has not selected */
  /* For a caller that may only track its own jobs: */
  gboolean has_waited;  /* the walk has been interrupted to wait for one of them */
  guint64 n_own_failed; /* the failed ones that the walk has found */
  char *message;        /* owned, nullable: of the verdict */

  /* For purge.c: */
  guint purge_step;
  gint64 freed_events;
  gint64 freed_bytes;

  guint limit;
  int page_work; /* what is left of PAGE_WORK in queries.c */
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

/* Returns: the difference from one id of the walk to the next. */
static inline gint64
hw_query_get_step (const HwJobQuery *self)
{
  return self->selection.is_descending ? -1 : 1;
}

/* Whether the caller may see only its own jobs in @group, (nullable). */
static inline gboolean
hw_query_is_tracked (const HwJobQuery *self, const HwGroup *group)
{
  return g_ptr_array_find (self->selection.tracked, group, NULL);
}

/* Acts on the selected jobs from the current one on. @work: (inout): limits how far it goes. */
HwWalkStatus hw_query_walk (HwJobQuery *self, int *work, GError **error);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/purge.h"

#include "engine/groups/held.h"
#include "engine/groups/results.h"
#include "engine/groups/scan.h"
#include "engine/groups/unmatched.h"

enum
{
  STEP_WAITING,    /* for another purge of the bus */
  STEP_COMMITTING, /* the store cuts the history; from here on, the log has this purge */
  STEP_RELEASING,  /* the groups let go of events, results and attempts */
};

/* Adds what a purge can free to the reply, or with a @sign of -1 subtracts it. The events that have
 * come after the request do not count, but their sizes cannot be told apart. */
static void
measure (HwJobQuery *self, int sign)
{
  const HwGroups *groups = self->groups;
  const HwLog *log = groups->log;
  guint64 n = self->last_id + 1 - MIN (hw_groups_get_first_kept (groups), self->last_id + 1);
  guint64 bytes = groups->is_durable ? log->stored_bytes : log->ring.bytes + log->ring.length;

  for (const HwEvent *at = hw_reserve_next (log->reserve, 0); at != NULL;
       at = hw_reserve_next (log->reserve, at->id + 1), n++)
    bytes += hw_event_get_size (at);
  bytes += groups->held->bytes + groups->held->n_events + groups->result_pool->bytes;
  self->freed_events += sign * (gint64) (n + groups->held->n_events);
  self->freed_bytes += sign * (gint64) bytes;
}

/* Only the first group of a queue gets its held events, although several may be about to come.
 * Nothing holds the events which that group has passed over, and a bus that drops holds only some
 * of its jobs. So the history has to keep all those. */
static guint64
find_end_id (const HwJobQuery *self)
{
  HwGroups *groups = self->groups;
  const HwUnmatched *unmatched = groups->unmatched;
  guint64 id = self->last_id + 1;

  if (!groups->refuses || groups->list->len == 0)
    id = MIN (id, MIN (hw_unfinished_next (&groups->unfinished, 1).id,
                       hw_groups_get_scan_start (groups)));
  for (guint i = 0; unmatched->is_of_queue && i < unmatched->topics->len; i++)
    id = MIN (id, g_array_index (unmatched->topics, HwUnmatchedTopic, i).first_id);
  return MAX (id, 1);
}

static void
begin (HwJobQuery *self)
{
  HwGroups *groups = self->groups;
  gint64 until_us = self->selection.until_us;

  measure (self, 1);
  self->purge_step = STEP_COMMITTING;
  hw_log_set_purge (groups->log,
                    (HwPurge){ find_end_id (self), until_us > 0 ? until_us : G_MAXINT64 });
  self->reply.id = groups->log->purge.end_id <= self->last_id ? groups->log->purge.end_id : 0;
  /* The bound keeps the purge from chasing the workers. Results can be ahead of the clock. */
  self->selection.until_us =
    MIN (groups->log->purge.until_us,
         MAX (hw_groups_get_time (groups).real_us, (gint64) groups->result_pool->last_us));
  self->flush = hw_groups_await_flush (groups, 1);
}

HwWalkStatus
hw_purge_run (HwJobQuery *self, int *work, GError **error)
{
  HwGroups *groups = self->groups;
  HwStoreState state = groups->log->store_state;
  guint budget = HW_SLICE_JOBS;

  if (self->purge_step == STEP_WAITING && groups->log->purge.end_id == 0)
    begin (self);
  if (self->purge_step == STEP_WAITING || groups->flushes->n_answered < self->flush)
    return HW_WALK_PAUSED;
  if (groups->flushes->n_committed < self->flush)
    {
      g_propagate_error (error,
                         hw_error_new_unstored (state != HW_STORE_OK ? state : HW_STORE_IO_ERROR,
                                                "the outcome is unknown; purge the bus again"));
      return HW_WALK_END;
    }
  self->purge_step = STEP_RELEASING;
  self->reply.n_results += hw_groups_remove_results (groups, self->selection.until_us, &budget);
  if (budget == 0 || groups->held->examined_id <
                       MIN (hw_groups_get_first_kept (groups), hw_groups_get_scan_start (groups)))
    {
      *work = 0;
      hw_groups_end_slice (groups);
      return HW_WALK_ON;
    }
  measure (self, -1);
  self->reply.count = (guint64) MAX (self->freed_events, 0);
  self->reply.bytes = (guint64) MAX (self->freed_bytes, 0);
  return HW_WALK_END;
}

void
hw_purge_end (HwJobQuery *self)
{
  if (self->purge_step == STEP_WAITING)
    return;
  hw_log_set_purge (self->groups->log, (HwPurge){});
  hw_groups_wake (self->groups);
}

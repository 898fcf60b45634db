/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/reading/replay.h"

#include "base/position.h"
#include "engine/reading/next-value.h"

#include <string.h>

guint64
hw_replay_find_end (const HwLog *log, const HwCursor *cursor)
{
  if (log->cluster.is_shared && cursor->is_set && cursor->epoch != NULL &&
      hw_epoch_equal (log->epoch, cursor->epoch))
    return MAX (log->last_id, cursor->last_event_id);
  return log->last_id;
}

/* Whether a reader at the id @after of another @epoch can go on from there. */
static gboolean
continues_epoch (const HwLog *log, const char *epoch, guint64 after)
{
  guint64 first = hw_log_get_first_id (log);
  /* A log that has kept events of the earlier epoch tells of the restart behind them. */
  gboolean tells_later = first > 0 && MAX (first, after) < log->start_id;

  /* A database that was restored from a dump looks like another cluster. */
  if (tells_later && hw_log_is_in_cluster (log))
    return TRUE;
  if (log->lineage != NULL &&
      hw_lineage_is_foreign (log->lineage, epoch, log->epoch, hw_log_is_in_cluster (log)))
    return FALSE;
  /* Ids never go back, so a reader with the last id of an earlier epoch has all of that epoch. */
  return after == log->start_id || tells_later;
}

/* A reader that has all events of an earlier epoch also has its values (decision 232). */
static gboolean
may_have_stale_values (const HwLog *log, const HwCursor *cursor)
{
  return cursor->wants_values && cursor->last_event_id == log->start_id &&
         hw_log_get_position (log, cursor->last_event_id) > 0 &&
         !hw_lineage_is_after_close (cursor->epoch, log->epoch);
}

/* Returns: the first id from @id on at which the reader can go on. */
static guint64
find_start (const HwReplay *self, guint64 id)
{
  if (hw_log_get_first_id (self->log) == 0 && !hw_log_reader_reads_reserve (self->reader))
    return self->until + 1;
  return hw_log_reader_find_start (self->reader, id);
}

/* The opening gap, first match wins (decision 53). */
static void
find_opening (HwReplay *self, const HwCursor *cursor, gboolean is_session)
{
  guint64 next_bus_id = self->until + 1;
  guint64 first = hw_log_get_first_id (self->log);
  guint64 earliest = find_start (self, 1);
  gboolean is_mismatch = cursor->epoch != NULL && !hw_epoch_equal (self->log->epoch, cursor->epoch);
  guint64 after = cursor->last_event_id > 0 ? cursor->last_event_id : self->log->origin_id;
  HwReplayGapCause reason;

  self->next_id = after + 1;
  self->first_lost_id = MIN (after + 1, earliest);
  /* Cursor 0 without an epoch asks for all that is kept. */
  if (!is_session && cursor->last_event_id == 0 && cursor->epoch == NULL)
    {
      self->next_id = earliest;
      self->wants_all_kept = TRUE;
      self->excused_id = hw_log_reader_skip_losses (self->reader, earliest) - 1;
      self->is_truncated = self->excused_id > after;
      return;
    }
  if (is_mismatch && !is_session && continues_epoch (self->log, cursor->epoch, after))
    {
      if (may_have_stale_values (self->log, cursor))
        {
          /* A gap that reaches back into the earlier epoch tells of a restart. */
          self->has_opening = TRUE;
          self->opening = (HwReplayGap){ .cause = HW_REPLAY_GAP_UNKNOWN_POSITION };
          self->first_lost_id = after;
          return;
        }
      is_mismatch = FALSE;
    }
  if (is_mismatch || after >= next_bus_id)
    reason = HW_REPLAY_GAP_UNKNOWN_POSITION;
  else
    {
      earliest = find_start (self, after + 1);
      if (earliest == after + 1)
        return;
      self->first_lost_id = after + 1;
      reason = first == 0 ? HW_REPLAY_GAP_EMPTY_LOG : HW_REPLAY_GAP_DROPPED;
    }

  self->has_opening = TRUE;
  self->opening = (HwReplayGap){ .cause = reason,
                                 .last_sent_id = cursor->last_event_id,
                                 .is_other_epoch = is_mismatch };
  self->next_id = earliest;
}

void
hw_replay_init (HwReplay *self, const HwCursor *cursor, HwLogReader *reader, gboolean is_session)
{
  HwCursor of_events = *cursor;

  /* A machine that is behind the start lacks some values, which will come as events. */
  if (cursor->wants_values && cursor->start_id <= reader->log->last_id)
    of_events.last_event_id = MAX (cursor->last_event_id, cursor->start_id);
  *self = (HwReplay){
    .log = reader->log,
    .reader = reader,
    .until = hw_replay_find_end (reader->log, cursor),
    .last_sent_id = cursor->last_event_id,
  };
  find_opening (self, &of_events, is_session);
  self->end_id = self->until;
  self->wants_values = cursor->wants_values;
  /* After a gap the subscription sends all values again, except to clients of `/session/`. */
  if (!cursor->wants_values || (self->has_opening && !is_session))
    return;
  /* A reader that comes back too late still ends with the right value of every topic. */
  self->values_until = self->next_id - 1;
  if (!self->has_opening || self->opening.cause != HW_REPLAY_GAP_UNKNOWN_POSITION)
    self->values_after = cursor->last_event_id;
}

gboolean
hw_replay_has_missed_bus (const HwLog *log, const HwCursor *cursor)
{
  guint64 closed_id = log->cluster.closed_id;
  g_autofree char *awaited = NULL;

  if (closed_id == 0 || closed_id > log->last_id || !cursor->is_set || cursor->epoch == NULL ||
      strncmp (cursor->epoch, log->cluster.closed_epoch, HW_EPOCH_SHORT) == 0)
    return FALSE;
  /* A reader that is still within the bus before that one has not waited for it. */
  if (cursor->last_event_id < closed_id)
    return cursor->last_event_id >= closed_id - log->cluster.n_closed - 1 ||
           !hw_lineage_is_predecessor (cursor->epoch, log->cluster.closed_epoch);
  if (log->last_id > closed_id || log->lineage == NULL)
    return FALSE;
  /* A machine that has forgotten closed buses lets readers wait at its floor, which can be above
   * the ids of the bus that comes. Such a wait has a pinned epoch. */
  awaited = hw_lineage_new_epoch (log->lineage, NULL);
  hw_lineage_pin_epoch (awaited, log->name, cursor->last_event_id);
  return hw_epoch_equal (awaited, cursor->epoch);
}

void
hw_replay_init_missed (HwReplay *self, const HwCursor *cursor, HwLogReader *reader)
{
  guint64 closed_id = reader->log->cluster.closed_id;
  guint64 first_id = MIN (cursor->last_event_id + 1, closed_id - reader->log->cluster.n_closed);

  *self = (HwReplay){
    .log = reader->log,
    .reader = reader,
    .next_id = closed_id,
    .until = closed_id - 1,
    .end_id = closed_id,
    .first_lost_id = first_id,
    .has_opening = first_id < closed_id,
    .opening = { .cause = HW_REPLAY_GAP_EMPTY_LOG, .last_sent_id = cursor->last_event_id },
  };
}

/* Whether the first event from @id on, and so every earlier one, is older than the range. */
static gboolean
predates_range (HwReplay *self, guint64 id)
{
  const HwEvent *event = hw_log_reader_next (self->reader, &id);

  return event != NULL && hw_event_get_timestamp (event) < self->range.since_us;
}

/* A search sees neither holes nor what was lost while it ran. So the replay has to pass over the
 * losses that may be in its range, up to @until. Returns: the corrected `is_covered` of @span. */
static gboolean
include_losses (HwReplay *self, const HwSpan *span, guint64 until)
{
  guint64 floor_id = hw_log_reader_skip_losses (self->reader, span->reach_id) - 1;

  if (floor_id < span->reach_id)
    return span->is_covered;
  if (predates_range (self, floor_id + 1))
    {
      self->excused_id = floor_id;
      return TRUE;
    }
  if (self->wants_all_kept)
    {
      self->excused_id = floor_id;
      self->is_truncated = TRUE;
      return FALSE;
    }
  if (self->range.before_id > 0)
    until = MIN (until, self->range.before_id - 1);
  self->skip_id = span->reach_id;
  self->until = MAX (self->until, MIN (floor_id, until));
  self->end_id = MAX (self->end_id, self->until);
  return span->is_covered;
}

void
hw_replay_narrow (HwReplay *self, const HwSpan *span)
{
  gboolean is_covered = span->is_covered;
  guint64 until = self->until;

  self->skip_id = span->first_id;
  self->until = span->last_id;
  self->end_id = span->end_id;
  if (self->reader->patterns != NULL)
    is_covered = include_losses (self, span, until);
  if (!is_covered)
    return;
  /* Nothing that the subscriber asked for is missing. */
  self->wants_all_kept = self->is_truncated = FALSE;
  if (self->has_opening && self->opening.cause == HW_REPLAY_GAP_UNKNOWN_POSITION)
    return;
  self->has_opening = FALSE;
  if (self->wants_values)
    self->values_until = span->first_id - 1;
}

void
hw_replay_init_values (HwReplay *self, HwLogReader *reader, guint64 after, guint64 until)
{
  hw_replay_init (self, &(HwCursor){ .last_event_id = reader->log->last_id }, reader, FALSE);
  self->values_after = after;
  self->values_until = until;
}

/* Returns: the first id, from @next_id on, that the log still has; the id behind @until if there
 * is none. */
static guint64
next_kept_id (const HwReplay *self)
{
  guint64 kept = find_start (self, MAX (self->next_id, self->reader->first_id));

  return MAX (self->next_id, MIN (kept, self->until + 1));
}

/* Notes that the ids from @first_id up to the next one are lost. */
static void
note_loss (HwReplay *self, guint64 first_id)
{
  first_id = MAX (first_id, self->excused_id + 1);
  if (first_id >= self->next_id)
    return;
  if (!self->is_overtaken)
    {
      self->first_lost_id = first_id;
      self->n_lost = 0;
    }
  self->is_overtaken = TRUE;
  self->last_lost_id = self->next_id - 1;
  self->n_lost += self->next_id - first_id;
}

/* Moves on to an event that the log still has. FALSE: the replay has none left. */
static gboolean
skip_missing (HwReplay *self)
{
  guint64 id = self->next_id;

  self->next_id = next_kept_id (self);
  note_loss (self, id);
  if (self->next_id > self->until)
    return FALSE;
  id = hw_log_reader_skip_hole (self->reader, self->next_id);
  self->next_id = MIN (id, self->until + 1);
  return id <= self->until;
}

/* Whether further losses follow the next event. */
static gboolean
is_among_holes (const HwReplay *self)
{
  return self->reader->accepts_holes && self->next_id <= self->until &&
         hw_log_reader_skip_losses (self->reader, self->next_id) > self->next_id;
}

/* Among holes, all ids that are passed over count as lost, so that needs a loss within the replay.
 * FALSE: there are none to pass over. */
static gboolean
skip_other_topics (HwReplay *self, guint *looks)
{
  guint64 id = self->next_id;
  gboolean may_lose = is_among_holes (self);

  if (may_lose && hw_log_reader_skip_losses (self->reader, id) > self->until + 1)
    return FALSE;
  if (!hw_log_reader_skip (self->reader, self->keys, &self->next_id, self->until, looks))
    return FALSE;
  if (may_lose)
    note_loss (self, id);
  return TRUE;
}

/* FALSE: the opening has become a part of the one gap for all holes. */
static gboolean
peek_opening (HwReplay *self, HwReplayGap *gap)
{
  /* The log may have dropped more events since, so the opening names the id that is next. */
  self->next_id = next_kept_id (self);
  if (self->opening.cause != HW_REPLAY_GAP_UNKNOWN_POSITION && is_among_holes (self))
    {
      self->has_opening = FALSE;
      note_loss (self, self->first_lost_id);
      return FALSE;
    }
  *gap = self->opening;
  gap->first_id = self->first_lost_id;
  gap->last_id = self->next_id - 1;
  return TRUE;
}

static HwReplayStep
peek_overtaken (const HwReplay *self, HwReplayGap *gap)
{
  *gap = (HwReplayGap){ HW_REPLAY_GAP_DROPPED, self->first_lost_id, self->next_id - 1,
                        self->last_sent_id };
  if (self->reader->accepts_holes || hw_log_reader_reads_reserve (self->reader))
    {
      gap->last_id = self->last_lost_id;
      gap->n_kept = gap->last_id + 1 - gap->first_id - self->n_lost;
    }
  return HW_REPLAY_GAP;
}

static HwReplayStep
peek_over_budget (const HwReplay *self, HwReplayGap *gap)
{
  *gap = (HwReplayGap){ HW_REPLAY_GAP_BUDGET, self->next_id, self->until, self->last_sent_id };
  return HW_REPLAY_GAP;
}

/* The first event is sent whatever it costs. The first one that does not fit ends the replay,
 * with a gap behind the events that were sent. */
static gboolean
is_beyond_budget (const HwReplay *self, const HwEvent *event)
{
  return self->budget > 0 && self->count > 0 &&
         self->spent + hw_event_get_size (event) > self->budget;
}

static gboolean
is_wanted (const HwReplay *self, HwFilter *filter, const HwEvent *event)
{
  return hw_scope_admits (&self->scope, event) && hw_filter_matches (filter, event);
}

/* The span of a search is a little wider than the times that were asked for. */
static gboolean
is_in_range (HwReplay *self, const HwEvent *event)
{
  if (hw_range_is_late (&self->range, event))
    {
      self->end_id = MIN (self->end_id, event->id - 1);
      return FALSE;
    }
  return hw_event_get_timestamp (event) >= self->range.since_us ||
         (self->wants_values && hw_event_is_retained (event));
}

/* A value that was replaced meanwhile is not found. The reader gets its successor later. */
static HwReplayStep
peek_value (HwReplay *self, HwFilter *filter, guint *looks, HwEvent **event)
{
  for (; *looks > 0; (*looks)--)
    {
      *event = hw_next_value_find (self->log->values, filter, self->values_after);
      if (*event == NULL || (*event)->id > self->values_until)
        {
          self->values_until = 0;
          return HW_REPLAY_DONE;
        }
      if (is_wanted (self, filter, *event))
        return HW_REPLAY_EVENT;
      self->values_after = (*event)->id;
    }
  return HW_REPLAY_LOOKED;
}

HwReplayStep
hw_replay_peek (HwReplay *self, HwFilter *filter, guint *looks, HwEvent **event, HwReplayGap *gap)
{
  HwReplayStep step;

  if (self->values_until > 0 && (step = peek_value (self, filter, looks, event)) != HW_REPLAY_DONE)
    return step;
  if (self->has_opening && peek_opening (self, gap))
    return HW_REPLAY_GAP;
  /* Events that had expired before the reader came are no loss. */
  if (self->wants_all_kept && self->log->options.keep_seconds > 0 &&
      self->log->first_id > self->next_id && !hw_log_reader_reads_reserve (self->reader))
    {
      self->next_id = MAX (self->next_id, MIN (self->log->first_id, self->until + 1));
      self->is_truncated = TRUE;
    }
  self->next_id = MAX (self->next_id, self->skip_id);
  while (skip_missing (self))
    {
      if (*looks == 0)
        return HW_REPLAY_LOOKED;
      if (self->keys != NULL && skip_other_topics (self, looks))
        continue;
      *event = hw_log_reader_get (self->reader, self->next_id);
      if (*event == NULL)
        return HW_REPLAY_LOOKED;
      self->wants_all_kept = FALSE;
      if (!is_wanted (self, filter, *event) || !is_in_range (self, *event))
        self->next_id++;
      else if (hw_log_reader_is_stale (self->reader, *event))
        note_loss (self, self->next_id++);
      else
        {
          /* The reader hears of a loss just before its next event. */
          if (self->is_overtaken && (!is_among_holes (self) || is_beyond_budget (self, *event)))
            return peek_overtaken (self, gap);
          if (is_beyond_budget (self, *event))
            return peek_over_budget (self, gap);
          return HW_REPLAY_EVENT;
        }
      (*looks)--;
    }
  return self->is_overtaken ? peek_overtaken (self, gap) : HW_REPLAY_DONE;
}

void
hw_replay_advance (HwReplay *self, HwReplayStep step, HwEvent *event, const HwReplayGap *gap)
{
  if (step == HW_REPLAY_EVENT)
    {
      self->last_sent_id = self->last_replayed_id = self->values_after = event->id;
      self->next_id = MAX (self->next_id, event->id + 1);
      self->count++;
      self->spent += hw_event_get_size (event);
      return;
    }
  g_return_if_fail (step == HW_REPLAY_GAP);
  if (self->has_opening)
    {
      self->has_opening = FALSE;
      return;
    }
  self->is_overtaken = FALSE;
  if (gap->cause == HW_REPLAY_GAP_BUDGET)
    self->next_id = self->until + 1;
}

void
hw_replay_complete (const HwReplay *self, gboolean is_filtered, HwNotice *notice)
{
  *notice = (HwNotice){
    .kind = HW_NOTICE_REPLAY_COMPLETE,
    .replay_complete = {
      .replayed_count = self->count,
      .last_replayed_id = self->last_replayed_id,
      .is_filtered = is_filtered,
      .is_truncated = self->is_truncated,
    },
  };
}

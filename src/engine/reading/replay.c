/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/reading/replay.h"

#include "base/position.h"

guint64
hw_replay_find_end (const HwLog *log, const HwCursor *cursor)
{
  if (log->is_shared && cursor->is_set && cursor->epoch != NULL &&
      hw_epoch_equal (log->epoch, cursor->epoch))
    return MAX (log->last_id, cursor->last_event_id);
  return log->last_id;
}

/* The opening resync, first match wins (decision 53). */
static void
find_opening (HwReplay *self, const HwCursor *cursor, gboolean is_session)
{
  guint64 next_bus_id = self->until + 1;
  guint64 first = hw_log_get_first_id (self->log);
  guint64 earliest = first > 0 ? first : next_bus_id;
  gboolean is_mismatch = cursor->epoch != NULL && !hw_epoch_equal (self->log->epoch, cursor->epoch);
  HwResyncReason reason;

  self->first_lost_id = MIN (cursor->last_event_id + 1, earliest);
  /* Cursor 0 without an epoch asks for all that is kept. */
  if (!is_session && cursor->last_event_id == 0 && cursor->epoch == NULL)
    {
      self->next_id = earliest;
      self->wants_all_kept = TRUE;
      return;
    }
  /* Ids never go back, so a reader with the last id of an earlier epoch has all of that epoch. */
  if (!is_session && cursor->last_event_id == self->log->start_id)
    is_mismatch = FALSE;
  /* A log that has kept events of the earlier epoch tells of the restart behind them. */
  if (!is_session && first > 0 && MAX (first, cursor->last_event_id) < self->log->start_id)
    is_mismatch = FALSE;
  if (is_mismatch || cursor->last_event_id >= next_bus_id)
    reason = HW_RESYNC_EPOCH_RESET;
  else if (first == 0 && cursor->last_event_id < next_bus_id - 1)
    reason = HW_RESYNC_SEEDED_REPLAY_NOT_IN_RING;
  else if (first > cursor->last_event_id + 1)
    reason = HW_RESYNC_RING_EVICTED;
  else
    return;

  self->has_opening = TRUE;
  self->opening = (HwNotice){
    .kind = HW_NOTICE_RESYNC,
    .resync = {
      .reason = reason,
      .is_epoch_mismatch = is_mismatch,
      .last_delivered_id = cursor->last_event_id,
      .earliest_available_id = earliest,
    },
  };
  self->next_id = earliest;
}

void
hw_replay_init (HwReplay *self, const HwCursor *cursor, HwLogReader *reader, gboolean is_session)
{
  *self = (HwReplay){
    .log = reader->log,
    .reader = reader,
    .next_id = cursor->last_event_id + 1,
    .until = hw_replay_find_end (reader->log, cursor),
    .last_sent_id = cursor->last_event_id,
  };
  find_opening (self, cursor, is_session);
  if (!cursor->wants_values)
    return;
  /* A reader that comes back too late still ends with the right value of every topic. */
  self->values_until = self->next_id - 1;
  if (!self->has_opening || self->opening.resync.reason != HW_RESYNC_EPOCH_RESET)
    self->values_after = cursor->last_event_id;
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
next_kept_id (const HwReplay *self, guint64 first)
{
  guint64 end = self->until + 1;
  guint64 kept = first > 0 ? MAX (first, self->reader->first_id) : end;

  return MAX (self->next_id, MIN (kept, end));
}

static HwReplayStep
peek_resync (const HwReplay *self,
             HwResyncReason reason,
             guint64 first_lost_id,
             guint64 last_lost_id,
             HwNotice *notice)
{
  *notice = (HwNotice){
    .kind = HW_NOTICE_RESYNC,
    .resync = {
      .reason = reason,
      .last_delivered_id = self->last_sent_id,
      .earliest_available_id = self->next_id,
      .first_lost_id = first_lost_id,
      .last_lost_id = last_lost_id,
    },
  };
  return HW_REPLAY_NOTICE;
}

static HwReplayStep
peek_overtaken (const HwReplay *self, HwNotice *notice)
{
  return peek_resync (self, HW_RESYNC_RING_EVICTED, self->first_lost_id, self->next_id - 1, notice);
}

/* The first event is sent whatever it costs. The first one that does not fit ends the replay,
 * with a resync behind the events that were sent. */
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

/* A value that was replaced meanwhile is not found. The reader gets its successor later. */
static HwReplayStep
peek_value (HwReplay *self, HwFilter *filter, guint *looks, HwEvent **event)
{
  for (; *looks > 0; (*looks)--)
    {
      *event = hw_values_next (self->log->values, self->values_after);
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
hw_replay_peek (HwReplay *self, HwFilter *filter, guint *looks, HwEvent **event, HwNotice *notice)
{
  guint64 first = hw_log_get_first_id (self->log);
  HwReplayStep step;

  if (self->values_until > 0 && (step = peek_value (self, filter, looks, event)) != HW_REPLAY_DONE)
    return step;
  if (self->has_opening)
    {
      /* The log may have dropped more events since, so the opening names the id that is next. */
      self->next_id = next_kept_id (self, first);
      self->opening.resync.earliest_available_id = self->next_id;
      self->opening.resync.first_lost_id = self->first_lost_id;
      self->opening.resync.last_lost_id = self->next_id - 1;
      *notice = self->opening;
      return HW_REPLAY_NOTICE;
    }
  /* Events that had expired before the reader came are no loss. */
  if (self->wants_all_kept && self->log->options.keep_seconds > 0)
    self->next_id = MAX (self->next_id, MIN (self->log->first_id, self->until + 1));
  for (; self->next_id <= self->until; self->next_id++)
    {
      /* The log has dropped the next event, or a seed has emptied it. The reader hears of
       * the loss just before its next event. */
      if (self->next_id < next_kept_id (self, first))
        {
          if (!self->is_overtaken)
            self->first_lost_id = self->next_id;
          self->is_overtaken = TRUE;
          self->next_id = next_kept_id (self, first);
          if (self->next_id > self->until)
            break;
        }
      if (*looks == 0)
        return HW_REPLAY_LOOKED;
      *event = hw_log_reader_get (self->reader, self->next_id);
      if (*event == NULL)
        return HW_REPLAY_LOOKED;
      self->wants_all_kept = FALSE;
      if (is_wanted (self, filter, *event))
        {
          if (self->is_overtaken)
            return peek_overtaken (self, notice);
          if (is_beyond_budget (self, *event))
            return peek_resync (self, HW_RESYNC_REPLAY_BUDGET_EXCEEDED, self->next_id, self->until,
                                notice);
          return HW_REPLAY_EVENT;
        }
      (*looks)--;
    }
  return self->is_overtaken ? peek_overtaken (self, notice) : HW_REPLAY_DONE;
}

void
hw_replay_advance (HwReplay *self, HwReplayStep step, HwEvent *event, const HwNotice *notice)
{
  if (step == HW_REPLAY_EVENT)
    {
      self->last_sent_id = self->last_replayed_id = self->values_after = event->id;
      self->next_id = MAX (self->next_id, event->id + 1);
      self->count++;
      self->spent += hw_event_get_size (event);
      return;
    }
  g_return_if_fail (step == HW_REPLAY_NOTICE);
  if (self->has_opening)
    {
      self->has_opening = FALSE;
      return;
    }
  self->is_overtaken = FALSE;
  if (notice->resync.reason == HW_RESYNC_REPLAY_BUDGET_EXCEEDED)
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
    },
  };
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/reading/catch-up.h"

#include "engine/log/postings.h"
#include "engine/reading/fair.h"

/* One take of a fair replay sorts at most this many events into queues. */
#define SCANNED_PER_TAKE 512

struct _HwCatchUp
{
  HwSearch *search;     /* owned, nullable: until it has found where the replay starts and ends */
  gboolean has_replay;  /* `replay_complete` has not been taken yet */
  gboolean is_silent;   /* see HwCursor */
  gboolean is_replayed; /* `replay` has reached its end, but `queues` may still have events */
  gboolean announces_truncation; /* TRUE until the notice of truncation has been taken */
  HwReplay replay;
  HwFairQueues *queues;   /* owned, nullable: a fair replay is scanned into these first */
  HwGapFormat format_gap; /* nullable */
  HwEvent *snapshot;      /* owned, nullable */
  /* owned, nullable: the `session_closed` that ends the replay if the subscriber has missed a
   * cluster bus, which was created and closed while it was away (decision 238) */
  HwEvent *last;
};

static void
init_replay (HwCatchUp *self, HwSubscription *subscription, const HwSubscribeOptions *options)
{
  const HwCursor *cursor = &options->cursor;
  HwLogReader *reader = &subscription->reader;
  HwReplay *replay = &self->replay;

  if (options->is_fetch && cursor->wants_values)
    hw_replay_init_values (replay, reader, cursor->last_event_id, HW_ID_MAX);
  else if (cursor->is_set)
    hw_replay_init (replay, cursor, reader, subscription->is_session);
  else
    hw_replay_init_values (replay, reader, 0, subscription->log->last_id);
  if (!options->ignores_replay_budget)
    replay->budget = subscription->log->options.replay_budget_bytes;
  replay->scope = subscription->scope;
  replay->range = options->range;
  replay->keys = hw_postings_find_keys (subscription->filter->patterns);
  if (options->uses_log && cursor->is_set)
    self->queues = hw_fair_queues_new (&options->route, HW_GAP_RING);
  if (hw_range_is_set (&replay->range))
    self->search = hw_search_new (reader, &replay->range, subscription->filter, replay->keys,
                                  &replay->scope, replay->next_id, replay->until);
}

HwCatchUp *
hw_catch_up_new (HwSubscription *subscription, const HwSubscribeOptions *options, HwInstant now)
{
  gboolean has_replay = options->cursor.is_set || options->cursor.wants_values;
  HwCatchUp *self;

  if (!has_replay && !options->wants_snapshot)
    return NULL;
  self = g_new0 (HwCatchUp, 1);
  self->has_replay = has_replay;
  self->is_silent = options->cursor.is_silent;
  self->announces_truncation = options->announces_truncation;
  if (subscription->is_session)
    self->format_gap = options->format_gap;
  if (subscription->has_missed_bus)
    {
      hw_replay_init_missed (&self->replay, &options->cursor, &subscription->reader);
      self->last =
        hw_event_new_session_closed (subscription->log->name, subscription->log->system, now);
      hw_event_set_id (self->last, self->replay.end_id);
    }
  else if (has_replay)
    init_replay (self, subscription, options);
  if (options->wants_snapshot)
    self->snapshot = hw_log_ref_snapshot_notice (subscription->log, now);
  return self;
}

void
hw_catch_up_free (HwCatchUp *self)
{
  g_clear_pointer (&self->search, hw_search_free);
  g_clear_pointer (&self->replay.keys, g_bytes_unref);
  g_clear_pointer (&self->queues, hw_fair_queues_free);
  g_clear_pointer (&self->snapshot, hw_event_unref);
  g_clear_pointer (&self->last, hw_event_unref);
  g_free (self);
}

static gboolean
is_filtered (const HwSubscription *subscription)
{
  return !hw_filter_is_empty (subscription->filter) || subscription->scope.kind != HW_SCOPE_ALL;
}

static void
add_gap (HwCatchUp *self, HwTake *take, const HwReplayGap *missing)
{
  static const HwGapReason reasons[] = {
    [HW_REPLAY_GAP_DROPPED] = HW_GAP_RING,
    [HW_REPLAY_GAP_UNKNOWN_POSITION] = HW_GAP_UNKNOWN_POSITION,
    [HW_REPLAY_GAP_EMPTY_LOG] = HW_GAP_RING,
    [HW_REPLAY_GAP_BUDGET] = HW_GAP_BUDGET,
  };
  HwSubscription *subscription = take->subscription;
  guint64 resume_id = missing->last_id;
  HwGap gap = {
    .reason = reasons[missing->cause],
    .place.id = missing->first_id,
    .last_id = missing->last_id,
    .is_brief = TRUE,
  };

  hw_subscription_count (subscription, HW_METRIC_RESYNCS + (guint) missing->cause, 1);
  if (self->format_gap != NULL)
    {
      hw_take_add_synthetic (take, self->format_gap (missing, subscription->log->system, take->now),
                             0);
      return;
    }
  /* The log does not know how many events an earlier epoch had, so a gap that begins in such an
   * epoch has no count. */
  if (gap.place.id <= MIN (gap.last_id, subscription->log->start_id))
    gap.reason = HW_GAP_RESTART;
  else if (gap.reason != HW_GAP_UNKNOWN_POSITION)
    {
      gap.count = gap.last_id + 1 - gap.place.id - missing->n_kept;
      gap.is_filtered = is_filtered (subscription);
    }
  if (subscription->reader.accepts_holes)
    resume_id = MIN (resume_id, self->replay.end_id);
  if (self->queues != NULL)
    resume_id = hw_fair_queues_get_resume_id (self->queues, resume_id);
  hw_take_add_gap (take, &gap, resume_id);
}

static void
add_event (HwCatchUp *self, HwTake *take, HwEvent *event)
{
  /* If the replay has passed lost events whose gap is still to come, the position stays before
   * them. A subscriber that resumed from a later position would never be told of the loss. */
  hw_take_add (take, event, self->replay.is_overtaken ? self->replay.first_lost_id - 1 : event->id,
               TRUE);
  /* The position of a retained value also says where the other events begin. Otherwise a subscriber
   * that resumed from that old id would get the history in between (decision 233). */
  if (event->id < self->replay.values_until && take->subscription->wants_values)
    take->deliveries[take->n - 1].start_id = self->replay.values_until;
}

/* Returns: whether the replay knows where it starts and ends. */
static gboolean
find_span (HwCatchUp *self)
{
  HwSpan span;

  if (self->search == NULL)
    return TRUE;
  if (!hw_search_run (self->search, &span))
    return FALSE;
  g_clear_pointer (&self->search, hw_search_free);
  hw_replay_narrow (&self->replay, &span);
  return TRUE;
}

/* Adds the notice that the replay is truncated. It carries no position, because a reader that
 * resumed from there would not be told again. Returns: FALSE if the notice does not fit. */
static gboolean
take_truncation (HwCatchUp *self, HwTake *take)
{
  static const HwNotice notice = { .kind = HW_NOTICE_TRUNCATED };

  if (!hw_take_fits_notice (take))
    return FALSE;
  hw_take_add_notice (take, &notice, 0);
  self->announces_truncation = FALSE;
  return TRUE;
}

/* Returns: whether the replay has reached its end. */
static gboolean
take_replay (HwCatchUp *self, HwTake *take)
{
  guint looks = self->queues != NULL ? SCANNED_PER_TAKE : HW_DISPATCH_EVENTS;

  while (!self->is_replayed && take->n < take->max_events)
    {
      HwEvent *event = NULL;
      HwReplayGap gap;
      HwReplayStep step =
        hw_replay_peek (&self->replay, take->subscription->filter, &looks, &event, &gap);

      /* Looking for the first event can reveal that earlier ones have expired. */
      if (self->replay.is_truncated && self->announces_truncation && !take_truncation (self, take))
        break;
      /* Retained values come before the replay, so they bypass the fair queues. */
      if (step == HW_REPLAY_EVENT && self->queues != NULL && event->id > self->replay.values_until)
        {
          hw_fair_queues_push_id (self->queues, event);
          looks--;
        }
      else if (step == HW_REPLAY_EVENT && hw_take_fits (take, event))
        add_event (self, take, event);
      else if (step == HW_REPLAY_GAP && hw_take_fits_notice (take))
        add_gap (self, take, &gap);
      else
        {
          self->is_replayed = step == HW_REPLAY_DONE;
          break;
        }
      hw_replay_advance (&self->replay, step, event, &gap);
    }
  take->subscription->is_truncated = self->replay.is_truncated;
  return self->is_replayed;
}

/* Delivers the events of a fair replay. This begins only when the whole replay has been sorted into
 * the queues, because even a principal whose only event is the newest must get a turn in the first
 * round. Returns: whether the queues are empty. */
static gboolean
take_queues (HwCatchUp *self, HwTake *take)
{
  HwFairStats stats;

  if (self->queues == NULL)
    return TRUE;
  hw_take_from_fair_queues (take, self->queues, self->replay.end_id, TRUE);
  if (!hw_fair_queues_is_idle (self->queues))
    return FALSE;
  /* The replay has counted each event that entered a queue, but `replay_complete` must not count
   * those that were lost before their turn. */
  stats = hw_fair_queues_get_stats (self->queues);
  for (guint i = 0; i < HW_N_PRINCIPAL_CLASSES; i++)
    self->replay.count -= stats.lost[i];
  g_clear_pointer (&self->queues, hw_fair_queues_free);
  return TRUE;
}

/* Adds the `session_closed` of a missed bus. It has to come before `replay_complete`, at which
 * clients move their position to the end of the replay, because they would take it for a duplicate
 * afterwards. Returns: FALSE if the event does not fit. */
static gboolean
take_last (HwCatchUp *self, HwTake *take)
{
  if (self->last == NULL)
    return TRUE;
  if (!hw_take_fits (take, self->last))
    return FALSE;
  add_event (self, take, self->last);
  hw_replay_advance (&self->replay, HW_REPLAY_EVENT, self->last, NULL);
  g_clear_pointer (&self->last, hw_event_unref);
  return TRUE;
}

static gboolean
take_replay_complete (HwCatchUp *self, HwTake *take)
{
  HwNotice notice;

  if (self->is_silent)
    return TRUE;
  if (take->cost >= take->max_cost || !hw_take_fits_notice (take))
    return FALSE;
  hw_replay_complete (&self->replay, is_filtered (take->subscription), &notice);
  hw_take_add_position (take, &notice, hw_log_get_position (self->replay.log, self->replay.end_id));
  self->has_replay = FALSE;
  return TRUE;
}

/* The snapshot has the data from the moment of subscribing, and the timestamp of its delivery. A
 * large snapshot keeps its original timestamp, so that all its readers can share one copy. */
static gboolean
take_snapshot (HwCatchUp *self, HwTake *take)
{
  const char *data;
  gsize length;

  if (!hw_take_fits_synthetic (take, hw_event_get_size (self->snapshot)))
    return FALSE;
  if (hw_event_is_large (self->snapshot))
    {
      hw_take_add_synthetic (take, g_steal_pointer (&self->snapshot), 0);
      return TRUE;
    }
  data = hw_event_get_data (self->snapshot, &length);
  hw_take_add_synthetic (take,
                         hw_event_new_synthetic (hw_event_get_type (self->snapshot), data, length,
                                                 take->subscription->log->system, take->now),
                         0);
  g_clear_pointer (&self->snapshot, hw_event_unref);
  return TRUE;
}

gboolean
hw_catch_up_take (HwCatchUp *self, HwTake *take)
{
  if (self->has_replay &&
      (!find_span (self) || !take_replay (self, take) || !take_queues (self, take) ||
       !take_last (self, take) || !take_replay_complete (self, take)))
    return FALSE;
  return self->snapshot == NULL || take_snapshot (self, take);
}

guint64
hw_catch_up_get_end_id (const HwCatchUp *self)
{
  return self->replay.end_id;
}

guint64
hw_catch_up_get_index_bytes (const HwCatchUp *self)
{
  return self->queues != NULL ? hw_fair_queues_get_stats (self->queues).index_bytes : 0;
}

guint64
hw_catch_up_get_snapshot_bytes (const HwCatchUp *self)
{
  return self->snapshot != NULL ? hw_event_get_size (self->snapshot) / self->snapshot->ref_count
                                : 0;
}

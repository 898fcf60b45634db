/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds where a replay by time or by count starts and ends; see HwSearch.
 *
 * `since` and `until` are located by binary search with a margin of DISORDER_US, and then checked
 * for each event, because timestamps are only roughly in id order. For `last`, the search scans
 * backward in growing windows and counts matching events, because ids can jump. */
#include "config.h"

#include "engine/reading/search.h"

/* An event gets its timestamp when it arrives, but its id only after `pre` handlers and the store
 * have processed it. So timestamps are only roughly in id order. The span is wider by this margin
 * on both sides, and the replay checks the time of each event. */
#define DISORDER_US (250 * G_GINT64_CONSTANT (1000))

/* One call of hw_search_run() examines at most this many events in the backward scan. */
#define LOOKS_PER_RUN 512

/* A window of the backward scan remembers at most this many matches, and examines about this many
 * events. */
#define WINDOW_MAX 16384

/* Distance of the first probe from the newest event. */
#define FIRST_STRIDE 64

typedef enum
{
  PHASE_UNTIL,
  PHASE_SINCE,
  PHASE_OLDEST, /* does the oldest event predate `since`? */
  PHASE_LAST,
  PHASE_DONE,
} Phase;

struct _HwSearch
{
  HwLogReader *reader;  /* borrowed */
  const HwRange *range; /* borrowed */
  HwFilter *filter;     /* borrowed */
  GBytes *keys;         /* borrowed, nullable */
  const HwScope *scope; /* borrowed */
  HwSpan span;
  guint64 oldest_id; /* the lowest id to search; the backward scan raises it to that of `since` */
  Phase phase;
  guint64 next_id; /* the reader's next id; 0: seek() has to set it */

  /* The ids that the current phase still examines: from `low`, and below `high`. */
  guint64 low;
  guint64 high;
  guint64 stride; /* distance of the next probe from `high`, or size of the window */

  guint64 missing;    /* matches that the backward scan has still to find */
  GArray *matches;    /* owned, circular: ids of the newest matches in the window */
  guint64 n_matches;  /* in the window */
  guint64 n_examined; /* likewise */
};

/* Positions the reader at @id, unless it already has a position in `next_id`. Returns: the address
 * of `next_id`. */
static guint64 *
seek (HwSearch *self, guint64 id)
{
  if (self->next_id == 0)
    {
      /* After a read that began in a hole, the reader skips all ids below its `first_id`. The
       * search also moves backward, where it would then miss the events before that hole. */
      self->reader->first_id = 0;
      self->next_id = id;
    }
  return &self->next_id;
}

/* Returns: (transfer none) (nullable): the first event from @id on if `next_id` was reset, or else
 * the event after that of the previous call. The result is NULL at the end of the log, and while
 * the reader waits for the store. */
static HwEvent *
read_from (HwSearch *self, guint64 id)
{
  return hw_log_reader_next (self->reader, seek (self, id));
}

static void
open_window (HwSearch *self, guint64 high)
{
  self->high = high;
  self->low = high - MIN (self->stride, high - self->oldest_id);
  self->next_id = self->n_matches = self->n_examined = 0;
  g_array_set_size (self->matches, 0);
}

static void
begin_phase (HwSearch *self, Phase phase)
{
  self->phase = phase;
  self->low = self->span.first_id;
  self->high = self->span.last_id + 1;
  self->stride = FIRST_STRIDE;
  self->next_id = 0;
  if (phase != PHASE_LAST || !self->range->has_last)
    return;
  self->oldest_id = self->span.first_id;
  self->span.first_id = self->high;
  self->missing = self->range->last;
  self->stride = MIN (self->missing, WINDOW_MAX);
  open_window (self, self->high);
}

/* --- By time --------------------------------------------------------------------------------- */

/* Moves `low` to the first id whose event is not older than @time_us. The probes start near the
 * newest event, because most searches end there and the ring can answer without the store. Returns:
 * FALSE if the reader has to wait for the store. */
static gboolean
bisect (HwSearch *self, gint64 time_us)
{
  while (self->low < self->high)
    {
      guint64 probe = self->high - MIN (self->stride, (self->high - self->low + 1) / 2);
      const HwEvent *event = read_from (self, probe);

      if (hw_log_reader_is_waiting (self->reader))
        return FALSE;
      if (event != NULL && event->id < self->high && hw_event_get_timestamp (event) < time_us)
        self->low = event->id + 1;
      else
        self->high = probe;
      self->stride = MIN (self->stride * 4, HW_ID_MAX);
      self->next_id = 0;
    }
  return TRUE;
}

static gboolean
find_until (HwSearch *self)
{
  gint64 until_us = MIN (self->range->until_us, G_MAXINT64 - DISORDER_US);

  if (until_us == 0)
    return TRUE;
  if (!bisect (self, until_us + DISORDER_US))
    return FALSE;
  self->span.last_id = self->span.end_id = self->low - 1;
  return TRUE;
}

static gboolean
find_since (HwSearch *self)
{
  if (self->range->since_us == 0)
    return TRUE;
  if (!bisect (self, self->range->since_us - DISORDER_US))
    return FALSE;
  self->span.first_id = self->span.reach_id = self->low;
  self->span.is_covered = self->low > self->oldest_id;
  return TRUE;
}

static gboolean
check_oldest (HwSearch *self)
{
  const HwEvent *event;

  if (self->range->since_us == 0 || self->span.is_covered)
    return TRUE;
  event = read_from (self, self->oldest_id);
  self->span.is_covered = event != NULL && hw_event_get_timestamp (event) < self->range->since_us;
  return !hw_log_reader_is_waiting (self->reader);
}

/* --- By count -------------------------------------------------------------------------------- */

/* Adds @event to the matches of the window if the replay would deliver it.
 *
 * An event that is too late for `until` can precede events of the range, because timestamps are not
 * strictly in id order. `end_id` stays before such an event, or a read that continues from there
 * would skip it. */
static void
examine (HwSearch *self, const HwEvent *event)
{
  guint64 capacity = MIN (self->missing, WINDOW_MAX);

  self->n_examined++;
  if (!hw_scope_admits (self->scope, event) || !hw_filter_matches (self->filter, event) ||
      hw_event_get_timestamp (event) < self->range->since_us ||
      hw_log_reader_is_stale (self->reader, event))
    return;
  if (hw_range_is_late (self->range, event))
    {
      self->span.end_id = MIN (self->span.end_id, event->id - 1);
      return;
    }
  if (self->matches->len < capacity)
    g_array_set_size (self->matches, self->matches->len + 1);
  g_array_index (self->matches, guint64, self->n_matches++ % capacity) = event->id;
}

/* Extends the span back to the oldest match that the window has remembered, and opens the window
 * before it. If `matches` has overflowed, the new window ends at that match, so that the forgotten
 * matches are found again. */
static void
close_window (HwSearch *self)
{
  guint n = self->matches->len;
  guint64 high = self->low;

  if (n > 0)
    {
      /* End the span at the newest match, so that the replay does not scan the later events
       * again. */
      if (self->missing == self->range->last)
        self->span.last_id = g_array_index (self->matches, guint64, (self->n_matches - 1) % n);
      self->span.first_id = g_array_index (self->matches, guint64, self->n_matches % n);
      self->missing -= n;
      if (self->n_matches > n)
        high = self->span.first_id;
    }
  /* A hole, or events of other topics, may span millions of ids. So the window keeps growing beyond
   * WINDOW_MAX while few events have to be examined in it. */
  self->stride = MIN (self->stride * 2, self->n_examined > WINDOW_MAX / 4 ? WINDOW_MAX : HW_ID_MAX);
  open_window (self, high);
}

static gboolean
find_last (HwSearch *self)
{
  if (!self->range->has_last)
    return TRUE;
  for (guint looks = LOOKS_PER_RUN; self->missing > 0 && self->low < self->high;)
    {
      const HwEvent *event;

      if (looks == 0)
        return FALSE;
      if (hw_log_reader_skip (self->reader, self->keys, seek (self, self->low), self->high - 1,
                              &looks))
        {
          if (self->next_id >= self->high)
            close_window (self);
          continue;
        }
      event = read_from (self, self->low);
      if (hw_log_reader_is_waiting (self->reader))
        return FALSE;
      if (event != NULL && event->id < self->high)
        examine (self, event);
      if (event == NULL || event->id + 1 >= self->high)
        close_window (self);
      looks--;
    }
  if (self->missing > 0)
    return TRUE;
  self->span.is_covered = TRUE;
  self->span.reach_id = self->range->last > 0 ? self->span.first_id : G_MAXUINT64;
  return TRUE;
}

/* --- The search ------------------------------------------------------------------------------ */

HwSearch *
hw_search_new (HwLogReader *reader,
               const HwRange *range,
               HwFilter *filter,
               GBytes *keys,
               const HwScope *scope,
               guint64 first_id,
               guint64 last_id)
{
  HwSearch *self = g_new (HwSearch, 1);

  if (range->before_id > 0)
    last_id = MIN (last_id, range->before_id - 1);
  /* An empty span ends just before its first id. */
  last_id = MAX (last_id, first_id - 1);
  *self = (HwSearch){
    .reader = reader,
    .range = range,
    .filter = filter,
    .keys = keys,
    .scope = scope,
    .span = { .first_id = first_id, .last_id = last_id, .end_id = last_id, .reach_id = first_id },
    .oldest_id = first_id,
    .matches = g_array_new (FALSE, FALSE, sizeof (guint64)),
  };
  begin_phase (self, PHASE_UNTIL);
  return self;
}

void
hw_search_free (HwSearch *self)
{
  g_array_unref (self->matches);
  g_free (self);
}

gboolean
hw_search_run (HwSearch *self, HwSpan *span)
{
  static gboolean (*const steps[]) (HwSearch *self) = {
    [PHASE_UNTIL] = find_until,
    [PHASE_SINCE] = find_since,
    [PHASE_OLDEST] = check_oldest,
    [PHASE_LAST] = find_last,
  };

  while (self->phase != PHASE_DONE)
    {
      if (!steps[self->phase](self))
        return FALSE;
      begin_phase (self, self->phase + 1);
    }
  /* The replay uses the same reader, and may start before the last read; see seek(). */
  self->reader->first_id = 0;
  *span = self->span;
  return TRUE;
}

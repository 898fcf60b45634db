/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds the ids that the options `last`, `since`, `until` and `before` select in a log. */
#pragma once

#include "engine/log/reader.h"
#include "engine/match/filter.h"

G_BEGIN_DECLS

/* The part of the history that a subscriber asks for. It narrows the replay that the subscriber's
 * cursor selects, and a struct of all zeros does not narrow it. */
typedef struct
{
  gboolean has_last;
  guint64 last;      /* only this many matching events, the newest ones */
  gint64 since_us;   /* inclusive, since 1970 */
  gint64 until_us;   /* exclusive; 0: no bound */
  guint64 before_id; /* exclusive; 0: no bound */
} HwRange;

static inline gboolean
hw_range_is_set (const HwRange *self)
{
  return self->has_last || self->since_us > 0 || self->until_us > 0 || self->before_id > 0;
}

static inline gboolean
hw_range_is_late (const HwRange *self, const HwEvent *event)
{
  return self->until_us > 0 && hw_event_get_timestamp (event) >= self->until_us;
}

/* The ids of a log that an HwRange corresponds to. */
typedef struct
{
  guint64 first_id; /* no event before this one is wanted */
  guint64 last_id;  /* no event after this one is wanted */
  /* The position after the replay, from which a later read continues. It is above `last_id` if the
   * range ends with events that do not match, and can be below it; see examine() in search.c. */
  guint64 end_id;
  /* The range starts inside the log, so the replay does not report the loss of older events. */
  gboolean is_covered;
  /* Lost events from this id on might have been in the range, so the replay has to report them.
   * G_MAXUINT64 for `last=0`, which wants no event. */
  guint64 reach_id;
} HwSpan;

/**
 * HwSearch:
 *
 * Finds the span of a range. Times are found by binary search, and the last N matches by scanning
 * backwards in growing windows. Both use only forward reads, so they work with every store, and
 * they count events rather than ids, which may have holes.
 */
typedef struct _HwSearch HwSearch;

/* Searches the ids from @first_id to @last_id. @keys: (nullable): what
 * hw_postings_find_keys() returns for the patterns of @filter, with which the search skips events
 * of other topics. All pointers are borrowed for the life of the search, and nobody else may use
 * @reader until the search has finished. */
HwSearch *hw_search_new (HwLogReader *reader,
                         const HwRange *range,
                         HwFilter *filter,
                         GBytes *keys,
                         const HwScope *scope,
                         guint64 first_id,
                         guint64 last_id);
void hw_search_free (HwSearch *self);

/* Does a bounded piece of work. Returns: TRUE with @span, or FALSE if it has to be called again:
 * in the next main loop iteration, or once the reader has stopped waiting for the store. */
gboolean hw_search_run (HwSearch *self, HwSpan *span);

G_END_DECLS

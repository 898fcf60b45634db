/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/tasks.h"
#include "base/types.h"

G_BEGIN_DECLS

/**
 * HwEarlyDrops:
 *
 * Counts the events that a log has dropped for lack of room before they were keep-seconds old. The
 * ring, the store thread and the database of a cluster each trim the log by themselves. So instead
 * of counting in all those places, this compares the first id of the log from one tick to the next.
 * HwLog embeds it.
 */
typedef struct
{
  guint64 count; /* since the start of headwayd */
  /* The first id of the log at the last tick, or its next id if it was empty; 0: the next tick has
   * nothing to compare with. */
  guint64 first_id;
  gint64 first_us;       /* real time: no event from `first_id` on is older than this */
  gint64 quiet_until_us; /* monotonic: nothing more is logged before this time */
} HwEarlyDrops;

/* Call this about once a second. @tasks supplies the clock of the database for a cluster bus.
 * Returns: how many events @log has dropped early since the last call. */
guint64 hw_early_drops_tick (HwLog *log, const HwTasks *tasks, HwInstant now);

/* Records that the log begins with @id, unless a tick has already recorded a first id. Without
 * this, the events that are dropped before the first tick would not be counted. */
static inline void
hw_early_drops_begin (HwEarlyDrops *self, guint64 id, gint64 time_us)
{
  if (self->first_id > 0)
    return;
  self->first_id = id;
  self->first_us = time_us;
}

/* Makes the next tick count nothing. Call this when the log is about to lose events for another
 * reason than lack of room. */
static inline void
hw_early_drops_skip (HwEarlyDrops *self)
{
  self->first_id = 0;
}

G_END_DECLS

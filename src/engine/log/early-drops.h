/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/tasks.h"
#include "base/types.h"

G_BEGIN_DECLS

/**
 * HwEarlyDrops:
 *
 * Counts the events that a log has lost for want of room before its keep-seconds. The ring, the
 * store thread and the database of a cluster each trim by themselves, so this only compares the
 * beginning of the log from one tick to the next. HwLog embeds it.
 */
typedef struct
{
  guint64 count;    /* since the start of headwayd */
  guint64 first_id; /* at the last look, or the next id if the log was empty; 0: no look counts */
  gint64 first_us;  /* no event from that id on is older */
  gint64 quiet_until_us; /* monotonic: the journal has been told */
} HwEarlyDrops;

/* Call it about once a second. Returns: how many further events @log has dropped early. */
guint64 hw_early_drops_tick (HwLog *log, const HwTasks *tasks, HwInstant now);

/* Stands in for the first look, if there has been none. The log begins with @id. */
static inline void
hw_early_drops_begin (HwEarlyDrops *self, guint64 id, gint64 time_us)
{
  if (self->first_id > 0)
    return;
  self->first_id = id;
  self->first_us = time_us;
}

/* The log is about to lose events for another reason than room. */
static inline void
hw_early_drops_skip (HwEarlyDrops *self)
{
  self->first_id = 0;
}

G_END_DECLS

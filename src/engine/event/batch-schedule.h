/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* The part of a batch that scheduled events need. The members up to `is_volatile` are for a batch
 * that schedules an event, and the rest for the batch that publishes the event when it is due. For
 * other batches, all of it is zero, except that a row of a cluster's inbox uses `ends_record`. */
typedef struct
{
  /* If this is not 0, the batch has one event, which is scheduled for this time, in milliseconds
   * since 1970. The batch's `done` callback then finds no ids, but finds the time here. */
  gint64 at_ms;
  gint64 every_ms; /* if not 0, the event recurs with this period; requires `replaces` */
  /* owned, nullable: the event recurs at the times of this expression, from which the schedule sets
   * `at_ms`; requires `replaces` */
  char *cron;
  char *time_zone; /* owned, set with `cron` */
  /* `at_ms` was computed from a delay and the wall clock of this machine. A cluster therefore
   * converts it to the clock of the database. */
  gboolean is_delayed;
  gboolean replaces;    /* the batch's key names a scheduled event, which this event replaces */
  gboolean has_twin;    /* set by the engine: another owner repeats this key and topic too */
  gboolean is_volatile; /* set by the engine to tell the publisher that the bus is in memory */

  gboolean is_due; /* the event was scheduled and is now due; all such batches keep their order */
  /* Owned, nullable: the name of a record of the log that is deleted in the same commit as the
   * batch, so that a crash cannot repeat the event. The name may also stand for a row of a
   * cluster's inbox. */
  char *ends_record;
  /* Owned, nullable: for a recurring event, the text of its next occurrence. The record
   * `ends_record` then gets this text instead of being deleted. */
  char *next_record;
  /* Borrowed, nullable: the scheduled event that this batch publishes. Its account has already been
   * charged for its key and its retained value, so they need no further room in the budget. NULL
   * for a recurring event, which stays in the schedule. */
  const HwEvent *prepaid;
} HwBatchSchedule;

static inline gboolean
hw_batch_schedule_is_on_minute (const HwBatchSchedule *self)
{
  return self->at_ms % (G_TIME_SPAN_MINUTE / 1000) == 0;
}

G_END_DECLS

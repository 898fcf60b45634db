/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* The part of a batch that only scheduled events need. For other batches, all of it is zero. */
typedef struct
{
  /* If this is not 0, the batch has one event, which is scheduled for this time, in milliseconds
   * since 1970. The batch's `done` callback then finds no ids, but finds the time here. */
  gint64 at_ms;
  gint64 every_ms; /* if not 0, the event recurs with this period; requires `replaces` */
  /* owned, nullable: the event recurs at the times of this expression, from which the schedule sets
   * `at_ms`; requires `replaces` */
  char *cron;
  char *time_zone;      /* owned, set with `cron` */
  gboolean is_delayed;  /* `at_ms` was computed from the wall clock of this machine */
  gboolean replaces;    /* the batch's key names a scheduled event, which this event replaces */
  gboolean is_volatile; /* the event is scheduled on a bus in memory; the engine sets this */

  gboolean is_due; /* the event was scheduled and is now due; all such batches keep their order */
  /* Owned, nullable: the name of a record of the log that is deleted in the same commit as the
   * batch. A row of a cluster's inbox is deleted in the same way. */
  char *ends_record;
  /* owned, nullable: if set, the record gets this text instead of being deleted */
  char *next_record;
  /* Borrowed, nullable: the scheduled event that this batch publishes. Its account has already been
   * charged for its key and its retained value, so they need no further room in the budget. */
  const HwEvent *prepaid;
} HwBatchSchedule;

G_END_DECLS

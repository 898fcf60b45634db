/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* The part of a batch that only scheduled events need. For other batches, all of it is zero. */
typedef struct
{
  /* Not 0: the one event is scheduled for this time, in milliseconds since 1970. `done` then finds
   * no ids, but the time here. */
  gint64 at_ms;
  gint64 every_ms; /* not 0: it recurs with this period; requires `replaces` */
  char *cron; /* owned, nullable: likewise at these times, from which the schedule sets `at_ms` */
  char *time_zone;      /* owned, set with `cron` */
  gboolean is_delayed;  /* `at_ms` was computed from the wall clock of this machine */
  gboolean replaces;    /* the key names a scheduled event, which this one replaces */
  gboolean is_volatile; /* it is scheduled on a bus in memory; the engine sets this */

  gboolean is_due; /* it was scheduled, and keeps its order among all such batches */
  /* Owned, nullable: a record of the log that its commit deletes. A row of a cluster's inbox ends
   * in the same way. */
  char *ends_record;
  char *next_record; /* owned, nullable: the text that this record gets instead */
  /* Borrowed, nullable: a scheduled event that this one takes the place of. Its account has already
   * paid for its key, and for its value. */
  const HwEvent *prepaid;
} HwBatchSchedule;

G_END_DECLS

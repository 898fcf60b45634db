/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/timed/schedule.h"
#include "engine/timed/timetable.h"

G_BEGIN_DECLS

/* The search for calendar events whose time stems from a clock that was ahead. */
typedef struct
{
  HwTask task;
  HwSchedulePosition after; /* the next slice */
  gint64 latest_us;         /* no time was calculated from a later reading of the clock */
  gboolean awaits_zone;     /* the last search met an event whose zone was not loaded */
  guint64 n_moved;
} HwRewind;

/* schedule.c serves the callers, and due.c publishes their events. A GRcBox, which each unanswered
 * commit or publish holds. */
struct _HwSchedule
{
  HwTimetable timetable;
  HwZones zones;
  const HwScheduleHost *host;
  HwEngine *engine;     /* borrowed */
  HwBus *bus;           /* borrowed; NULL after hw_schedule_free() */
  HwTasks *tasks;       /* borrowed, as long as `bus` is set */
  guint n_at_stop;      /* events that a bus in memory had at the last stop */
  GQueue cancellations; /* of the struct in schedule.c (owned): between two slices */
  GQueue parked;        /* likewise: publishes that wait for a time zone, or behind one that does */
  HwTask unpark;
  HwReplacements *replacements; /* borrowed, as long as `bus` is set */

  /* How far hw_schedule_save() has come, and the `n_changes` of the bus when it began. */
  HwSchedulePosition saved[2];
  guint64 saved_changes;

  /* For due.c. */
  HwTask task;
  HwTask unblock;
  HwRewind rewind;
  guint n_blocked;    /* queues, when it last ran */
  GQueue in_progress; /* of the struct in due.c (owned by its batch), in order */
  gsize in_progress_bytes;
  guint n_recalled; /* of these */
  gint64 paused_until_us;
  gboolean has_stalled;        /* some items may have HW_ITEM_STALLED */
  HwSchedulePosition reviewed; /* the search for those has come this far */
  guint n_refused;             /* since the last line in the journal */
  char *refusal;               /* owned, nullable: the first of them */
  gint64 next_log_us;
  char *shortage; /* owned, nullable: why an event was delayed since the last tick */
  gint64 next_shortage_log_us;
};

void hw_schedule_unref (HwSchedule *self);
/* Arms the timer, after the waiting events have changed. */
void hw_schedule_wake (HwSchedule *self);
/* These two complete and undo the removal of @item, of which an occurrence may be in progress. */
void hw_schedule_remove (HwSchedule *self, HwScheduleItem *item);
void hw_schedule_keep (HwSchedule *self, HwScheduleItem *item);

/* Begins the search of HwRewind. */
void hw_schedule_rewind (HwSchedule *self);
/* Returns: the time of @entry, or its next match if it follows the clock and that is earlier. */
gint64 hw_schedule_get_rewound_ms (const HwSchedule *self,
                                   const HwScheduleEntry *entry,
                                   HwInstant now);
/* Like hw_schedule_get_time(), for a reading from which the time of an event is calculated. */
HwInstant hw_schedule_note_time (HwSchedule *self, HwInstant now);

static inline HwInstant
hw_schedule_get_time (const HwSchedule *self, HwInstant now)
{
  return hw_log_get_time (self->timetable.log, self->tasks, now);
}

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The data of one scheduled event, its cost, and the record in which it is stored. */
#pragma once

#include "base/cron.h"
#include "engine/event/event.h"
#include "engine/limits/budget.h"
#include "engine/rights.h"
#include "engine/timed/zones.h"

G_BEGIN_DECLS

/* Names of the stored records begin with this. The space tells them from the records of groups. */
#define HW_SCHEDULE_RECORD " at "

/* When a calendar event recurs. */
typedef struct
{
  HwCron cron;
  HwZone *zone; /* owned */
  char text[];  /* the expression */
} HwCalendar;

/* One scheduled event, with all that is stored about it. */
typedef struct
{
  gint64 at_ms;
  guint64 number;       /* orders events with the same time, and names the record */
  HwEvent *event;       /* owned */
  char *key;            /* owned, nullable */
  gboolean is_named;    /* the key is a name for `replace`, not an idempotency key */
  gint64 every_ms;      /* the period, or 0 */
  gint64 refused_ms;    /* when it was refused permanently; 0 if it still waits */
  char *reason;         /* owned GRefString, nullable: why it was refused */
  HwCalendar *calendar; /* owned, nullable */

  /* In a cluster: the database transaction that inserted the event into the inbox, or the number of
   * the call that forwarded it to the leader; otherwise 0. They tell a cancellation whether the
   * event came before it, and are not stored. */
  guint64 transaction;
  guint64 delivery;

  guint64 last_id; /* of the latest occurrence of a recurring event, or 0; it is not stored */

  /* The caller, whose permission is checked again when the event is due. */
  HwOwner owner;
  guint32 uid;
  gboolean may_all; /* as in HwCaller: no access rule restricts it */
  /* The names of the caller, separated by newlines; for a token, its identity. */
  char *names; /* owned GRefString */
} HwScheduleEntry;

static inline gboolean
hw_schedule_entry_recurs (const HwScheduleEntry *self)
{
  return self->every_ms > 0 || self->calendar != NULL;
}

/* Whether this is a calendar event whose minute or hour starts with `*`. Only such events move when
 * the clock is set back, so that an event with a fixed time of day is not published twice. */
static inline gboolean
hw_schedule_entry_follows_clock (const HwScheduleEntry *self)
{
  return self->calendar != NULL && self->calendar->cron.follows_clock;
}

/* Precondition: the caller of the entry is set, because its account pays for the zone. FALSE if
 * @cron or the name @zone is malformed. */
gboolean hw_schedule_entry_set_calendar (HwScheduleEntry *self,
                                         const char *cron,
                                         const char *zone,
                                         HwZones *zones);
/* Whether both recur at the same times. */
gboolean hw_schedule_entry_recurs_like (const HwScheduleEntry *self, const HwScheduleEntry *other);
void hw_schedule_entry_set_caller (HwScheduleEntry *self, const HwCaller *caller);
void hw_schedule_entry_clear (HwScheduleEntry *self);
HwCost hw_schedule_entry_measure (const HwScheduleEntry *self);
/* Returns: the first time of a recurring event after both its current time and @now.
 * Precondition: the zone of a calendar event is loaded. */
gint64 hw_schedule_entry_get_next_ms (const HwScheduleEntry *self, HwInstant now);

/* These two return (transfer full) the name and the text of the record. */
char *hw_schedule_entry_name (const HwScheduleEntry *self);
char *hw_schedule_entry_print (const HwScheduleEntry *self);
/* @self: must be all zeros, and has to be cleared even after a failure. */
gboolean hw_schedule_entry_parse (HwScheduleEntry *self,
                                  const char *name,
                                  const char *text,
                                  HwPrincipalTable *principals,
                                  HwZones *zones);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwScheduleEntry, hw_schedule_entry_clear)

G_END_DECLS

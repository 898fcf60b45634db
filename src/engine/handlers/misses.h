/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/timers.h"
#include "engine/event/event.h"

G_BEGIN_DECLS

/* The number of missed deadlines that suspend a handler for one principal. Misses for this number
 * of different principals suspend it for all (decision 222). */
#define HW_MISSES_MAX 3

/* The deadlines that a handler has missed for one principal since it last answered for it. */
typedef struct
{
  HwHandler *handler;     /* borrowed: owns self */
  HwPrincipal *principal; /* owned */
  guint count;            /* at most HW_MISSES_MAX */
  GList link;             /* in `warned` or `suspended` */

  /* Of a suspension. */
  HwTimer try;        /* until the next probe */
  HwEvent *passed;    /* owned, nullable: the event to probe with */
  gboolean is_copied; /* that event has been used, and no later one has come */
  gboolean may_try;   /* there was none, so the next event is the probe */
  gboolean is_told;   /* the journal has it */
} HwMissRecord;

/**
 * HwMisses:
 *
 * The missed deadlines of one handler, by principal. It is a part of the handler, and all zeros is
 * an empty one.
 */
typedef struct
{
  GHashTable *records; /* owned; NULL while empty: HwPrincipal → HwMissRecord (owned) */
  GQueue warned;       /* HwMissRecord (borrowed) below HW_MISSES_MAX, the oldest first */
  GQueue suspended;    /* the others, likewise */
  guint64 bytes;       /* cost of all `passed` events */
  HwPrincipal *silent[HW_MISSES_MAX]; /* owned: those with a miss since the last answer */
  guint n_silent;
} HwMisses;

/* Returns: (nullable) */
static inline HwMissRecord *
hw_misses_find (const HwMisses *self, const HwPrincipal *principal)
{
  return G_LIKELY (self->records == NULL) ? NULL : g_hash_table_lookup (self->records, principal);
}

/* Whether the events of @principal go on without the handler at present. */
static inline gboolean
hw_misses_is_suspended (const HwMisses *self, const HwPrincipal *principal)
{
  const HwMissRecord *record = hw_misses_find (self, principal);

  return record != NULL && record->count == HW_MISSES_MAX && !record->may_try;
}

/* Counts a miss. Returns: (transfer none). */
HwMissRecord *hw_misses_add (HwMisses *self, HwHandler *handler, HwPrincipal *principal);
/* Precondition: the timer of @record is not set. */
void hw_misses_remove (HwMisses *self, HwMissRecord *record);
/* Returns: (nullable): the record to give up next, if there are more than @max. */
HwMissRecord *hw_misses_get_excess (const HwMisses *self, guint max);
/* Keeps @event for the probes of @record, unless all such events would exceed @bytes_max. */
void hw_misses_keep (HwMisses *self, HwMissRecord *record, HwEvent *event, guint64 bytes_max);
/* Makes sure that @event is not kept for another probe. */
void hw_misses_note_copy (HwMisses *self, const HwEvent *event);
/* Takes back the last miss of a suspended @record, so that a single further one suspends again. */
void hw_misses_take_back (HwMisses *self, HwMissRecord *record);

/* Returns: whether HW_MISSES_MAX principals have been added since hw_misses_end_silence(). */
gboolean hw_misses_add_silent (HwMisses *self, HwPrincipal *principal);
void hw_misses_end_silence (HwMisses *self);

G_END_DECLS

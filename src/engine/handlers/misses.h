/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Records the deadlines that a handler has missed, for each principal. suspension.c uses these
 * records to suspend the handler and to probe it. A probe is a call of a suspended handler, which
 * ends the suspension if it is answered in time. It carries either the principal's next event, or a
 * copy of an earlier event, in which case the verdict is ignored. */
#pragma once

#include "base/timers.h"
#include "engine/event/event.h"

G_BEGIN_DECLS

/* The number of missed deadlines in a row that suspend a handler for one principal. It is also the
 * number of principals in HwMisses.silent that suspend it for all (decision 222). */
#define HW_MISSES_MAX 3

/* The deadlines that a handler has missed for one principal since it last answered for it. */
typedef struct
{
  HwHandler *handler;     /* borrowed: owns self */
  HwPrincipal *principal; /* owned */
  guint count;            /* at most HW_MISSES_MAX */
  GList link;             /* in `warned` or `suspended` */

  /* The members below are used while the handler is suspended for the principal. */
  HwTimer try; /* fires when the next probe is due */
  /* owned, nullable: the last event that went on without the handler; a copy of it is the next
   * probe */
  HwEvent *passed;
  gboolean is_copied; /* `passed` has been used up as a probe, and no later event has come */
  gboolean may_try;   /* the principal's next event may be sent as the probe */
  gboolean is_told;   /* the suspension has been logged */
} HwMissRecord;

/**
 * HwMisses:
 *
 * The missed deadlines of one handler, by principal. The handler embeds this struct, which is empty
 * when it is all zeros.
 */
typedef struct
{
  GHashTable *records; /* owned; NULL while empty: HwPrincipal → HwMissRecord (owned) */
  GQueue warned;       /* HwMissRecord (borrowed) below HW_MISSES_MAX, the latest miss last */
  GQueue suspended;    /* the records that have reached HW_MISSES_MAX, in the same order */
  guint64 bytes;       /* cost of all `passed` events */
  /* owned: the principals for which the handler has missed a deadline while it answered for nobody
   * during the whole timeout. Any answer in time empties the array. */
  HwPrincipal *silent[HW_MISSES_MAX];
  guint n_silent;
} HwMisses;

/* Returns: (nullable) */
static inline HwMissRecord *
hw_misses_find (const HwMisses *self, const HwPrincipal *principal)
{
  return G_LIKELY (self->records == NULL) ? NULL : g_hash_table_lookup (self->records, principal);
}

/* Whether the handler is suspended for @principal. FALSE while the principal's next event may be
 * sent as the probe. */
static inline gboolean
hw_misses_is_suspended (const HwMisses *self, const HwPrincipal *principal)
{
  const HwMissRecord *record = hw_misses_find (self, principal);

  return record != NULL && record->count == HW_MISSES_MAX && !record->may_try;
}

/* Counts a missed deadline for @principal. Returns: (transfer none): its record. */
HwMissRecord *hw_misses_add (HwMisses *self, HwHandler *handler, HwPrincipal *principal);
/* Precondition: the timer of @record is not set. */
void hw_misses_remove (HwMisses *self, HwMissRecord *record);
/* Returns: (nullable): the record to remove next, if there are more than @max records. Records of
 * suspensions are removed last. */
HwMissRecord *hw_misses_get_excess (const HwMisses *self, guint max);
/* Drops the event that @record has kept for its next probe, and keeps @event instead. If the kept
 * events of all records would then cost more than @bytes_max, @record is left without an event. */
void hw_misses_keep (HwMisses *self, HwMissRecord *record, HwEvent *event, guint64 bytes_max);
/* Notes that a copy of @event is being sent as a probe, so that the event is not used again. */
void hw_misses_note_copy (HwMisses *self, const HwPrincipal *principal, const HwEvent *event);
/* Ends the suspension of @record by taking back its last miss, so that a single further miss
 * suspends the handler again. */
void hw_misses_take_back (HwMisses *self, HwMissRecord *record);

/* Notes a miss for @principal during which the handler has answered for nobody. Returns: whether
 * HW_MISSES_MAX different principals have had such a miss since hw_misses_end_silence(). */
gboolean hw_misses_add_silent (HwMisses *self, HwPrincipal *principal);
/* Empties `silent`. */
void hw_misses_end_silence (HwMisses *self);

G_END_DECLS

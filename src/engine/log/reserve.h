/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The reserve of a bus, which keeps the events of quiet principals through a flood. */
#pragma once

#include "engine/event/event.h"
#include "engine/log/losses.h"

G_BEGIN_DECLS

/* The reserve holds at most 1/HW_RESERVE_PART of ring-max-bytes, or of keep-bytes if a durable bus
 * has less of that. One principal gets at most the same fraction of the reserve. */
#define HW_RESERVE_PART 16

/**
 * HwReserve:
 *
 * Keeps the newest events of quiet principals after a flood has pushed them out of the history.
 *
 * The weight of an event is its size, but at least ring-max-bytes (or the smaller keep-bytes of a
 * durable bus) divided by ring-size, so that one limit on the weight bounds both the bytes and the
 * number of events. The events that a principal has in the ring count against its share of the
 * reserve, so nothing is reserved for a principal that floods. Each principal loses its events
 * strictly in order, the oldest first.
 *
 * The ring of a durable bus contains only a part of its history. Such a bus therefore
 * underestimates what a principal has published, and may reserve more of its events.
 */
typedef struct _HwReserve HwReserve;

typedef struct
{
  guint length;
  guint64 bytes;       /* size of the events */
  guint64 table_bytes; /* memory beside the events */
} HwReserveStats;

/* Whether a bus with @options can reserve an event. With a smaller ring-size, even one event would
 * outweigh the share of a principal. */
static inline gboolean
hw_reserve_is_wanted (const HwBusOptions *options)
{
  gboolean is_durable_bus =
    options->storage == HW_STORAGE_DURABLE && options->when_full != HW_WHEN_FULL_REFUSE;

  return (options->storage == HW_STORAGE_MEMORY || is_durable_bus) &&
         options->ring_eviction == HW_EVICTION_FAIR &&
         options->ring_size >= HW_RESERVE_PART * HW_RESERVE_PART;
}

/* @losses: is borrowed for the life of the reserve, which records there every event that it
 * drops. */
HwReserve *hw_reserve_new (const HwBusOptions *options, HwLosses *losses);
/* Frees the reserved events without recording them as lost. */
void hw_reserve_free (HwReserve *self);
/* Whether @options give the limits that @self was made with. */
gboolean hw_reserve_has_limits (const HwReserve *self, const HwBusOptions *options);

/* Counts @event, which has entered the ring, against the share of its principal. */
void hw_reserve_count (HwReserve *self, const HwEvent *event);
/* Undoes hw_reserve_count() for an @event that leaves the ring, but stays in the history. */
void hw_reserve_uncount (HwReserve *self, const HwEvent *event);
/* A quick test whether hw_reserve_offer() would only record an event of @principal as lost. It
 * knows only the most recent principal, so it can return FALSE for a flooder. */
gboolean hw_reserve_is_flooder (const HwReserve *self, const char *principal);
/* Reserves @event, which is leaving the ring, or records it as lost. If @may_begin is FALSE, the
 * event is reserved only if its principal already has reserved events, because its loss would then
 * leave a hole after them. */
void hw_reserve_offer (HwReserve *self, HwEvent *event, gboolean may_begin);
/* Drops the oldest event, and records it as lost. Returns: FALSE if the reserve is empty. */
gboolean hw_reserve_drop_oldest (HwReserve *self);

/* Returns: the first id from @id on whose event may have one of @keys (see postings.h).
 *
 * The index is built when a reader needs it. @looks is the number of events that the caller may
 * still examine before it lets other work run. Building the index is slow, so it lowers that number
 * to at most 1. */
guint64 hw_reserve_skip (HwReserve *self, GBytes *keys, guint64 id, guint *looks);

/* In the functions below, @self is (nullable), and returned events are (transfer none)
 * (nullable). */
HwEvent *hw_reserve_lookup (const HwReserve *self, guint64 id);
/* Returns: the first event from @id on. */
HwEvent *hw_reserve_next (const HwReserve *self, guint64 id);
HwReserveStats hw_reserve_get_stats (const HwReserve *self);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwReserve, hw_reserve_free)

G_END_DECLS

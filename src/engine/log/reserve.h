/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/event/event.h"
#include "engine/log/losses.h"

G_BEGIN_DECLS

/* The reserve holds this part of ring-max-bytes, or of a smaller keep-bytes, and one principal this
 * part of the reserve. */
#define HW_RESERVE_PART 16

/**
 * HwReserve:
 *
 * Keeps the newest events of quiet principals after a flood has pushed them out of the history. An
 * event weighs its size, but at least ring-max-bytes / ring-size, so that one number bounds both
 * bytes and events. The events of a principal in the ring count against its share, so a flooder
 * reserves nothing. Each principal loses its events strictly from the oldest on.
 *
 * The ring of a durable bus has only a part of its history, so such a bus errs toward reserving.
 */
typedef struct _HwReserve HwReserve;

typedef struct
{
  guint length;
  guint64 bytes;       /* size of the events */
  guint64 table_bytes; /* memory beside the events */
} HwReserveStats;

/* Whether a bus with @options can reserve an event. */
static inline gboolean
hw_reserve_is_wanted (const HwBusOptions *options)
{
  gboolean is_durable_bus =
    options->storage == HW_STORAGE_DURABLE && options->when_full != HW_WHEN_FULL_REFUSE;

  return (options->storage == HW_STORAGE_MEMORY || is_durable_bus) &&
         options->ring_eviction == HW_EVICTION_FAIR &&
         options->ring_size >= HW_RESERVE_PART * HW_RESERVE_PART;
}

/* @losses: borrowed for the life of the reserve, which enters every event that it drops. */
HwReserve *hw_reserve_new (const HwBusOptions *options, HwLosses *losses);
/* Enters no losses. */
void hw_reserve_free (HwReserve *self);
/* Whether @options give the limits that @self was made with. */
gboolean hw_reserve_has_limits (const HwReserve *self, const HwBusOptions *options);

/* Counts @event, which is in the ring now. */
void hw_reserve_count (HwReserve *self, const HwEvent *event);
/* @event leaves the ring, but stays in the history. */
void hw_reserve_uncount (HwReserve *self, const HwEvent *event);
/* TRUE: an offer of an event of @principal would only enter its loss. FALSE can be wrong. */
gboolean hw_reserve_is_flooder (const HwReserve *self, const char *principal);
/* Reserves @event, which is leaving the ring, or enters its loss. @may_begin: FALSE reserves it
 * only if its loss would leave a hole behind the reserved events of its principal. */
void hw_reserve_offer (HwReserve *self, HwEvent *event, gboolean may_begin);
/* Drops the oldest event. FALSE: there is none. */
gboolean hw_reserve_drop_oldest (HwReserve *self);

/* Returns: the first id from @id on whose event may have one of @keys (see postings.h).
 * The reserve is indexed as readers need it, and that work uses up @looks. */
guint64 hw_reserve_skip (HwReserve *self, GBytes *keys, guint64 id, guint *looks);

/* In these, @self is (nullable). Events are (transfer none) (nullable). */
HwEvent *hw_reserve_lookup (const HwReserve *self, guint64 id);
/* Returns: the first event from @id on. */
HwEvent *hw_reserve_next (const HwReserve *self, guint64 id);
HwReserveStats hw_reserve_get_stats (const HwReserve *self);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwReserve, hw_reserve_free)

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/bus.h"

G_BEGIN_DECLS

/**
 * HwExpiries:
 *
 * Removes the retained values of one bus that have a time to live, or that are transient. Both
 * properties are part of the event, so nothing else has to be stored. The HwBusEntry owns it.
 */
typedef struct _HwExpiries HwExpiries;

/* @reconnect_until_us: points to the monotonic time until which the publishers of transient values
 * may reconnect after a restart. The time may change, and must outlive the result. */
HwExpiries *hw_expiries_new (HwBus *bus, const gint64 *reconnect_until_us);
void hw_expiries_free (HwExpiries *self);

/* Call this when @event has become the value of its topic, or has removed it. @presence:
 * (nullable): the presence of its publisher. A transient value without one is removed at
 * `reconnect_until_us`. */
void hw_expiries_update (HwExpiries *self, HwEvent *event, HwPresence *presence);
/* Removes the transient values whose publishers may not publish them any more. */
void hw_expiries_review (HwExpiries *self, const HwRights *rights);
/* @self: (nullable). */
guint hw_expiries_count (const HwExpiries *self);

G_END_DECLS

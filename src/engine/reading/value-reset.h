/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/reading/subscription.h"

G_BEGIN_DECLS

/* Sends all retained values again after a gap, because the subscriber cannot know which of them
 * have changed or were removed.
 *
 * The gap has the flag `valuesReset`, and a notice `position` with `valuesComplete` follows later.
 * In between, the subscriber gets every current value: older values are sent again, and newer ones
 * come with the other events. A topic that has not come by then no longer has a value. */

/* Begins a reset, or restarts the current one. Call this when `last_delivered_id` has been moved
 * past the gap. @last_id: the values up to this id are sent again, because their events were lost
 * or were delivered before the gap. @told_id: the position of the subscriber before the gap. */
void hw_value_reset_begin (HwSubscription *subscription, guint64 last_id, guint64 told_id);

/* Takes the values that are due, and finally the notice `valuesComplete`. @is_idle: no other event
 * is waiting for the subscriber. Returns: FALSE if more is due than this call could take. The
 * caller must then add no other event, whose position would let the subscriber resume past those
 * values. */
gboolean hw_value_reset_take (HwTake *take, gboolean is_idle);

G_END_DECLS

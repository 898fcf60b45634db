/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/reading/subscription.h"

G_BEGIN_DECLS

/* After a gap, a subscriber of retained values cannot know which of them changed or were removed.
 * The gap therefore says `valuesReset`, and a `position` with `valuesComplete` follows later. In
 * between, the subscriber gets every current value: older ones are sent again, and newer ones come
 * with the other events. A topic that did not come has no value any more. */

/* Starts over. Events up to @last_id may not come any more unless they are sent again. @told_id:
 * the position of the subscriber before the gap. */
void hw_value_reset_begin (HwSubscription *subscription, guint64 last_id, guint64 told_id);

/* Takes the values that are due, and finally the notice. @is_idle: nothing else waits. Returns:
 * FALSE if other events have to wait for a further call. */
gboolean hw_value_reset_take (HwTake *take, gboolean is_idle);

G_END_DECLS

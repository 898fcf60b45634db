/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/reading/subscription.h"

G_BEGIN_DECLS

/* The three ways for events to wait. Each returns (transfer full) a subscription that the bus has
 * still to register. */

/* `stream` with `max-queued`: a queue bounded in events and bytes. A reader that lets
 * it fill is warned, then evicted. */
HwSubscription *hw_stream_new (const HwSubscriptionHost *host, const HwSubscribeOptions *options);
/* `routed`: a queue for each principal under one budget, served in turns of bytes.
 * Events that do not fit are lost, and a `gap` stands in their place. */
HwSubscription *hw_routed_new (const HwSubscriptionHost *host, const HwSubscribeOptions *options);
/* `stream` without `max-queued` (decision 70), and `broadcast`: no queue, a position
 * in the ring. A reader that falls out of its window skips ahead, and a `gap` says how far. The
 * window is all that the ring holds, in `broadcast` at most `channel-capacity` events. */
HwSubscription *hw_position_new (const HwSubscriptionHost *host, const HwSubscribeOptions *options);

G_END_DECLS

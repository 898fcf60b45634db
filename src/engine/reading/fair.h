/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/fairness/fair-queues.h"
#include "engine/reading/subscription.h"

G_BEGIN_DECLS

/* A fair subscription gives each principal a queue, and the queues take turns. Its mode is
 * `routed`. Unlike routed.c, it does not drop the events that exceed the memory budget, but keeps
 * their ids and reads them from the log later. The option `fair` selects this class, except with
 * `budget-bytes` or under `/session/`. */

/* Returns: (transfer full): a subscription that the bus has yet to register. */
HwSubscription *hw_fair_new (const HwSubscriptionHost *host, const HwSubscribeOptions *options);

/* Moves events and gaps from @queues to @self while they fit. It stops early after many lost
 * events, and at an event that has to be read from the store, whose arrival wakes the sink.
 * @last_id: the subscriber's position once the queues are empty. @is_replay: the events come from a
 * replay, and were never offered to the subscription as live events. */
void hw_take_from_fair_queues (HwTake *self,
                               HwFairQueues *queues,
                               guint64 last_id,
                               gboolean is_replay);

G_END_DECLS

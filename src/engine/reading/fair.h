/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/fairness/fair-queues.h"
#include "engine/reading/subscription.h"

G_BEGIN_DECLS

/* Creates the subscription for the option `fair` without `budget-bytes`. Principals take turns, and
 * events that exceed the memory budget wait in the log. Returns: (transfer full): a subscription
 * that the bus has yet to register. */
HwSubscription *hw_fair_new (const HwSubscriptionHost *host, const HwSubscribeOptions *options);

/* Takes events from @queues until the reply is full or an event has to be read from the store.
 * @last_id: the subscriber's position once the queues are empty. @is_replay: the events come from a
 * replay, and were never offered to the subscription as live events. */
void hw_take_from_fair_queues (HwTake *self,
                               HwFairQueues *queues,
                               guint64 last_id,
                               gboolean is_replay);

G_END_DECLS

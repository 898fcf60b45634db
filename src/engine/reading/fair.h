/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/fairness/fair-queues.h"
#include "engine/reading/subscription.h"

G_BEGIN_DECLS

/* `fair` without `budget-bytes`: principals take turns, and what exceeds the budget waits in the
 * log. Returns: (transfer full): a subscription that the bus has still to register. */
HwSubscription *hw_fair_new (const HwSubscriptionHost *host, const HwSubscribeOptions *options);

/* Takes from @queues until the reply is full or an event has to be read from the store. @last_id:
 * the position once they are empty. @is_replay: the events were never offered. */
void hw_take_from_fair_queues (HwTake *self,
                               HwFairQueues *queues,
                               guint64 last_id,
                               gboolean is_replay);

G_END_DECLS

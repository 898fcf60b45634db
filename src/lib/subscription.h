/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <headway.h>

G_BEGIN_DECLS

/* As headway_subscription_start(), with @priority in the application's main loop. */
void hw_subscription_start_with_priority (HeadwaySubscription *self, int priority);

G_END_DECLS

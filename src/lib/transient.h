/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/event.h"
#include "lib/link.h"

G_BEGIN_DECLS

/**
 * HwTransients:
 *
 * The transient values of one client. headwayd removes them when it restarts, so a thread waits for
 * each new headwayd and publishes them again. Any thread may call these functions.
 */
typedef struct _HwTransients HwTransients;

/* Returns: (nullable): NULL if the message bus cannot be reached. @link: outlives the result. */
HwTransients *hw_transients_new (HwLink *link);
void hw_transients_free (HwTransients *self);

/* Call this for every retained event, before it is sent. @key: (nullable): its idempotency key. */
void hw_transients_note (HwTransients *self,
                         const char *bus,
                         const HeadwayEvent *draft,
                         const char *key);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/call.h"
#include "lib/event.h"

G_BEGIN_DECLS

/**
 * HwTransients:
 *
 * The transient values of one client, or of one publisher over HTTP. headwayd removes them when it
 * restarts, so a thread waits for each new headwayd and publishes them again. Over HTTP the thread
 * also keeps the presence alive that the values end with. Any thread may call these functions.
 */
typedef struct _HwTransients HwTransients;

/* Returns: (nullable): NULL if the message bus cannot be reached. @link: outlives the result. */
HwTransients *hw_transients_new (HwLink *link);
void hw_transients_free (HwTransients *self);
/* Whether @self was made before a fork(), and so belongs to the parent. */
gboolean hw_transients_is_inherited (const HwTransients *self);

/* Call this once for a publish that may contain transient values, before it starts. */
void hw_transients_prepare (HwTransients *self, HwCall *call);

/* Call this for every retained event, before it is sent. @key: (nullable): its idempotency key. */
void hw_transients_note (HwTransients *self,
                         const char *bus,
                         const HeadwayEvent *draft,
                         const char *key);

G_END_DECLS

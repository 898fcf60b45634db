/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/reading/subscription.h"

G_BEGIN_DECLS

/* The catch-up is everything that a subscriber gets before live events (decision 53): retained
 * values, the replay, `replay_complete` and the snapshot. The replay is a position in the log, so
 * it takes no room from the live events that wait meanwhile. */

/* Returns: (transfer full) (nullable): NULL if @options ask for live events only. */
HwCatchUp *hw_catch_up_new (HwSubscription *subscription,
                            const HwSubscribeOptions *options,
                            HwInstant now);
void hw_catch_up_free (HwCatchUp *self);

/* Returns: TRUE once everything has been taken. */
gboolean hw_catch_up_take (HwCatchUp *self, HwTake *take);

/* Returns: the position after the replay. */
guint64 hw_catch_up_get_end_id (const HwCatchUp *self);
/* The memory that a fair replay needs for the ids of its events. */
guint64 hw_catch_up_get_index_bytes (const HwCatchUp *self);
/* Returns: the catch-up's part of the memory of the snapshot that it has yet to deliver. The size
 * is divided among all holders of that snapshot. */
guint64 hw_catch_up_get_snapshot_bytes (const HwCatchUp *self);

G_END_DECLS

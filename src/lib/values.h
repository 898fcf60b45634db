/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/event.h"

G_BEGIN_DECLS

/**
 * HwValueTracker:
 *
 * Remembers which retained values a subscription has delivered. After a gap headwayd sends all
 * current values again, and the tracker reduces them to the changes and the removals.
 */
typedef struct _HwValueTracker HwValueTracker;

HwValueTracker *hw_value_tracker_new (void);
void hw_value_tracker_free (HwValueTracker *self);

/* Whether the application already has @event as the value of its topic. */
gboolean hw_value_tracker_has (HwValueTracker *self, HeadwayEvent *event);
/* Must be given every event and notice in stream order, whether it is delivered or not. */
void hw_value_tracker_update (HwValueTracker *self, HeadwayEvent *event);
/* Whether headwayd is sending all values again. */
gboolean hw_value_tracker_is_resetting (HwValueTracker *self);
/* If the first of @events is the notice that headwayd has sent all values again, this puts a
 * retained `null` before it for each value that is gone. The id of the real removal was lost in the
 * gap, so these events get @id, or the position of the notice if that is later, and at least 1. */
void hw_value_tracker_insert_removals (HwValueTracker *self, GQueue *events, guint64 id);

G_END_DECLS

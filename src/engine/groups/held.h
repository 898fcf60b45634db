/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Accounts for the events that the jobs of a bus need, which the creator of the bus pays for.
 * retention.c examines the events that retention has passed, and `examined_id` is the next one.
 * Every event below it is either held, because it is unfinished, or has been released so that the
 * store can delete it. `n_events` and `bytes` count the held events. */
#pragma once

#include "engine/groups/private.h"

typedef struct _HwHeld
{
  guint64 examined_id;
  guint64 n_events;
  guint64 bytes;
  HwCost charged;
} HwHeld;

/* Call these when a group begins and ceases to need an event. */
void hw_groups_ref_event (HwGroups *self, const HwEvent *event);
void hw_groups_unref_event (HwGroups *self, guint64 id);
/* Releases the events below @id, none of which is unfinished. */
void hw_groups_release_until (HwGroups *self, guint64 id);
/* Counts @event, which is the one at `examined_id`, as held, and moves on to the next id. */
void hw_held_add (HwHeld *self, HwUnfinishedEvent event);
/* Resets the held events, so that retention.c examines all events again. */
void hw_groups_reexamine (HwGroups *self);

/* Returns: the cost of @n unfinished events whose envelopes have @bytes in all. */
HwCost hw_measure_unfinished (guint64 n, guint64 bytes);
void hw_groups_charge (HwGroups *self);
/* Whether the creator of the bus may add @cost. FALSE with QUOTA_EXCEEDED. */
gboolean hw_groups_afford (HwGroups *self, HwCost cost, HwPriority priority, GError **error);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The events that the jobs of a bus need, which its creator pays for. Every event below
 * `examined_id` is either held, because it is unfinished, or has been released to the store. */
#pragma once

#include "engine/groups/private.h"

typedef struct _HwHeld
{
  guint64 examined_id;
  guint64 n_events;
  guint64 bytes;
  HwCost charged;
} HwHeld;

/* A group has begun or ceased to need an event. */
void hw_groups_ref_event (HwGroups *self, const HwEvent *event);
void hw_groups_unref_event (HwGroups *self, guint64 id);
/* Releases the events below @id, none of which is unfinished. */
void hw_groups_release_until (HwGroups *self, guint64 id);
/* @event is the one at `examined_id`. */
void hw_held_add (HwHeld *self, HwUnfinishedEvent event);
/* Has all events examined again. */
void hw_groups_reexamine (HwGroups *self);

/* @bytes: of the envelopes. */
HwCost hw_measure_unfinished (guint64 n, guint64 bytes);
void hw_groups_charge (HwGroups *self);
/* Whether the creator of the bus may add @cost. FALSE with QUOTA_EXCEEDED. */
gboolean hw_groups_afford (HwGroups *self, HwCost cost, HwPriority priority, GError **error);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Most buses of a server are finished sessions, which must cost no time. So a bus is either awake
 * or resting, and periodic work looks only at those that are awake. A resting bus is open and
 * local, and has no subscribers, connected publishers, handlers, groups, scheduled events,
 * transient values or waiting publishes. hw_bus_wake() ends its rest, and so does an alarm when the
 * bus, an event or a key expires. */
#pragma once

#include "engine/core.h"

G_BEGIN_DECLS

/* A new entry is awake. */
void hw_activity_add (HwBusEntry *entry);
void hw_activity_remove (HwBusEntry *entry);

gboolean hw_activity_has_handlers (const HwBusEntry *entry);
/* Keeps the bus @name, which need not exist yet, in use until hw_activity_remove_publisher().
 * FALSE: @caller may not publish there, so there is nothing to remove. */
gboolean hw_activity_add_publisher (HwEngine *engine, const HwCaller *caller, const char *name);
void hw_activity_remove_publisher (HwEngine *engine, const char *name);
/* Counts whatever is attached to the bus, such as a subscriber, as a use at @now. */
void hw_activity_note_use (HwBusEntry *entry, HwInstant now);
/* Lets an awake bus rest if it can, even if it was just used. */
void hw_activity_rest (HwBusEntry *entry, HwInstant now);
/* The last step of a visit. Closes the bus if it has expired, or lets it rest if nothing is due. */
void hw_activity_review (HwBusEntry *entry, HwInstant now);

/* Wakes a bounded number of the buses that are due, and begins a round of visits. */
void hw_activity_tick (HwEngine *engine, HwInstant now);
/* Returns: (nullable): the next entry of that round. */
HwBusEntry *hw_activity_next (HwEngine *engine);

G_END_DECLS

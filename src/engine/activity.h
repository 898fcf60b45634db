/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Keeps track of which buses are in use, and of when they expire.
 *
 * Most buses of a server are finished sessions, which must not cost any processor time. So a bus is
 * either awake or resting, and periodic work visits only the buses that are awake. A resting bus is
 * open and local, and has no subscribers, connected publishers, handlers, groups, scheduled events,
 * transient values or waiting publishes. hw_bus_wake() ends its rest. So does an alarm at the time
 * when the bus, an event or a key expires. */
#pragma once

#include "engine/core.h"

G_BEGIN_DECLS

/* Starts to track a new @entry, which is awake at first. */
void hw_activity_add (HwBusEntry *entry);
void hw_activity_remove (HwBusEntry *entry);

gboolean hw_activity_has_handlers (const HwBusEntry *entry);
/* Notes a connected publisher, which keeps the bus @name in use until
 * hw_activity_remove_publisher(). The bus need not exist yet. Returns: FALSE if @caller may not
 * publish there; the publisher is then not counted, and must not be removed. */
gboolean hw_activity_add_publisher (HwEngine *engine, const HwCaller *caller, const char *name);
void hw_activity_remove_publisher (HwEngine *engine, const char *name);
/* Records @now as the last use of the bus if anything, such as a subscriber, is attached to it. */
void hw_activity_note_use (HwBusEntry *entry, HwInstant now);
/* Lets an awake bus rest if it can, even if it was just used. */
void hw_activity_rest (HwBusEntry *entry, HwInstant now);
/* The last step of the tick for one bus. Closes the bus if it has expired, or lets it rest if it
 * has not been used recently and has no work due. */
void hw_activity_review (HwBusEntry *entry, HwInstant now);

/* Wakes a bounded number of the buses whose alarms are due, and begins a new round, in which
 * hw_activity_next() returns each awake bus once. */
void hw_activity_tick (HwEngine *engine, HwInstant now);
/* Returns: (nullable): the next entry of the current round, or NULL at its end. */
HwBusEntry *hw_activity_next (HwEngine *engine);

G_END_DECLS

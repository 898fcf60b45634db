/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"
#include "engine/timed/expiry.h"

G_BEGIN_DECLS

/* The registry has all buses by name and drives their life cycle, from the first subscriber that
 * waits for a bus until the closed bus has drained. Only the engine includes this header. */

typedef enum
{
  HW_BUS_ENTRY_AWAITED, /* has readers only: nobody has made the bus yet */
  HW_BUS_ENTRY_OPENING, /* hidden until its first ids are reserved */
  HW_BUS_ENTRY_OPEN,
  HW_BUS_ENTRY_DRAINING,
} HwBusEntryState;

typedef struct
{
  HwEngine *engine; /* borrowed: owns the entry */
  HwBus *bus;       /* owned */
  HwBusEntryState state;
  gint64 since_us; /* of the state */
  GArray *waiters; /* calls that wait until the bus is open, or an old one has drained */
  HwTally tally;
  HwExpiries *expiries; /* owned, nullable */
  HwSchedule *schedule; /* owned, nullable */
  gboolean has_work;
} HwBusEntry;

void hw_registry_init (HwEngine *self);
/* Removes all buses and their handlers. */
void hw_registry_clear (HwEngine *self);
/* The part of hw_engine_tick() that expires, drains and removes buses. */
void hw_registry_tick (HwEngine *self, HwInstant now, gint64 drain_window_us);

void hw_registry_shed_memory (HwEngine *self, HwInstant now);

void hw_registry_spend_memory (HwEngine *self, gsize bytes, HwInstant now);

guint hw_registry_count (HwEngine *self);

/* Returns: (nullable): NULL if the bus of @log has gone, even if another one has its name now. */
HwBusEntry *hw_registry_find (HwEngine *self, const HwLog *log);

G_END_DECLS

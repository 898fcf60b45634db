/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Moves a bus to the disk when it gets jobs or scheduled events, unless somebody has chosen its
 * storage. The bus still drops its oldest events when it is full, reserves no room, and expires as
 * it did in memory. If the move fails, the bus works on in memory, and the tick tries again. */
#pragma once

#include "engine/core.h"

G_BEGIN_DECLS

/* Continues a request after the move has succeeded or failed. The bus may be closing by then.
 * @caller: a copy of the one that was passed to hw_auto_storage_await(). */
typedef void (*HwAfterMove) (HwEngine *engine, const HwCaller *caller, HwBus *bus, gpointer data);

/* Starts the move if @bus needs one, and no failed attempt is too recent. */
void hw_auto_storage_start (HwEngine *engine, HwBus *bus, HwInstant now);
/* Calls @func when the move has ended. Requests continue in the order of their arrival.
 * Precondition: hw_auto_storage_is_moving(). */
void hw_auto_storage_await (HwBus *bus, const HwCaller *caller, HwAfterMove func, gpointer data);
/* Starts the move if @bus already has a group or a scheduled event that needs the disk. */
void hw_auto_storage_review (HwEngine *engine, HwBus *bus, HwInstant now);

static inline gboolean
hw_auto_storage_is_moving (const HwBus *bus)
{
  return bus->auto_move.waiters != NULL;
}

G_END_DECLS

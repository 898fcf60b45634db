/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The work that concerns all buses: in each turn of the main loop, in the tick once a second, and
 * when the daemon shuts down. */
#pragma once

#include "engine/registry.h"

G_BEGIN_DECLS

/* Runs each bus that has waiting publishes once, and continues an unfinished tick. Returns: TRUE if
 * work is left, so that it has to be called again. */
gboolean hw_engine_run (HwEngine *self, HwInstant now);

/* Whether a bus that is being closed still waits for its last event. hw_engine_shut_down() would
 * end that wait early. */
gboolean hw_engine_has_closing_bus (HwEngine *self);
/* Closes all buses for the end of the daemon; readers may still drain them. New buses are refused
 * with UNAVAILABLE. The store keeps the closed ones for the next start. */
void hw_engine_shut_down (HwEngine *self);
/* TRUE if readers and handlers of closed buses have nothing left to do. */
gboolean hw_engine_is_drained (HwEngine *self);

/* The part of hw_engine_tick() that expires, drains and removes buses. */
void hw_registry_tick (HwEngine *self, HwInstant now, gint64 drain_window_us);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The work on all buses: in each turn of the main loop, once a second, and at the end of the
 * daemon. */
#pragma once

#include "engine/registry.h"

G_BEGIN_DECLS

/* Runs each bus with waiting publishes once, and goes on with the last tick. TRUE: call again. */
gboolean hw_engine_run (HwEngine *self, HwInstant now);

/* Whether a bus still waits for its last event. hw_engine_shut_down() would cut that short. */
gboolean hw_engine_has_closing_bus (HwEngine *self);
/* Closes all buses for the end of the daemon; readers may still drain them. New buses are refused
 * with UNAVAILABLE. The store keeps the closed ones for the next start. */
void hw_engine_shut_down (HwEngine *self);
/* TRUE if readers and handlers of closed buses have nothing left to do. */
gboolean hw_engine_is_drained (HwEngine *self);

/* The part of hw_engine_tick() that expires, drains and removes buses. */
void hw_registry_tick (HwEngine *self, HwInstant now, gint64 drain_window_us);

G_END_DECLS

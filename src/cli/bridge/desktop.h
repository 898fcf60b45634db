/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/bridge/queue.h"
#include "cli/bridge/watch.h"

G_BEGIN_DECLS

/* `headway bridge BUS`: the topics of docs/bridge.md. Both functions add a HwWatch for each service
 * to @watches, which @queue outlives. */

/* UPower, logind and NetworkManager. */
void hw_desktop_watch_system (GDBusConnection *connection,
                              HwBridgeQueue *queue,
                              GPtrArray *watches);
/* MPRIS players. */
void hw_desktop_watch_session (GDBusConnection *connection,
                               HwBridgeQueue *queue,
                               GPtrArray *watches);

G_END_DECLS

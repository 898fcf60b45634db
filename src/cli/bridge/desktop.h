/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/bridge/queue.h"
#include "cli/bridge/watch.h"

G_BEGIN_DECLS

/**
 * HwDesktopBridge:
 *
 * `headway bridge BUS`: the desktop topics of docs/bridge.md. The caller sets @queue and zeroes the
 * rest. It outlives its watches, and owns nothing once they are freed.
 */
typedef struct
{
  HwBridgeQueue *queue; /* borrowed, outlives self */

  char *session;   /* owned, nullable: the path of the session that `session.locked` follows */
  gboolean hint;   /* its newest LockedHint */
  guint n_toggles; /* changes of that hint that have not been published */
  gboolean has_lock_state;
  gboolean is_locked; /* as of the last event or the start; kept while there is no session */

  GQueue players; /* owned: those that have played, the last to start or stop playing first */
} HwDesktopBridge;

/* Adds a HwWatch to @watches for each of UPower, logind and NetworkManager. */
void hw_desktop_bridge_watch_system (HwDesktopBridge *self,
                                     GDBusConnection *connection,
                                     GPtrArray *watches);
/* Adds a HwWatch for MPRIS players. */
void hw_desktop_bridge_watch_session (HwDesktopBridge *self,
                                      GDBusConnection *connection,
                                      GPtrArray *watches);

G_END_DECLS

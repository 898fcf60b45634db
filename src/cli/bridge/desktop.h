/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/bridge/queue.h"
#include "cli/bridge/watch.h"

G_BEGIN_DECLS

/**
 * HwDesktopBridge:
 *
 * `headway bridge BUS`: the desktop topics of docs/bridge.md. The caller sets @queue and zeroes the
 * rest. The struct must outlive its watches, and owns nothing once they are freed.
 */
typedef struct
{
  HwBridgeQueue *queue; /* borrowed, outlives self */

  char *session;   /* owned, nullable: the path of the session that `session.locked` follows */
  gboolean hint;   /* the latest LockedHint of that session */
  guint n_toggles; /* changes of that hint that have not been published */
  gboolean has_lock_state;
  /* The lock state of the last event, or at the start. It is kept while there is no session. */
  gboolean is_locked;

  /* Owned: the media players that have played, beginning with the one that started or stopped most
   * recently. */
  GQueue players;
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

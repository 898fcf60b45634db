/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/**
 * HwDBusPromise:
 *
 * A call that makes the object at @path, but not at once. Further calls of the same peer to that
 * path wait for it, so that nobody has to wait between GetBus() and Publish(). Embedded in what the
 * call waits with.
 */
typedef struct
{
  HwDBusPeer *peer; /* owned */
  char *path;       /* owned */
  GQueue held;      /* Held (owned), in order */
  GList link;       /* in the peer */
} HwDBusPromise;

/* @path: (transfer full). */
void hw_dbus_promise_give (HwDBusPromise *self, HwDBusPeer *peer, char *path);
/* The object is there, or never will be: handles the calls that waited. */
void hw_dbus_promise_end (HwDBusPromise *self);

/* Lets @call wait if its peer has a promise for its path. FALSE: nothing to wait for. */
gboolean hw_dbus_promise_hold (HwDBusCall *call);
/* Lets @call wait if it reads a bus that this machine has yet to look up in the cluster, or
 * refuses it if it needs the lookup and cannot wait. FALSE: the caller handles it now. */
gboolean hw_dbus_promise_hold_for_lookup (HwDBusCall *call);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/blob.h"

G_BEGIN_DECLS

/**
 * HwDBusInbox:
 *
 * A thread that reads from the message bus and cuts the input into blobs. It does nothing else,
 * because dbus-broker slows no sender down, and disconnects a receiver that falls behind. Each of
 * its blobs has a readable header.
 */
typedef struct _HwDBusInbox HwDBusInbox;

/* The thread wakes the default main context of the caller. @socket: does not block. */
HwDBusInbox *hw_dbus_inbox_new (GSocket *socket);
/* Precondition: the socket has been shut down. */
void hw_dbus_inbox_free (HwDBusInbox *self);

/* Whether hw_dbus_inbox_pop() has a blob or the end to tell. */
gboolean hw_dbus_inbox_is_ready (HwDBusInbox *self);
/* Blocks until it is ready. FALSE: the time has come first. */
gboolean hw_dbus_inbox_wait (HwDBusInbox *self, gint64 until_us);
/* Precondition: it is ready. Returns: (transfer full) (nullable): NULL at the end of the input. */
HwDBusBlob *hw_dbus_inbox_pop (HwDBusInbox *self);

G_END_DECLS

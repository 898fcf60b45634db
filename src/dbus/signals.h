/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/peers.h"
#include "engine/reading/subscription.h"

#include <gio/gio.h>

G_BEGIN_DECLS

/* The body of the last signal of any subscription. Zeroed at first, and empty again when the last
 * HwDBusSignals is freed. */
typedef struct
{
  HwEvent *event; /* owned, nullable */
  guint64 resume_id;
  GBytes *bytes; /* owned, nullable */
} HwDBusSignalBody;

typedef struct _HwDBusSignals HwDBusSignals;

/* The subscription has ended, and all its events are acknowledged. The callback may free @self. */
typedef void (*HwDBusSignalsDone) (HwDBusSignals *self, gpointer user_data);

/**
 * HwDBusSignals:
 *
 * Sends the events of one subscription as signals to its owner alone. A window bounds the number of
 * unacknowledged events, and 256 KiB their size. A single event is always allowed (decision 20).
 * Further events wait in the subscription. The sequence goes on after a stop.
 *
 * @path: object path of the subscription, copied
 */
HwDBusSignals *hw_dbus_signals_new (HwDBusConnection *connection,
                                    HwDBusSignalBody *last,
                                    HwSubscription *subscription,
                                    HwDBusPeer *peer,
                                    const char *path,
                                    HwDBusSignalsDone done,
                                    gpointer user_data);
void hw_dbus_signals_free (HwDBusSignals *self);

gboolean hw_dbus_signals_is_on (HwDBusSignals *self);
/* Whether signals were sent, none after @since_us, and the reader has never acknowledged one. */
gboolean hw_dbus_signals_is_unacknowledged (HwDBusSignals *self, gint64 since_us);
/* Precondition: signals are off. @window: 1 … 1024, else HW_ERROR_INVALID_OPTION.
 * Sends from the next turn of the loop on. */
gboolean hw_dbus_signals_start (HwDBusSignals *self, guint window, GError **error);
/* Unacknowledged events count as delivered. Idempotent. */
void hw_dbus_signals_stop (HwDBusSignals *self);
/* The reader has read all signals up to @sequence. HW_ERROR_INVALID_OPTION if that was not sent
 * yet. Idempotent. */
gboolean hw_dbus_signals_acknowledge (HwDBusSignals *self, guint64 sequence, GError **error);

/* As HwSinkClass, from within a publish. */
gboolean hw_dbus_signals_put (HwDBusSignals *self, HwEvent *event, guint64 resume_id);
void hw_dbus_signals_wake (HwDBusSignals *self);

/* Drops what the reader has not taken, and sends `closed` even if the window is full. Its reason is
 * `dead`, so that the reader subscribes again for the rest. The caller then frees @self. */
void hw_dbus_signals_give_up (HwDBusSignals *self);

G_END_DECLS

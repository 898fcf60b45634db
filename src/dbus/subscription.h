/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"
#include "engine/match/gate.h"

G_BEGIN_DECLS

/* Subscriptions on the message bus: org.headway.Headway1.Subscription. Only the owner may take
 * events or change them. */
extern const HwDBusInterface hw_dbus_subscription_interface;

/* Subscribe(): subscribes, exports the subscription, and answers @call, (transfer full), with its
 * path and the limits in force. @gates: (nullable): those of @bus;
 * NULL while nobody has made it. */
void hw_dbus_subscribe (HwDBusCall *call, HwBus *bus, HwGateTable *gates);

/* Returns: (transfer full) (nullable): an object for one call, if @path is that of a subscription
 * over HTTP that @peer, (nullable), may read. */
HwDBusObject *hw_dbus_subscription_find (HwDBusDoor *door,
                                         const HwDBusPeer *peer,
                                         const char *path);

G_END_DECLS

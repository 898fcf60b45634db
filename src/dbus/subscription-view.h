/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/* What the owner of a subscription and the managers of its bus see of it, whichever transport
 * delivers its events. */

/* @peer: (nullable): NULL for headwayd itself. */
gboolean hw_dbus_subscription_is_visible (HwDBusDoor *door,
                                          const HwDBusPeer *peer,
                                          const HwSubscription *subscription);
/* Implements `may_watch` of HwDBusInterface for subscriptions. */
gboolean hw_dbus_subscription_may_watch (HwDBusDoor *door,
                                         const HwDBusPeer *peer,
                                         const char *path,
                                         GVariant *properties);

/* Returns: (transfer none) (nullable): the subscription at or above @path, if @peer may see it.
 * @rest: (out): the part of @path after the path of the subscription. */
HwSubscription *hw_dbus_subscription_resolve (HwDBusDoor *door,
                                              const HwDBusPeer *peer,
                                              const char *path,
                                              const char **rest);
/* Adds to the set @children the nodes below the path of @call that lead to HTTP subscriptions. */
void hw_dbus_subscription_add_children (const HwDBusCall *call, GHashTable *children);

void hw_dbus_subscription_add_properties (HwSubscription *subscription,
                                          GVariantBuilder *properties);
/* The principals that fill @subscription, the heaviest first. Returns: (transfer floating). */
GVariant *hw_dbus_list_principals (HwSubscription *subscription, guint maximum);
/* The subscriptions from number @from on, as many as fit a reply (hw_dbus_new_list()). */
GVariant *hw_dbus_list_subscriptions (HwBus *bus, guint from);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/**
 * HwDBusWatches:
 *
 * Sends PropertiesChanged to the connections that have read an object and may still read it
 * (decision 223). Once a second, it compares each watched object with its last snapshot, so it
 * finds a change whatever has caused it. The service owns it, and frees it after all peers have
 * left.
 */
HwDBusWatches *hw_dbus_watches_new (HwDBusDoor *door);
void hw_dbus_watches_free (HwDBusWatches *self);

/* The functions below do nothing if @self is NULL. */

/* @peer has read all or one of @properties. At a limit, the journal is told that no watch begins.
 */
void hw_dbus_watches_add (HwDBusWatches *self,
                          HwDBusPeer *peer,
                          HwDBusObject *object,
                          GVariant *properties);
/* @call, a method of Properties, has found no object of @interface. If it wanted to read one, its
 * sender watches the path, and gets all properties when there is an object. */
void hw_dbus_watches_await (HwDBusWatches *self,
                            const HwDBusCall *call,
                            const HwDBusInterface *interface);

/* GetManagedObjects() calls the first for each object of its reply, and then the second. */
void hw_dbus_watches_track (HwDBusWatches *self, HwDBusObject *object, GVariant *properties);
void hw_dbus_watches_add_managed (HwDBusWatches *self, HwDBusPeer *peer);
/* InterfacesAdded has been sent for @object. */
void hw_dbus_watches_introduce (HwDBusWatches *self, HwDBusObject *object);

/* Reads @object if it is watched. It is only borrowed for the call. */
void hw_dbus_watches_update (HwDBusWatches *self, HwDBusObject *object);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/**
 * HwDBusWatches:
 *
 * Sends PropertiesChanged to the connections that have read an object and may still read it,
 * because a broadcast would show the properties to every user. Once a second, it compares each
 * watched object with its last snapshot, so it finds a change whatever has caused it. The service
 * owns it, and frees it after all peers have left.
 */
HwDBusWatches *hw_dbus_watches_new (HwDBusDoor *door);
void hw_dbus_watches_free (HwDBusWatches *self);

/* The functions below do nothing if @self is NULL. */

/* Starts a watch, because @peer has read one or all of the @properties of @object. If a memory
 * limit prevents the watch, that is reported in the journal. */
void hw_dbus_watches_add (HwDBusWatches *self,
                          HwDBusPeer *peer,
                          HwDBusObject *object,
                          GVariant *properties);
/* To be called when @call, a method of the Properties interface, has found no object of @interface.
 * If it was a read, its sender watches the path, and gets all properties once an object exists
 * there. */
void hw_dbus_watches_await (HwDBusWatches *self,
                            const HwDBusCall *call,
                            const HwDBusInterface *interface);

/* GetManagedObjects() calls hw_dbus_watches_track() for each object in its reply, which takes a
 * snapshot. It then calls hw_dbus_watches_add_managed(), which makes @peer watch all managed
 * objects. */
void hw_dbus_watches_track (HwDBusWatches *self, HwDBusObject *object, GVariant *properties);
void hw_dbus_watches_add_managed (HwDBusWatches *self, HwDBusPeer *peer);
/* To be called after InterfacesAdded has been sent for @object. */
void hw_dbus_watches_introduce (HwDBusWatches *self, HwDBusObject *object);

/* Looks for changes of @object if it is watched. @object is only borrowed for the call. */
void hw_dbus_watches_update (HwDBusWatches *self, HwDBusObject *object);

G_END_DECLS

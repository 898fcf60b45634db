/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/* Buses on the message bus: org.headway.Headway1.Bus. Everybody may call and read them. */
extern const HwDBusInterface hw_dbus_bus_interface;

/* Exports @bus. */
void hw_dbus_bus_add (HwDBusDoor *door, HwBus *bus);
/* Returns: (transfer none) (nullable): the exported bus at or above @path. */
HwBus *hw_dbus_bus_find (HwDBusDoor *door, const char *path);
/* Manager.ListBuses(). @call: (transfer full). */
void hw_dbus_list_buses (HwDBusCall *call);
/* Ends pending calls of Fetch(), and takes the object away. Idempotent. */
void hw_dbus_bus_remove (HwDBusDoor *door, HwBus *bus);

G_END_DECLS

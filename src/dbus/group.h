/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The D-Bus objects of consumer groups. */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/* org.headway.Headway1.Group. Groups are not exported one by one: Take() creates a missing group,
 * so every group path below an existing bus answers, with an object that lasts for one call. */
extern const HwDBusInterface hw_dbus_group_interface;

/* Returns: (transfer full) (nullable): NULL unless @path names a group on an existing bus. */
HwDBusObject *hw_dbus_group_find (HwDBusDoor *door, const char *path);

G_END_DECLS

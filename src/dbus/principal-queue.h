/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/* The D-Bus objects with the interface org.headway.Headway1.PrincipalQueue. A single event can make
 * a queue appear or vanish, so these objects are created for one call and not kept. */

/* Returns: (transfer full) (nullable): the object at @path; NULL if there is none, or if @peer,
 * (nullable), may not see it. */
HwDBusObject *hw_dbus_principal_queue_find (HwDBusDoor *door,
                                            const HwDBusPeer *peer,
                                            const char *path);
/* Adds to the set @children the nodes below the path of @call that lead to queues. */
void hw_dbus_principal_queue_add_children (const HwDBusCall *call, GHashTable *children);

G_END_DECLS

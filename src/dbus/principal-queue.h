/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/* org.headway.Headway1.PrincipalQueue. Queues come and go with single events, so their objects last
 * for one call. */

/* Returns: (transfer full) (nullable): NULL also if @peer, (nullable), may not see it. */
HwDBusObject *hw_dbus_principal_queue_find (HwDBusDoor *door,
                                            const HwDBusPeer *peer,
                                            const char *path);
/* Adds to the set @children the nodes below the path of @call that lead to queues. */
void hw_dbus_principal_queue_add_children (const HwDBusCall *call, GHashTable *children);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/* Teaches @door the standard interfaces of D-Bus for all objects: Properties, Introspectable, Peer,
 * and the ObjectManager of the buses. */
void hw_dbus_standard_install (HwDBusDoor *door);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/* The methods ListScheduled() and CancelScheduled() of a bus. Both answer @call, (transfer full).
 */
void hw_dbus_list_scheduled (HwDBusCall *call, HwBus *bus);
void hw_dbus_cancel_scheduled (HwDBusCall *call, HwBus *bus);

G_END_DECLS

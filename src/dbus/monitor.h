/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Monitors, which show the events of a bus as D-Bus signals to tools such as `gdbus monitor`. */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/* Bus.Monitor(): sends a sample of the events of @bus as signals to one connection. A monitor is no
 * subscriber, and buffers nothing. Answers @call, (transfer full), whose object holds @bus. */
void hw_dbus_monitor_start (HwDBusCall *call, HwBus *bus);
void hw_dbus_monitor_end_all (HwBus *bus);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"
#include "engine/consumers.h"

G_BEGIN_DECLS

/* Calls of Take() that wait for jobs, and the connections that have declared themselves workers. */

/* Bytes of the option `worker`. */
#define HW_DBUS_WORKER_MAX 64

/* Answers @call, (transfer full), a call of Take() on the group @name, now or later. */
void hw_dbus_take_start (HwDBusCall *call, HwBus *bus, const char *name);
/* Answers, without jobs, the waiting calls that have the same sender and path as @call. */
void hw_dbus_take_cancel (HwDBusCall *call);
/* Answers all waiting calls, because headwayd stops. */
void hw_dbus_take_stop_all (HwDBusDoor *door);

/* Returns the engine's name for the sender of @call as a worker, and gives its jobs back when it
 * disconnects. Returns: (nullable): NULL if @option, the option `worker`, is NULL. */
const char *hw_dbus_watch_worker (HwDBusCall *call, const char *option);

G_END_DECLS

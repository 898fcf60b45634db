/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Decodes the method call of an operation of base/operations.h, asks the engine, and encodes the
 * reply. */
#pragma once

#include "base/operations.h"
#include "dbus/door.h"

G_BEGIN_DECLS

/* Answers @call, (transfer full), now or later. @group: (nullable): the group that the object path
 * names. */
void hw_dbus_operation_serve (HwDBusCall *call, HwBus *bus, const char *group);

/* @call: (transfer full). Either @reply or @error is NULL. */
typedef void (*HwDBusReplyFunc) (HwDBusCall *call, const HwReply *reply, const GError *error);

/* Runs an operation that has no request fields on behalf of @call, (transfer full), and passes the
 * reply to @func. If the connection has too many waiting calls, @call is refused instead. */
void hw_dbus_operation_run (
  HwDBusCall *call, HwBus *bus, HwOperationId operation, const char *group, HwDBusReplyFunc func);

/* Answers, without jobs, the waiting takes that have the same sender and path as @call. */
void hw_dbus_take_cancel (HwDBusCall *call);
/* Fails all waiting calls of Take() and ListJobs(), because headwayd stops. */
void hw_dbus_take_stop_all (HwDBusDoor *door);

G_END_DECLS

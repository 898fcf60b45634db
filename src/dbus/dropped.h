/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reports refused publishes that want no reply. Their senders never hear of the refusal, so the
 * journal and the metrics are its only trace. */
#pragma once

#include "dbus/blob.h"
#include "engine/watch/security.h"

G_BEGIN_DECLS

/* Whether the call @message is a publish that wants no reply. Any thread may ask. */
gboolean hw_dbus_dropped_applies (GDBusMessage *message);

/* Reports that @message was refused with the D-Bus error @error_name, if it is such a publish. */
void hw_dbus_dropped_report (HwSecurityMonitor *security,
                             const HwCaller *caller,
                             GDBusMessage *message,
                             const char *error_name);
/* Like hw_dbus_dropped_report(), for a call that has not been parsed. */
void hw_dbus_dropped_report_header (HwSecurityMonitor *security,
                                    const HwCaller *caller,
                                    const HwDBusHeader *call,
                                    const char *error_name);

G_END_DECLS

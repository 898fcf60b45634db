/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/dropped.h"

#include "base/clock.h"
#include "base/names.h"
#include "engine/event/topic.h"

#include <string.h>

static gboolean
applies (GDBusMessageFlags flags, const char *member)
{
  return (flags & G_DBUS_MESSAGE_FLAGS_NO_REPLY_EXPECTED) != 0 &&
         (g_str_equal (member, "Publish") || g_str_equal (member, "PublishMany"));
}

gboolean
hw_dbus_dropped_applies (GDBusMessage *message)
{
  return applies (g_dbus_message_get_flags (message), g_dbus_message_get_member (message));
}

/* Returns: (transfer full) (nullable): the bus that @call publishes to, from its path or from the
 * first argument of Manager.Publish(). Only a valid name is returned, so it is safe to log. */
static char *
find_bus (const HwDBusHeader *call)
{
  g_autofree char *name = hw_dbus_path_to_bus (call->path);

  if (name == NULL && g_strcmp0 (call->signature, "sss") == 0)
    name = g_strdup (call->first_string);
  if (name == NULL || !hw_bus_name_check (name, strlen (name), NULL))
    return NULL;
  return g_steal_pointer (&name);
}

void
hw_dbus_dropped_report_header (HwSecurityMonitor *security,
                               const HwCaller *caller,
                               const HwDBusHeader *call,
                               const char *error_name)
{
  g_autofree char *bus = NULL;
  g_autofree char *detail = NULL;

  if (!applies (call->flags, call->member))
    return;
  bus = find_bus (call);
  /* The text of the error is left out, because it may quote the event. */
  detail = g_strdup_printf ("connection %s wanted no reply, and would have got %s", call->sender,
                            error_name);
  hw_security_monitor_add_limit (security, HW_SECURITY_PUBLISH_DROPPED, caller->uid,
                                 caller->principal != NULL ? caller->principal->name : NULL, bus,
                                 detail, hw_clock_now ());
}

void
hw_dbus_dropped_report (HwSecurityMonitor *security,
                        const HwCaller *caller,
                        GDBusMessage *message,
                        const char *error_name)
{
  const HwDBusHeader call = {
    .flags = g_dbus_message_get_flags (message),
    .sender = g_dbus_message_get_sender (message),
    .path = g_dbus_message_get_path (message),
    .member = g_dbus_message_get_member (message),
    .signature = g_dbus_message_get_signature (message),
    .first_string = g_dbus_message_get_arg0 (message),
  };

  hw_dbus_dropped_report_header (security, caller, &call, error_name);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/dropped.h"

#include "base/clock.h"
#include "base/names.h"
#include "engine/event/topic.h"

#include <string.h>

gboolean
hw_dbus_dropped_applies (GDBusMessage *message)
{
  const char *member = g_dbus_message_get_member (message);

  return (g_dbus_message_get_flags (message) & G_DBUS_MESSAGE_FLAGS_NO_REPLY_EXPECTED) != 0 &&
         (g_str_equal (member, "Publish") || g_str_equal (member, "PublishMany"));
}

/* Returns: (transfer full) (nullable): a valid name, which is safe to log. */
static char *
find_bus (GDBusMessage *message)
{
  g_autofree char *name = hw_dbus_path_to_bus (g_dbus_message_get_path (message));

  if (name == NULL && g_str_equal (g_dbus_message_get_signature (message), "sss"))
    g_variant_get_child (g_dbus_message_get_body (message), 0, "s", &name);
  if (name == NULL || !hw_bus_name_check (name, strlen (name), NULL))
    return NULL;
  return g_steal_pointer (&name);
}

void
hw_dbus_dropped_report (HwSecurityMonitor *security,
                        const HwCaller *caller,
                        GDBusMessage *message,
                        const char *error_name)
{
  g_autofree char *bus = NULL;
  g_autofree char *detail = NULL;

  if (!hw_dbus_dropped_applies (message))
    return;
  bus = find_bus (message);
  /* The text of the error is left out, because it may quote the event. */
  detail = g_strdup_printf ("connection %s wanted no reply, and would have got %s",
                            g_dbus_message_get_sender (message), error_name);
  hw_security_monitor_add_limit (security, HW_SECURITY_PUBLISH_DROPPED, caller->uid,
                                 caller->principal != NULL ? caller->principal->name : NULL, bus,
                                 detail, hw_clock_now ());
}

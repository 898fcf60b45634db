/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/name-holder.h"

#include "base/clock.h"
#include "base/names.h"
#include "daemon/message-bus.h"
#include "dbus/dropped.h"

/* org.freedesktop.DBus.RequestName */
#define ALLOW_REPLACEMENT 1
#define REPLACE_EXISTING  2
#define DO_NOT_QUEUE      4

/* How the name is requested, and the answer to each call. */
typedef struct
{
  guint32 flags;
  const char *error_name;
  const char *message;
} Purpose;

static const Purpose replacing = {
  ALLOW_REPLACEMENT | REPLACE_EXISTING | DO_NOT_QUEUE,
  HW_DBUS_ERROR_PREFIX "Unavailable",
  "headwayd is being replaced, try again",
};
/* What the holder shares with GDBus's worker thread. The connection owns it. */
typedef struct
{
  Purpose purpose; /* its message is interned */
  int n_dropped;   /* atomic: publishes that wanted no reply */
} Filter;

struct _HwNameHolder
{
  GObject parent_instance;

  GDBusConnection *connection; /* owned */
  Filter *filter;              /* borrowed from the connection */
  const char *name;            /* interned */
};

G_DEFINE_FINAL_TYPE (HwNameHolder, hw_name_holder, G_TYPE_OBJECT)

/* The message bus sends calls and this answer in order. So the holder has answered each call that
 * came while it had the name, and no later call can reach it. */
static void
say_goodbye (GDBusConnection *connection, const char *name)
{
  g_autoptr (GVariant) reply =
    g_dbus_connection_call_sync (connection, "org.freedesktop.DBus", "/org/freedesktop/DBus",
                                 "org.freedesktop.DBus", "ReleaseName", g_variant_new ("(s)", name),
                                 NULL, G_DBUS_CALL_FLAGS_NONE, -1, NULL, NULL);

  if (reply != NULL)
    g_dbus_connection_flush_sync (connection, NULL, NULL);
  g_dbus_connection_close_sync (connection, NULL, NULL);
}

/* Returns: the number of publishes that wanted no reply; 0 if it was closed before. */
static int
close_connection (HwNameHolder *self)
{
  g_autoptr (GDBusConnection) connection = g_steal_pointer (&self->connection);

  if (connection == NULL)
    return 0;
  say_goodbye (connection, self->name);
  return g_atomic_int_get (&self->filter->n_dropped);
}

static void
hw_name_holder_dispose (GObject *object)
{
  int n_dropped = close_connection (HW_NAME_HOLDER (object));

  if (n_dropped > 0)
    g_message ("%d publishes that wanted no reply were dropped, because headwayd did not start",
               n_dropped);
  G_OBJECT_CLASS (hw_name_holder_parent_class)->dispose (object);
}

static void
hw_name_holder_class_init (HwNameHolderClass *klass)
{
  G_OBJECT_CLASS (klass)->dispose = hw_name_holder_dispose;
}

static void
hw_name_holder_init (HwNameHolder *self)
{
}

/* Runs in GDBus's worker thread, and so uses only its arguments. */
static GDBusMessage *
on_message (GDBusConnection *connection,
            GDBusMessage *message,
            gboolean is_incoming,
            gpointer user_data)
{
  Filter *filter = user_data;
  const Purpose *purpose = &filter->purpose;
  g_autoptr (GDBusMessage) owned = message;
  g_autoptr (GDBusMessage) reply = NULL;

  if (!is_incoming || g_dbus_message_get_message_type (message) != G_DBUS_MESSAGE_TYPE_METHOD_CALL)
    return g_steal_pointer (&owned);
  if (hw_dbus_dropped_applies (message))
    g_atomic_int_inc (&filter->n_dropped);
  if ((g_dbus_message_get_flags (message) & G_DBUS_MESSAGE_FLAGS_NO_REPLY_EXPECTED) != 0)
    return NULL;
  reply = g_dbus_message_new_method_error_literal (message, purpose->error_name, purpose->message);
  g_dbus_connection_send_message (connection, reply, G_DBUS_SEND_MESSAGE_FLAGS_NONE, NULL, NULL);
  return NULL;
}

static HwNameHolder *
hold (const char *address, const char *name, const Purpose *purpose, GError **error)
{
  g_autoptr (HwNameHolder) self = g_object_new (HW_TYPE_NAME_HOLDER, NULL);
  g_autoptr (GVariant) reply = NULL;

  self->connection = hw_message_bus_connect_gdbus (address, error);
  if (self->connection == NULL)
    return NULL;
  self->name = g_intern_string (name);
  self->filter = g_new0 (Filter, 1);
  self->filter->purpose = *purpose;
  g_dbus_connection_add_filter (self->connection, on_message, self->filter, g_free);
  reply =
    g_dbus_connection_call_sync (self->connection, "org.freedesktop.DBus", "/org/freedesktop/DBus",
                                 "org.freedesktop.DBus", "RequestName",
                                 g_variant_new ("(su)", name, purpose->flags),
                                 G_VARIANT_TYPE ("(u)"), G_DBUS_CALL_FLAGS_NONE, -1, NULL, error);
  return reply != NULL ? g_steal_pointer (&self) : NULL;
}

HwNameHolder *
hw_name_holder_new (const char *address, const char *name, GError **error)
{
  return hold (address, name, &replacing, error);
}

void
hw_name_holder_finish (HwNameHolder *self, HwSecurityMonitor *security)
{
  HwInstant now = hw_clock_now ();

  for (int n = close_connection (self); n > 0; n--)
    hw_security_monitor_add_limit (security, HW_SECURITY_PUBLISH_DROPPED, HW_UID_NOBODY, NULL, NULL,
                                   "headwayd was being replaced", now);
}

void
hw_name_holder_report_failure (const char *address, const char *name, const char *reason)
{
  g_autofree char *valid = g_utf8_make_valid (reason, -1);
  const Purpose failing = { ALLOW_REPLACEMENT | DO_NOT_QUEUE,
                            "org.freedesktop.DBus.Error.Spawn.ChildExited",
                            g_intern_string (valid) };
  HwNameHolder *self = hold (address, name, &failing, NULL);

  g_clear_object (&self);
}

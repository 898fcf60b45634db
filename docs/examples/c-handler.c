/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A post handler with plain GDBus, which prints each event.
 * cc c-handler.c $(pkg-config --cflags --libs gio-2.0) */
#include <gio/gio.h>
#include <stdio.h>
#include <stdlib.h>

#define NAME "org.headway.Headway1"

static const char xml[] =
  "<node><interface name='" NAME ".Handler'><method name='HandleEvent'>"
  "<arg name='event' type='(tsssxsa{sv})' direction='in'/><arg name='context' type='a{sv}' "
  "direction='in'/>"
  "<arg name='verdict' type='s' direction='out'/><arg name='data' type='s' direction='out'/>"
  "<arg name='details' type='a{sv}' direction='out'/></method></interface></node>";

static void
on_call (GDBusConnection *connection,
         const char *sender,
         const char *path,
         const char *interface,
         const char *method,
         GVariant *parameters,
         GDBusMethodInvocation *invocation,
         gpointer user_data)
{
  g_autoptr (GVariant) context = NULL;
  const char *topic, *type, *principal, *data, *lost;
  guint64 id;
  gint64 timestamp;

  g_variant_get (parameters, "((t&s&s&sx&sa{sv})@a{sv})", &id, &topic, &type, &principal,
                 &timestamp, &data, NULL, &context);
  if (g_variant_lookup (context, "lost", "&s", &lost))
    g_print ("lost %s\n", lost);
  g_print ("%" G_GUINT64_FORMAT " %s %s\n", id, topic, data);
  g_dbus_method_invocation_return_value (invocation,
                                         g_variant_new ("(ssa{sv})", "continue", "", NULL));
}

static gboolean
enroll (GDBusConnection *connection, const char *owner, GError **error)
{
  g_autoptr (GVariant) bus = NULL, reply = NULL;
  const char *patterns[] = { "weather.*", NULL };
  const char *path;

  bus = g_dbus_connection_call_sync (connection, owner, "/org/headway/Headway1", NAME ".Manager",
                                     "GetBus", g_variant_new ("(s)", "news"),
                                     G_VARIANT_TYPE ("(o)"), 0, -1, NULL, error);
  if (bus == NULL)
    return FALSE;
  g_variant_get (bus, "(&o)", &path);
  reply = g_dbus_connection_call_sync (connection, owner, path, NAME ".Bus", "RegisterHandler",
                                       g_variant_new ("(^asoa{sv})", patterns, "/printer", NULL),
                                       G_VARIANT_TYPE ("(o)"), 0, -1, NULL, error);
  return reply != NULL;
}

/* Whether @error means that headwayd is exiting, so that another instance will take the name. */
static gboolean
is_going (const GError *error)
{
  g_autofree char *remote = g_dbus_error_get_remote_error (error);

  return g_strcmp0 (remote, NAME ".Error.Unavailable") == 0 ||
         g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_SERVICE_UNKNOWN) ||
         g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_NAME_HAS_NO_OWNER) ||
         g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_NO_REPLY);
}

static void
on_appeared (GDBusConnection *connection, const char *name, const char *owner, gpointer user_data)
{
  g_autoptr (GError) error = NULL;

  if (enroll (connection, owner, &error))
    {
      g_print ("registered\n");
      return;
    }
  g_printerr ("%s\n", error->message);
  if (!is_going (error))
    exit (1);
}

int
main (void)
{
  static const GDBusInterfaceVTable vtable = { .method_call = on_call };
  g_autoptr (GDBusConnection) connection = g_bus_get_sync (G_BUS_TYPE_SESSION, NULL, NULL);
  g_autoptr (GDBusNodeInfo) info = g_dbus_node_info_new_for_xml (xml, NULL);
  g_autoptr (GMainLoop) loop = g_main_loop_new (NULL, FALSE);

  setvbuf (stdout, NULL, _IOLBF, 0);
  g_dbus_connection_register_object (connection, "/printer", info->interfaces[0], &vtable, NULL,
                                     NULL, NULL);
  /* Register again whenever headwayd restarts or is replaced (--replace). */
  g_bus_watch_name_on_connection (connection, NAME, G_BUS_NAME_WATCHER_FLAGS_AUTO_START,
                                  on_appeared, NULL, NULL, NULL);
  g_main_loop_run (loop);
}

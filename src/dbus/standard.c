/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/standard.h"

#include "base/names.h"
#include "dbus/bus.h"
#include "dbus/group.h"
#include "dbus/operations.h"
#include "dbus/principal-queue.h"
#include "dbus/subscription-view.h"
#include "dbus/watches.h"

#include <string.h>

/* Returns: (nullable): the interface of the bus or group that @path stands for, even if there is
 * none yet. */
static const HwDBusInterface *
find_named_interface (const char *path)
{
  g_autofree char *bus = hw_dbus_path_to_bus (path);
  g_autofree char *group = hw_dbus_path_find_group (path);

  if (bus != NULL)
    return &hw_dbus_bus_interface;
  return group != NULL ? &hw_dbus_group_interface : NULL;
}

/* --- Introspection -------------------------------------------------------------------------- */

/* In the words of GDBus, because clients may compare them. */
static const char head[] =
  "<!DOCTYPE node PUBLIC \"-//freedesktop//DTD D-BUS Object Introspection 1.0//EN\"\n"
  "                      \"http://www.freedesktop.org/standards/dbus/1.0/introspect.dtd\">\n"
  "<!-- GDBus -->\n"
  "<node>\n";

static const char standard_interfaces[] =
  "  <interface name=\"org.freedesktop.DBus.Properties\">\n"
  "    <method name=\"Get\">\n"
  "      <arg type=\"s\" name=\"interface_name\" direction=\"in\"/>\n"
  "      <arg type=\"s\" name=\"property_name\" direction=\"in\"/>\n"
  "      <arg type=\"v\" name=\"value\" direction=\"out\"/>\n"
  "    </method>\n"
  "    <method name=\"GetAll\">\n"
  "      <arg type=\"s\" name=\"interface_name\" direction=\"in\"/>\n"
  "      <arg type=\"a{sv}\" name=\"properties\" direction=\"out\"/>\n"
  "    </method>\n"
  "    <method name=\"Set\">\n"
  "      <arg type=\"s\" name=\"interface_name\" direction=\"in\"/>\n"
  "      <arg type=\"s\" name=\"property_name\" direction=\"in\"/>\n"
  "      <arg type=\"v\" name=\"value\" direction=\"in\"/>\n"
  "    </method>\n"
  "    <signal name=\"PropertiesChanged\">\n"
  "      <arg type=\"s\" name=\"interface_name\"/>\n"
  "      <arg type=\"a{sv}\" name=\"changed_properties\"/>\n"
  "      <arg type=\"as\" name=\"invalidated_properties\"/>\n"
  "    </signal>\n"
  "  </interface>\n"
  "  <interface name=\"org.freedesktop.DBus.Introspectable\">\n"
  "    <method name=\"Introspect\">\n"
  "      <arg type=\"s\" name=\"xml_data\" direction=\"out\"/>\n"
  "    </method>\n"
  "  </interface>\n"
  "  <interface name=\"org.freedesktop.DBus.Peer\">\n"
  "    <method name=\"Ping\"/>\n"
  "    <method name=\"GetMachineId\">\n"
  "      <arg type=\"s\" name=\"machine_uuid\" direction=\"out\"/>\n"
  "    </method>\n"
  "  </interface>\n";

static const char object_manager[] =
  "  <interface name=\"org.freedesktop.DBus.ObjectManager\">\n"
  "    <method name=\"GetManagedObjects\">\n"
  "      <arg type=\"a{oa{sa{sv}}}\" name=\"object_paths_interfaces_and_properties\" "
  "direction=\"out\"/>\n"
  "    </method>\n"
  "    <signal name=\"InterfacesAdded\">\n"
  "      <arg type=\"o\" name=\"object_path\"/>\n"
  "      <arg type=\"a{sa{sv}}\" name=\"interfaces_and_properties\"/>\n"
  "    </signal>\n"
  "    <signal name=\"InterfacesRemoved\">\n"
  "      <arg type=\"o\" name=\"object_path\"/>\n"
  "      <arg type=\"as\" name=\"interfaces\"/>\n"
  "    </signal>\n"
  "  </interface>\n";

/* Returns: (nullable): what follows @path and its slash in @object_path. */
static const char *
skip_parent (const char *path, const char *object_path)
{
  gsize length = g_str_equal (path, "/") ? 0 : strlen (path);

  if (strncmp (object_path, path, length) != 0 || object_path[length] != '/')
    return NULL;
  return object_path + length + 1;
}

/* Adds the name that follows @path on the way to @object_path, if it does. */
static void
add_child (GHashTable *children, const char *path, const char *object_path)
{
  const char *name = skip_parent (path, object_path);

  if (name != NULL && *name != '\0')
    g_hash_table_add (children, g_strndup (name, strcspn (name, "/")));
}

static void
add_groups (GHashTable *children, const char *path, const GArray *groups)
{
  g_autofree char *bus = hw_dbus_path_find_bus (path);

  for (guint i = 0; i < groups->len; i++)
    {
      g_autofree char *group_path =
        hw_dbus_path_of_group (bus, g_array_index (groups, HwGroupInfo, i).name);

      add_child (children, path, group_path);
    }
}

/* @listed: (nullable): the groups of the bus at or above the path of @call. */
static void
introspect (HwDBusCall *call, const HwReply *listed)
{
  const char *path = g_dbus_message_get_path (call->message);
  const HwDBusInterface *named = find_named_interface (path);
  g_autoptr (GHashTable) children = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  g_autoptr (GList) names = NULL;
  g_autoptr (GString) xml = g_string_new (head);
  const GDBusInterfaceInfo *info = NULL;
  GHashTableIter iter;
  gpointer object_path;

  /* Tools ask for the types of Subscribe(), which works before there is a bus. */
  if (call->object != NULL)
    info = call->object->interface->info;
  else if (named != NULL)
    info = named->info;
  if (info != NULL)
    g_string_append (xml, standard_interfaces);
  if (g_str_equal (path, HW_DBUS_PATH))
    g_string_append (xml, object_manager);
  if (info != NULL)
    g_dbus_interface_info_generate_xml ((GDBusInterfaceInfo *) info, 2, xml);

  g_hash_table_iter_init (&iter, call->door->objects);
  while (g_hash_table_iter_next (&iter, &object_path, NULL))
    if (skip_parent (path, object_path) != NULL && hw_dbus_call_may_see (call, object_path))
      add_child (children, path, object_path);
  if (listed != NULL)
    add_groups (children, path, listed->items);
  hw_dbus_subscription_add_children (call, children);
  hw_dbus_principal_queue_add_children (call, children);
  names = g_list_sort (g_hash_table_get_keys (children), (GCompareFunc) strcmp);
  for (GList *at = names; at != NULL; at = at->next)
    g_string_append_printf (xml, "  <node name=\"%s\"/>\n", (const char *) at->data);
  g_string_append (xml, "</node>\n");
  hw_dbus_call_return (call, g_variant_new ("(s)", xml->str));
}

static void
on_groups_listed (HwDBusCall *call, const HwReply *reply, const GError *error)
{
  if (reply != NULL)
    introspect (call, reply);
  else
    hw_dbus_call_fail (call, g_error_copy (error));
}

static void
handle_introspect (HwDBusCall *call)
{
  HwBus *bus = hw_dbus_bus_find (call->door, g_dbus_message_get_path (call->message));

  if (bus != NULL)
    hw_dbus_operation_run (call, bus, HW_OPERATION_LIST_GROUPS, NULL, on_groups_listed);
  else
    introspect (call, NULL);
}

/* --- Properties ----------------------------------------------------------------------------- */

/* An empty name stands for any interface. */
static gboolean
is_own_interface (HwDBusCall *call, const char *name)
{
  return *name == '\0' || g_str_equal (call->object->interface->info->name, name);
}

/* These have no properties. */
static gboolean
is_standard_interface (HwDBusCall *call, const char *name)
{
  static const char *const everywhere[] = { "org.freedesktop.DBus.Properties",
                                            "org.freedesktop.DBus.Introspectable",
                                            "org.freedesktop.DBus.Peer", NULL };

  return g_strv_contains (everywhere, name) ||
         (g_str_equal (call->object->path, HW_DBUS_PATH) &&
          g_str_equal (name, HW_DBUS_OBJECT_MANAGER_INTERFACE));
}

/* Returns: FALSE once @call is rejected: its object has no such interface. */
static gboolean
check_interface (HwDBusCall *call, const char *name)
{
  if (is_own_interface (call, name) || is_standard_interface (call, name))
    return TRUE;
  hw_dbus_call_reject (call, HW_DBUS_INVALID_ARGS, "No such interface \"%s\"", name);
  return FALSE;
}

static void
handle_get (HwDBusCall *call)
{
  g_autoptr (GVariant) properties = NULL;
  g_autoptr (GVariant) value = NULL;
  const char *interface;
  const char *name;
  GError *error = NULL;

  g_variant_get (call->arguments, "(&s&s)", &interface, &name);
  if (!check_interface (call, interface))
    return;
  properties = hw_dbus_object_read (call->object);
  if (is_own_interface (call, interface))
    value = g_variant_lookup_value (properties, name, NULL);
  if (value == NULL)
    hw_dbus_call_reject (call, HW_DBUS_INVALID_ARGS, "No such property \"%s\"", name);
  else if (!hw_dbus_object_check_reader (call->object, call->peer, &error))
    hw_dbus_call_fail (call, error);
  else
    {
      hw_dbus_watches_add (call->door->watches, call->peer, call->object, properties);
      hw_dbus_call_return (call, g_variant_new ("(v)", value));
    }
}

static void
handle_get_all (HwDBusCall *call)
{
  g_autoptr (GVariant) properties = NULL;
  const char *interface;

  g_variant_get (call->arguments, "(&s)", &interface);
  if (!check_interface (call, interface))
    return;
  /* A caller who may not read a property does not get it. */
  if (is_own_interface (call, interface) &&
      hw_dbus_object_check_reader (call->object, call->peer, NULL))
    {
      properties = hw_dbus_object_read (call->object);
      hw_dbus_watches_add (call->door->watches, call->peer, call->object, properties);
    }
  hw_dbus_call_return (call, properties != NULL ? g_variant_new ("(@a{sv})", properties)
                                                : g_variant_new ("(a{sv})", NULL));
}

/* No property can be written. */
static void
handle_set (HwDBusCall *call)
{
  const char *interface;
  const char *name;

  g_variant_get (call->arguments, "(&s&sv)", &interface, &name, NULL);
  if (!check_interface (call, interface))
    return;
  if (is_own_interface (call, interface) &&
      g_dbus_interface_info_lookup_property ((GDBusInterfaceInfo *) call->object->interface->info,
                                             name) != NULL)
    hw_dbus_call_reject (call, HW_DBUS_INVALID_ARGS, "Property \"%s\" is not writable", name);
  else
    hw_dbus_call_reject (call, HW_DBUS_INVALID_ARGS, "No such property \"%s\"", name);
}

static void
handle_missing (HwDBusCall *call)
{
  const HwDBusInterface *interface = find_named_interface (g_dbus_message_get_path (call->message));

  if (interface != NULL)
    hw_dbus_watches_await (call->door->watches, call, interface);
  hw_dbus_call_reject_path (call);
}

static void
handle_properties (HwDBusCall *call)
{
  const char *member = g_dbus_message_get_member (call->message);
  HwDBusHandler handle = g_str_equal (member, "Get")      ? handle_get
                         : g_str_equal (member, "GetAll") ? handle_get_all
                                                          : handle_set;

  if (call->object == NULL)
    handle_missing (call);
  else if (call->object->interface->load != NULL)
    call->object->interface->load (call, handle);
  else
    handle (call);
}

/* --- ObjectManager and Peer ----------------------------------------------------------------- */

static void
handle_get_managed_objects (HwDBusCall *call)
{
  GVariantBuilder builder;
  GHashTableIter iter;
  gpointer value;

  if (!g_str_equal (g_dbus_message_get_path (call->message), HW_DBUS_PATH))
    {
      hw_dbus_call_reject_method (call);
      return;
    }
  g_variant_builder_init (&builder, G_VARIANT_TYPE ("a{oa{sa{sv}}}"));
  g_hash_table_iter_init (&iter, call->door->objects);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    {
      HwDBusObject *object = value;
      g_autoptr (GVariant) properties = NULL;

      if (!object->interface->is_managed || !hw_dbus_call_may_see (call, object->path))
        continue;
      properties = hw_dbus_object_read (object);
      hw_dbus_watches_track (call->door->watches, object, properties);
      g_variant_builder_add (&builder, "{o@a{sa{sv}}}", object->path,
                             hw_dbus_object_describe (object, properties));
    }
  hw_dbus_watches_add_managed (call->door->watches, call->peer);
  hw_dbus_call_return (call, g_variant_new ("(a{oa{sa{sv}}})", &builder));
}

static void
handle_ping (HwDBusCall *call)
{
  hw_dbus_call_return (call, NULL);
}

static void
handle_get_machine_id (HwDBusCall *call)
{
  if (call->door->machine_id != NULL)
    hw_dbus_call_return (call, g_variant_new ("(s)", call->door->machine_id));
  else
    hw_dbus_call_reject (call, "org.freedesktop.DBus.Error.Failed",
                         "no machine id found in /var/lib/dbus/machine-id or /etc/machine-id");
}

static char *
read_machine_id (void)
{
  const char *const files[] = { "/var/lib/dbus/machine-id", "/etc/machine-id" };

  for (guint i = 0; i < G_N_ELEMENTS (files); i++)
    {
      g_autofree char *text = NULL;

      if (g_file_get_contents (files[i], &text, NULL, NULL) && *g_strstrip (text) != '\0' &&
          g_utf8_validate (text, -1, NULL))
        return g_steal_pointer (&text);
    }
  return NULL;
}

void
hw_dbus_standard_install (HwDBusDoor *door)
{
  static const HwDBusMethod methods[] = {
    { "Get", handle_properties },
    { "GetAll", handle_properties },
    { "Set", handle_properties },
    { "Introspect", handle_introspect },
    { "Ping", handle_ping },
    { "GetMachineId", handle_get_machine_id },
    { "GetManagedObjects", handle_get_managed_objects },
    { NULL },
  };
  g_autofree char *xml =
    g_strconcat ("<node>", standard_interfaces, object_manager, "</node>", NULL);
  g_autoptr (GDBusNodeInfo) node = g_dbus_node_info_new_for_xml (xml, NULL);

  for (guint i = 0; node->interfaces[i] != NULL; i++)
    hw_dbus_door_learn (door, node->interfaces[i], methods, NULL);
  door->machine_id = read_machine_id ();
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/dbus.h"

GVariant *
hw_cli_dbus_call (HwCli *cli,
                  const char *bus_name,
                  const char *interface,
                  const char *method,
                  GVariant *parameters,
                  const char *reply_type,
                  GError **error)
{
  g_autoptr (GVariant) sunk = parameters != NULL ? g_variant_ref_sink (parameters) : NULL;
  g_autoptr (GDBusConnection) connection =
               headway_client_open_connection (hw_cli_get_client (cli), NULL, error);
  g_autofree char *path =
    bus_name != NULL ? hw_dbus_path_of_bus (bus_name) : g_strdup (HW_DBUS_PATH);
  g_autoptr (GError) local_error = NULL;
  GVariant *reply;

  if (connection == NULL)
    return NULL;
  reply = g_dbus_connection_call_sync (connection, HW_DBUS_NAME, path, interface, method, sunk,
                                       G_VARIANT_TYPE (reply_type), G_DBUS_CALL_FLAGS_NONE,
                                       HW_CLI_CALL_TIMEOUT_MS, NULL, &local_error);
  if (reply == NULL)
    g_propagate_error (error, headway_error_from_dbus (local_error, bus_name));
  return reply;
}

guint64
hw_cli_dbus_get_number (GVariant *dict, const char *key)
{
  guint64 number = 0;
  guint32 small;

  if (g_variant_lookup (dict, key, "u", &small))
    return small;
  g_variant_lookup (dict, key, "t", &number);
  return number;
}

char *
hw_cli_dbus_dup_text (GVariant *dict, const char *key)
{
  const char *text = "";

  g_variant_lookup (dict, key, "&s", &text);
  return g_strdup (text);
}

GVariant *
hw_cli_dict_add_bus (GVariant *dict, const char *bus)
{
  g_auto (GVariantDict) copy = G_VARIANT_DICT_INIT (dict);

  g_variant_dict_insert (&copy, "bus", "s", bus);
  return g_variant_ref_sink (g_variant_dict_end (&copy));
}

GVariant *
hw_cli_ids_to_variant (const guint64 *ids, gsize n_ids)
{
  return g_variant_new_fixed_array (G_VARIANT_TYPE_UINT64, ids, n_ids, sizeof *ids);
}

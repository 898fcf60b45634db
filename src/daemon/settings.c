/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/settings.h"

#include "access/origin.h"
#include "base/names.h"
#include "daemon/access.h"
#include "daemon/config-file.h"
#include "http/entrance.h"
#include "http/listener.h"

#define G_SETTINGS_ENABLE_BACKEND
#include <gio/gsettingsbackend.h>
#include <string.h>

#define SCHEMA_ID  "org.headway.Headway1"
#define GROUP_NAME "headway"

struct _HwSettings
{
  GSettingsSchema *schema; /* owned, nullable: not installed */
  GHashTable *values;      /* owned: key -> GVariant, of all keys of the schema */
  HwRules *rules;          /* owned */
};

/* Keys that HwLimits does not have, with their defaults for when the schema is not installed. */
static const struct
{
  const char *key;
  guint64 fallback;
} plain_keys[] = {
  { "http-max-connections", 1024 },           { "heartbeat-ms", 15000 },
  { "writer-idle-timeout-ms", 60000 },        { "drain-window-ms", 5000 },
  { "restart-keep-bytes", 64 * 1024 * 1024 },
};

GSettingsSchema *
hw_settings_find_schema (void)
{
  GSettingsSchemaSource *source = g_settings_schema_source_get_default ();

  return source != NULL ? g_settings_schema_source_lookup (source, SCHEMA_ID, TRUE) : NULL;
}

void
hw_settings_free (HwSettings *self)
{
  g_clear_pointer (&self->schema, g_settings_schema_unref);
  g_hash_table_unref (self->values);
  g_clear_pointer (&self->rules, hw_rules_free);
  g_free (self);
}

static gboolean
check_list (const HwSettings *self,
            const char *key,
            gboolean (*check) (const char *text, GError **error),
            GError **error)
{
  g_auto (GStrv) texts = hw_settings_get_strv (self, key);

  for (guint i = 0; texts[i] != NULL; i++)
    if (!check (texts[i], error))
      {
        g_prefix_error (error, "%s: ", key);
        return FALSE;
      }
  return TRUE;
}

static gboolean
check_lists (const HwSettings *self, GError **error)
{
  g_auto (GStrv) addresses = hw_settings_get_strv (self, "http-addresses");

  return check_list (self, "http-allowed-origins", hw_origin_check, error) &&
         check_list (self, "http-host-names", hw_http_entrance_check_host_name, error) &&
         check_list (self, "http-addresses", hw_http_listener_check_address, error) &&
         hw_http_listener_check_distinct (addresses, error);
}

/* --- The file ------------------------------------------------------------------------------- */

/* Describes the type of a key, or its range. Returns: (transfer full). */
static char *
describe_allowed (GSettingsSchemaKey *key)
{
  g_autoptr (GVariant) range = g_settings_schema_key_get_range (key);
  const GVariantType *type = g_settings_schema_key_get_value_type (key);
  g_autoptr (GVariant) limits = NULL;
  g_autoptr (GVariant) minimum = NULL;
  g_autoptr (GVariant) maximum = NULL;
  g_autofree char *from = NULL;
  g_autofree char *to = NULL;
  const char *kind;

  g_variant_get (range, "(&sv)", &kind, &limits);
  if (strcmp (kind, "enum") == 0)
    return g_variant_print (limits, FALSE);
  if (strcmp (kind, "range") != 0)
    return g_strdup_printf ("a value of type %.*s", (int) g_variant_type_get_string_length (type),
                            g_variant_type_peek_string (type));
  minimum = g_variant_get_child_value (limits, 0);
  maximum = g_variant_get_child_value (limits, 1);
  from = g_variant_print (minimum, FALSE);
  to = g_variant_print (maximum, FALSE);
  return g_strdup_printf ("%s to %s", from, to);
}

static gboolean
take_value (HwSettings *self, const HwConfigLine *line, GError **error)
{
  g_autoptr (GSettingsSchemaKey) key = g_settings_schema_get_key (self->schema, line->key);
  const GVariantType *type = g_settings_schema_key_get_value_type (key);
  g_autoptr (GVariant) value = g_variant_parse (type, line->value, NULL, NULL, NULL);
  g_autofree char *allowed = NULL;

  if (line->value[0] == '0' && g_ascii_isdigit (line->value[1]))
    {
      g_set_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA,
                   "%s: %s=%s begins with 0, which would make it octal", line->place, line->key,
                   line->value);
      return FALSE;
    }
  if (g_variant_type_equal (type, G_VARIANT_TYPE_STRING) && g_ascii_isalpha (line->value[0]))
    {
      g_set_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA, "%s: %s=%s needs quotes: '%s'",
                   line->place, line->key, line->value, line->value);
      return FALSE;
    }
  if (value != NULL && g_settings_schema_key_range_check (key, value))
    {
      g_hash_table_insert (self->values, g_strdup (line->key), g_steal_pointer (&value));
      if (check_lists (self, error))
        return TRUE;
      g_prefix_error (error, "%s: ", line->place);
      return FALSE;
    }
  allowed = describe_allowed (key);
  g_set_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA, "%s: %s=%s is not allowed, %s is",
               line->place, line->key, line->value, allowed);
  return FALSE;
}

static gboolean
take_line (HwSettings *self, const HwConfigLine *line, GError **error)
{
  if (strcmp (line->group, GROUP_NAME) != 0)
    g_set_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA, "%s: there is no group [%s]",
                 line->place, line->group);
  else if (!g_settings_schema_has_key (self->schema, line->key))
    g_set_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA, "%s: there is no setting \"%s\"",
                 line->place, line->key);
  else if (g_hash_table_contains (self->values, line->key))
    g_set_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA, "%s: %s is set a second time",
                 line->place, line->key);
  else
    return take_value (self, line, error);
  return FALSE;
}

static gboolean
take_lines (HwSettings *self, GPtrArray *lines, GError **error)
{
  for (guint i = 0; i < lines->len; i++)
    {
      const HwConfigLine *line = g_ptr_array_index (lines, i);

      if (strcmp (line->group, HW_ACCESS_GROUP) != 0 && !take_line (self, line, error))
        return FALSE;
    }
  return TRUE;
}

/* --- Loading -------------------------------------------------------------------------------- */

static void
read_gsettings (HwSettings *self)
{
  g_autoptr (GSettingsBackend) backend = g_settings_backend_get_default ();
  g_autoptr (GSettings) settings = g_settings_new_full (self->schema, backend, NULL);
  g_auto (GStrv) keys = g_settings_schema_list_keys (self->schema);

  if (strcmp (G_OBJECT_TYPE_NAME (backend), "GMemorySettingsBackend") == 0)
    g_printerr ("headwayd: dconf is not available and no --config was given; "
                "using the default settings\n");
  for (guint i = 0; keys[i] != NULL; i++)
    g_hash_table_insert (self->values, g_strdup (keys[i]),
                         g_settings_get_value (settings, keys[i]));
}

static void
add_defaults (HwSettings *self)
{
  g_auto (GStrv) keys = g_settings_schema_list_keys (self->schema);

  for (guint i = 0; keys[i] != NULL; i++)
    {
      g_autoptr (GSettingsSchemaKey) key = g_settings_schema_get_key (self->schema, keys[i]);

      if (!g_hash_table_contains (self->values, keys[i]))
        g_hash_table_insert (self->values, g_strdup (keys[i]),
                             g_settings_schema_key_get_default_value (key));
    }
}

#define NODE_CHARACTERS G_CSET_A_2_Z G_CSET_a_2_z G_CSET_DIGITS "-"

static gboolean
check_node (const HwSettings *self, GError **error)
{
  const char *node = hw_settings_get_string (self, "cluster-node");

  if (strlen (node) <= HW_NODE_MAX && node[strspn (node, NODE_CHARACTERS)] == '\0')
    return TRUE;
  g_set_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA,
               "invalid cluster-node; expected at most %d letters, digits and hyphens",
               HW_NODE_MAX);
  return FALSE;
}

static void
warn_of_harm (const HwSettings *self)
{
  guint64 budget = hw_settings_get_uint (self, "route-budget-bytes");
  guint64 event = hw_settings_get_uint (self, "event-max-bytes");
  guint64 heartbeat = hw_settings_get_uint (self, "heartbeat-ms");
  guint64 timeout = hw_settings_get_uint (self, "writer-idle-timeout-ms");

  if (budget < event)
    g_warning ("route-budget-bytes (%" G_GUINT64_FORMAT
               ") is less than event-max-bytes (%" G_GUINT64_FORMAT "), which is used instead",
               budget, event);
  if (timeout > 0 && (heartbeat == 0 || heartbeat >= timeout))
    g_warning ("writer-idle-timeout-ms (%" G_GUINT64_FORMAT
               ") expires before the next heartbeat (heartbeat-ms=%" G_GUINT64_FORMAT
               "), so idle subscribers will be disconnected",
               timeout, heartbeat);
}

HwSettings *
hw_settings_load (const char *file, gboolean is_optional, GError **error)
{
  g_autoptr (HwSettings) self = g_new0 (HwSettings, 1);
  gboolean has_file = file != NULL && (!is_optional || g_file_test (file, G_FILE_TEST_EXISTS));
  g_autoptr (GPtrArray) lines = NULL;
  g_auto (GStrv) rules = NULL;

  self->values =
    g_hash_table_new_full (g_str_hash, g_str_equal, g_free, (GDestroyNotify) g_variant_unref);
  self->schema = hw_settings_find_schema ();
  if (self->schema == NULL && has_file)
    {
      g_set_error (error, G_IO_ERROR, G_IO_ERROR_NOT_FOUND,
                   "cannot read %s: the settings schema %s is not installed", file, SCHEMA_ID);
      return NULL;
    }
  if (self->schema == NULL)
    {
      g_printerr ("headwayd: the settings schema %s is not installed; using the default settings\n",
                  SCHEMA_ID);
      self->rules = hw_access_load (NULL, NULL, file, error);
      return self->rules != NULL ? g_steal_pointer (&self) : NULL;
    }

  if (has_file)
    lines = hw_config_file_read (file, error);
  if (has_file && (lines == NULL || !take_lines (self, lines, error)))
    return NULL;
  if (file == NULL)
    read_gsettings (self);
  add_defaults (self);
  if (!check_node (self, error) || !check_lists (self, error))
    return NULL;
  rules = hw_settings_get_strv (self, "access-rules");
  self->rules = hw_access_load (rules, lines, file, error);
  if (self->rules == NULL)
    return NULL;
  warn_of_harm (self);
  return g_steal_pointer (&self);
}

/* --- Values --------------------------------------------------------------------------------- */

guint64
hw_settings_get_uint (const HwSettings *self, const char *key)
{
  GVariant *value = g_hash_table_lookup (self->values, key);

  if (value != NULL)
    return g_variant_is_of_type (value, G_VARIANT_TYPE_UINT32) ? g_variant_get_uint32 (value)
                                                               : g_variant_get_uint64 (value);
  for (guint i = 0; i < G_N_ELEMENTS (plain_keys); i++)
    if (strcmp (plain_keys[i].key, key) == 0)
      return plain_keys[i].fallback;
  g_return_val_if_reached (0);
}

const char *
hw_settings_get_string (const HwSettings *self, const char *key)
{
  GVariant *value = g_hash_table_lookup (self->values, key);

  return value != NULL ? g_variant_get_string (value, NULL) : "";
}

char **
hw_settings_get_strv (const HwSettings *self, const char *key)
{
  GVariant *value = g_hash_table_lookup (self->values, key);

  return value != NULL ? g_variant_dup_strv (value, NULL) : g_new0 (char *, 1);
}

HwRules *
hw_settings_get_rules (const HwSettings *self)
{
  return self->rules;
}

static guint64
get_bus_option (const HwSettings *self, const HwBusOptionSpec *spec)
{
  if (spec->words == NULL)
    return hw_settings_get_uint (self, spec->key);
  return hw_name_find (spec->words,
                       g_variant_get_string (g_hash_table_lookup (self->values, spec->key), NULL));
}

static void
get_node (const HwSettings *self, char *to)
{
  const char *node = hw_settings_get_string (self, "cluster-node");

  g_strlcpy (to, *node != '\0' ? node : g_get_host_name (), HW_NODE_MAX + 1);
  g_strcanon (to, NODE_CHARACTERS, '-');
}

void
hw_settings_get_limits (const HwSettings *self, HwLimits *limits)
{
  hw_limits_init (limits);
  if (self->schema == NULL)
    return;
  /* The schema has the ranges of these options. */
  for (const HwBusOptionSpec *spec = hw_bus_option_specs (); spec->key != NULL; spec++)
    if (g_hash_table_contains (self->values, spec->key))
      hw_bus_options_set (&limits->bus, spec, get_bus_option (self, spec), NULL);
  limits->auto_create_buses =
    g_variant_get_boolean (g_hash_table_lookup (self->values, "auto-create-buses"));
  if (HAVE_POSTGRESQL && *hw_settings_get_string (self, "cluster") != '\0')
    get_node (self, limits->node);
  limits->max_buses = hw_settings_get_uint (self, "max-buses");
  limits->memory_max_bytes = hw_settings_get_uint (self, "memory-max-bytes");
  limits->store_max_bytes = hw_settings_get_uint (self, "store-max-bytes");
  limits->key_seconds = hw_settings_get_uint (self, "key-seconds");
  limits->values_max = hw_settings_get_uint (self, "values-max");
  limits->values_max_bytes = hw_settings_get_uint (self, "values-max-bytes");
  limits->bus_expire_seconds = hw_settings_get_uint (self, "bus-expire-seconds");
  limits->event_max_bytes = hw_settings_get_uint (self, "event-max-bytes");
  /* A route must have room for one event (decision 9). */
  limits->route_budget_bytes =
    MAX (hw_settings_get_uint (self, "route-budget-bytes"), limits->event_max_bytes);
  limits->route_quantum_bytes = hw_settings_get_uint (self, "route-quantum-bytes");
  limits->route_principal_messages = hw_settings_get_uint (self, "route-principal-messages");
  limits->route_messages = hw_settings_get_uint (self, "route-messages");
  limits->route_principals = hw_settings_get_uint (self, "route-principals");
  limits->principal_bytes_per_second = hw_settings_get_uint (self, "principal-bytes-per-second");
  limits->principal_events_per_second = hw_settings_get_uint (self, "principal-events-per-second");
  limits->uid_bytes_per_second = hw_settings_get_uint (self, "uid-bytes-per-second");
  limits->uid_events_per_second = hw_settings_get_uint (self, "uid-events-per-second");
  limits->handler_queue = hw_settings_get_uint (self, "handler-queue");
  limits->handler_principals = hw_settings_get_uint (self, "handler-principals");
  limits->handler_idle_grace_ms = hw_settings_get_uint (self, "handler-idle-grace-ms");
}

char *
hw_settings_describe_changes (const HwSettings *self, const HwSettings *old)
{
  GString *text = g_string_new (NULL);
  g_auto (GStrv) keys = self->schema != NULL ? g_settings_schema_list_keys (self->schema) : NULL;

  for (guint i = 0; keys != NULL && keys[i] != NULL; i++)
    {
      GVariant *value = g_hash_table_lookup (self->values, keys[i]);
      /* A connection string may hold a password. */
      g_autofree char *now =
        g_str_equal (keys[i], "cluster") ? g_strdup ("…") : g_variant_print (value, FALSE);

      if (!g_variant_equal (g_hash_table_lookup (old->values, keys[i]), value))
        g_string_append_printf (text, "%s%s=%s%s", text->len > 0 ? ", " : "", keys[i], now,
                                g_str_equal (keys[i], "http-addresses")
                                  ? " (takes effect after a restart)"
                                  : "");
    }
  return g_string_free (text, FALSE);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/snapshot.h"

#define EMITS "org.freedesktop.DBus.Property.EmitsChangedSignal"

GVariant *
hw_dbus_snapshot_pack (GVariant *self)
{
  gsize size = g_variant_get_size (self);
  gpointer data = g_malloc (size);

  g_assert (g_variant_n_children (self) <= 64);
  g_variant_store (self, data);
  return g_variant_ref_sink (
    g_variant_new_from_data (G_VARIANT_TYPE_VARDICT, data, size, TRUE, g_free, data));
}

static const char *
get_name (GVariant *entry)
{
  const char *name;

  g_variant_get_child (entry, 0, "&s", &name);
  return name;
}

static gboolean
is_announced (const GDBusInterfaceInfo *info, const char *name)
{
  const GDBusPropertyInfo *property =
    g_dbus_interface_info_lookup_property ((GDBusInterfaceInfo *) info, name);

  return g_strcmp0 (g_dbus_annotation_info_lookup (property->annotations, EMITS), "false") != 0;
}

guint64
hw_dbus_snapshot_compare (GVariant *self, GVariant *other, const GDBusInterfaceInfo *info)
{
  guint64 set = 0;

  if (g_variant_equal (self, other))
    return 0;
  for (gsize i = 0; i < g_variant_n_children (self); i++)
    {
      g_autoptr (GVariant) before = g_variant_get_child_value (self, i);
      g_autoptr (GVariant) after = g_variant_get_child_value (other, i);

      if (!g_variant_equal (before, after) && is_announced (info, get_name (after)))
        set |= G_GUINT64_CONSTANT (1) << i;
    }
  return set;
}

GVariant *
hw_dbus_snapshot_select (GVariant *self, guint64 set)
{
  GVariantBuilder builder = G_VARIANT_BUILDER_INIT (G_VARIANT_TYPE_VARDICT);

  for (gsize i = 0; i < g_variant_n_children (self); i++)
    if ((set >> i & 1) != 0)
      {
        g_autoptr (GVariant) entry = g_variant_get_child_value (self, i);

        g_variant_builder_add_value (&builder, entry);
      }
  return g_variant_builder_end (&builder);
}

GVariant *
hw_dbus_snapshot_replace (GVariant *self, const char *name, const char *text)
{
  GVariantBuilder builder = G_VARIANT_BUILDER_INIT (G_VARIANT_TYPE_VARDICT);

  for (gsize i = 0; i < g_variant_n_children (self); i++)
    {
      g_autoptr (GVariant) entry = g_variant_get_child_value (self, i);

      if (g_str_equal (get_name (entry), name))
        g_variant_builder_add (&builder, "{sv}", name, g_variant_new_string (text));
      else
        g_variant_builder_add_value (&builder, entry);
    }
  return g_variant_ref_sink (g_variant_builder_end (&builder));
}

/* A step of the hash function FNV-1a. */
static guint64
mix (guint64 hash, guint64 value)
{
  return (hash ^ value) * G_GUINT64_CONSTANT (0x100000001b3);
}

guint64
hw_dbus_fingerprint_add_text (guint64 hash, const char *text)
{
  for (const char *at = text; at != NULL && *at != '\0'; at++)
    hash = mix (hash, (guchar) *at);
  return mix (hash, 0);
}

guint64
hw_dbus_fingerprint_add_fields (guint64 hash, const HwField *fields, gconstpointer values)
{
  /* The initial value is mixed first. Otherwise it would be combined with the first field by a
   * plain XOR, and small changes of both could cancel out. */
  hash = mix (hash, G_MAXUINT32);
  for (const HwField *field = fields; field->key != NULL; field++)
    if (field->type == HW_FIELD_STRING)
      hash = hw_dbus_fingerprint_add_text (hash, G_STRUCT_MEMBER (char *, values, field->offset));
    else if (field->type == HW_FIELD_STRV)
      {
        char **texts = G_STRUCT_MEMBER (char **, values, field->offset);

        for (guint i = 0; texts != NULL && texts[i] != NULL; i++)
          hash = hw_dbus_fingerprint_add_text (hash, texts[i]);
        hash = mix (hash, 0);
      }
    else
      hash = mix (hash, hw_field_get_number (field, values));
  return hash;
}

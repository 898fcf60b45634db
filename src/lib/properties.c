/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The id of a property is the offset of its member, so no class needs a switch over its ids. */
#include "config.h"

#include "lib/properties.h"

static GParamSpec *
create_spec (const HwProperty *property)
{
  const char *name = property->name;
  GParamFlags flags = property->flags | G_PARAM_STATIC_STRINGS;

  switch (G_TYPE_FUNDAMENTAL (property->type))
    {
    case G_TYPE_BOOLEAN:
      return g_param_spec_boolean (name, NULL, NULL, property->initial != 0, flags);
    case G_TYPE_INT:
      return g_param_spec_int (name, NULL, NULL, G_MININT, G_MAXINT, 0, flags);
    case G_TYPE_UINT:
      return g_param_spec_uint (name, NULL, NULL, 0, G_MAXUINT, property->initial, flags);
    case G_TYPE_UINT64:
      return g_param_spec_uint64 (name, NULL, NULL, 0, G_MAXUINT64, 0, flags);
    case G_TYPE_INT64:
      return g_param_spec_int64 (name, NULL, NULL, G_MININT64, G_MAXINT64, 0, flags);
    case G_TYPE_ENUM:
      return g_param_spec_enum (name, NULL, NULL, property->type, 0, flags);
    case G_TYPE_STRING:
      return g_param_spec_string (name, NULL, NULL, NULL, flags);
    case G_TYPE_BOXED:
      return g_param_spec_boxed (name, NULL, NULL, property->type, flags);
    default:
      return g_param_spec_object (name, NULL, NULL, property->type, flags);
    }
}

void
hw_properties_install (GObjectClass *object_class, const HwProperty *properties, gsize n)
{
  object_class->get_property = hw_properties_get;
  object_class->set_property = hw_properties_set;
  for (gsize i = 0; i < n; i++)
    g_object_class_install_property (object_class, (guint) properties[i].offset,
                                     create_spec (&properties[i]));
}

void
hw_properties_get (GObject *object, guint id, GValue *value, GParamSpec *spec)
{
  gpointer member = G_STRUCT_MEMBER_P (object, id);

  switch (G_TYPE_FUNDAMENTAL (spec->value_type))
    {
    case G_TYPE_BOOLEAN:
      g_value_set_boolean (value, *(gboolean *) member);
      break;
    case G_TYPE_INT:
      g_value_set_int (value, *(int *) member);
      break;
    case G_TYPE_UINT:
      g_value_set_uint (value, *(guint *) member);
      break;
    case G_TYPE_UINT64:
      g_value_set_uint64 (value, *(guint64 *) member);
      break;
    case G_TYPE_INT64:
      g_value_set_int64 (value, *(gint64 *) member);
      break;
    case G_TYPE_ENUM:
      g_value_set_enum (value, *(int *) member);
      break;
    case G_TYPE_STRING:
      g_value_set_string (value, *(char **) member);
      break;
    case G_TYPE_BOXED:
      g_value_set_boxed (value, *(char ***) member);
      break;
    default:
      g_value_set_object (value, *(GObject **) member);
    }
}

void
hw_properties_set (GObject *object, guint id, const GValue *value, GParamSpec *spec)
{
  gpointer member = G_STRUCT_MEMBER_P (object, id);
  g_autofree char *old = NULL; /* the new string may be the old one */

  switch (G_TYPE_FUNDAMENTAL (spec->value_type))
    {
    case G_TYPE_BOOLEAN:
      *(gboolean *) member = g_value_get_boolean (value);
      break;
    case G_TYPE_INT:
      *(int *) member = g_value_get_int (value);
      break;
    case G_TYPE_UINT:
      *(guint *) member = g_value_get_uint (value);
      break;
    case G_TYPE_UINT64:
      *(guint64 *) member = g_value_get_uint64 (value);
      break;
    case G_TYPE_INT64:
      *(gint64 *) member = g_value_get_int64 (value);
      break;
    case G_TYPE_ENUM:
      *(int *) member = g_value_get_enum (value);
      break;
    case G_TYPE_STRING:
      old = *(char **) member;
      *(char **) member = g_value_dup_string (value);
      break;
    case G_TYPE_BOXED:
      g_strfreev (*(char ***) member);
      *(char ***) member = g_value_dup_boxed (value);
      break;
    default:
      g_set_object ((GObject **) member, g_value_get_object (value));
    }
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib-object.h>

G_BEGIN_DECLS

#define HW_READ_ONLY G_PARAM_READABLE
#define HW_WRITABLE  G_PARAM_READWRITE
#define HW_CONSTRUCT (G_PARAM_READWRITE | G_PARAM_CONSTRUCT_ONLY)

/* A property whose value is a member of the instance. The instance owns strings and objects. */
typedef struct
{
  const char *name; /* static */
  GType type;
  gsize offset;
  GParamFlags flags;
  guint initial; /* of a G_TYPE_UINT or G_TYPE_BOOLEAN; all other types begin as 0 */
} HwProperty;

/* Also makes the two functions below those of the class. */
void hw_properties_install (GObjectClass *object_class, const HwProperty *properties, gsize n);
void hw_properties_get (GObject *object, guint id, GValue *value, GParamSpec *spec);
void hw_properties_set (GObject *object, guint id, const GValue *value, GParamSpec *spec);

G_END_DECLS

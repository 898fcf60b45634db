/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Compares the properties of a D-Bus object with their earlier values, for watches.c. */
#pragma once

#include "base/fields.h"

#include <gio/gio.h>

G_BEGIN_DECLS

/* A snapshot is an `a{sv}` with the properties of an object, which are at most 64 and always in the
 * same order. A set of properties is a bit mask, in which bit N stands for the property at index
 * N. */
#define HW_SNAPSHOT_ALL G_MAXUINT64

/* Returns: (transfer full): a serialized copy in one block of memory, which is much smaller than a
 * tree of GVariants. */
GVariant *hw_dbus_snapshot_pack (GVariant *self);
/* Returns: the set of properties that differ in @other, except those that @info annotates as never
 * signalled. A constant property is included, because it differs if a new object has taken over the
 * path. */
guint64 hw_dbus_snapshot_compare (GVariant *self, GVariant *other, const GDBusInterfaceInfo *info);
/* Returns: (transfer floating): an `a{sv}` with the properties in @set. */
GVariant *hw_dbus_snapshot_select (GVariant *self, guint64 set);
/* Returns: (transfer full): a copy in which the property @name is @text. */
GVariant *hw_dbus_snapshot_replace (GVariant *self, const char *name, const char *text);

/* These functions add values to a fingerprint, which is a hash that shows much faster than a
 * snapshot that nothing has changed. @text: (nullable). @fields: numbers, strings and lists of
 * strings. */
guint64 hw_dbus_fingerprint_add_text (guint64 hash, const char *text);
guint64 hw_dbus_fingerprint_add_fields (guint64 hash, const HwField *fields, gconstpointer values);

G_END_DECLS

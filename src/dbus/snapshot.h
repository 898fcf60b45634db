/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/fields.h"

#include <gio/gio.h>

G_BEGIN_DECLS

/* A snapshot is an `a{sv}` with the at most 64 properties of an object, always in the same order. A
 * set of properties has the bit of each index. */
#define HW_SNAPSHOT_ALL G_MAXUINT64

/* Returns: (transfer full): a copy in one block, which takes a fraction of the memory. */
GVariant *hw_dbus_snapshot_pack (GVariant *self);
/* Returns: the set that differs in @other, without those whose annotation in @info rules a signal
 * out. A constant one differs if a new object has taken the path. */
guint64 hw_dbus_snapshot_compare (GVariant *self, GVariant *other, const GDBusInterfaceInfo *info);
/* Returns: (transfer floating): an `a{sv}` with the properties in @set. */
GVariant *hw_dbus_snapshot_select (GVariant *self, guint64 set);
/* Returns: (transfer full): a copy in which the property @name is @text. */
GVariant *hw_dbus_snapshot_replace (GVariant *self, const char *name, const char *text);

/* These add to a fingerprint, which shows much faster than a snapshot that nothing has changed.
 * @text: (nullable). @fields: numbers, strings and lists of strings. */
guint64 hw_dbus_fingerprint_add_text (guint64 hash, const char *text);
guint64 hw_dbus_fingerprint_add_fields (guint64 hash, const HwField *fields, gconstpointer values);

G_END_DECLS

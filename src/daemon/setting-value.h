/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parses the value of one setting from a settings file. */
#pragma once

#include <gio/gio.h>

G_BEGIN_DECLS

/**
 * hw_setting_value_parse:
 * @text: the text after `key=` in a settings file, with any trailing comment
 *
 * Parses GVariant syntax, and the forms that are usual in other configuration files: unquoted text,
 * `yes` and `no`, lists without brackets, and sizes and durations with units.
 *
 * Returns: (transfer full) (nullable): a value of the type and in the range of @key. The message of
 *   an error starts with "expected" and does not repeat @text.
 */
GVariant *hw_setting_value_parse (GSettingsSchemaKey *key, const char *text, GError **error);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Converts D-Bus values to JSON. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Appends a D-Bus value as plain JSON. json_gvariant_serialize() is not used, because it turns
 * unsigned integers from 2^63 on into negative ones, and writes NaN and infinity as invalid JSON.
 */
void hw_bridge_append_json (GString *json, GVariant *value);

/* Returns: (transfer full): @value as JSON text. If @value is floating, it is consumed. */
char *hw_bridge_to_json (GVariant *value);

G_END_DECLS

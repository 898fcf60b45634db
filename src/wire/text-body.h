/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/json.h"

G_BEGIN_DECLS

/* The route `…/topics/` and Manager.Publish() take any text. This appends it to @data if it stands
 * for JSON: an empty text is null, and an object or an array stays one, as does with @is_declared
 * any other value. Otherwise the caller makes it a string.
 * @not_json: (out) (optional): why the text is no JSON; not set for a valid scalar. */
gboolean hw_text_body_append_json (
  GString *data, const char *text, gsize length, gboolean is_declared, GError **not_json);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Decides whether a published text is JSON or a plain string. */
#pragma once

#include "base/json.h"

G_BEGIN_DECLS

/* The route `…/topics/` and Manager.Publish() accept any text. This function appends @text to @data
 * and returns TRUE if it counts as JSON: an empty text becomes null, and a valid object or array
 * stays as it is. Any other JSON value counts only if @is_declared says that the sender has
 * labelled it as JSON. After FALSE, the caller encodes the text as a string.
 *
 * @not_json: (out) (optional): why the text is not JSON; not set for a valid scalar. */
gboolean hw_text_body_append_json (
  GString *data, const char *text, gsize length, gboolean is_declared, GError **not_json);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Decides whether a published text is JSON or a plain string. */
#pragma once

#include "base/json.h"

G_BEGIN_DECLS

/* `POST /bus/{bus}/topics/{topic}` and Manager.Publish() accept any text. If @text counts as JSON,
 * this function appends it to @data and returns TRUE: an empty text becomes null, and a valid
 * object or array stays as it is. A scalar such as `42` may be meant as plain text, so it counts
 * only with @is_declared. After FALSE, the caller refuses a declared text, and publishes any other
 * text as a string.
 *
 * @is_declared: the Content-Type of the request says that the text is JSON.
 * @not_json: (out) (optional): why the text is not JSON; not set for a valid scalar. */
gboolean hw_text_body_append_json (
  GString *data, const char *text, gsize length, gboolean is_declared, GError **not_json);

G_END_DECLS

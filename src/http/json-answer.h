/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <json-glib/json-glib.h>

G_BEGIN_DECLS

/* Writes the administrative answers, and the ready line, with json-glib. Event data must not pass
 * through here (decision 10). */

/* Sets a string member. @text may be any bytes; those that are not UTF-8 become U+FFFD. */
void hw_json_answer_set_text (JsonObject *object, const char *name, const char *text);
/* @strings: (nullable): their bytes are taken as they are. */
void hw_json_answer_set_strv (JsonObject *object, const char *name, const char *const *strings);

/* These return (transfer full) JSON on one line, with the members in the order of setting. */
GString *hw_json_answer_format (JsonObject *object);
GString *hw_json_answer_format_array (JsonArray *array);
/* An object whose only member is @text, as in hw_json_answer_set_text(). */
GString *hw_json_answer_format_text (const char *name, const char *text);

G_END_DECLS

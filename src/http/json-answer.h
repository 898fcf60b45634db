/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <json-glib/json-glib.h>

G_BEGIN_DECLS

/* Writes the administrative answers, and the ready line, with json-glib. Event data must not pass
 * through here (decision 10). */

/* Sets a string member. @text may be any bytes; those that are not UTF-8 become U+FFFD. */
void hw_json_answer_set_text (JsonObject *object, const char *name, const char *text);
/* Sets a member to an array of @strings, (nullable). Invalid UTF-8 in them is not replaced. */
void hw_json_answer_set_strv (JsonObject *object, const char *name, const char *const *strings);

/* These functions return (transfer full) JSON on one line, with the members in the order in which
 * they were set. */
GString *hw_json_answer_format (JsonObject *object);
GString *hw_json_answer_format_array (JsonArray *array);
/* Formats an object whose only member is @name, set as by hw_json_answer_set_text(). */
GString *hw_json_answer_format_text (const char *name, const char *text);

G_END_DECLS

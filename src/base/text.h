/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Helpers for text from other systems: line ends and invisible characters. A function
 * that takes a length needs no terminating NUL. */

/* Returns the length of @text without one trailing LF, CRLF or CR. */
gsize hw_text_trim_line_end (const char *text, gsize length);

/* Appends bytes from outside on one line, where they cannot control a terminal. A control character
 * becomes `\u001b`, and a byte that is not UTF-8 becomes `\xff`. @length: -1 up to the NUL. */
void hw_text_append_escaped (GString *line, const char *text, gssize length);
char *hw_text_escape (const char *text, gssize length);
/* Returns the length of @text when it is cut to at most @max bytes, between two characters. */
gsize hw_text_cut (const char *text, gsize length, gsize max);
/* Returns: (transfer full): the start of @text in double quotes, for a message. It is escaped as
 * above, and so are quotes and backslashes. @length: -1 up to the NUL. */
char *hw_text_quote (const char *text, gssize length);

/* Returns: (nullable): the name of the no-break space that @text starts with, for a message. */
const char *hw_text_name_no_break_space (const char *text, gsize length);
/* Does the same for the first one anywhere in @text, which ends with a NUL. */
const char *hw_text_find_no_break_space (const char *text);

G_END_DECLS

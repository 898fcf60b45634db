/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Helpers for text from other systems: byte order marks, wide encodings, line ends and invisible
 * characters. A function that takes a length needs no terminating NUL. */

/**
 * hw_text_skip_bom:
 * @text: (inout): the start of a file or body, or the first line of a stream
 * @length: (inout): bytes of @text
 *
 * Skips a UTF-8 byte order mark. Does not validate the rest as UTF-8.
 *
 * Returns: FALSE with HW_ERROR_INVALID_DATA if the text is UTF-16 or UTF-32, with or without a byte
 *   order mark. The message names the encoding and the command that converts it. The position in
 *   the details is that of the first NUL or other byte that is not UTF-8 text, or else 0.
 */
gboolean hw_text_skip_bom (const char **text, gsize *length, GError **error);

/* Returns the length of @text without one trailing LF, CRLF or CR. */
gsize hw_text_trim_line_end (const char *text, gsize length);

/* Makes @text safe for a line of a log: valid UTF-8, with `\uXXXX` for characters that could end
 * the line or change how it is shown. Returns: (transfer full). */
char *hw_text_escape_controls (const char *text);

/* Returns: (nullable): the name of the no-break space that @text starts with, for a message. */
const char *hw_text_name_no_break_space (const char *text, gsize length);
/* Does the same for the first one anywhere in @text, which ends with a NUL. */
const char *hw_text_find_no_break_space (const char *text);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Tells UTF-8 text from the input that is most often mistaken for it. */

#define HW_ENCODING_BOM "\xef\xbb\xbf"

/* A NUL in so many bytes at the start of an input shows that it is not UTF-8 text. */
#define HW_ENCODING_START_BYTES 1024

/* Fails with HW_ERROR_INVALID_DATA, whose details have the position, if @text has a NUL or starts
 * with the byte order mark of UTF-16 or UTF-32. Does not validate it as UTF-8. */
gboolean hw_encoding_check (const char *text, gsize length, GError **error);
/* Applies hw_encoding_check() to the first HW_ENCODING_START_BYTES, and skips a UTF-8 byte order
 * mark.
 * @text, @length: (inout). */
gboolean hw_encoding_skip_bom (const char **text, gsize *length, GError **error);

/* Converts @text from @charset to UTF-8. @failure: (out): NO_CONVERSION for an unknown charset,
 * FAILED if the result exceeds @max bytes, or ILLEGAL_SEQUENCE.
 * @n_read: (out): the bytes of @text that were converted.
 * Returns: (transfer full) (nullable). */
GByteArray *hw_encoding_convert (
  const GByteArray *text, const char *charset, gsize max, gsize *n_read, GConvertError *failure);

G_END_DECLS

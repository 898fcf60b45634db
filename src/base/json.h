/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

#include <string.h>

G_BEGIN_DECLS

/* Borrowed text that has not been validated, and need not end in NUL. */
typedef struct
{
  const char *text;
  gsize length;
} HwSlice;

static inline HwSlice
hw_slice_of (const char *text)
{
  return (HwSlice) { text, strlen (text) };
}

typedef enum
{
  HW_JSON_NULL,
  HW_JSON_BOOLEAN,
  HW_JSON_NUMBER,
  HW_JSON_STRING,
  HW_JSON_ARRAY,
  HW_JSON_OBJECT,
  HW_JSON_INVALID, /* only from hw_json_parse() */
} HwJsonType;

/* A value in a text that hw_json_validate() has passed. Borrowed from that text. */
typedef struct
{
  const char *text; /* not ended by NUL */
  gsize length;     /* without white space around the value */
  HwJsonType type;
} HwJson;

/* Ends the error for a string that is not UTF-8. */
#define HW_JSON_UTF8_HINT "; convert text with iconv, and encode other data with base64"

/**
 * hw_json_validate:
 * @text: need not end in NUL
 * @length: bytes of @text
 * @max_depth: containers that may nest, 1 … 1024
 * @json: (out) (optional): the value
 *
 * Accepts RFC 8259 in strict UTF-8, without a byte-order mark (decision 10). Duplicate names,
 * `1e400` and escapes of lone surrogates are legal.
 *
 * Returns: FALSE with HW_ERROR_INVALID_DATA, whose details hold the byte position.
 */
gboolean hw_json_validate (
  const char *text, gsize length, guint max_depth, HwJson *json, GError **error);

/* Returns the value of @text. Invalid text is returned whole, as HW_JSON_INVALID, which has no
 * members. */
HwJson hw_json_parse (const char *text);

/* Whether @json is written exactly as @text. */
static inline gboolean
hw_json_is (const HwJson *json, const char *text)
{
  return json->length == strlen (text) && memcmp (json->text, text, strlen (text)) == 0;
}

/* Walks the members of an object or the elements of an array, in order. */
typedef struct
{
  const char *at;
  const char *end;
  gboolean is_object;
} HwJsonIter;

void hw_json_iter_init (HwJsonIter *iter, const HwJson *container);
/* Does the same for hw_json_parse() of @text, and returns its type. */
HwJsonType hw_json_iter_parse (HwJsonIter *iter, const char *text);
/* @name: (out) (optional): set for members of an object only. Returns FALSE at the end. */
gboolean hw_json_iter_next (HwJsonIter *iter, HwJson *name, HwJson *value);

/* Finds the last member called @name, as readers of duplicate names see it. FALSE: there is none.
 */
gboolean hw_json_get_member (const HwJson *object, const char *name, HwJson *value);

/* Parse @object, and read one member. A missing number is 0, and a missing string NULL. */
gboolean hw_json_text_get_member (const char *object, const char *name, HwJson *value);
guint64 hw_json_text_get_uint64 (const char *object, const char *name);
char *hw_json_text_dup_string (const char *object, const char *name);

/* Compares the decoded string with @text, which ends in NUL. */
gboolean hw_json_string_equals (const HwJson *string, const char *text);

/* Decodes a string, and ends it with NUL. A lone surrogate becomes U+FFFD. @to: room for as many
 * bytes as @string has. Fails with HW_ERROR_INVALID_DATA for other types and for U+0000. */
gboolean hw_json_decode_string (const HwJson *string, char *to, GError **error);
/* Does the same into a new string. (transfer full) (nullable) */
char *hw_json_dup_string (const HwJson *string, GError **error);

/* Appends the decoded @string to @out, where U+0000 is a NUL byte. */
void hw_json_append_decoded (GString *out, const HwJson *string);

/* FALSE if @number is over @maximum, has a sign, or is not whole. `2.0` and `2e3` are whole. */
gboolean hw_json_get_uint (const HwJson *number, guint64 maximum, guint64 *value);
/* The same for a number from -@maximum to @maximum. */
gboolean hw_json_get_int (const HwJson *number, int maximum, int *value);
/* FALSE if @json is no boolean. */
gboolean hw_json_get_boolean (const HwJson *json, gboolean *value);
/* TRUE for a number that fits a double without becoming infinite. */
gboolean hw_json_is_finite (const HwJson *json);
/* Whether two valid texts differ at most in the white space between their tokens. */
gboolean hw_json_equal (HwSlice a, HwSlice b);

/* Copies validated JSON, with blanks for CR and LF, so that it fits on one `data:` line. */
void hw_json_copy_line (char *to, const char *text, gsize length);

/* Appends @text, which is valid UTF-8, as a JSON string with its quotes. */
void hw_json_append_string (GString *json, const char *text, gsize length);
/* Does the same for any bytes. Returns how many places were no UTF-8 and became U+FFFD. */
guint hw_json_append_bytes (GString *json, const char *text, gsize length);
/* Returns: how many bytes hw_json_append_string() would append. */
gsize hw_json_measure_string (const char *text, gsize length);

/* Returns the first quote, backslash, control character or byte outside ASCII, or @end. */
const char *hw_json_find_special (const char *at, const char *end);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/encoding.h"

#include "base/error.h"

#include <errno.h>
#include <string.h>

/* glibc corrupts a sequence of several characters that straddles its internal buffer. The result of
 * so many bytes always fits that buffer. */
#define PIECE_BYTES 1024

static gboolean
starts_with (const char *text, gsize length, const char *prefix)
{
  return length >= strlen (prefix) && memcmp (text, prefix, strlen (prefix)) == 0;
}

gboolean
hw_encoding_check (const char *text, gsize length, GError **error)
{
  gboolean has_mark =
    starts_with (text, length, "\xff\xfe") || starts_with (text, length, "\xfe\xff");
  const char *fault = has_mark ? text : memchr (text, '\0', length);

  if (fault == NULL)
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_DATA,
               "expected UTF-8 text, but found %s; convert UTF-16 with \"iconv -f UTF-16 -t "
               "UTF-8\" or declare it over HTTP as charset=utf-16; publish a list like that of "
               "\"find -print0\" with the option --null",
               has_mark ? "the byte order mark of another encoding" : "a NUL byte");
  if (error != NULL)
    hw_error_get_details (*error)->position = fault - text;
  return FALSE;
}

gboolean
hw_encoding_skip_bom (const char **text, gsize *length, GError **error)
{
  if (!hw_encoding_check (*text, MIN (*length, HW_ENCODING_START_BYTES), error))
    return FALSE;
  if (starts_with (*text, *length, HW_ENCODING_BOM))
    {
      *text += strlen (HW_ENCODING_BOM);
      *length -= strlen (HW_ENCODING_BOM);
    }
  return TRUE;
}

/* g_convert() enlarges its buffer without bound, and some converters of glibc then never finish. */
GByteArray *
hw_encoding_convert (
  const GByteArray *text, const char *charset, gsize max, gsize *n_read, GConvertError *failure)
{
  /* As in browsers. Strict Shift_JIS has no backslash, which JSON needs. */
  static const char *const shift_jis[] = { "SHIFT_JIS", "SHIFT-JIS",  "SJIS",
                                           "MS_KANJI",  "CSSHIFTJIS", NULL };
  /* To iconv, an empty name is the charset of the locale, and a slash or comma starts an option. */
  GIConv converter =
    *charset == '\0' || strpbrk (charset, "/,") != NULL
      ? (GIConv) -1
      : g_iconv_open ("UTF-8", g_strv_contains (shift_jis, charset) ? "CP932" : charset);
  g_autofree char *result = NULL;
  char *in = (char *) text->data, *out;
  gsize n_left = text->len, room = max;
  gboolean is_ok = TRUE;

  *failure = G_CONVERT_ERROR_NO_CONVERSION;
  if (converter == (GIConv) -1)
    return NULL;
  out = result = g_malloc (max + 1);
  while (is_ok && n_left > 0)
    {
      gsize length = MIN (n_left, PIECE_BYTES), rest = length;

      /* A character that the end of a piece cuts begins the next one. */
      is_ok = g_iconv (converter, &in, &rest, &out, &room) != (gsize) -1 ||
              (errno == EINVAL && length < n_left && rest < length);
      n_left -= length - rest;
    }
  is_ok = is_ok && g_iconv (converter, NULL, NULL, &out, &room) != (gsize) -1;
  *failure = !is_ok && errno == E2BIG ? G_CONVERT_ERROR_FAILED : G_CONVERT_ERROR_ILLEGAL_SEQUENCE;
  *n_read = text->len - n_left;
  g_iconv_close (converter);
  return is_ok ? g_byte_array_new_take (g_realloc (g_steal_pointer (&result), max - room + 1),
                                        max - room)
               : NULL;
}

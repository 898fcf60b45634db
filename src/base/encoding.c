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

/* Senders label a code page with the name of the standard that it extends, and browsers read it so.
 * The labels are those of the Encoding standard of the WHATWG. US-ASCII stays strict, because other
 * bytes under that label are as likely to be UTF-8. */
static const char *
widen (const char *charset)
{
  static const char *const wider[][2] = {
    { "CP1252", " CP819 CSISOLATIN1 IBM819 ISO-8859-1 ISO-IR-100 ISO8859-1 ISO88591 ISO_8859-1"
                " ISO_8859-1:1987 L1 LATIN1 X-CP1252 " },
    { "CP1254",
      " CSISOLATIN5 ISO-8859-9 ISO-IR-148 ISO8859-9 ISO88599 ISO_8859-9 ISO_8859-9:1989 L5"
      " LATIN5 X-CP1254 " },
    { "CP874", " DOS-874 ISO-8859-11 ISO8859-11 ISO885911 TIS-620 " },
    { "CP932", " CSSHIFTJIS MS_KANJI SHIFT-JIS SHIFT_JIS SJIS X-SJIS " },
    { "CP949", " CSEUCKR CSKSC56011987 EUC-KR ISO-IR-149 KOREAN KS_C_5601-1987 KS_C_5601-1989"
               " KSC5601 KSC_5601 WINDOWS-949 " },
    { "GBK", " CHINESE CSGB2312 CSISO58GB231280 GB2312 GB_2312 GB_2312-80 ISO-IR-58 X-GBK " },
    { "EUC-JP-MS", " CSEUCPKDFMTJAPANESE EUC-JP X-EUC-JP " },
  };
  g_autofree char *word = g_strconcat (" ", charset, " ", NULL);

  for (guint i = 0; i < G_N_ELEMENTS (wider); i++)
    if (strstr (wider[i][1], word) != NULL)
      return wider[i][0];
  return charset;
}

/* g_convert() enlarges its buffer without bound, and some converters of glibc then never finish. */
GByteArray *
hw_encoding_convert (
  const GByteArray *text, const char *charset, gsize max, gsize *n_read, GConvertError *failure)
{
  /* To iconv, an empty name is the charset of the locale, and a slash or comma starts an option. */
  GIConv converter = *charset == '\0' || strpbrk (charset, "/,") != NULL
                       ? (GIConv) -1
                       : g_iconv_open ("UTF-8", widen (charset));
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

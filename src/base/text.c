/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/text.h"

#include "base/error.h"

#include <string.h>

#define UTF8_BOM "\xef\xbb\xbf"

/* Bytes that are examined in a text without a byte order mark. */
#define SAMPLE_BYTES 64

static gboolean
starts_with (const char *text, gsize length, const char *prefix, gsize prefix_length)
{
  return length >= prefix_length && memcmp (text, prefix, prefix_length) == 0;
}

/* Whether at least two code units of @width bytes, and three quarters of all, are a non-zero byte
 * at the offset @low with zeros around it. ASCII looks like that in UTF-16 and UTF-32. */
static gboolean
is_wide_ascii (const char *text, gsize length, gsize width, gsize low)
{
  gsize n_units = MIN (length, SAMPLE_BYTES) / width;
  gsize n_ascii = 0;

  for (gsize unit = 0; unit < n_units; unit++)
    {
      gboolean is_ascii = TRUE;

      for (gsize i = 0; i < width; i++)
        is_ascii = is_ascii && (text[unit * width + i] != '\0') == (i == low);
      n_ascii += is_ascii ? 1 : 0;
    }
  return n_ascii >= 2 && 4 * n_ascii >= 3 * n_units;
}

/* Returns: (nullable): the name that iconv has for the encoding. */
static const char *
detect_wide_encoding (const char *text, gsize length)
{
  if (starts_with (text, length, "\xff\xfe\0\0", 4) ||
      starts_with (text, length, "\0\0\xfe\xff", 4))
    return "UTF-32";
  if (starts_with (text, length, "\xff\xfe", 2) || starts_with (text, length, "\xfe\xff", 2))
    return "UTF-16";
  if (length == 0 || memchr (text, '\0', MIN (length, SAMPLE_BYTES)) == NULL)
    return NULL;
  if (is_wide_ascii (text, length, 4, 0))
    return "UTF-32LE";
  if (is_wide_ascii (text, length, 4, 3))
    return "UTF-32BE";
  if (is_wide_ascii (text, length, 2, 0))
    return "UTF-16LE";
  return is_wide_ascii (text, length, 2, 1) ? "UTF-16BE" : NULL;
}

gboolean
hw_text_skip_bom (const char **text, gsize *length, GError **error)
{
  const char *encoding = detect_wide_encoding (*text, *length);

  if (encoding != NULL)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_INVALID_DATA,
                   "expected UTF-8, but the text is %s; convert it with \"iconv -f %s -t UTF-8\"",
                   encoding, encoding);
      return FALSE;
    }
  if (starts_with (*text, *length, UTF8_BOM, strlen (UTF8_BOM)))
    {
      *text += strlen (UTF8_BOM);
      *length -= strlen (UTF8_BOM);
    }
  return TRUE;
}

gsize
hw_text_trim_line_end (const char *text, gsize length)
{
  if (length > 0 && text[length - 1] == '\n')
    length--;
  if (length > 0 && text[length - 1] == '\r')
    length--;
  return length;
}

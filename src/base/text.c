/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/text.h"

#include "base/error.h"

#include <string.h>

#define UTF8_BOM "\xef\xbb\xbf"

/* Bytes that are examined in a text without a byte order mark. */
#define SAMPLE_BYTES 1024

/* In UTF-16, Latin, Greek, Cyrillic, Hebrew and Arabic letters have a high byte below this. In
 * UTF-8, such bytes are control characters that text does not use. */
#define HIGH_BYTE_LIMIT '\t'

static gboolean
starts_with (const char *text, gsize length, const char *prefix, gsize prefix_length)
{
  return length >= prefix_length && memcmp (text, prefix, prefix_length) == 0;
}

/* Whether at least two code units of @width bytes, and three quarters of all, look like letters
 * whose low byte is at the offset @low. */
static gboolean
has_wide_letters (const guchar *text, gsize length, gsize width, gsize low)
{
  gsize n_units = length / width;
  gsize n_letters = 0;

  for (gsize unit = 0; unit < n_units; unit++)
    {
      gboolean is_letter = TRUE;

      for (gsize i = 0; i < width; i++)
        is_letter = is_letter && (text[unit * width + i] >= HIGH_BYTE_LIMIT) == (i == low);
      n_letters += is_letter ? 1 : 0;
    }
  return n_letters >= 2 && 4 * n_letters >= 3 * n_units;
}

/* Whether @text has a newline in UTF-16. That is the only reliable sign of Chinese or Japanese in
 * that encoding, whose other bytes can look like anything. Text with a run of NUL bytes, such as a
 * crash leaves in a log file, does not count. */
static gboolean
has_wide_newline (const guchar *text, gsize length, gsize low)
{
  gboolean is_found = FALSE;

  for (gsize i = 0; i + 1 < length; i += 2)
    {
      if (text[i] == '\0' && text[i + 1] == '\0')
        return FALSE;
      is_found = is_found || (text[i + low] == '\n' && text[i + 1 - low] == '\0');
    }
  return is_found;
}

static const char *
guess_wide_encoding (const guchar *text, gsize length)
{
  if (length < 4 || (MIN (MIN (text[0], text[1]), MIN (text[2], text[3])) >= HIGH_BYTE_LIMIT &&
                     memchr (text, '\0', length) == NULL))
    return NULL;
  if (has_wide_letters (text, length, 4, 0))
    return "UTF-32LE";
  if (has_wide_letters (text, length, 4, 3))
    return "UTF-32BE";
  if (has_wide_letters (text, length, 2, 0))
    return "UTF-16LE";
  if (has_wide_letters (text, length, 2, 1))
    return "UTF-16BE";
  if (has_wide_newline (text, length, 0))
    return "UTF-16LE";
  return has_wide_newline (text, length, 1) ? "UTF-16BE" : NULL;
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
  return guess_wide_encoding ((const guchar *) text, MIN (length, SAMPLE_BYTES));
}

gboolean
hw_text_skip_bom (const char **text, gsize *length, GError **error)
{
  const char *encoding = detect_wide_encoding (*text, *length);
  const char *end;

  if (encoding != NULL)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_INVALID_DATA,
                   "expected UTF-8, but the text is %s; convert it with \"iconv -f %s -t UTF-8\"",
                   encoding, encoding);
      if (error != NULL)
        hw_error_get_details (*error)->position =
          g_utf8_validate_len (*text, *length, &end) ? 0 : end - *text;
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

char *
hw_text_escape_controls (const char *text)
{
  g_autofree char *valid = g_utf8_make_valid (text, -1);
  GString *shown = g_string_new (NULL);

  for (const char *at = valid; *at != '\0'; at = g_utf8_next_char (at))
    {
      gunichar character = g_utf8_get_char (at);

      if (character == ' ' || (g_unichar_isprint (character) && !g_unichar_isspace (character)))
        g_string_append_unichar (shown, character);
      else
        g_string_append_printf (shown, "\\u%04x", character);
    }
  return g_string_free (shown, FALSE);
}

const char *
hw_text_name_no_break_space (const char *text, gsize length)
{
  switch (g_utf8_get_char_validated (text, (gssize) length))
    {
    case 0x00a0:
      return "a no-break space (U+00A0)";
    case 0x2007:
      return "a no-break space (U+2007)";
    case 0x202f:
      return "a no-break space (U+202F)";
    default:
      return NULL;
    }
}

const char *
hw_text_find_no_break_space (const char *text)
{
  const char *name = NULL;

  for (gsize length = strlen (text); length > 0 && name == NULL; length--)
    name = hw_text_name_no_break_space (text++, length);
  return name;
}

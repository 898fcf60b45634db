/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/text.h"

#include <string.h>

/* Bytes of a text that hw_text_quote() shows. */
#define QUOTED_BYTES_MAX 64

gsize
hw_text_trim_line_end (const char *text, gsize length)
{
  if (length > 0 && text[length - 1] == '\n')
    length--;
  if (length > 0 && text[length - 1] == '\r')
    length--;
  return length;
}

/* Whether a terminal might do something else with @c than show it. Controls do, separators of lines
 * and paragraphs, and the invisible marks that turn the order of writing around. The joiners stay,
 * because emoji and some scripts are wrong without them. */
static gboolean
is_harmful (gunichar c)
{
  if (c < 0x20 || (c >= 0x7f && c < 0xa0))
    return TRUE;
  if (c == 0x200c || c == 0x200d)
    return FALSE;
  switch ((int) g_unichar_type (c))
    {
    case G_UNICODE_FORMAT:
    case G_UNICODE_LINE_SEPARATOR:
    case G_UNICODE_PARAGRAPH_SEPARATOR:
      return TRUE;
    default:
      return FALSE;
    }
}

void
hw_text_append_escaped (GString *line, const char *text, gssize length)
{
  const char *end = text + (length < 0 ? (gssize) strlen (text) : length);

  for (const char *p = text; p < end;)
    {
      const char *start = p;
      gunichar c;

      while (p < end && (guchar) *p >= 0x20 && (guchar) *p < 0x7f)
        p++;
      g_string_append_len (line, start, p - start);
      if (p == end)
        return;
      c = *p == '\0' ? 0 : g_utf8_get_char_validated (p, end - p);
      if (c == (gunichar) -1 || c == (gunichar) -2)
        {
          g_string_append_printf (line, "\\x%02x", (guint) (guchar) *p++);
          continue;
        }
      if (is_harmful (c))
        g_string_append_printf (line, "\\u%04x", c);
      else
        g_string_append_unichar (line, c);
      p = g_utf8_next_char (p);
    }
}

char *
hw_text_escape (const char *text, gssize length)
{
  GString *line = g_string_new (NULL);

  hw_text_append_escaped (line, text, length);
  return g_string_free (line, FALSE);
}

gsize
hw_text_cut (const char *text, gsize length, gsize max)
{
  if (length <= max)
    return length;
  /* A character has at most three continuation bytes. */
  for (guint i = 0; i < 3 && max > 0 && ((guchar) text[max] & 0xc0) == 0x80; i++)
    max--;
  return max;
}

char *
hw_text_quote (const char *text, gssize length)
{
  gsize whole = length < 0 ? strlen (text) : (gsize) length;
  gsize shown = hw_text_cut (text, whole, QUOTED_BYTES_MAX);
  GString *quoted = g_string_new ("\"");
  gsize start = 0;

  for (gsize i = 0; i < shown; i++)
    if (text[i] == '"' || text[i] == '\\')
      {
        hw_text_append_escaped (quoted, text + start, (gssize) (i - start));
        g_string_append_c (quoted, '\\');
        start = i;
      }
  hw_text_append_escaped (quoted, text + start, (gssize) (shown - start));
  return g_string_free (g_string_append (quoted, shown < whole ? "…\"" : "\""), FALSE);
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

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/json-slice.h"

#include "base/json.h"

#include <string.h>

/* The reader skips strings as such and counts brackets, so no byte inside a value ends it early.
 * The reader needs no recursion, and never reads outside the text. */

static gboolean
is_space (char c)
{
  return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

static const char *
skip_space (const char *p, const char *end)
{
  while (p < end && is_space (*p))
    p++;
  return p;
}

/* @p: the opening quote. Returns the byte behind the closing one, or NULL. */
static const char *
skip_string (const char *p, const char *end)
{
  for (p++; p < end; p++)
    {
      if (*p == '"')
        return p + 1;
      if (*p == '\\')
        p++;
    }
  return NULL;
}

static const char *
skip_nested (const char *p, const char *end)
{
  gsize depth = 0;

  while (p < end)
    {
      if (*p == '"')
        {
          p = skip_string (p, end);
          if (p == NULL)
            return NULL;
          continue;
        }
      if (*p == '{' || *p == '[')
        depth++;
      else if ((*p == '}' || *p == ']') && --depth == 0)
        return p + 1;
      p++;
    }
  return NULL;
}

/* Returns the byte behind the value that starts at @p, or NULL if there is no value. */
static const char *
skip_value (const char *p, const char *end)
{
  const char *start = p;

  if (p == end)
    return NULL;
  if (*p == '"')
    return skip_string (p, end);
  if (*p == '{' || *p == '[')
    return skip_nested (p, end);
  while (p < end && !is_space (*p) && *p != '\0' && strchr (",:{}[]\"", *p) == NULL)
    p++;
  return p > start ? p : NULL;
}

gboolean
hw_json_slice_iter_init (HwJsonSliceIter *iter, HwJsonSlice json)
{
  const char *end = json.text + json.length;
  const char *p = skip_space (json.text, end);

  *iter = (HwJsonSliceIter){ .cursor = end, .end = end };
  if (p == end || (*p != '{' && *p != '['))
    return FALSE;
  *iter = (HwJsonSliceIter){
    .cursor = p + 1,
    .end = end,
    .close = *p == '{' ? '}' : ']',
    .first = TRUE,
  };
  return TRUE;
}

/* Returns the start of the next member, or NULL at the end and where the text is broken. */
static const char *
enter_member (HwJsonSliceIter *iter)
{
  const char *p = skip_space (iter->cursor, iter->end);

  if (p == iter->end || iter->closed)
    return NULL;
  if (*p == iter->close)
    {
      iter->closed = TRUE;
      iter->cursor = p + 1;
      return NULL;
    }
  if (iter->first)
    {
      iter->first = FALSE;
      return p;
    }
  if (*p != ',')
    return NULL;
  return skip_space (p + 1, iter->end);
}

gboolean
hw_json_slice_iter_next (HwJsonSliceIter *iter, HwJsonSlice *name, HwJsonSlice *value)
{
  const char *p = enter_member (iter);
  const char *after;

  *name = (HwJsonSlice){ NULL, 0 };
  if (p == NULL)
    return FALSE;
  if (iter->close == '}')
    {
      after = p < iter->end && *p == '"' ? skip_string (p, iter->end) : NULL;
      if (after == NULL)
        return FALSE;
      *name = (HwJsonSlice){ p, (gsize) (after - p) };
      p = skip_space (after, iter->end);
      if (p == iter->end || *p != ':')
        return FALSE;
      p = skip_space (p + 1, iter->end);
    }
  after = skip_value (p, iter->end);
  if (after == NULL)
    return FALSE;
  *value = (HwJsonSlice){ p, (gsize) (after - p) };
  iter->cursor = after;
  return TRUE;
}

gboolean
hw_json_slice_iter_is_complete (HwJsonSliceIter *iter)
{
  return iter->closed && skip_space (iter->cursor, iter->end) == iter->end;
}

/* Strings and numbers have the strict reader of the daemon, which sees one value at a time. */
static gboolean
parse_scalar (HwJsonSlice value, HwJson *json)
{
  return hw_json_validate (value.text, value.length, 1, json, NULL);
}

gboolean
hw_json_slice_get_member (HwJsonSlice object, const char *name, HwJsonSlice *value)
{
  HwJsonSliceIter iter;
  HwJsonSlice key;
  HwJson string;

  if (!hw_json_slice_iter_init (&iter, object) || iter.close != '}')
    return FALSE;
  while (hw_json_slice_iter_next (&iter, &key, value))
    {
      if (parse_scalar (key, &string) && hw_json_string_equals (&string, name))
        return TRUE;
    }
  return FALSE;
}

gboolean
hw_json_slice_get_uint64 (HwJsonSlice value, guint64 *number)
{
  HwJson json;

  return parse_scalar (value, &json) && hw_json_get_uint (&json, G_MAXUINT64, number);
}

char *
hw_json_slice_dup_string (HwJsonSlice value)
{
  HwJson json;

  return parse_scalar (value, &json) ? hw_json_dup_string (&json, NULL) : NULL;
}

guint64
hw_json_text_get_uint64 (const char *object, const char *name)
{
  HwJsonSlice value;
  guint64 number;

  if (hw_json_slice_get_member (hw_json_slice_of (object), name, &value) &&
      hw_json_slice_get_uint64 (value, &number))
    return number;
  return 0;
}

char *
hw_json_text_dup_string (const char *object, const char *name)
{
  HwJsonSlice value;

  return hw_json_slice_get_member (hw_json_slice_of (object), name, &value)
           ? hw_json_slice_dup_string (value)
           : NULL;
}

static void
append_ascii (GString *json, char c)
{
  if (c == '"' || c == '\\')
    g_string_append_c (json, '\\');
  if ((guchar) c < 0x20)
    g_string_append_printf (json, "\\u%04x", (guint) c);
  else
    g_string_append_c (json, c);
}

guint
hw_json_slice_append_string (GString *json, const char *text, gsize length)
{
  const char *end = text + length;
  guint repaired = 0;

  g_string_append_c (json, '"');
  for (const char *p = text; p < end;)
    {
      gunichar c;
      gsize size;

      if ((guchar) *p < 0x80)
        {
          append_ascii (json, *p++);
          continue;
        }
      c = g_utf8_get_char_validated (p, end - p);
      if (c == (gunichar) -1 || c == (gunichar) -2)
        {
          g_string_append (json, "\357\277\275");
          repaired++;
          p++;
          continue;
        }
      size = (gsize) (g_utf8_next_char (p) - p);
      g_string_append_len (json, p, (gssize) size);
      p += size;
    }
  g_string_append_c (json, '"');
  return repaired;
}

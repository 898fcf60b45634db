/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/json-slice.h"

#include <string.h>

#define DEPTH_MAX 1024

gboolean
hw_json_slice_iter_init (HwJsonSliceIter *iter, HwJsonSlice json)
{
  HwJson container = { json.text };

  hw_json_validate (json.text, json.length, DEPTH_MAX, &container, NULL);
  hw_json_iter_init (iter, &container);
  return container.type == HW_JSON_OBJECT || container.type == HW_JSON_ARRAY;
}

gboolean
hw_json_slice_iter_next (HwJsonSliceIter *iter, HwJsonSlice *name, HwJsonSlice *value)
{
  HwJson key = { 0 }, member;

  if (!hw_json_iter_next (iter, &key, &member))
    return FALSE;
  *name = (HwJsonSlice){ key.text, key.length };
  *value = (HwJsonSlice){ member.text, member.length };
  return TRUE;
}

static gboolean
parse_scalar (HwJsonSlice value, HwJson *json)
{
  return hw_json_validate (value.text, value.length, 1, json, NULL);
}

gboolean
hw_json_slice_get_member (HwJsonSlice object, const char *name, HwJsonSlice *value)
{
  HwJson json, member;

  if (!hw_json_validate (object.text, object.length, DEPTH_MAX, &json, NULL) ||
      json.type != HW_JSON_OBJECT || !hw_json_get_member (&json, name, &member))
    return FALSE;
  *value = (HwJsonSlice){ member.text, member.length };
  return TRUE;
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

guint
hw_json_slice_append_string (GString *json, const char *text, gsize length)
{
  g_autoptr (GString) valid = g_string_sized_new (length);
  const char *end = text + length, *stop;
  guint repaired = 0;

  for (; !g_utf8_validate_len (text, (gsize) (end - text), &stop); text = stop + 1)
    {
      g_string_append_len (valid, text, stop - text);
      g_string_append_unichar (valid, *stop != '\0' ? 0xfffd : 0);
      repaired += *stop != '\0' ? 1 : 0;
    }
  g_string_append_len (valid, text, end - text);
  hw_json_append_string (json, valid->str, valid->len);
  return repaired;
}

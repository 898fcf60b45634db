/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "wire/text-body.h"

/* The deepest nesting that the validator can follow, which is more than the HW_JSON_DEPTH_MAX of an
 * event. A text between the two limits counts as JSON here, so that the engine refuses it and
 * it does not silently become a string. A text that is nested even deeper is not recognized. */
#define DEPTH_RECOGNIZED 1024

gboolean
hw_text_body_append_json (
  GString *data, const char *text, gsize length, gboolean is_declared, GError **not_json)
{
  HwJson json;

  if (length == 0)
    {
      g_string_append (data, "null");
      return TRUE;
    }
  if (!hw_json_validate (text, length, DEPTH_RECOGNIZED, &json, not_json))
    return FALSE;
  if (!is_declared && json.type != HW_JSON_OBJECT && json.type != HW_JSON_ARRAY)
    return FALSE;
  g_string_append_len (data, json.text, (gssize) json.length);
  return TRUE;
}

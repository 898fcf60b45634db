/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/json-answer.h"

void
hw_json_answer_set_text (JsonObject *object, const char *name, const char *text)
{
  g_autofree char *valid = g_utf8_make_valid (text, -1);

  json_object_set_string_member (object, name, valid);
}

void
hw_json_answer_set_strv (JsonObject *object, const char *name, const char *const *strings)
{
  JsonArray *array = json_array_new ();

  for (guint i = 0; strings != NULL && strings[i] != NULL; i++)
    json_array_add_string_element (array, strings[i]);
  json_object_set_array_member (object, name, array);
}

static GString *
generate (JsonNode *root)
{
  g_autoptr (JsonGenerator) generator = json_generator_new ();
  GString *json = g_string_new (NULL);
  g_auto (GStrv) parts = NULL;

  json_generator_set_root (generator, root);
  json_generator_to_gstring (generator, json);
  /* json-glib 1.6 leaves U+001F unescaped, which is invalid JSON. That byte can only occur in a
   * string, so every occurrence is escaped here. g_string_replace() would take quadratic time. */
  parts = g_strsplit (json->str, "\x1f", -1);
  g_string_assign (json, parts[0]);
  for (guint i = 1; parts[i] != NULL; i++)
    g_string_append_printf (json, "\\u001f%s", parts[i]);
  return json;
}

GString *
hw_json_answer_format (JsonObject *object)
{
  g_autoptr (JsonNode) root = json_node_init_object (json_node_alloc (), object);

  return generate (root);
}

GString *
hw_json_answer_format_array (JsonArray *array)
{
  g_autoptr (JsonNode) root = json_node_init_array (json_node_alloc (), array);

  return generate (root);
}

GString *
hw_json_answer_format_text (const char *name, const char *text)
{
  g_autoptr (JsonObject) object = json_object_new ();

  hw_json_answer_set_text (object, name, text);
  return hw_json_answer_format (object);
}

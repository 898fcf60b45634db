/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Our JSON reader and json-glib read the same from random valid documents. Run it with --seed to
 * repeat a failure. The documents have nothing that json-glib is known to alter: no U+0000, lone
 * surrogate, repeated name or integer of 2^63 or more. */
#include "config.h"

#include "base/json.h"

#include <json-glib/json-glib.h>

#define N_DOCUMENTS 3000
#define DEPTH_MAX   6

static void
append_any (GString *text, const char *const *choices, guint n)
{
  g_string_append (text, choices[g_test_rand_int_range (0, (gint32) n)]);
}

static void
append_space (GString *text)
{
  static const char *const spaces[] = { "", "", "", " ", "\n", "\t\r\n " };

  append_any (text, spaces, G_N_ELEMENTS (spaces));
}

static void
append_string (GString *text, guint suffix)
{
  static const char *const pieces[] = { "a",
                                        "a longer run of plain text",
                                        " ",
                                        "}",
                                        "]",
                                        ",",
                                        ":",
                                        "\\\"",
                                        "\\\\",
                                        "\\/",
                                        "\\b",
                                        "\\f",
                                        "\\n",
                                        "\\r",
                                        "\\t",
                                        "\\u0001",
                                        "\\u00E4",
                                        "\\u20ac",
                                        "\\ud83d\\ude8c",
                                        "ä",
                                        "€",
                                        "🚌" };

  g_string_append_c (text, '"');
  for (int n = g_test_rand_int_range (0, 8); n > 0; n--)
    append_any (text, pieces, G_N_ELEMENTS (pieces));
  g_string_append_printf (text, "%u\"", suffix);
}

static void
append_value (GString *text, guint depth)
{
  static const char *const scalars[] = { "null",    "true", "false",
                                         "0",       "-7",   "0.5",
                                         "-1.25e3", "2E-2", "9223372036854775807" };
  int kind = g_test_rand_int_range (0, depth < DEPTH_MAX ? 5 : 3);

  append_space (text);
  if (kind == 0)
    append_any (text, scalars, G_N_ELEMENTS (scalars));
  else if (kind == 1)
    g_string_append_printf (text, "%u", (guint) g_test_rand_int ());
  else if (kind == 2)
    append_string (text, 0);
  else
    {
      g_string_append_c (text, kind == 3 ? '[' : '{');
      for (guint n = (guint) g_test_rand_int_range (0, 5); n > 0; n--)
        {
          append_space (text);
          if (kind == 4)
            {
              append_string (text, n);
              append_space (text);
              g_string_append_c (text, ':');
            }
          append_value (text, depth + 1);
          g_string_append (text, n > 1 ? "," : "");
        }
      g_string_append_c (text, kind == 3 ? ']' : '}');
    }
  append_space (text);
}

static void
assert_same_scalar (const HwJson *ours, JsonNode *theirs)
{
  g_autofree char *string = hw_json_dup_string (ours, NULL);
  g_autofree char *text = g_strndup (ours->text, ours->length);
  gboolean flag;
  guint64 number;

  g_assert_cmpstr (string, ==, json_node_get_string (theirs));
  if (hw_json_get_boolean (ours, &flag))
    g_assert_true (json_node_get_value_type (theirs) == G_TYPE_BOOLEAN &&
                   flag == json_node_get_boolean (theirs));
  else if (hw_json_get_uint (ours, G_MAXINT64, &number))
    g_assert_cmpint ((gint64) number, ==, json_node_get_int (theirs));
  else if (string == NULL)
    g_assert_cmpfloat_with_epsilon (g_ascii_strtod (text, NULL), json_node_get_double (theirs),
                                    1e-9);
}

static void
assert_same (const HwJson *ours, JsonNode *theirs)
{
  HwJson name, value;
  HwJsonIter iter;
  guint n = 0;

  g_assert_cmpint (ours->type == HW_JSON_NULL, ==, JSON_NODE_HOLDS_NULL (theirs));
  g_assert_cmpint (ours->type == HW_JSON_ARRAY, ==, JSON_NODE_HOLDS_ARRAY (theirs));
  g_assert_cmpint (ours->type == HW_JSON_OBJECT, ==, JSON_NODE_HOLDS_OBJECT (theirs));
  if (JSON_NODE_HOLDS_VALUE (theirs))
    assert_same_scalar (ours, theirs);
  for (hw_json_iter_init (&iter, ours); hw_json_iter_next (&iter, &name, &value); n++)
    {
      g_autofree char *key = iter.is_object ? hw_json_dup_string (&name, NULL) : NULL;

      assert_same (&value, key != NULL ? json_object_get_member (json_node_get_object (theirs), key)
                                       : json_array_get_element (json_node_get_array (theirs), n));
    }
  if (ours->type == HW_JSON_OBJECT)
    g_assert_cmpuint (n, ==, json_object_get_size (json_node_get_object (theirs)));
  if (ours->type == HW_JSON_ARRAY)
    g_assert_cmpuint (n, ==, json_array_get_length (json_node_get_array (theirs)));
}

static void
test_same_values (void)
{
  for (guint i = 0; i < N_DOCUMENTS; i++)
    {
      g_autoptr (GString) text = g_string_new ("[");
      g_autoptr (JsonNode) theirs = NULL;
      g_autoptr (GError) error = NULL;
      HwJson ours;

      append_value (text, 0);
      g_string_append_c (text, ']');
      g_assert_true (hw_json_validate (text->str, text->len, DEPTH_MAX + 1, &ours, NULL));
      theirs = json_from_string (text->str, &error);
      g_assert_no_error (error);
      assert_same (&ours, theirs);
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/json-glib/same-values", test_same_values);
  return g_test_run ();
}

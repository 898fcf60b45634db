/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/json.h"

#include <string.h>

/* All members as `name=value` and LF; `broken` at the end where the text is. */
static char *
walk (const char *text)
{
  GString *seen = g_string_new (NULL);
  HwJsonIter iter;
  HwJson key = { 0 };
  HwJson value;

  if (hw_json_iter_parse (&iter, text) == HW_JSON_INVALID)
    g_string_append (seen, "none");
  while (hw_json_iter_next (&iter, &key, &value))
    g_string_append_printf (seen, "%.*s=%.*s\n", (int) key.length, key.length > 0 ? key.text : "",
                            (int) value.length, value.text);
  return g_string_free (seen, FALSE);
}

static void
assert_walk (const char *text, const char *expected)
{
  g_autofree char *seen = walk (text);

  g_assert_cmpstr (seen, ==, expected);
}

static void
test_members_are_slices (void)
{
  assert_walk (" { \"a\" : 1e400 ,\"b\":{\"}\":[1,\"]\\\"\"]},\n\"c\":[ ] } ",
               "\"a\"=1e400\n\"b\"={\"}\":[1,\"]\\\"\"]}\n\"c\"=[ ]\n");
  assert_walk ("[1,{\"a\":[2]},\"x\"]", "=1\n={\"a\":[2]}\n=\"x\"\n");
  assert_walk ("{}", "");
  assert_walk ("[]", "");
}

static void
test_last_of_equal_names (void)
{
  g_assert_cmpuint (hw_json_text_get_uint64 ("{\"a\":1,\"b\":2,\"\\u0061\":3}", "a"), ==, 3);
  g_assert_cmpuint (hw_json_text_get_uint64 ("[1]", ""), ==, 0);
}

static void
test_broken_texts_end (void)
{
  static const char *const texts[] = { "",           "1 1",        "{",
                                       "{\"a\"",     "{\"a\":}",   "{\"a\":\"x\\",
                                       "{\"a\":[{]", "{\"a\":1",   "{\"a\":1 2}",
                                       "{\"a\":1,}", "{\"a\":1}x", "{a:1}" };

  for (gsize i = 0; i < G_N_ELEMENTS (texts); i++)
    assert_walk (texts[i], "none");
}

static void
test_deep_nesting_needs_no_stack (void)
{
  g_autoptr (GString) text = g_string_new ("[");

  for (int i = 0; i < 1000000; i++)
    g_string_append_c (text, '[');
  assert_walk (text->str, "none");
}

static void
assert_string (const char *json, const char *expected)
{
  HwJson value = hw_json_parse (json);
  g_autofree char *text = hw_json_dup_string (&value, NULL);

  g_assert_cmpstr (text, ==, expected);
}

static void
test_strings (void)
{
  assert_string ("\"\"", "");
  assert_string ("\"a\\\"\\\\\\/\\b\\f\\n\\r\\t\"", "a\"\\/\b\f\n\r\t");
  assert_string ("\"\\u00e4\\ud83d\\ude8c\"", "\303\244\360\237\232\214");
  assert_string ("\"\\ud83d\"", "\357\277\275");
  assert_string ("\"\\ud83d\\u0041\"", "\357\277\275A");
  assert_string ("\"\\udc00\"", "\357\277\275");
  assert_string ("\"\\u0000\"", NULL);
  assert_string ("\"\\x\"", NULL);
  assert_string ("\"\\u12\"", NULL);
  assert_string ("\"a\"b\"", NULL);
  assert_string ("\"\n\"", NULL);
  assert_string ("\"\377\"", NULL);
  assert_string ("\"", NULL);
  assert_string ("1", NULL);
  assert_string ("", NULL);
}

static void
test_append_string_repairs (void)
{
  const char bytes[] = "a\"\\\n\0\303\244\377\342\202";
  g_autoptr (GString) json = g_string_new (NULL);

  g_assert_cmpuint (hw_json_append_bytes (json, bytes, sizeof bytes - 1), ==, 3);
  g_assert_cmpstr (json->str, ==,
                   "\"a\\\"\\\\\\n\\u0000\303\244\357\277\275\357\277\275\357\277\275\"");
}

static gboolean
get_number (const char *text, guint64 *number)
{
  HwJson value = hw_json_parse (text);

  return hw_json_get_uint (&value, G_MAXUINT64, number);
}

static void
test_numbers (void)
{
  guint64 number;

  g_assert_true (get_number ("9007199254740991", &number));
  g_assert_cmpuint (number, ==, G_GUINT64_CONSTANT (9007199254740991));
  g_assert_false (get_number ("1.5", &number));
  g_assert_false (get_number ("-1", &number));
  g_assert_false (get_number ("null", &number));
  g_assert_false (get_number ("99999999999999999999999999", &number));
}

static void
test_get_member (void)
{
  HwJson value;

  g_assert_true (hw_json_text_get_member ("{\"x\":{\"d\":1},\"d\\u0061ta\":[2]}", "data", &value));
  g_assert_cmpmem (value.text, value.length, "[2]", 3);
  g_assert_false (hw_json_text_get_member ("{\"x\":{\"data\":1}}", "data", &value));
  g_assert_false (hw_json_text_get_member ("[1]", "data", &value));
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/json-parse/members-are-slices", test_members_are_slices);
  g_test_add_func ("/json-parse/broken-texts-end", test_broken_texts_end);
  g_test_add_func ("/json-parse/deep-nesting-needs-no-stack", test_deep_nesting_needs_no_stack);
  g_test_add_func ("/json-parse/strings", test_strings);
  g_test_add_func ("/json-parse/append-string-repairs", test_append_string_repairs);
  g_test_add_func ("/json-parse/numbers", test_numbers);
  g_test_add_func ("/json-parse/get-member", test_get_member);
  g_test_add_func ("/json-parse/last-of-equal-names", test_last_of_equal_names);
  return g_test_run ();
}

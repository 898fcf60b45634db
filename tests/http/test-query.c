/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/query.h"

#include "base/error.h"

static void
test_values_are_decoded (void)
{
  g_autoptr (HwHttpQuery) query = hw_http_query_new ("a=1&b=x%20y+z&c&d=&a=2&%65=f&=v&&g=h=i");

  g_assert_cmpuint (hw_http_query_count (query, "a"), ==, 2);
  g_assert_cmpstr (hw_http_query_get (query, "a", 0), ==, "1");
  g_assert_cmpstr (hw_http_query_get (query, "a", 1), ==, "2");
  g_assert_cmpstr (hw_http_query_get (query, "a", 2), ==, NULL);
  g_assert_cmpstr (hw_http_query_get (query, "b", 0), ==, "x y z");
  g_assert_cmpuint (hw_http_query_count (query, "c"), ==, 1);
  g_assert_cmpstr (hw_http_query_get (query, "c", 0), ==, NULL);
  g_assert_cmpstr (hw_http_query_get (query, "d", 0), ==, "");
  g_assert_cmpstr (hw_http_query_get (query, "e", 0), ==, "f");
  g_assert_cmpstr (hw_http_query_get (query, "", 0), ==, "v");
  g_assert_cmpstr (hw_http_query_get (query, "g", 0), ==, "h=i");
  g_assert_cmpuint (hw_http_query_count (query, "A"), ==, 0);
}

static void
test_what_is_no_text_has_no_value (void)
{
  static const char *const bad[] = { "k=%",   "k=%4",    "k=%zz",    "k=%ff",
                                     "k=%00", "k=a%00b", "k=%c3%28", "k=%ed%a0%80" };

  for (guint i = 0; i < G_N_ELEMENTS (bad); i++)
    {
      g_autoptr (HwHttpQuery) query = hw_http_query_new (bad[i]);

      g_assert_cmpuint (hw_http_query_count (query, "k"), ==, 1);
      g_assert_null (hw_http_query_get (query, "k", 0));
    }
}

static void
test_nothing_is_an_empty_query (void)
{
  g_autoptr (HwHttpQuery) none = hw_http_query_new (NULL);
  g_autoptr (HwHttpQuery) empty = hw_http_query_new ("");
  g_autoptr (HwHttpQuery) bad_key = hw_http_query_new ("%zz=1");

  g_assert_cmpuint (hw_http_query_count (none, ""), ==, 0);
  g_assert_cmpuint (hw_http_query_count (empty, ""), ==, 0);
  g_assert_cmpuint (hw_http_query_count (bad_key, "%zz"), ==, 0);
}

static void
test_paths_may_hold_nul (void)
{
  g_autoptr (GString) text = hw_http_unescape ("a%00+%e2%82%ac", 14, FALSE);

  g_assert_nonnull (text);
  g_assert_cmpmem (text->str, text->len, "a\0+\xe2\x82\xac", 6);
  g_assert_null (hw_http_unescape ("%00%ff", 6, FALSE));
}

static void
test_cursors (void)
{
  static const struct
  {
    const char *text;
    gboolean is_good;
    guint64 id;
  } cases[] = {
    { "0", TRUE, 0 },
    { "00", TRUE, 0 },
    { "01", TRUE, 1 },
    { " 1", TRUE, 1 },
    { "1 \t", TRUE, 1 },
    { "9007199254740991", TRUE, HW_ID_MAX },
    { "00000000000000000009007199254740991", TRUE, HW_ID_MAX },
    { "9007199254740992", FALSE, 0 },
    { "18446744073709551616", FALSE, 0 },
    { "99999999999999999999999", FALSE, 0 },
    { "", FALSE, 0 },
    { " ", FALSE, 0 },
    { "-1", FALSE, 0 },
    { "+1", FALSE, 0 },
    { "1.5", FALSE, 0 },
    { "0x1", FALSE, 0 },
    { "1e0", FALSE, 0 },
    { "abc", FALSE, 0 },
    { "1,1", FALSE, 0 },
    { "1 1", FALSE, 0 },
    { "\xff", FALSE, 0 },
    { "\xd9\xa1", FALSE, 0 },
    { NULL, FALSE, 0 },
  };

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      guint64 id = 77;
      gboolean is_good = hw_http_parse_last_event_id (cases[i].text, &id);

      g_assert_cmpint (is_good, ==, cases[i].is_good);
      if (is_good)
        g_assert_cmpuint (id, ==, cases[i].id);
    }
}

static void
test_unknown_keys (void)
{
  static const char *const known[] = { "a", "b", NULL };
  g_autoptr (HwHttpQuery) fine = hw_http_query_new ("b=1&a&a=%ff");
  g_autoptr (HwHttpQuery) unknown = hw_http_query_new ("a=1&A=2&c=3");
  g_autoptr (HwHttpQuery) no_text = hw_http_query_new ("a=1&%zz=2");

  g_assert_cmpstr (hw_http_query_find_unknown (fine, known), ==, NULL);
  g_assert_cmpstr (hw_http_query_find_unknown (unknown, known), ==, "A");
  g_assert_cmpstr (hw_http_query_find_unknown (no_text, known), ==, "");
}

static void
test_max_queued (void)
{
  static const char *const bad[] = {
    "",     "15",   "2049", "0",   "99999999999999999999", "abc", "+16", " 16", "16 ",
    "16.0", "0x10", "-16",  "1e2", "\xd9\xa1\xd9\xa6",     NULL
  };
  guint value = 0;

  g_assert_true (hw_http_parse_max_queued ("16", &value, NULL));
  g_assert_cmpuint (value, ==, 16);
  g_assert_true (hw_http_parse_max_queued ("2048", &value, NULL));
  g_assert_cmpuint (value, ==, 2048);
  g_assert_true (hw_http_parse_max_queued ("016", &value, NULL));
  g_assert_cmpuint (value, ==, 16);
  for (guint i = 0; i < G_N_ELEMENTS (bad); i++)
    {
      g_autoptr (GError) error = NULL;

      g_assert_false (hw_http_parse_max_queued (bad[i], &value, &error));
      g_assert_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION);
    }
  g_assert_cmpuint (value, ==, 16);
}

static void
test_a_ticket_is_never_copied (void)
{
  static const HwField fields[] = { { NULL } };
  static const char *const others[] = { NULL };
  g_autofree char *json =
    hw_http_dup_unknown_parameters ("ticket=a&%74icket=%ff&ticket&b=c", fields, others, NULL);

  g_assert_cmpstr (json, ==, "{\"b\":\"c\"}");
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/http/query/values-are-decoded", test_values_are_decoded);
  g_test_add_func ("/http/query/what-is-no-text-has-no-value", test_what_is_no_text_has_no_value);
  g_test_add_func ("/http/query/nothing-is-an-empty-query", test_nothing_is_an_empty_query);
  g_test_add_func ("/http/query/paths-may-hold-nul", test_paths_may_hold_nul);
  g_test_add_func ("/http/query/cursors", test_cursors);
  g_test_add_func ("/http/query/unknown-keys-are-found", test_unknown_keys);
  g_test_add_func ("/http/query/max-queued", test_max_queued);
  g_test_add_func ("/http/query/a-ticket-is-never-copied", test_a_ticket_is_never_copied);
  return g_test_run ();
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/encoding.h"
#include "base/error.h"
#include "base/text.h"

#include <string.h>

static void
assert_skips (const char *text, gsize length, gsize n_skipped)
{
  const char *rest = text;
  gsize rest_length = length;

  g_assert_true (hw_encoding_skip_bom (&rest, &rest_length, NULL));
  g_assert_true (rest == text + n_skipped);
  g_assert_cmpuint (rest_length, ==, length - n_skipped);
}

static void
test_skips_only_a_whole_mark (void)
{
  assert_skips ("\xef\xbb\xbf{}", 5, 3);
  assert_skips ("\xef\xbb\xbf", 3, 3);
  assert_skips ("\xef\xbb\xbf", 2, 0);
  assert_skips ("", 0, 0);
}

static void
assert_refused (const char *text, gsize length, gint64 position)
{
  g_autoptr (GError) error = NULL;

  g_assert_false (hw_encoding_skip_bom (&text, &length, &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_INVALID_DATA);
  g_assert_nonnull (strstr (error->message, "iconv -f UTF-16 -t UTF-8"));
  g_assert_nonnull (strstr (error->message, "--null"));
  g_assert_cmpint (hw_error_get_details (error)->position, ==, position);
}

static void
test_refuses_other_marks_and_early_nuls (void)
{
  g_autofree char *text = g_strnfill (1024, 'x');

  assert_refused ("\xff\xfe", 2, 0);
  assert_refused ("\xfe\xff\x4f\x60", 4, 0);
  assert_refused ("\0\0\xfe\xff", 4, 0);
  assert_refused ("one\0two\0", 8, 3);
  assert_refused (text + 1, 1024, 1023);
  assert_skips (text, 1025, 0);
  g_assert_false (hw_encoding_check (text, 1025, NULL));
  assert_skips ("\xff\xfe", 1, 0);
  assert_skips ("a\1b\1c\1d\1", 8, 0);
}

static void
test_escape_takes_any_bytes (void)
{
  g_autofree char *text = hw_text_escape ("a\0b\033\342\200\256\377\342\202", 10);
  g_autofree char *emoji = hw_text_escape ("\360\237\221\251\342\200\215\360\237\232\200", -1);
  g_autofree char *quoted = hw_text_quote ("\"ä\\\n\"", -1);

  g_assert_cmpstr (text, ==, "a\\u0000b\\u001b\\u202e\\xff\\xe2\\x82");
  g_assert_cmpstr (emoji, ==, "\360\237\221\251\342\200\215\360\237\232\200");
  g_assert_cmpstr (quoted, ==, "\"\\\"ä\\\\\\u000a\\\"\"");
}

static void
test_cuts_between_characters (void)
{
  static const gsize lengths[] = { 0, 1, 1, 1, 1, 5, 5, 7, 7 };

  for (gsize max = 0; max < G_N_ELEMENTS (lengths); max++)
    g_assert_cmpuint (hw_text_cut ("a😀ä", 7, max), ==, lengths[max]);
  g_assert_cmpuint (hw_text_cut ("\x80\x80\x80\x80\x80\x80", 6, 5), ==, 2);
}

static void
test_trims_one_line_end (void)
{
  g_assert_cmpuint (hw_text_trim_line_end ("", 0), ==, 0);
  g_assert_cmpuint (hw_text_trim_line_end ("a", 1), ==, 1);
  g_assert_cmpuint (hw_text_trim_line_end ("a\r", 2), ==, 1);
  g_assert_cmpuint (hw_text_trim_line_end ("a\r\n", 3), ==, 1);
  g_assert_cmpuint (hw_text_trim_line_end ("a\n\n", 3), ==, 2);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/text/skips-only-a-whole-mark", test_skips_only_a_whole_mark);
  g_test_add_func ("/text/refuses-other-marks-and-early-nuls",
                   test_refuses_other_marks_and_early_nuls);
  g_test_add_func ("/text/escape-takes-any-bytes", test_escape_takes_any_bytes);
  g_test_add_func ("/text/cuts-between-characters", test_cuts_between_characters);
  g_test_add_func ("/text/trims-one-line-end", test_trims_one_line_end);
  return g_test_run ();
}

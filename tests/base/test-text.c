/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "base/text.h"

#include <string.h>

static void
assert_skips (const char *text, gsize length, gsize n_skipped)
{
  const char *rest = text;
  gsize rest_length = length;

  g_assert_true (hw_text_skip_bom (&rest, &rest_length, NULL));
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
  assert_skips ("one\0two\0", 8, 0);
}

static void
test_names_wide_encodings (void)
{
  static const char *const encodings[] = { "UTF-16", "UTF-16LE", "UTF-16BE",
                                           "UTF-32", "UTF-32LE", "UTF-32BE" };

  for (gsize i = 0; i < G_N_ELEMENTS (encodings); i++)
    {
      gsize length;
      g_autofree char *wide =
        g_convert ("price: 5 €\r\n", -1, encodings[i], "UTF-8", NULL, &length, NULL);
      g_autofree char *command = g_strdup_printf ("iconv -f %s -t", encodings[i]);
      g_autoptr (GError) error = NULL;
      const char *text = wide;

      g_assert_false (hw_text_skip_bom (&text, &length, &error));
      g_assert_error (error, HW_ERROR, HW_ERROR_INVALID_DATA);
      g_assert_nonnull (strstr (error->message, command));
    }
}

static void
test_recognizes_utf16_of_other_scripts (void)
{
  static const char *const texts[] = { "\"Привет\"\n", "Привет", "你好\n", "こんにちは\r\n上\r\n" };

  for (gsize i = 0; i < 2 * G_N_ELEMENTS (texts); i++)
    {
      const char *encoding = i % 2 == 0 ? "UTF-16LE" : "UTF-16BE";
      gsize length;
      g_autofree char *wide = g_convert (texts[i / 2], -1, encoding, "UTF-8", NULL, &length, NULL);
      g_autoptr (GError) error = NULL;
      const char *text = wide;

      g_assert_false (hw_text_skip_bom (&text, &length, &error));
      g_assert_nonnull (strstr (error->message, encoding));
      assert_skips (texts[i / 2], strlen (texts[i / 2]), 0);
    }
  assert_skips ("a\0b\n", 4, 0);
  assert_skips ("log\nx\n\0\0\0\0more\n", 15, 0);
  assert_skips ("ab\n\0\0\0\0\0more text\n", 18, 0);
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
  g_test_add_func ("/text/names-wide-encodings", test_names_wide_encodings);
  g_test_add_func ("/text/recognizes-utf16-of-other-scripts",
                   test_recognizes_utf16_of_other_scripts);
  g_test_add_func ("/text/trims-one-line-end", test_trims_one_line_end);
  return g_test_run ();
}

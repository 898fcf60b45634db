/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/line-window.h"

static void
add (HwLineWindow *window, guint64 number, const char *text)
{
  g_string_append (hw_line_window_begin (window), text);
  hw_line_window_end (window, number);
}

static void
assert_unsent (HwLineWindow *window, const char *expected)
{
  gsize length;
  const char *unsent = hw_line_window_get_unsent (window, &length);
  g_autofree char *text = g_strndup (unsent, length);

  g_assert_cmpstr (text, ==, expected);
}

static void
test_answers_take_lines_in_order (void)
{
  g_autoptr (HwLineWindow) window = hw_line_window_new ();

  g_assert_false (hw_line_window_pop (window));
  g_assert_cmpuint (hw_line_window_get_number (window), ==, 0);
  add (window, 1, "a");
  add (window, 3, "bb");
  assert_unsent (window, "a\nbb\n");
  g_assert_false (hw_line_window_pop (window));
  hw_line_window_add_sent (window, 2);
  assert_unsent (window, "bb\n");
  g_assert_cmpuint (hw_line_window_get_n_sent (window), ==, 1);
  g_assert_cmpuint (hw_line_window_get_number (window), ==, 1);
  g_assert_true (hw_line_window_pop (window));
  g_assert_cmpuint (hw_line_window_get_number (window), ==, 3);
  g_assert_false (hw_line_window_pop (window));
  add (window, 4, "c");
  assert_unsent (window, "bb\nc\n");
  hw_line_window_add_sent (window, 5);
  g_assert_true (hw_line_window_pop (window));
  g_assert_true (hw_line_window_pop (window));
  g_assert_cmpuint (hw_line_window_get_n_lines (window), ==, 0);
  assert_unsent (window, "");
}

static void
test_rewind_sends_again_what_is_not_answered (void)
{
  g_autoptr (HwLineWindow) window = hw_line_window_new ();

  add (window, 1, "a");
  add (window, 2, "b");
  add (window, 3, "c");
  hw_line_window_add_sent (window, 5); /* the last one in part */
  g_assert_cmpuint (hw_line_window_get_n_sent (window), ==, 2);
  g_assert_true (hw_line_window_pop (window));
  hw_line_window_rewind (window);
  g_assert_cmpuint (hw_line_window_get_n_sent (window), ==, 0);
  g_assert_false (hw_line_window_pop (window));
  assert_unsent (window, "b\nc\n");
}

static void
test_room_is_bounded (void)
{
  g_autoptr (HwLineWindow) window = hw_line_window_new ();
  g_autoptr (HwLineWindow) large = hw_line_window_new ();
  g_autofree char *text = g_strnfill (1024 * 1024 - 2, 'x');
  guint n = 0;

  while (hw_line_window_has_room (window))
    add (window, ++n, "x");
  g_assert_cmpuint (n, ==, 8192);
  hw_line_window_add_sent (window, 2);
  hw_line_window_pop (window);
  g_assert_true (hw_line_window_has_room (window));

  add (large, 1, text);
  g_assert_true (hw_line_window_has_room (large));
  add (large, 2, "");
  g_assert_false (hw_line_window_has_room (large));
}

/* More goes through than the window holds, in pieces that end anywhere. */
static void
test_long_way (void)
{
  g_autoptr (HwLineWindow) window = hw_line_window_new ();
  g_autoptr (GString) all = g_string_new (NULL);
  g_autoptr (GString) expected = g_string_new (NULL);
  guint64 next = 1;

  for (guint i = 1; i <= 30000; i++)
    {
      g_autofree char *text =
        g_strdup_printf ("line %u of some more bytes, so that the text is cut now and then", i);
      gsize length;
      const char *unsent;

      g_string_append_printf (expected, "%s\n", text);
      add (window, i, text);
      if (i % 7 == 0)
        continue;
      unsent = hw_line_window_get_unsent (window, &length);
      length = i < 30000 ? length * (i % 5) / 4 : length;
      length = MIN (length, strlen (unsent));
      g_string_append_len (all, unsent, (gssize) length);
      hw_line_window_add_sent (window, length);
      while (hw_line_window_get_n_sent (window) > 3)
        {
          g_assert_cmpuint (hw_line_window_get_number (window), ==, next++);
          g_assert_true (hw_line_window_pop (window));
        }
    }
  g_assert_cmpstr (all->str, ==, expected->str);
  g_assert_cmpuint (next, ==, 30000 - 2);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/lib/line-window/answers-take-lines-in-order",
                   test_answers_take_lines_in_order);
  g_test_add_func ("/lib/line-window/rewind-sends-again-what-is-not-answered",
                   test_rewind_sends_again_what_is_not_answered);
  g_test_add_func ("/lib/line-window/room-is-bounded", test_room_is_bounded);
  g_test_add_func ("/lib/line-window/long-way", test_long_way);
  return g_test_run ();
}

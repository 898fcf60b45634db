/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/seen.h"

static void
test_remembers_in_any_order (void)
{
  g_autoptr (HwSeen) seen = hw_seen_new (10);

  g_assert_false (hw_seen_contains (seen, 5));
  hw_seen_add (seen, 5);
  hw_seen_add (seen, 9);
  hw_seen_add (seen, 2);
  hw_seen_add (seen, 5);
  for (guint64 id = 0; id < 12; id++)
    g_assert_cmpint (hw_seen_contains (seen, id), ==, id == 2 || id == 5 || id == 9);
}

static void
test_forgets_up_to_the_low_water_mark (void)
{
  g_autoptr (HwSeen) seen = hw_seen_new (10);

  hw_seen_forget_up_to (seen, 3);
  hw_seen_add (seen, 2);
  hw_seen_add (seen, 5);
  hw_seen_add (seen, 6);
  hw_seen_forget_up_to (seen, 5);
  g_assert_false (hw_seen_contains (seen, 5));
  g_assert_true (hw_seen_contains (seen, 6));
  hw_seen_forget_up_to (seen, G_MAXUINT64);
  g_assert_false (hw_seen_contains (seen, 6));
  hw_seen_add (seen, 1);
  hw_seen_clear (seen);
  g_assert_false (hw_seen_contains (seen, 1));
}

static void
test_is_bounded (void)
{
  g_autoptr (HwSeen) seen = hw_seen_new (3);

  for (guint64 id = 1; id <= 100; id++)
    {
      hw_seen_add (seen, id);
      for (guint64 old = 1; old <= id; old++)
        g_assert_cmpint (hw_seen_contains (seen, old), ==, old + 3 > id);
    }
}

static void
test_agrees_with_a_table (void)
{
  g_autoptr (HwSeen) seen = hw_seen_new (1000);
  g_autoptr (GHashTable) model = g_hash_table_new (NULL, NULL);
  guint64 mark = 0;

  for (guint i = 0; i < 20000; i++)
    {
      guint64 id = mark + 1 + g_test_rand_int_range (0, 200);

      hw_seen_add (seen, id);
      g_hash_table_add (model, GSIZE_TO_POINTER ((gsize) id));
      if (g_test_rand_int_range (0, 4) == 0)
        {
          guint64 next = mark + (guint64) g_test_rand_int_range (0, 20);

          for (; mark < next; mark++)
            g_hash_table_remove (model, GSIZE_TO_POINTER ((gsize) mark + 1));
          hw_seen_forget_up_to (seen, mark);
        }
      id = mark + (guint64) g_test_rand_int_range (0, 220);
      g_assert_cmpint (hw_seen_contains (seen, id), ==,
                       g_hash_table_contains (model, GSIZE_TO_POINTER ((gsize) id)));
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/lib/seen/remembers-in-any-order", test_remembers_in_any_order);
  g_test_add_func ("/lib/seen/forgets-up-to-the-low-water-mark",
                   test_forgets_up_to_the_low_water_mark);
  g_test_add_func ("/lib/seen/is-bounded", test_is_bounded);
  g_test_add_func ("/lib/seen/agrees-with-a-table", test_agrees_with_a_table);
  return g_test_run ();
}

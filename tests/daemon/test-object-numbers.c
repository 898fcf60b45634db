/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/object-numbers.h"

static void
test_long_run (void)
{
  const char *folder = g_get_user_runtime_dir ();
  g_autoptr (HwEngine) crashed = hw_engine_new (NULL);
  g_autoptr (HwEngine) next = hw_engine_new (NULL);
  HwObjectNumbers *numbers;

  g_assert_no_errno (g_mkdir_with_parents (folder, 0700));
  numbers = hw_object_numbers_new (crashed, folder);
  for (guint i = 0; i < 10; i++)
    {
      hw_object_numbers_tick (numbers);
      hw_engine_set_last_number (crashed, hw_engine_get_last_number (crashed) + 400000);
    }
  hw_object_numbers_free (hw_object_numbers_new (next, folder));
  g_assert_cmpuint (hw_engine_get_last_number (next), >=, hw_engine_get_last_number (crashed));
  hw_object_numbers_free (numbers);
}

static void
test_shorter_number (void)
{
  const char *folder = g_get_user_runtime_dir ();
  g_autofree char *path = g_build_filename (folder, "object-number", NULL);

  g_assert_no_errno (g_mkdir_with_parents (folder, 0700));
  g_assert_true (g_file_set_contents (path, "9500000", -1, NULL));
  for (guint i = 0; i < 2; i++)
    {
      g_autoptr (HwEngine) engine = hw_engine_new (NULL);

      hw_object_numbers_free (hw_object_numbers_new (engine, folder));
      g_assert_cmpuint (hw_engine_get_last_number (engine), ==, 9500000);
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, G_TEST_OPTION_ISOLATE_DIRS, NULL);
  g_test_add_func ("/object-numbers/reservation-keeps-ahead-of-a-long-run", test_long_run);
  g_test_add_func ("/object-numbers/shorter-number-replaces-the-reservation", test_shorter_number);
  return g_test_run ();
}

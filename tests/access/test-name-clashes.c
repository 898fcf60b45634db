/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/watch/name-clashes.h"

static void
count_message (const char *domain, GLogLevelFlags level, const char *text, gpointer user_data)
{
  (*(guint *) user_data)++;
}

/* Adds @file under the names @from to @to. Returns: the number of reports. */
static guint
add (HwNameClashes *clashes, guint from, guint to, const char *file)
{
  guint n = 0;
  guint handler = g_log_set_handler (G_LOG_DOMAIN, G_LOG_LEVEL_MESSAGE, count_message, &n);

  for (guint i = from; i <= to; i++)
    {
      g_autofree char *name = g_strdup_printf ("prog:%u", i);

      hw_name_clashes_add (clashes, name, g_strdup (file));
    }
  g_log_remove_handler (G_LOG_DOMAIN, handler);
  return n;
}

static void
test_remembers_256_names (void)
{
  HwNameClashes clashes = { 0 };

  g_assert_cmpuint (add (&clashes, 1, 257, "/a"), ==, 0);
  g_assert_cmpuint (add (&clashes, 2, 257, "/a"), ==, 0);
  g_assert_cmpuint (add (&clashes, 2, 257, "/b"), ==, 256);
  g_assert_cmpuint (add (&clashes, 1, 300, "/c"), ==, 0);
  g_assert_cmpuint (add (&clashes, 1, 300, "/d"), ==, 0);
  g_assert_cmpuint (clashes.names.length, ==, 256);
  hw_name_clashes_clear (&clashes);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/name-clashes/remembers-256-names", test_remembers_256_names);
  return g_test_run ();
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/codes.h"

static void
assert_takes (HwCodes *codes, const char *code, gint64 now_us, const char *expected)
{
  g_autofree char *ticket = hw_codes_take (codes, code, now_us);

  g_assert_cmpstr (ticket, ==, expected);
}

static void
test_once (void)
{
  g_autoptr (HwCodes) codes = hw_codes_new ();
  g_autofree char *code = hw_codes_add (codes, "alice", "ticket", 0);

  assert_takes (codes, code + 1, 0, NULL);
  assert_takes (codes, code, 0, "ticket");
  assert_takes (codes, code, 0, NULL);
}

static void
test_minute (void)
{
  g_autoptr (HwCodes) codes = hw_codes_new ();
  g_autofree char *first = hw_codes_add (codes, "alice", "first", 0);
  g_autofree char *second = hw_codes_add (codes, "alice", "second", 0);

  assert_takes (codes, first, 60 * G_USEC_PER_SEC - 1, "first");
  assert_takes (codes, second, 60 * G_USEC_PER_SEC, NULL);
}

static void
test_bound (void)
{
  g_autoptr (HwCodes) codes = hw_codes_new ();
  g_autofree char *other = hw_codes_add (codes, "bob", "other", 0);
  g_autofree char *first = hw_codes_add (codes, "alice", "first", 0);
  g_autofree char *second = hw_codes_add (codes, "alice", "second", 0);

  for (guint i = 0; i < 15; i++)
    g_free (hw_codes_add (codes, "alice", "more", 0));
  assert_takes (codes, first, 0, NULL);
  assert_takes (codes, second, 0, "second");
  assert_takes (codes, other, 0, "other");
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/codes/a-code-works-once", test_once);
  g_test_add_func ("/codes/a-code-works-for-60-seconds", test_minute);
  g_test_add_func ("/codes/the-17th-code-ends-the-oldest-of-its-maker", test_bound);
  return g_test_run ();
}

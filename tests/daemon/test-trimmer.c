/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/trimmer.h"

#define MIB ((guint64) 1024 * 1024)

/* Returns: the number of trims in 100 ticks in which nothing changes. */
static guint
count_trims (HwTrimmer *trimmer, guint used_mib, guint faulted_mib)
{
  guint n = 0;

  for (guint i = 0; i < 100; i++)
    n += hw_trimmer_advance (trimmer, used_mib * MIB, faulted_mib * MIB);
  return n;
}

static void
test_once_after_a_flood (void)
{
  HwTrimmer trimmer = { 0 };

  g_assert_cmpuint (count_trims (&trimmer, 0, 1), ==, 0);
  g_assert_cmpuint (count_trims (&trimmer, 100, 101), ==, 0);
  g_assert_cmpuint (count_trims (&trimmer, 95, 101), ==, 0);
  g_assert_cmpuint (count_trims (&trimmer, 0, 101), ==, 1);
}

static void
test_flood_between_two_ticks (void)
{
  g_assert_cmpuint (count_trims (&(HwTrimmer){ 0 }, 0, 100), ==, 1);
}

static void
test_huge_pages_cause_few_faults (void)
{
  HwTrimmer trimmer = { 0 };

  g_assert_cmpuint (count_trims (&trimmer, 100, 1), ==, 0);
  g_assert_cmpuint (count_trims (&trimmer, 0, 1), ==, 1);
}

static void
test_pauses_under_load (void)
{
  HwTrimmer trimmer = { 0 };

  for (guint i = 0; i < 12; i++)
    g_assert_cmpint (hw_trimmer_advance (&trimmer, 0, (i + 1) * 100 * MIB), ==, i % 5 == 0);
  g_assert_cmpuint (count_trims (&trimmer, 0, 1200), ==, 1);
}

static void
test_at_once_beyond_the_limit (void)
{
  HwTrimmer trimmer = { 0 };

  g_assert_false (hw_trimmer_exceeds (&trimmer, 512 * MIB, 512 * MIB));
  g_assert_true (hw_trimmer_exceeds (&trimmer, 513 * MIB, 512 * MIB));
  /* The trim has gained nothing, because the fixed pools are in use. */
  trimmer.lowest = 600 * MIB;
  g_assert_false (hw_trimmer_exceeds (&trimmer, 615 * MIB, 512 * MIB));
  g_assert_false (hw_trimmer_exceeds (&trimmer, 550 * MIB, 512 * MIB));
  g_assert_true (hw_trimmer_exceeds (&trimmer, 566 * MIB, 512 * MIB));
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/trimmer/once-after-a-flood", test_once_after_a_flood);
  g_test_add_func ("/trimmer/flood-between-two-ticks", test_flood_between_two_ticks);
  g_test_add_func ("/trimmer/huge-pages-cause-few-faults", test_huge_pages_cause_few_faults);
  g_test_add_func ("/trimmer/pauses-under-load", test_pauses_under_load);
  g_test_add_func ("/trimmer/at-once-beyond-the-limit", test_at_once_beyond_the_limit);
  return g_test_run ();
}

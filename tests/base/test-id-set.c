/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/id-set.h"

#define N_IDS 200

static void
assert_range (const HwIdRange *range, guint64 first_id, guint64 last_id)
{
  g_assert_nonnull (range);
  g_assert_cmpuint (range->first_id, ==, first_id);
  g_assert_cmpuint (range->last_id, ==, last_id);
}

/* @has: ends with FALSE. */
static void
assert_agrees (const HwIdSet *set, const gboolean *has)
{
  guint64 searched_id = 0;

  for (guint64 id = 0, first_id = 0; id < N_IDS; id++)
    {
      g_assert_cmpint (hw_id_set_contains (set, id), ==, has[id]);
      if (!has[id])
        first_id = id + 1;
      if (!has[id] || has[id + 1])
        continue;
      for (; searched_id <= id; searched_id++)
        assert_range (hw_id_set_find (set, searched_id), first_id, id);
    }
  g_assert_null (hw_id_set_find (set, searched_id));
}

static void
test_agrees_with_a_table (void)
{
  g_autoptr (HwIdSet) set = hw_id_set_new (G_MAXUINT);
  gboolean has[N_IDS + 1] = { FALSE };

  for (guint i = 0; i < 5000; i++)
    {
      gboolean adds = i % 40 != 0;
      int first = adds ? g_test_rand_int_range (0, N_IDS) : 0;
      int length = g_test_rand_int_range (0, !adds ? N_IDS : i % 20 == 1 ? 30 : 2);
      int last = MIN (first + length, N_IDS - 1);

      if (adds)
        hw_id_set_add (set, (HwIdRange){ first, last });
      else
        hw_id_set_remove_up_to (set, last);
      for (int id = first; id <= last; id++)
        has[id] = adds;
      assert_agrees (set, has);
    }
}

static void
test_takes_the_highest_id (void)
{
  g_autoptr (HwIdSet) set = hw_id_set_new (G_MAXUINT);

  hw_id_set_add (set, (HwIdRange){ 5, 6 });
  hw_id_set_add (set, (HwIdRange){ 9, 9 });
  hw_id_set_add (set, (HwIdRange){ 1, G_MAXUINT64 });
  hw_id_set_add (set, (HwIdRange){ 7, G_MAXUINT64 });
  assert_range (hw_id_set_find (set, 0), 1, G_MAXUINT64);
  hw_id_set_remove_up_to (set, G_MAXUINT64);
  g_assert_null (hw_id_set_find (set, 0));
}

static void
test_a_full_set_forgets_its_lowest_range (void)
{
  g_autoptr (HwIdSet) set = hw_id_set_new (2);

  hw_id_set_add (set, (HwIdRange){ 3, 4 });
  hw_id_set_add (set, (HwIdRange){ 8, 8 });
  hw_id_set_add (set, (HwIdRange){ 7, 7 });
  hw_id_set_add (set, (HwIdRange){ 1, 1 });
  assert_range (hw_id_set_find (set, 0), 3, 4);
  hw_id_set_add (set, (HwIdRange){ 10, 10 });
  assert_range (hw_id_set_find (set, 0), 7, 8);
  assert_range (hw_id_set_find (set, 9), 10, 10);
}

/* A sorted array would move more than a terabyte for this. */
static void
test_takes_many_ranges_in_falling_order (void)
{
  const guint64 last_id = 800000;
  g_autoptr (HwIdSet) set = hw_id_set_new (G_MAXUINT);

  for (guint64 id = last_id; id > 0; id -= 2)
    hw_id_set_add (set, (HwIdRange){ id, id });
  hw_id_set_add (set, (HwIdRange){ 1, last_id - 1 });
  assert_range (hw_id_set_find (set, 0), 1, last_id);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/id-set/agrees-with-a-table", test_agrees_with_a_table);
  g_test_add_func ("/id-set/takes-the-highest-id", test_takes_the_highest_id);
  g_test_add_func ("/id-set/a-full-set-forgets-its-lowest-range",
                   test_a_full_set_forgets_its_lowest_range);
  g_test_add_func ("/id-set/takes-many-ranges-in-falling-order",
                   test_takes_many_ranges_in_falling_order);
  return g_test_run ();
}

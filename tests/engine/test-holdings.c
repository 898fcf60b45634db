/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/limits/holdings.h"

#define N_HOLDERS 40

static void
test_finds_the_largest_after_any_change (void)
{
  g_auto (HwHoldings) holdings = { 0 };
  gint64 amounts[N_HOLDERS] = { 0 };

  for (guint step = 0; step < 20000; step++)
    {
      g_autoptr (GError) error = g_error_new_literal (HW_ERROR, HW_ERROR_BUS_FULL, "full");
      int changed = g_test_rand_int_range (0, N_HOLDERS);
      gint64 amount = g_test_rand_bit () ? 0 : g_test_rand_int_range (1, 100);
      guint64 named = 0, least = G_MAXUINT64;
      const GArray *culprits;
      guint n;

      hw_holdings_add (&holdings, (char[]){ (char) ('A' + changed), 0 }, amount - amounts[changed]);
      amounts[changed] = amount;
      hw_holdings_blame (&holdings, HW_CULPRIT_BUS, NULL, "", &error);
      g_assert_cmpstr (error->message, ==, "full");
      culprits = hw_error_get_details (error)->culprits;
      for (n = 0; culprits != NULL && n < culprits->len; n++)
        {
          const HwCulprit *culprit = &g_array_index (culprits, HwCulprit, n);

          g_assert_cmpuint (culprit->amount, ==, amounts[*culprit->name - 'A']);
          g_assert_cmpuint (culprit->amount, <=, least);
          least = culprit->amount;
          named |= (guint64) 1 << (*culprit->name - 'A');
        }
      for (guint i = 0; i < N_HOLDERS; i++)
        if ((named >> i & 1) == 0)
          g_assert_cmpuint (amounts[i], <=, n == 3 ? least : 0);
    }
}

/* With a search through all holders, this would take ten billion steps. */
static void
test_repeats_a_refusal_among_many_holders (void)
{
  const guint n = 100000;
  g_autofree HwHolding *all = g_new0 (HwHolding, n);
  g_auto (HwHoldings) holdings = { 0 };

  for (guint i = 0; i < n; i++)
    {
      all[i].name = "bus";
      hw_holdings_set (&holdings, &all[i], i + 1);
    }
  for (guint i = 0; i < n; i++)
    {
      g_autoptr (GError) error = g_error_new_literal (HW_ERROR, HW_ERROR_BUS_FULL, "full");

      hw_holdings_blame (&holdings, HW_CULPRIT_BUS, NULL, "", &error);
      g_assert_cmpuint (g_array_index (hw_error_get_details (error)->culprits, HwCulprit, 0).amount,
                        ==, n);
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/holdings/finds-the-largest-after-any-change",
                   test_finds_the_largest_after_any_change);
  g_test_add_func ("/holdings/repeats-a-refusal-among-many-holders",
                   test_repeats_a_refusal_among_many_holders);
  return g_test_run ();
}

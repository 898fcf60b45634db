/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/timers.h"

#define N 200

static void
test_nothing_is_due (void)
{
  HwTimers timers = { 0 };
  HwTimer timer = { 0 };

  g_assert_null (hw_timers_peek (&timers));
  hw_timers_unset (&timers, &timer);
  g_assert_false (hw_timer_is_set (&timer));
  g_clear_pointer (&timers.heap, g_ptr_array_unref);
}

/* Against a plain search for the smallest. */
static void
test_the_first_is_the_first (void)
{
  HwTimer all[N] = { 0 };
  HwTimers timers = { 0 };

  for (guint step = 0; step < 20000; step++)
    {
      HwTimer *timer = &all[g_test_rand_int_range (0, N)];
      HwTimer *first;
      gint64 least = G_MAXINT64;

      if (g_test_rand_bit ())
        hw_timers_set (&timers, timer, g_test_rand_int_range (0, 1000));
      else
        hw_timers_unset (&timers, timer);
      for (guint i = 0; i < N; i++)
        if (hw_timer_is_set (&all[i]))
          least = MIN (least, all[i].at_us);
      first = hw_timers_peek (&timers);
      g_assert_true ((first == NULL) == (least == G_MAXINT64));
      g_assert_true (first == NULL || first->at_us == least);
    }
  g_clear_pointer (&timers.heap, g_ptr_array_unref);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/timers/nothing-is-due", test_nothing_is_due);
  g_test_add_func ("/timers/the-first-is-the-first", test_the_first_is_the_first);
  return g_test_run ();
}

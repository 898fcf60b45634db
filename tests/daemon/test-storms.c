/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/storms.h"

/* `events: principal=n principal=n …` for each window that was told. */
static void
on_report (const HwStormReport *report, gpointer user_data)
{
  GString *told = user_data;

  g_assert_cmpint (report->window_us, ==, 5 * G_USEC_PER_SEC);
  g_string_append_printf (told, "%" G_GUINT64_FORMAT ":", report->events);
  for (guint i = 0; i < report->n_principals; i++)
    g_string_append_printf (told, " %s=%" G_GUINT64_FORMAT, report->principals[i].principal,
                            report->principals[i].count);
  g_string_append_c (told, '\n');
}

static HwInstant
at (gint64 ms)
{
  return (HwInstant){ .monotonic_us = ms * 1000 };
}

static void
add (HwStormMonitor *monitor, const char *principal, guint n, gint64 ms)
{
  for (guint i = 0; i < n; i++)
    hw_storm_monitor_add (monitor, principal, at (ms));
}

static void
assert_told (GString *told, const char *expected)
{
  g_assert_cmpstr (told->str, ==, expected);
  g_string_truncate (told, 0);
}

static void
test_from_500_in_5_s (void)
{
  g_autoptr (GString) told = g_string_new (NULL);
  g_autoptr (HwStormMonitor) monitor = hw_storm_monitor_new (HW_STORM_RATE, on_report, told);

  add (monitor, "a", 300, 0);
  add (monitor, "b", 199, 4999);
  hw_storm_monitor_tick (monitor, at (5000));
  assert_told (told, "");

  add (monitor, "a", 300, 10000);
  add (monitor, "b", 200, 14999);
  hw_storm_monitor_tick (monitor, at (14999));
  assert_told (told, "");
  hw_storm_monitor_tick (monitor, at (15000));
  assert_told (told, "500: a=300 b=200\n");
  hw_storm_monitor_tick (monitor, at (20000));
  assert_told (told, "");
}

static void
test_five_busiest_are_named (void)
{
  g_autoptr (GString) told = g_string_new (NULL);
  g_autoptr (HwStormMonitor) monitor = hw_storm_monitor_new (HW_STORM_RATE, on_report, told);

  add (monitor, "g", 10, 0);
  add (monitor, "f", 100, 0);
  add (monitor, "e", 300, 0);
  add (monitor, "d", 100, 0);
  add (monitor, "c", 50, 0);
  add (monitor, "b", 400, 0);
  add (monitor, "a", 100, 0);
  hw_storm_monitor_tick (monitor, at (5000));
  assert_told (told, "1060: b=400 e=300 a=100 d=100 f=100\n");
}

static void
test_next_event_ends_a_window (void)
{
  g_autoptr (GString) told = g_string_new (NULL);
  g_autoptr (HwStormMonitor) monitor = hw_storm_monitor_new (HW_STORM_RATE, on_report, told);

  add (monitor, "a", 600, 0);
  add (monitor, "b", 1, 5000);
  assert_told (told, "600: a=600\n");
  /* The new window began with that event. */
  add (monitor, "b", 499, 9999);
  hw_storm_monitor_tick (monitor, at (10000));
  assert_told (told, "500: b=500\n");
}

static void
test_made_up_principals_do_not_grow_it (void)
{
  g_autoptr (GString) told = g_string_new (NULL);
  g_autoptr (HwStormMonitor) monitor = hw_storm_monitor_new (HW_STORM_RATE, on_report, told);

  for (guint i = 0; i < 1024 + 500; i++)
    {
      g_autofree char *principal = g_strdup_printf ("t.%04u", i);
      add (monitor, principal, 1, 0);
    }
  hw_storm_monitor_tick (monitor, at (5000));
  assert_told (told, "1524: (other)=500 t.0000=1 t.0001=1 t.0002=1 t.0003=1\n");
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);

  g_test_add_func ("/storm-monitor/from-500-in-5-s", test_from_500_in_5_s);
  g_test_add_func ("/storm-monitor/five-busiest-are-named", test_five_busiest_are_named);
  g_test_add_func ("/storm-monitor/next-event-ends-a-window", test_next_event_ends_a_window);
  g_test_add_func ("/storm-monitor/made-up-principals-do-not-grow-it",
                   test_made_up_principals_do_not_grow_it);

  return g_test_run ();
}

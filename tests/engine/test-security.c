/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/watch/security.h"

#include <string.h>

static HwMetrics metrics = { .ref_count = 1 };

/* The reports, one word each: `kind` at once, `kind*n/ms` in a summary, with the user, principal
 * and bus. */
static void
on_report (const HwSecurityReport *report, gpointer user_data)
{
  GString *told = user_data;

  if (told->len > 0)
    g_string_append_c (told, ' ');
  g_string_append (told, hw_security_kind_names[report->kind]);
  if (report->is_summary)
    g_string_append_printf (told, "*%" G_GUINT64_FORMAT "/%" G_GINT64_FORMAT, report->count,
                            report->interval_us / 1000);
  else
    g_assert_cmpuint (report->count, ==, 1);
  if (report->uid != G_MAXUINT32)
    g_string_append_printf (told, ":%u", report->uid);
  if (report->principal != NULL)
    g_string_append_printf (told, ":%s", report->principal);
  if (report->bus != NULL)
    g_string_append_printf (told, ":%s", report->bus);
}

static HwInstant
at (gint64 ms)
{
  return (HwInstant){ .monotonic_us = ms * 1000 };
}

static void
add (HwSecurityMonitor *monitor, HwSecurityKind kind, guint n, gint64 ms)
{
  for (guint i = 0; i < n; i++)
    hw_security_monitor_add (monitor, kind, G_MAXUINT32, NULL, NULL, at (ms));
}

static void
assert_told (GString *told, const char *expected)
{
  g_assert_cmpstr (told->str, ==, expected);
  g_string_truncate (told, 0);
}

static void
test_first_at_once_then_a_summary (void)
{
  g_autoptr (GString) told = g_string_new (NULL);
  g_autoptr (HwSecurityMonitor) monitor = hw_security_monitor_new (&metrics, on_report, told);
  gint64 n_before = hw_metrics_get (&metrics, HW_METRIC_SECURITY_EVENTS + HW_SECURITY_RATE_LIMITED);

  g_assert_cmpint (hw_security_monitor_tick (monitor, at (0)), ==, -1);
  add (monitor, HW_SECURITY_RATE_LIMITED, 1, 100);
  assert_told (told, "rate_limited");
  g_assert_cmpint (hw_security_monitor_tick (monitor, at (100)), ==, -1);
  add (monitor, HW_SECURITY_RATE_LIMITED, 500, 200);
  g_assert_cmpint (hw_security_monitor_tick (monitor, at (1099)), ==, 1100000);
  assert_told (told, "");
  g_assert_cmpint (hw_security_monitor_tick (monitor, at (1100)), ==, -1);
  assert_told (told, "rate_limited*500/1000");
  g_assert_cmpint (hw_metrics_get (&metrics, HW_METRIC_SECURITY_EVENTS + HW_SECURITY_RATE_LIMITED),
                   ==, n_before + 501);
}

static void
test_what_lasts_is_told_less_and_less (void)
{
  g_autoptr (GString) told = g_string_new (NULL);
  g_autoptr (HwSecurityMonitor) monitor = hw_security_monitor_new (&metrics, on_report, told);
  g_auto (GStrv) words = NULL;

  /* 2000 a second for 7 s, without any tick. */
  for (gint64 ms = 0; ms < 7000; ms++)
    add (monitor, HW_SECURITY_MALFORMED, 2, ms);
  hw_security_monitor_tick (monitor, at (7000));
  assert_told (told, "malformed malformed*1999/1000 malformed*4000/2000 malformed*8000/4000");

  /* One reader that is too slow every 1.5 s, for a day. */
  for (gint64 ms = 0; ms < 86400 * 1000; ms += 1500)
    add (monitor, HW_SECURITY_EVENTS_LOST, 1, 7000 + ms);
  words = g_strsplit (told->str, " ", -1);
  g_assert_cmpuint (g_strv_length (words), ==, 35);
}

static void
test_quiet_kind_starts_over (void)
{
  g_autoptr (GString) told = g_string_new (NULL);
  g_autoptr (HwSecurityMonitor) monitor = hw_security_monitor_new (&metrics, on_report, told);

  add (monitor, HW_SECURITY_NOT_OWNER, 1, 0);
  assert_told (told, "not_owner");
  /* Within a minute it waits, and a minute later it is news. */
  add (monitor, HW_SECURITY_NOT_OWNER, 1, 59999);
  assert_told (told, "");
  hw_security_monitor_tick (monitor, at (60000));
  assert_told (told, "not_owner*1/60000");
  add (monitor, HW_SECURITY_NOT_OWNER, 1, 119999);
  assert_told (told, "not_owner");
}

static void
test_kinds_are_told_apart (void)
{
  g_autoptr (GString) told = g_string_new (NULL);
  g_autoptr (HwSecurityMonitor) monitor = hw_security_monitor_new (&metrics, on_report, told);

  add (monitor, HW_SECURITY_HOST_REFUSED, 3, 0);
  add (monitor, HW_SECURITY_ORIGIN_REFUSED, 2, 400);
  g_assert_cmpint (hw_security_monitor_tick (monitor, at (500)), ==, 1000000);
  g_assert_cmpint (hw_security_monitor_tick (monitor, at (1000)), ==, 1400000);
  g_assert_cmpint (hw_security_monitor_tick (monitor, at (1400)), ==, -1);
  assert_told (told, "host_refused origin_refused host_refused*2/1000 origin_refused*1/1000");
}

static void
test_summary_names_its_first (void)
{
  g_autoptr (GString) told = g_string_new (NULL);
  g_autoptr (HwSecurityMonitor) monitor = hw_security_monitor_new (&metrics, on_report, told);

  hw_security_monitor_add (monitor, HW_SECURITY_RATE_LIMITED, 1000, "alice", "one", at (0));
  hw_security_monitor_add (monitor, HW_SECURITY_RATE_LIMITED, 1001, "bob", "two", at (1));
  hw_security_monitor_add (monitor, HW_SECURITY_RATE_LIMITED, 1002, "carol", "three", at (2));
  hw_security_monitor_tick (monitor, at (1000));
  assert_told (told, "rate_limited:1000:alice:one rate_limited*2/1000:1001:bob:two");
  hw_security_monitor_add (monitor, HW_SECURITY_RATE_LIMITED, 1003, NULL, NULL, at (1500));
  hw_security_monitor_tick (monitor, at (3000));
  assert_told (told, "rate_limited*1/2000:1003");
}

static void
test_end_loses_nothing (void)
{
  g_autoptr (GString) told = g_string_new (NULL);
  HwSecurityMonitor *monitor = hw_security_monitor_new (&metrics, on_report, told);

  add (monitor, HW_SECURITY_TOO_LARGE, 3, 0);
  add (monitor, HW_SECURITY_TOO_LARGE, 4, 20);
  hw_security_monitor_close (monitor);
  assert_told (told, "too_large too_large*6/20");
  add (monitor, HW_SECURITY_TOO_LARGE, 1, 5000);
  hw_security_monitor_unref (monitor);
  assert_told (told, "");
}

static void
test_clock_that_goes_backwards_stands_still (void)
{
  g_autoptr (GString) told = g_string_new (NULL);
  g_autoptr (HwSecurityMonitor) monitor = hw_security_monitor_new (&metrics, on_report, told);

  add (monitor, HW_SECURITY_NOT_AUTHORIZED, 1, 5000);
  add (monitor, HW_SECURITY_NOT_AUTHORIZED, 5, 0);
  hw_security_monitor_tick (monitor, at (1000));
  assert_told (told, "not_authorized");
  hw_security_monitor_tick (monitor, at (6000));
  assert_told (told, "not_authorized*5/1000");
}

static void
test_every_event_is_in_one_report (void)
{
  g_autoptr (GRand) random = g_rand_new_with_seed (g_test_rand_int ());
  g_autoptr (GString) told = g_string_new (NULL);
  HwSecurityMonitor *monitor = hw_security_monitor_new (&metrics, on_report, told);
  g_auto (GStrv) words = NULL;
  gint64 ms = 0;
  guint64 sum = 0;

  for (guint i = 0; i < 20000; i++)
    {
      ms += g_rand_int_range (random, 0, 8) == 0 ? g_rand_int_range (random, 0, 700) : 0;
      if (g_rand_int_range (random, 0, 10) == 0)
        hw_security_monitor_tick (monitor, at (ms));
      add (monitor, g_rand_int_range (random, 0, HW_N_SECURITY_KINDS), 1, ms);
    }
  hw_security_monitor_unref (monitor);
  words = g_strsplit (told->str, " ", -1);
  for (guint i = 0; words[i] != NULL; i++)
    {
      const char *star = strchr (words[i], '*');
      sum += star != NULL ? g_ascii_strtoull (star + 1, NULL, 10) : 1;
    }
  g_assert_cmpuint (sum, ==, 20000);
  /* A kind speaks at most once a second, and once more at the end. */
  g_assert_cmpuint (g_strv_length (words), <=, HW_N_SECURITY_KINDS * (guint) (ms / 1000 + 2));
}

static void
test_every_kind_has_a_name (void)
{
  for (guint i = 0; i < HW_N_SECURITY_KINDS; i++)
    {
      const char *name = hw_security_kind_names[i];

      g_assert_nonnull (name);
      g_assert_cmpuint (strspn (name, "abcdefghijklmnopqrstuvwxyz_"), ==, strlen (name));
    }
}

static void
test_tokens_are_told_apart (void)
{
  g_autoptr (GString) told = g_string_new (NULL);
  g_autoptr (HwSecurityMonitor) monitor = hw_security_monitor_new (&metrics, on_report, told);

  /* After a quiet minute, the table has room for other tokens. */
  for (gint64 ms = 0; ms <= 60000; ms += 60000)
    {
      for (guint i = 0; i < 100; i++)
        {
          g_autofree char *name = g_strdup_printf ("token:%c%u", ms == 0 ? 'a' : 'b', i);

          hw_security_monitor_add (monitor, HW_SECURITY_TOO_LARGE, G_MAXUINT32, name, NULL,
                                   at (ms));
          hw_security_monitor_add (monitor, HW_SECURITY_TOO_LARGE, G_MAXUINT32, name, NULL,
                                   at (ms));
          /* 64 tokens have slots of their own, and the next one is the first in the shared slot. */
          g_assert_cmpint (g_str_has_suffix (told->str, name), ==, i <= 64);
        }
      hw_security_monitor_tick (monitor, at (ms + 1000));
      g_assert_nonnull (strstr (told->str, "too_large*71/1000"));
      g_string_truncate (told, 0);
      hw_security_monitor_tick (monitor, at (ms + 60000));
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);

  g_test_add_func ("/security-monitor/first-at-once-then-a-summary",
                   test_first_at_once_then_a_summary);
  g_test_add_func ("/security-monitor/what-lasts-is-told-less-and-less",
                   test_what_lasts_is_told_less_and_less);
  g_test_add_func ("/security-monitor/quiet-kind-starts-over", test_quiet_kind_starts_over);
  g_test_add_func ("/security-monitor/kinds-are-told-apart", test_kinds_are_told_apart);
  g_test_add_func ("/security-monitor/summary-names-its-first", test_summary_names_its_first);
  g_test_add_func ("/security-monitor/end-loses-nothing", test_end_loses_nothing);
  g_test_add_func ("/security-monitor/clock-that-goes-backwards-stands-still",
                   test_clock_that_goes_backwards_stands_still);
  g_test_add_func ("/security-monitor/every-event-is-in-one-report",
                   test_every_event_is_in_one_report);
  g_test_add_func ("/security-monitor/every-kind-has-a-name", test_every_kind_has_a_name);

  g_test_add_func ("/security-monitor/tokens-are-told-apart", test_tokens_are_told_apart);
  return g_test_run ();
}

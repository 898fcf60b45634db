/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "base/timestamp.h"

#include <string.h>

#define ROUNDS 500

/* 2026-12-24 23:30:00 UTC, which is already the 25th in the zone below. */
#define NOW_S  G_GINT64_CONSTANT (1798155000)
#define NOW_US (NOW_S * G_TIME_SPAN_SECOND)
#define ZONE   "CET-1CEST,M3.5.0,M10.5.0/3"

static gint64
parse (const char *text, gint64 now_us, GTimeZone *zone)
{
  g_autoptr (GError) error = NULL;
  gint64 time_us = 0;

  if (hw_timestamp_parse (text, now_us, zone, &time_us, &error))
    return time_us;
  g_assert_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION);
  g_assert_nonnull (strstr (error->message, "such as 10m"));
  return -1;
}

static void
test_accepts_usual_forms (void)
{
  static const struct
  {
    const char *text;
    gint64 seconds_ago;
    gboolean is_local;
  } cases[] = {
    { "90s", 90 },
    { "-10m", 600 },
    { " 10 min ago ", 600 },
    { "now", 0 },
    { "@1798154990", 10 },
    { "2026-12-24T23:00:00Z", 1800 },
    { "2026-12-24t23:00:00z", 1800 },
    { "2026-12-24 23:00 UTC", 1800 },
    { "2026-12-24 23:00:00+01:00", 5400 },
    { "2026-12-24 18:00:00 -0500", 1800 },
    { "today", 1800, TRUE },
    { "Yesterday", 88200, TRUE },
    { "yesterday 23:00", 5400, TRUE },
    { "tomorrow 0:30", -86400, TRUE },
    { "2026-12-24", 88200, TRUE },
    { "2026-12-24 18:00", 23400, TRUE },
    { "2026-12-24T18:00:30", 23370, TRUE },
    { "0:10", 1200, TRUE },
    { "18:00", -63000, TRUE },
    { "+20m", -1200 },
    { "6pm", -63000, TRUE },
    { "6:30 P.M.", -64800, TRUE },
    { "12am", 1800, TRUE },
    { "12:10pm", -42000, TRUE },
    { "tomorrow 9am", -117000, TRUE },
  };
  g_autoptr (GTimeZone) zone = g_time_zone_new_identifier (ZONE);

  for (gsize i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      gint64 expected_us = (NOW_S - cases[i].seconds_ago) * G_TIME_SPAN_SECOND;

      g_test_message ("%s", cases[i].text);
      g_assert_cmpint (parse (cases[i].text, NOW_US, zone), ==, expected_us);
      g_assert_cmpint (parse (cases[i].text, NOW_US, NULL), ==,
                       cases[i].is_local ? -1 : expected_us);
    }
}

static void
test_refuses_other_text (void)
{
  static const char *const texts[] = {
    "",           "10",         "-",      "@",      "@5m", "@-1",  "2026-02-30",     "25:00",
    "01/02/2026", "24.12.2026", "t18:00", "18:00Z", "1M",  "\xff", "@1798155000000", "13pm",
    "0am",        "+5m ago"
  };
  g_autoptr (GTimeZone) zone = g_time_zone_new_identifier (ZONE);

  for (gsize i = 0; i < G_N_ELEMENTS (texts); i++)
    g_assert_cmpint (parse (texts[i], NOW_US, zone), ==, -1);
}

static void
test_is_never_zero (void)
{
  g_assert_cmpint (parse ("@0", NOW_US, NULL), ==, 1);
  g_assert_cmpint (parse ("99999d", NOW_US, NULL), ==, 1);
}

static void
test_yesterday_is_a_calendar_day (void)
{
  g_autoptr (GTimeZone) zone = g_time_zone_new_identifier (ZONE);
  gint64 now_us = parse ("2026-03-30 00:30", 0, zone);

  g_assert_cmpint (parse ("today", now_us, zone) - parse ("yesterday", now_us, zone), ==,
                   23 * G_TIME_SPAN_HOUR);
}

static void
test_formatted_times_round_trip (void)
{
  g_autoptr (GRand) rand = g_rand_new_with_seed (g_test_rand_int ());

  for (guint i = 0; i < ROUNDS; i++)
    {
      gint64 seconds = g_rand_int_range (rand, 1, G_MAXINT32);
      gint64 ms = g_rand_int_range (rand, 0, 1000);
      g_autoptr (GTimeZone) zone = g_time_zone_new_offset (900 * g_rand_int_range (rand, -48, 57));
      g_autoptr (GDateTime) utc = g_date_time_new_from_unix_utc (seconds);
      g_autoptr (GDateTime) exact = g_date_time_add (utc, ms * 1000);
      g_autoptr (GDateTime) time = g_date_time_to_timezone (exact, zone);
      g_autofree char *rfc3339 = g_date_time_format (time, "%FT%T.%f%:z");
      g_autofree char *local = g_date_time_format (time, "%F %T");

      g_assert_cmpint (parse (rfc3339, NOW_US, NULL), ==, (seconds * 1000 + ms) * 1000);
      g_assert_cmpint (parse (local, NOW_US, zone), ==, seconds * G_TIME_SPAN_SECOND);
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/timestamp/accepts-usual-forms", test_accepts_usual_forms);
  g_test_add_func ("/timestamp/refuses-other-text", test_refuses_other_text);
  g_test_add_func ("/timestamp/is-never-zero", test_is_never_zero);
  g_test_add_func ("/timestamp/yesterday-is-a-calendar-day", test_yesterday_is_a_calendar_day);
  g_test_add_func ("/timestamp/formatted-times-round-trip", test_formatted_times_round_trip);
  return g_test_run ();
}

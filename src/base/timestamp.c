/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Points in time as users write them for `since` and `until`. */
#include "config.h"

#include "base/timestamp.h"

#include "base/error.h"
#include "base/units.h"

#include <string.h>

/* Optional date, time of day, seconds and offset, in lower case. GLib checks the ranges. */
#define CALENDAR_PATTERN                                                                           \
  "^(?<date>\\d{4}-\\d\\d-\\d\\d|today|yesterday|tomorrow)?"                                       \
  "(?:(?:^|(?<=.)(?:t| +))(?<time>\\d?\\d:\\d\\d)(?<seconds>:\\d\\d(?:[.,]\\d+)?)?"                \
  " *(?<offset>z|utc|[+-]\\d\\d(?::?\\d\\d)?)?)?$"

/* A time such as 6pm or 6:30 p.m. at the end of the text. It is converted to 24 hours first. */
#define TWELVE_HOURS_PATTERN "(?<![\\d:])(0?[1-9]|1[0-2])((?::\\d\\d){0,2}) *([ap])\\.?m\\.?$"

/* The last second of the year 9999. A larger number is most likely in milliseconds. */
#define UNIX_SECONDS_MAX G_GINT64_CONSTANT (253402300799)

static gboolean
parse_relative (const char *text, gint64 now_us, gint64 *time_us)
{
  g_autofree char *duration = g_strdup (text + (*text == '-' || *text == '+' ? 1 : 0));
  gint64 duration_us = 0;

  if (*text != '+' && g_str_has_suffix (duration, " ago"))
    duration[strlen (duration) - strlen (" ago")] = '\0';
  if (g_ascii_strcasecmp (text, "now") != 0 && !hw_duration_parse (duration, 0, &duration_us))
    return FALSE;
  *time_us = now_us + (*text == '+' ? MIN (duration_us, G_MAXINT64 - now_us) : -duration_us);
  return TRUE;
}

static gboolean
parse_unix (const char *text, gint64 *time_us)
{
  return *text == '@' && text[1 + strspn (text + 1, "0123456789.")] == '\0' &&
         hw_duration_parse (text + 1, G_TIME_SPAN_SECOND, time_us) &&
         *time_us / G_TIME_SPAN_SECOND <= UNIX_SECONDS_MAX;
}

/* Returns "" for a group that did not match. */
static char *
dup_group (const GMatchInfo *match, const char *name)
{
  char *text = g_match_info_fetch_named (match, name);

  return text != NULL ? text : g_strdup ("");
}

/* Returns: (nullable): the date in @zone, @days calendar days after @now_us. */
static char *
dup_date (gint64 now_us, GTimeZone *zone, int days)
{
  g_autoptr (GDateTime) utc = g_date_time_new_from_unix_utc (now_us / G_TIME_SPAN_SECOND);
  g_autoptr (GDateTime) now = utc != NULL ? g_date_time_to_timezone (utc, zone) : NULL;
  g_autoptr (GDateTime) day = now != NULL ? g_date_time_add_days (now, days) : NULL;

  return day != NULL ? g_date_time_format (day, "%F") : NULL;
}

/* Returns: (nullable): the full ISO 8601 form of @match, or NULL if it needs a missing @zone. */
static char *
complete (const GMatchInfo *match, gint64 now_us, GTimeZone *zone)
{
  g_autofree char *date = dup_group (match, "date");
  g_autofree char *time = dup_group (match, "time");
  g_autofree char *seconds = dup_group (match, "seconds");
  g_autofree char *offset = dup_group (match, "offset");
  const char *padding = strlen (time) == strlen ("9:00") ? "0" : "";
  const char *iso_time = *time != '\0' ? time : "00:00";
  const char *iso_seconds = *seconds != '\0' ? seconds : ":00";
  const char *iso_offset = g_ascii_isalpha (*offset) ? "Z" : offset;
  g_autofree char *day = NULL;

  if (g_ascii_isdigit (*date) && (zone != NULL || *offset != '\0'))
    day = g_strdup (date);
  else if (zone != NULL && *offset == '\0')
    day = dup_date (now_us, zone, g_str_equal (date, "tomorrow") - g_str_equal (date, "yesterday"));
  if (day == NULL)
    return NULL;
  return g_strconcat (day, "T", padding, iso_time, iso_seconds, iso_offset, NULL);
}

static gboolean
convert_twelve_hours (const GMatchInfo *match, GString *result, gpointer user_data)
{
  g_autofree char *hour = g_match_info_fetch (match, 1);
  g_autofree char *rest = g_match_info_fetch (match, 2);
  g_autofree char *half = g_match_info_fetch (match, 3);

  g_string_append_printf (result, "%d%s",
                          (int) g_ascii_strtoll (hour, NULL, 10) % 12 + (*half == 'p' ? 12 : 0),
                          *rest != '\0' ? rest : ":00");
  return TRUE;
}

static gboolean
parse_calendar (const char *text, gint64 now_us, GTimeZone *zone, gint64 *time_us)
{
  g_autoptr (GRegex) regex = g_regex_new (CALENDAR_PATTERN, G_REGEX_RAW, 0, NULL);
  g_autoptr (GRegex) twelve_hours = g_regex_new (TWELVE_HOURS_PATTERN, G_REGEX_RAW, 0, NULL);
  g_autofree char *given = g_ascii_strdown (text, -1);
  g_autofree char *lower =
    g_regex_replace_eval (twelve_hours, given, -1, 0, 0, convert_twelve_hours, NULL, NULL);
  g_autoptr (GMatchInfo) match = NULL;
  g_autofree char *iso = NULL;
  g_autoptr (GDateTime) time = NULL;

  if (*text == '\0' || !g_regex_match (regex, lower, 0, &match))
    return FALSE;
  iso = complete (match, now_us, zone);
  time = iso != NULL ? g_date_time_new_from_iso8601 (iso, zone) : NULL;
  if (time == NULL)
    return FALSE;
  *time_us = g_date_time_to_unix (time) * G_TIME_SPAN_SECOND + g_date_time_get_microsecond (time);
  return TRUE;
}

gboolean
hw_timestamp_parse (
  const char *text, gint64 now_us, GTimeZone *zone, gint64 *time_us, GError **error)
{
  g_autofree char *stripped = g_strstrip (g_strdup (text));
  const char *advice = "";
  gint64 result_us;

  if (parse_relative (stripped, now_us, &result_us) || parse_unix (stripped, &result_us) ||
      parse_calendar (stripped, now_us, zone, &result_us))
    {
      *time_us = MAX (result_us, 1);
      return TRUE;
    }
  if (*stripped != '\0' && stripped[strspn (stripped, "0123456789")] == '\0')
    advice = "; a number needs a unit, or a leading @ if it is seconds since 1970";
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
               "expected a time such as 10m (ago), %s2026-12-24T18:00:00Z or @1798135200%s",
               zone != NULL ? "yesterday, 18:00, \"2026-12-24 18:00\", " : "", advice);
  return FALSE;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/calendar.h"

#include "base/cron.h"
#include "base/limits.h"
#include "base/zone.h"

#include <glib/gi18n.h>
#include <string.h>
#include <unistd.h>

#define EXAMPLE        "--cron='30 7 * * mon-fri'"
#define TERMINAL_TIMES 3
#define N_FIELDS       5
/* A smaller number is more likely an hour or a date than a time in seconds since 1970. */
#define SECONDS_MIN 1000000000

#define SYSTEMD_PATTERN                                                                            \
  "[0-9*]:[0-9*]|[0-9*]-[0-9*]+-[0-9*]|[a-z][.][.]|"                                               \
  "^\\s*(minutely|hourly|daily|weekly|monthly|quarterly|yearly|annually)\\s*$"

static char *
dup_shell_advice (void)
{
  return g_strdup_printf (
    _ ("the shell has split the expression of --cron or replaced its * with file names; put it in "
       "quotes, as in %s"),
    EXAMPLE);
}

/* If the expression was not quoted, its other four fields follow as separate arguments. There are
 * even more arguments if the shell has replaced a * with file names. */
gboolean
hw_cli_calendar_check_arguments (char **argv)
{
  g_autofree char *advice = NULL;

  for (char **at = argv; *at != NULL && !g_str_equal (*at, "--"); at++)
    {
      const char *value = NULL;
      guint n_words = 0;

      if (g_str_has_prefix (*at, "--cron="))
        value = *at + strlen ("--cron=");
      else if (g_str_equal (*at, "--cron") && at[1] != NULL)
        value = *++at;
      if (value == NULL || *value == '@' || strpbrk (value, " \t") != NULL)
        continue;
      while (at[n_words + 1] != NULL && !g_str_has_prefix (at[n_words + 1], "--"))
        n_words++;
      if (n_words < N_FIELDS - 1)
        continue;
      hw_cli_say ("%s", advice = dup_shell_advice ());
      return FALSE;
    }
  return TRUE;
}

/* Whether one of the first five words of @cron names a file, which suggests that the shell has
 * expanded a *. Later words do not count, because they may be the command of a line that was copied
 * from a crontab. */
static gboolean
names_file (const char *cron)
{
  g_autofree char *normal = hw_cron_normalize (cron);
  g_auto (GStrv) words = g_strsplit (normal, " ", -1);

  for (guint i = 0; i < N_FIELDS && words[i] != NULL; i++)
    if (g_file_test (words[i], G_FILE_TEST_EXISTS))
      return TRUE;
  return FALSE;
}

gboolean
hw_cli_calendar_check (const char *cron, GError **error)
{
  g_autoptr (GError) cause = NULL;
  g_autofree char *advice = NULL;

  if (hw_cron_parse (&(HwCron){ 0 }, cron, &cause))
    return TRUE;
  if (g_regex_match_simple (SYSTEMD_PATTERN, cron, G_REGEX_CASELESS | G_REGEX_RAW, 0))
    return hw_cli_refuse (
      error,
      _ ("--cron=%s looks like a calendar event of systemd; expected the five fields of cron "
         "(minute, hour, day, month, weekday), as in %s, or a word such as @daily"),
      cron, EXAMPLE);
  if (names_file (cron))
    return hw_cli_refuse (error, "%s", advice = dup_shell_advice ());
  return hw_cli_refuse (error, "%s", cause->message);
}

char *
hw_cli_calendar_dup_zone (GError **error)
{
  gboolean is_certain;
  char *name = hw_zone_find_local_name (&is_certain);

  if (name == NULL && error != NULL)
    {
      hw_cli_refuse (error,
                     _ ("your time zone \"%s\" is not in the zone database; name one, as in "
                        "--time-zone=Europe/Berlin"),
                     hw_zone_get_local_source ());
      return NULL;
    }
  if (name == NULL)
    name = g_strdup (HW_ZONE_UTC);
  if (!is_certain)
    hw_cli_say (_ ("cannot find your time zone \"%s\" in the zone database, so %s is used; name "
                   "yours, as in --time-zone=Europe/Berlin"),
                hw_zone_get_local_source (), name);
  return name;
}

char *
hw_cli_calendar_dup_times (HeadwayEvent *event, gint64 at_us)
{
  const char *text = headway_event_get_cron (event);
  g_autoptr (GTimeZone) zone = text != NULL && isatty (STDOUT_FILENO)
                                 ? hw_zone_load (headway_event_get_time_zone (event))
                                 : NULL;
  char *times[TERMINAL_TIMES + 1] = { hw_cli_format_time (at_us) };
  char *lines;
  HwCron cron;

  for (guint i = 1; i < TERMINAL_TIMES && zone != NULL && hw_cron_parse (&cron, text, NULL); i++)
    {
      at_us = hw_cron_get_next_ms (&cron, zone, at_us / 1000) * 1000;
      times[i] = hw_cli_format_time (at_us);
    }
  lines = g_strjoinv ("\n", times);
  for (guint i = 0; i < TERMINAL_TIMES; i++)
    g_free (times[i]);
  return lines;
}

gboolean
hw_cli_calendar_parse_at (const char *text, gint64 *at_us, char **past, GError **error)
{
  g_autofree char *tomorrow = g_strconcat ("tomorrow ", text, NULL);
  gint64 now_us = g_get_real_time ();
  gint64 duration_us;

  /* Refuse a duration such as 20m, which hw_cli_parse_time() would read as a time in the past. */
  if (hw_duration_parse (text, 0, &duration_us))
    return hw_cli_refuse (error, _ ("--at expects a time such as 18:00; use --in for a duration"));
  if (g_ascii_string_to_unsigned (text, 10, SECONDS_MIN, G_MAXUINT64, NULL, NULL))
    return hw_cli_refuse (error, _ ("--at=%s: for seconds since 1970, write --at=@%s"), text, text);
  if (!hw_cli_parse_time ("at", text, now_us, at_us, NULL))
    return hw_cli_refuse (
      error, _ ("--at=%s: expected a time such as 18:00, 6pm, \"tomorrow 9am\" or +20m"), text);
  /* Move a time of day that has passed to tomorrow. If @text has a date, it is not valid after
   * "tomorrow", so the time stays as it is. */
  if (*at_us <= now_us)
    hw_cli_parse_time ("at", tomorrow, now_us, at_us, NULL);
  if (*at_us - now_us > HW_SCHEDULE_MS_MAX * G_TIME_SPAN_MILLISECOND)
    return hw_cli_refuse (error, _ ("--at can be at most 366 days ahead"));
  /* Allow two seconds before calling the time past, because a time in whole seconds, such as the
   * output of date(1), may just mean now. */
  if (*at_us < now_us - 2 * G_TIME_SPAN_SECOND)
    *past = hw_cli_format_time (*at_us);
  /* Keep the time above 0, which the library takes for "not scheduled". */
  *at_us = MAX (*at_us, G_TIME_SPAN_MILLISECOND);
  return TRUE;
}

gboolean
hw_cli_calendar_parse_in (const char *text, guint64 *delay_ms, GError **error)
{
  const char *duration = text + (*text == '+' ? 1 : 0);
  gint64 time_us;

  if (*text != '-' && !hw_duration_parse (duration, G_TIME_SPAN_SECOND, &time_us) &&
      hw_cli_parse_time ("in", text, g_get_real_time (), &time_us, NULL))
    return hw_cli_refuse (error, _ ("--in expects a duration such as 20m; use --at for a time"));
  return hw_cli_parse_seconds ("in", duration, 0, HW_SCHEDULE_MS_MAX, delay_ms, error);
}

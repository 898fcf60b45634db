/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/cron.h"

#include "base/error.h"
#include "base/fields.h"
#include "base/text.h"

#include <string.h>

#define N_FIELDS 5
#define BLANKS   " \t\n\r\f\v"

#define DAY_S ((gint64) 24 * 60 * 60)
/* No time zone has ever moved its clocks by more than this at once. */
#define SHIFT_S (2 * DAY_S)
/* The Julian day of GDate for 1 January 1970. */
#define EPOCH_DAY 719163
/* The search for a match gives up after this many months. The longest possible wait is for 29
 * February to fall on the same day of the week again. */
#define MONTHS_MAX (41 * 12)
#define NEVER      G_MAXINT64

#define BIT(n) (G_GUINT64_CONSTANT (1) << (n))

/* --- Parsing ---------------------------------------------------------------------------------- */

typedef struct
{
  const char *name;
  guint minimum;
  guint maximum;
  const char *const *words; /* nullable: the names of the values from the minimum on */
  const char *others;       /* what the field accepts besides numbers, for error messages */
} Field;

static const char *const months[] = { "january",  "february", "march",  "april",     "may",
                                      "june",     "july",     "august", "september", "october",
                                      "november", "december", NULL };
static const char *const weekdays[] = { "sunday",   "monday", "tuesday",  "wednesday",
                                        "thursday", "friday", "saturday", NULL };

static const Field fields[N_FIELDS] = {
  { "minute", 0, 59, NULL, "" },
  { "hour", 0, 23, NULL, "" },
  { "day of the month", 1, 31, NULL, ", or L for the last day" },
  { "month", 1, 12, months, ", or a name such as jan" },
  { "day of the week", 0, 7, weekdays, ", or a name such as mon" },
};

static const char *const macros[][2] = {
  { "@hourly", "0 * * * *" },   { "@daily", "0 0 * * *" },   { "@midnight", "0 0 * * *" },
  { "@weekly", "0 0 * * 0" },   { "@monthly", "0 0 1 * *" }, { "@yearly", "0 0 1 1 *" },
  { "@annually", "0 0 1 1 *" },
};

/* Returns: FALSE. */
static gboolean G_GNUC_PRINTF (4, 5)
  refuse (const Field *field, const char *text, GError **error, const char *format, ...)
{
  g_autofree char *quoted = hw_text_quote (text, -1);
  g_autofree char *cause = NULL;
  va_list arguments;

  va_start (arguments, format);
  cause = g_strdup_vprintf (format, arguments);
  va_end (arguments);
  return HW_REFUSE (error, HW_ERROR_INVALID_OPTION, "the %s of \"cron\" has %s; %s", field->name,
                    quoted, cause);
}

/* A name needs at least its first three letters. */
static gboolean
parse_value (const Field *field, const char *text, guint *value, GError **error)
{
  guint64 number;

  for (guint i = 0; field->words != NULL && field->words[i] != NULL && strlen (text) >= 3; i++)
    if (g_ascii_strncasecmp (text, field->words[i], strlen (text)) == 0)
      {
        *value = field->minimum + i;
        return TRUE;
      }
  if (!g_ascii_string_to_unsigned (text, 10, field->minimum, field->maximum, &number, NULL))
    return refuse (field, text, error, "expected %u to %u%s%s", field->minimum, field->maximum,
                   field->others, g_str_equal (text, "?") ? "; write * for any" : "");
  *value = (guint) number;
  return TRUE;
}

/* @item: one element of a list. @set: (inout). */
static gboolean
parse_item (const Field *field, const char *item, guint64 *set, GError **error)
{
  g_autofree char *range = g_strndup (item, strcspn (item, "/"));
  const char *step_text = strchr (item, '/');
  char *dash = *range != '\0' ? strchr (range + 1, '-') : NULL;
  guint n_values = field->maximum - field->minimum + 1;
  guint first = field->minimum, last = field->maximum;
  guint64 step = 1;

  if (field == &fields[2] && g_ascii_strcasecmp (item, "L") == 0)
    {
      *set |= BIT (0);
      return TRUE;
    }
  if (field == &fields[2] && strpbrk (item, "Ll") != NULL)
    return refuse (field, item, error, "expected 1 to 31, or L alone for the last day");
  if (step_text != NULL &&
      !g_ascii_string_to_unsigned (step_text + 1, 10, 1, n_values, &step, NULL))
    return refuse (field, item, error, "expected a step from 1 to %u", n_values);
  if (dash != NULL)
    *dash = '\0';
  if (!g_str_equal (range, "*") || dash != NULL)
    {
      if (!parse_value (field, range, &first, error) ||
          (dash != NULL && !parse_value (field, dash + 1, &last, error)))
        return FALSE;
      last = dash == NULL && step_text == NULL ? first : last;
    }
  /* Sunday is both 0 and 7, so that a range such as fri-sun works. */
  if (field->words == weekdays && last == 0 && first > 0)
    last = 7;
  if (first > last)
    return refuse (field, item, error, "a range cannot end before it begins, so write two");
  for (guint value = first; value <= last; value += (guint) step)
    *set |= BIT (value);
  return TRUE;
}

/* As in Vixie cron, the two fields for days are alternatives unless one of them begins with `*`. */
static gboolean
parse_fields (HwCron *self, char **words, GError **error)
{
  guint64 sets[N_FIELDS] = { 0 };

  for (guint i = 0; i < N_FIELDS; i++)
    {
      g_auto (GStrv) items = g_strsplit (words[i], ",", -1);

      for (char **item = items; *item != NULL; item++)
        if (!parse_item (&fields[i], *item, &sets[i], error))
          return FALSE;
    }
  *self = (HwCron){
    .minutes = sets[0],
    .hours = (guint32) sets[1],
    .days = (guint32) sets[2],
    .months = (guint16) sets[3],
    .weekdays = (guint16) ((sets[4] | sets[4] >> 7) & 0x7f),
    .needs_both_days = *words[2] == '*' || *words[4] == '*',
    .follows_clock = *words[0] == '*' || *words[1] == '*',
  };
  return TRUE;
}

char *
hw_cron_normalize (const char *text)
{
  GString *normal = g_string_new (NULL);

  for (gsize length; *(text += strspn (text, BLANKS)) != '\0'; text += length)
    {
      length = strcspn (text, BLANKS);
      g_string_append_len (g_string_append (normal, normal->len > 0 ? " " : ""), text,
                           (gssize) length);
    }
  return g_string_free (normal, FALSE);
}

/* --- Times on the wall clock ------------------------------------------------------------------ */

static gboolean
matches_day (const HwCron *self, const GDate *date)
{
  gboolean has_day = (self->days & BIT (g_date_get_day (date))) != 0 ||
                     ((self->days & BIT (0)) != 0 && g_date_is_last_of_month (date));
  gboolean has_weekday = (self->weekdays & BIT (g_date_get_weekday (date) % 7)) != 0;

  return self->needs_both_days ? has_day && has_weekday : has_day || has_weekday;
}

/* Returns: the first minute of a day from @minute on that matches; -1 if there is none. */
static int
find_minute (const HwCron *self, int minute)
{
  for (int hour = minute / 60; hour < 24; hour++)
    {
      guint64 minutes = self->minutes & ~(BIT (MAX (minute - hour * 60, 0)) - 1);

      if ((self->hours & BIT (hour)) != 0 && minutes != 0)
        return hour * 60 + __builtin_ctzll (minutes);
    }
  return -1;
}

/* Returns: the first match after @after_s, or NEVER. Both are local times, as seconds since 1970 on
 * a wall clock, without regard to any time zone. */
static gint64
find_local (const HwCron *self, gint64 after_s)
{
  gint64 start_s = (MAX (after_s, 0) / 60 + 1) * 60;
  int minute = (int) (start_s % DAY_S / 60);
  GDate date = { 0 };

  g_date_set_julian (&date, (guint32) (start_s / DAY_S + EPOCH_DAY));
  for (guint i = 0; i < MONTHS_MAX; i++, minute = 0)
    {
      guint n_days = g_date_get_days_in_month (g_date_get_month (&date), g_date_get_year (&date));
      gboolean has_month = (self->months & BIT (g_date_get_month (&date))) != 0;

      for (guint day = g_date_get_day (&date); has_month && day <= n_days; day++, minute = 0)
        {
          g_date_set_day (&date, (GDateDay) day);
          if (matches_day (self, &date) && (minute = find_minute (self, minute)) >= 0)
            return ((gint64) g_date_get_julian (&date) - EPOCH_DAY) * DAY_S + (gint64) minute * 60;
        }
      g_date_set_day (&date, 1);
      g_date_add_months (&date, 1);
    }
  return NEVER;
}

gboolean
hw_cron_parse (HwCron *self, const char *text, GError **error)
{
  g_autofree char *normal = hw_cron_normalize (text);
  g_autofree char *quoted = hw_text_quote (normal, -1);
  const char *plain = normal;
  g_auto (GStrv) words = NULL;
  guint n_words;

  if (strlen (normal) > HW_CRON_MAX)
    return HW_REFUSE (error, HW_ERROR_INVALID_OPTION, "\"cron\" is longer than %d bytes",
                      HW_CRON_MAX);
  for (gsize i = 0; i < G_N_ELEMENTS (macros); i++)
    plain = g_ascii_strcasecmp (normal, macros[i][0]) == 0 ? macros[i][1] : plain;
  if (*plain == '@')
    return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                      "\"cron\" is %s, which is no time of the calendar; expected @hourly, @daily, "
                      "@weekly, @monthly or @yearly",
                      quoted);
  words = g_strsplit (plain, " ", -1);
  n_words = g_strv_length (words);
  if (n_words != N_FIELDS)
    return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                      "\"cron\" is %s, which has %u field%s; expected five: minute, hour, day of "
                      "the month, month and day of the week%s",
                      quoted, n_words, n_words != 1 ? "s" : "",
                      n_words > N_FIELDS ? ", without seconds, year or command" : "");
  if (!parse_fields (self, words, error))
    return FALSE;
  return find_local (self, 0) != NEVER ||
         HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                    "\"cron\" is %s, which never matches, because no month that it names has such "
                    "a day of the month",
                    quoted);
}

/* --- Time zones ------------------------------------------------------------------------------- */

static gint64
get_offset_s (GTimeZone *zone, gint64 time_s)
{
  return g_time_zone_get_offset (zone,
                                 g_time_zone_find_interval (zone, G_TIME_TYPE_UNIVERSAL, time_s));
}

/* Returns: the first time after @from_s, and up to @to_s, at which @zone moves its clocks; or
 * NEVER. GTimeZone numbers its intervals in order but does not tell where they begin, so this uses
 * bisection. */
static gint64
find_transition (GTimeZone *zone, gint64 from_s, gint64 to_s)
{
  int interval = g_time_zone_find_interval (zone, G_TIME_TYPE_UNIVERSAL, from_s);

  if (to_s <= from_s || g_time_zone_find_interval (zone, G_TIME_TYPE_UNIVERSAL, to_s) == interval)
    return NEVER;
  while (to_s - from_s > 1)
    {
      gint64 middle_s = from_s + (to_s - from_s) / 2;

      if (g_time_zone_find_interval (zone, G_TIME_TYPE_UNIVERSAL, middle_s) == interval)
        from_s = middle_s;
      else
        to_s = middle_s;
    }
  return to_s;
}

/* There are two rules for a change of the clocks, such as daylight saving time. An expression with
 * a fixed time of day is due when the wall clock first reaches or passes that time. So it is due
 * once even if that time is skipped or repeated. An expression with `follows_clock` is matched anew
 * against the wall clock after each change, so it also runs in a repeated hour. */
gint64
hw_cron_get_next_ms (const HwCron *self, GTimeZone *zone, gint64 after_ms)
{
  gint64 time_s = after_ms / 1000;
  gint64 passed_s = time_s + get_offset_s (zone, time_s);
  gint64 change_s = self->follows_clock ? NEVER : find_transition (zone, time_s - SHIFT_S, time_s);
  gint64 local_s;

  if (change_s != NEVER)
    passed_s = MAX (passed_s, change_s - 1 + get_offset_s (zone, change_s - 1));
  local_s = find_local (self, passed_s);
  for (;;)
    {
      gint64 next_s = local_s - get_offset_s (zone, time_s);

      change_s = find_transition (zone, time_s, MIN (next_s, time_s + SHIFT_S));
      if (change_s == NEVER && next_s <= time_s + SHIFT_S)
        return MAX (next_s, time_s) * 1000;
      /* During a long wait, only the clock changes near its beginning and its end matter, so the
       * middle is skipped. */
      time_s = change_s != NEVER ? change_s : MAX (next_s - SHIFT_S, time_s + SHIFT_S / 2);
      if (change_s != NEVER && self->follows_clock)
        local_s = find_local (self, time_s + get_offset_s (zone, time_s) - 1);
    }
}

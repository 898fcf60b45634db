/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sizes and durations with suffixes. The arithmetic is exact, because a double cannot hold every
 * 64-bit limit. */
#include "config.h"

#include "base/units.h"

#include "base/error.h"
#include "base/json.h"

#include <stdckdint.h>
#include <string.h>

#define KIB ((guint64) 1024)

#define RATE_COUNT_MAX 1000000
#define RATE_DAYS_MAX  366

/* Further digits of a fraction are ignored. */
#define DENOMINATOR_MAX 1000000000

typedef struct
{
  guint64 factor;
  const char *names[6]; /* the first one is used for output; if it is NULL, none is */
} Suffix;

/* Both tables start with the largest factor and end with 0. */
static const Suffix size_suffixes[] = {
  { KIB << 30, { "T", "TB", "TiB" } }, { KIB << 20, { "G", "GB", "GiB" } },
  { KIB << 10, { "M", "MB", "MiB" } }, { KIB, { "K", "KB", "KiB" } },
  { 1, { "", "B", "byte", "bytes" } }, { 0 },
};

static const Suffix duration_suffixes[] = {
  { 7 * G_TIME_SPAN_DAY, { NULL, "w", "week", "weeks" } },
  { G_TIME_SPAN_DAY, { "d", "day", "days" } },
  { G_TIME_SPAN_HOUR, { "h", "hr", "hrs", "hour", "hours" } },
  { G_TIME_SPAN_MINUTE, { "m", "min", "mins", "minute", "minutes" } },
  { G_TIME_SPAN_SECOND, { "s", "sec", "secs", "second", "seconds" } },
  { G_TIME_SPAN_MILLISECOND, { "ms", "msec", "millisecond", "milliseconds" } },
  { 0 },
};

/* A decimal number and the letters that follow it. */
typedef struct
{
  guint64 whole;
  guint64 numerator;
  guint64 denominator; /* 1 if there is no fraction */
  const char *suffix;  /* borrowed, not terminated */
  gsize suffix_length;
} Term;

gboolean
hw_uint_parse (const char *text, guint64 minimum, guint64 maximum, guint64 *value)
{
  HwJson json;

  if (g_ascii_string_to_unsigned (text, 10, minimum, maximum, value, NULL))
    return TRUE;
  json = hw_json_parse (text);
  return json.length == strlen (text) && !g_str_has_suffix (text, ".000") &&
         hw_json_get_uint (&json, maximum, value) && *value >= minimum;
}

gboolean
hw_int_parse (const char *text, int maximum, gint64 *value)
{
  guint64 magnitude;

  if (!hw_uint_parse (text + (*text == '-' || *text == '+' ? 1 : 0), 0, (guint64) maximum,
                      &magnitude))
    return FALSE;
  *value = *text == '-' ? -(gint64) magnitude : (gint64) magnitude;
  return TRUE;
}

static const char *
skip_spaces (const char *at)
{
  while (g_ascii_isspace (*at))
    at++;
  return at;
}

/* @text: (inout): moves past the term and the white space around it. */
static gboolean
read_term (const char **text, Term *term)
{
  const char *at = skip_spaces (*text);

  *term = (Term){ .denominator = 1 };
  if (!g_ascii_isdigit (at[*at == '.' ? 1 : 0]))
    return FALSE;
  for (; g_ascii_isdigit (*at); at++)
    if (ckd_mul (&term->whole, term->whole, 10) || ckd_add (&term->whole, term->whole, *at - '0'))
      return FALSE;
  if (*at == '.' && g_ascii_isdigit (at[1]))
    for (at++; g_ascii_isdigit (*at); at++)
      if (term->denominator < DENOMINATOR_MAX)
        {
          term->numerator = term->numerator * 10 + (guint64) (*at - '0');
          term->denominator *= 10;
        }
  term->suffix = at = skip_spaces (at);
  while (g_ascii_isalpha (*at))
    at++;
  term->suffix_length = (gsize) (at - term->suffix);
  *text = skip_spaces (at);
  return TRUE;
}

/* Returns 0 if @suffixes does not have the suffix of @term. */
static guint64
find_factor (const Suffix *suffixes, const Term *term)
{
  for (; suffixes->factor != 0; suffixes++)
    for (gsize i = 0; i < G_N_ELEMENTS (suffixes->names); i++)
      {
        const char *name = suffixes->names[i];

        if (name != NULL && strlen (name) == term->suffix_length &&
            g_ascii_strncasecmp (name, term->suffix, term->suffix_length) == 0)
          return suffixes->factor;
      }
  return 0;
}

/* Adds @term times @factor to @sum, rounded down. */
static gboolean
add_term (guint64 *sum, const Term *term, guint64 factor)
{
  guint64 fraction = factor / term->denominator * term->numerator +
                     factor % term->denominator * term->numerator / term->denominator;
  guint64 product;

  return factor != 0 && !ckd_mul (&product, term->whole, factor) && !ckd_add (sum, *sum, product) &&
         !ckd_add (sum, *sum, fraction);
}

static gboolean
parse_size (const char *text, guint64 *bytes)
{
  guint64 factor;
  Term term;

  *bytes = 0;
  if (!read_term (&text, &term) || *text != '\0')
    return FALSE;
  factor = find_factor (size_suffixes, &term);
  /* A fraction needs a suffix larger than bytes, because in many countries 1.000 means a
   * thousand. */
  return (factor > 1 || term.denominator == 1) && add_term (bytes, &term, factor);
}

gboolean
hw_duration_parse (const char *text, gint64 bare_us, gint64 *duration_us)
{
  guint64 factor = 0;
  guint64 sum = 0;

  do
    {
      guint64 former = factor;
      Term term;

      if (!read_term (&text, &term))
        return FALSE;
      factor = find_factor (duration_suffixes, &term);
      if (term.suffix_length == 0 && former == 0 && *text == '\0')
        factor = (guint64) bare_us;
      /* As on a clock, 1h30 has minutes and 2m15 has seconds. */
      else if (term.suffix_length == 0 && *text == '\0' && term.whole < 60 &&
               (former == G_TIME_SPAN_HOUR || former == G_TIME_SPAN_MINUTE))
        factor = former / 60;
      /* `M` is refused as ambiguous: systemd reads it as months, and other programs as minutes. */
      if (term.suffix_length == 1 && *term.suffix == 'M')
        return FALSE;
      if (!add_term (&sum, &term, factor) || sum > G_MAXINT64)
        return FALSE;
    }
  while (*text != '\0');
  *duration_us = (gint64) sum;
  return TRUE;
}

gboolean
hw_start_rate_parse (const char *text, HwStartRate *rate, GError **error)
{
  g_auto (GStrv) parts = g_strsplit (text != NULL && *text != '\0' ? text : "0", "/", 2);
  const char *given = parts[1] != NULL ? g_strstrip (parts[1]) : "";
  g_autofree char *period = g_strconcat (g_ascii_isalpha (*given) ? "1" : "", given, NULL);

  *rate = (HwStartRate){ 0 };
  if (hw_uint_parse (g_strstrip (parts[0]), 0, RATE_COUNT_MAX, &rate->count) &&
      (parts[1] == NULL ? rate->count == 0
                        : hw_duration_parse (period, 0, &rate->period_us) &&
                            rate->period_us >= G_TIME_SPAN_MILLISECOND &&
                            rate->period_us <= RATE_DAYS_MAX * G_TIME_SPAN_DAY))
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
               "expected a rate such as 5/s, 100/min or 1/10s, with at most %d starts and a period "
               "from 1ms to %dd, or 0 for no limit",
               RATE_COUNT_MAX, RATE_DAYS_MAX);
  return FALSE;
}

static gint64
get_microseconds (HwUnit unit)
{
  return unit == HW_UNIT_SECONDS ? G_TIME_SPAN_SECOND : G_TIME_SPAN_MILLISECOND;
}

static gboolean
parse (const char *text, HwUnit unit, guint64 *value)
{
  g_autofree char *stripped = g_strstrip (g_strdup (text));
  gint64 duration_us;

  if (hw_uint_parse (stripped, 0, G_MAXUINT64, value))
    return TRUE;
  if (unit == HW_UNIT_BYTES)
    return parse_size (text, value);
  if (unit == HW_UNIT_COUNT || !hw_duration_parse (text, 0, &duration_us))
    return FALSE;
  *value = (guint64) (duration_us / get_microseconds (unit));
  /* A duration that is not a whole number of units is refused. Rounding could turn a short time
   * into 0, which often means "no limit". */
  return duration_us % get_microseconds (unit) == 0;
}

char *
hw_unit_format (guint64 value, HwUnit unit)
{
  const Suffix *suffix = unit == HW_UNIT_BYTES ? size_suffixes : duration_suffixes;
  guint64 scale = unit == HW_UNIT_BYTES ? 1 : (guint64) get_microseconds (unit);
  gboolean takes_suffix =
    unit == HW_UNIT_BYTES || (unit != HW_UNIT_COUNT && value <= G_MAXINT64 / scale);

  for (; takes_suffix && value > 0 && suffix->factor >= scale; suffix++)
    if (suffix->names[0] != NULL && value % (suffix->factor / scale) == 0)
      return g_strdup_printf ("%" G_GUINT64_FORMAT "%s", value / (suffix->factor / scale),
                              suffix->names[0]);
  return g_strdup_printf ("%" G_GUINT64_FORMAT, value);
}

static char *
describe_range (HwUnit unit, guint64 minimum, guint64 maximum)
{
  static const struct
  {
    const char *kind;
    guint64 example;
  } forms[] = {
    [HW_UNIT_COUNT] = { "a whole number", 20 },
    [HW_UNIT_BYTES] = { "a size", 64 * KIB * KIB },
    [HW_UNIT_SECONDS] = { "a duration in whole seconds", 300 },
    [HW_UNIT_MILLISECONDS] = { "a duration in whole milliseconds", 250 },
  };
  g_autofree char *from = hw_unit_format (minimum, unit);
  g_autofree char *to = hw_unit_format (maximum, unit);
  g_autofree char *example = hw_unit_format (CLAMP (forms[unit].example, minimum, maximum), unit);

  return g_strdup_printf ("%s from %s to %s, such as %s", forms[unit].kind, from, to, example);
}

gboolean
hw_unit_parse (
  const char *text, HwUnit unit, guint64 minimum, guint64 maximum, guint64 *value, GError **error)
{
  g_autofree char *range = NULL;
  guint64 number;

  if (parse (text, unit, &number) && number >= minimum && number <= maximum)
    {
      *value = number;
      return TRUE;
    }
  range = describe_range (unit, minimum, maximum);
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "expected %s", range);
  return FALSE;
}

HwUnit
hw_unit_from_name (const char *name)
{
  if (strstr (name, "-bytes") != NULL)
    return HW_UNIT_BYTES;
  if (g_str_has_suffix (name, "-seconds"))
    return HW_UNIT_SECONDS;
  return g_str_has_suffix (name, "-ms") ? HW_UNIT_MILLISECONDS : HW_UNIT_COUNT;
}

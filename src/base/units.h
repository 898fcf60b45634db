/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parses and formats the sizes, durations and rates in options and settings. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* What a flag or a setting measures. A number without a suffix is in this unit. */
typedef enum
{
  HW_UNIT_COUNT,        /* 20, 20.0, 2e1 */
  HW_UNIT_BYTES,        /* 4096, 512M, 1.5G, 64 KiB; every suffix is a power of 1024 */
  HW_UNIT_SECONDS,      /* 90, 5m, 7d, 1h30m, 10 min */
  HW_UNIT_MILLISECONDS, /* the same suffixes, and 250ms */
} HwUnit;

/* The unit that a name such as `keep-bytes`, `uid-bytes-per-second`, `keep-seconds` or
 * `handler-idle-grace-ms` implies. */
HwUnit hw_unit_from_name (const char *name);

/* Parses a whole number without sign or white space, which may also be written as in JSON, such as
 * `2.0` or `2e3`. `1.000` is refused, because in many countries it means a thousand. */
gboolean hw_uint_parse (const char *text, guint64 minimum, guint64 maximum, guint64 *value);
/* The same for a number from -@maximum to @maximum, which may have either sign. */
gboolean hw_int_parse (const char *text, int maximum, gint64 *value);

/**
 * hw_unit_parse:
 * @value: (out): in @unit; unchanged on failure
 *
 * Returns: FALSE with HW_ERROR_INVALID_OPTION. The message has the range and a valid form, as in
 *   "expected a size from 1M to 1T, such as 64M". The caller prefixes the name and the text.
 */
gboolean hw_unit_parse (
  const char *text, HwUnit unit, guint64 minimum, guint64 maximum, guint64 *value, GError **error);

/* Returns: (transfer full): @value with the largest suffix that keeps it exact, such as `128M`. */
char *hw_unit_format (guint64 value, HwUnit unit);

/**
 * hw_duration_parse:
 * @bare_us: the unit of a number without a suffix, which may have a fraction; 0 requires a suffix
 *
 * Returns: FALSE if @text is not a duration, or is longer than G_MAXINT64 microseconds
 */
gboolean hw_duration_parse (const char *text, gint64 bare_us, gint64 *duration_us);

/* A limit of @count job starts in any interval of @period_us. A @count of 0 means no limit. */
typedef struct
{
  guint64 count;
  gint64 period_us;
} HwStartRate;

/* Parses `5/s`, `100/min` or `1/10s`. @text: (nullable): NULL, `` and `0` are no limit. FALSE with
 * HW_ERROR_INVALID_OPTION, whose message starts with "expected". */
gboolean hw_start_rate_parse (const char *text, HwStartRate *rate, GError **error);

G_END_DECLS

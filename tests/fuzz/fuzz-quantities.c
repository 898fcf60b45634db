/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A size, duration or time is either refused with a valid form, or survives being written and
 * parsed again. */
#include "config.h"

#include "fuzz.h"

#include "base/timestamp.h"
#include "base/units.h"

#define NOW_US (G_GINT64_CONSTANT (1798200000) * G_USEC_PER_SEC)

const char *const fuzz_seeds[] = {
  "1.5 GiB",
  "18446744073709551615",
  "1h30m",
  "250ms",
  "10 min ago",
  "-7d",
  "yesterday",
  "18:00",
  "2026-12-24 18:00:30",
  "2026-12-24T18:00:00.25+01:00",
  "@1798200000.5",
  NULL,
};

static void
check_unit (const char *text, HwUnit unit)
{
  g_autoptr (GError) error = NULL;
  g_autofree char *formatted = NULL;
  guint64 value = 0, again = 0;

  if (!hw_unit_parse (text, unit, 1, G_MAXINT64, &value, &error))
    {
      g_assert_true (value == 0 && g_str_has_prefix (error->message, "expected "));
      return;
    }
  g_assert_true (value >= 1 && value <= G_MAXINT64);
  formatted = hw_unit_format (value, unit);
  g_assert_true (hw_unit_parse (formatted, unit, 1, G_MAXINT64, &again, NULL));
  g_assert_cmpuint (again, ==, value);
}

/* A form that needs no time zone means the same in every zone. */
static void
check_time (const char *text)
{
  g_autoptr (GTimeZone) zone = g_time_zone_new_offset (-5 * 3600);
  g_autoptr (GError) error = NULL;
  gint64 local_us = 0, server_us = 0;

  if (hw_timestamp_parse (text, NOW_US, zone, &local_us, &error))
    g_assert_cmpint (local_us, >=, 1);
  else
    g_assert_true (g_str_has_prefix (error->message, "expected "));
  if (hw_timestamp_parse (text, NOW_US, NULL, &server_us, NULL))
    g_assert_cmpint (server_us, ==, local_us);
}

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  g_autofree char *text = g_strndup (size > 0 ? (const char *) data : "", size);

  for (HwUnit unit = HW_UNIT_COUNT; unit <= HW_UNIT_MILLISECONDS; unit++)
    check_unit (text, unit);
  check_time (text);
  return 0;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* An expression of cron is either refused, or has times that ascend in whole minutes. */
#include "config.h"

#include "fuzz.h"

#include "base/cron.h"
#include "base/zone.h"

#include <string.h>

#define DAY_MS G_GINT64_CONSTANT (86400000)
#define NOW_MS G_GINT64_CONSTANT (1798200000000)

const char *const fuzz_seeds[] = {
  "30 7 * * mon-fri",
  "*/15 0-23/2 1,15,L JAN-mar,12 0,7",
  "0 0 29 2 */7",
  " @Monthly\t",
  "30 2 25-31 3,10 *",
  "0 0 31 2,4 *",
  NULL,
};

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  static GTimeZone *zone;
  g_autofree char *text = g_utf8_make_valid (size > 0 ? (const char *) data : "", (gssize) size);
  g_autofree char *normal = hw_cron_normalize (text);
  g_autoptr (GError) error = NULL;
  gint64 time_ms = NOW_MS + g_str_hash (text) % 400 * DAY_MS;
  HwCron cron, again;

  if (!hw_cron_parse (&cron, text, &error))
    {
      g_assert_true (g_utf8_validate (error->message, -1, NULL));
      g_assert_nonnull (strstr (error->message, "\"cron\""));
      return 0;
    }
  g_assert_true (hw_cron_parse (&again, normal, NULL));
  g_assert_cmpmem (&cron, sizeof cron, &again, sizeof again);
  zone = zone != NULL ? zone : hw_zone_load ("Australia/Lord_Howe");
  for (guint i = 0; i < 3; i++)
    {
      gint64 next_ms = hw_cron_get_next_ms (&cron, zone, time_ms);

      g_assert_true (next_ms > time_ms && next_ms - time_ms < DAY_MS * 366 * 41);
      g_assert_cmpint (next_ms % 60000, ==, 0);
      time_ms = next_ms;
    }
  return 0;
}

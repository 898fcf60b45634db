/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* For test-cron.py. Answers each line "ZONE SECONDS COUNT EXPRESSION" with the next times in
 * seconds, or with "!" and an error. */
#include "config.h"

#include "base/cron.h"
#include "base/zone.h"

#include <stdio.h>

static void
answer (char **words)
{
  g_autoptr (GTimeZone) zone = hw_zone_load (words[0]);
  gint64 time_ms = g_ascii_strtoll (words[1], NULL, 10) * 1000;
  g_autoptr (GError) error = NULL;
  HwCron cron;

  if (zone == NULL ? !hw_zone_refuse (words[0], &error) : !hw_cron_parse (&cron, words[3], &error))
    printf ("!%s", error->message);
  else
    for (guint64 count = g_ascii_strtoull (words[2], NULL, 10); count > 0; count--)
      {
        time_ms = hw_cron_get_next_ms (&cron, zone, time_ms);
        printf ("%" G_GINT64_FORMAT " ", time_ms / 1000);
      }
  printf ("\n");
}

int
main (void)
{
  char line[2048];

  while (fgets (line, sizeof line, stdin) != NULL)
    {
      g_auto (GStrv) words = g_strsplit (line, " ", 4);

      answer (words);
    }
  return 0;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The expressions of cron, and the times that they stand for. Nothing here reads a clock or a file.
 */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

#define HW_CRON_MAX 512

/* Each set has a bit for each value. Two expressions that mean the same have the same bytes. */
typedef struct
{
  guint64 minutes;
  guint32 hours;
  guint32 days; /* bit 0 is the last day of the month */
  guint16 months;
  guint16 weekdays;        /* from Sunday */
  guint16 needs_both_days; /* or else the day of the month or that of the week is enough */
  guint16 follows_clock;   /* through a change of daylight saving time */
} HwCron;

/* FALSE with INVALID_OPTION, also if @text never matches. */
gboolean hw_cron_parse (HwCron *self, const char *text, GError **error);
/* Returns: (transfer full): @text with single blanks between its fields. */
char *hw_cron_normalize (const char *text);
/* Returns: the first time after @after_ms, both in milliseconds since 1970. */
gint64 hw_cron_get_next_ms (const HwCron *self, GTimeZone *zone, gint64 after_ms);

G_END_DECLS

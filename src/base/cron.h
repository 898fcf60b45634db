/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parses cron expressions, and computes the times at which they are due. Nothing here reads a clock
 * or a file. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

#define HW_CRON_MAX 512

/* A parsed expression. The first five members are sets with one bit for each allowed value. The
 * struct has no padding, so memcmp() can compare two expressions regardless of their spelling. */
typedef struct
{
  guint64 minutes;
  guint32 hours;
  guint32 days; /* bit 0 is the last day of the month */
  guint16 months;
  guint16 weekdays;        /* from Sunday */
  guint16 needs_both_days; /* a day must be in `days` and in `weekdays`, not just in either */
  guint16 follows_clock;   /* minute or hour begins with `*`; see hw_cron_get_next_ms() */
} HwCron;

/* Fails with INVALID_OPTION if @text is invalid, or can never match. */
gboolean hw_cron_parse (HwCron *self, const char *text, GError **error);
/* Returns: (transfer full): @text with single blanks between its fields. */
char *hw_cron_normalize (const char *text);
/* Returns: the first time after @after_ms at which @self is due in @zone. Both times are in
 * milliseconds since 1970. */
gint64 hw_cron_get_next_ms (const HwCron *self, GTimeZone *zone, gint64 after_ms);

G_END_DECLS

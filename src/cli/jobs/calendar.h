/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The options --at, --in, --cron and --time-zone. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* A time of day that has passed means tomorrow. @past: (out) (transfer full): the time as text if
 * it is in the past all the same; otherwise it is left as it is. */
gboolean hw_cli_calendar_parse_at (const char *text, gint64 *at_us, char **past, GError **error);
gboolean hw_cli_calendar_parse_in (const char *text, guint64 *delay_ms, GError **error);

/* Says so if the shell has split an expression in @argv, which was not quoted. */
gboolean hw_cli_calendar_check_arguments (char **argv);
/* FALSE with a usage error that shows the expected form. */
gboolean hw_cli_calendar_check (const char *cron, GError **error);
/* Returns: (transfer full) (nullable): the IANA name of the caller's time zone. It warns if that is
 * a guess. Without @error, it guesses instead of failing. */
char *hw_cli_calendar_dup_zone (GError **error);
/* Returns: (transfer full): @at_us, and on a terminal the next two times of @event, in lines. */
char *hw_cli_calendar_dup_times (HeadwayEvent *event, gint64 at_us);

G_END_DECLS

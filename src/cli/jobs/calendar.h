/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parses and checks the options that schedule an event or a command: --at, --in, --cron and
 * --time-zone. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* Parses the value of --at. A time of day that has passed means tomorrow. @past: (out) (transfer
 * full): set to the time as text if the result is still in the past, and otherwise left
 * unchanged. */
gboolean hw_cli_calendar_parse_at (const char *text, gint64 *at_us, char **past, GError **error);
gboolean hw_cli_calendar_parse_in (const char *text, guint64 *delay_ms, GError **error);

/* Returns: FALSE, after printing advice, if the shell has split an unquoted --cron expression in
 * @argv into several arguments. */
gboolean hw_cli_calendar_check_arguments (char **argv);
/* Checks the expression @cron. Fails with a usage error that shows the expected form. */
gboolean hw_cli_calendar_check (const char *cron, GError **error);
/* Returns: (transfer full) (nullable): the IANA name of the caller's time zone. Prints a warning if
 * the name is a guess. If no name is found, this fails, or returns UTC if @error is NULL. */
char *hw_cli_calendar_dup_zone (GError **error);
/* Returns: (transfer full): @at_us as text. If @event has a cron expression and standard output is
 * a terminal, its next two times follow, each on a line of its own. */
char *hw_cli_calendar_dup_times (HeadwayEvent *event, gint64 at_us);

G_END_DECLS

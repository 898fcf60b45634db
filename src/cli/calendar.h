/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The options --cron and --time-zone. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* Says so if the shell has split an expression in @argv, which was not quoted. */
gboolean hw_cli_calendar_check_arguments (char **argv);
/* FALSE with a usage error that shows the expected form. */
gboolean hw_cli_calendar_check (const char *cron, GError **error);
/* Returns: (transfer full) (nullable): the IANA name of the caller's time zone. */
char *hw_cli_calendar_dup_zone (GError **error);
/* Returns: (transfer full): @at_us, and on a terminal the next two times of @event, in lines. */
char *hw_cli_calendar_dup_times (HeadwayEvent *event, gint64 at_us);

G_END_DECLS

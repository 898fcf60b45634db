/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The question that `headway close`, `headway purge` and `headway group delete` ask at a terminal.
 */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* Asks the user before @group is deleted, or all of @bus if @group is NULL. It asks only if that
 * would delete unfinished jobs, and if standard input and standard error are terminals. Returns:
 * FALSE, after a message, if the user has not agreed. */
gboolean hw_cli_confirm_deletion (HeadwayClient *client, const char *bus, const char *group);
/* Likewise, but always asks at a terminal. */
gboolean hw_cli_confirm_purge (const char *bus);

G_END_DECLS

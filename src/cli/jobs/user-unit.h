/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The systemd user unit that runs a worker permanently. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* These fail with HW_CLI_ERROR. */

/* Returns: (transfer full) (nullable). */
char *hw_cli_unit_dup_name (const char *bus, const char *group, GError **error);
/* @arguments: of `headway`. The unit runs them with the current directory and $PATH, and with
 * @address, (nullable), as $HEADWAY_ADDRESS. Returns: (transfer full) (nullable). */
char *hw_cli_unit_dup_text (
  const char *bus, const char *group, char **arguments, const char *address, GError **error);

/* Whether the user has a service manager. */
gboolean hw_cli_unit_check_manager (GError **error);
gboolean hw_cli_unit_is_manager_stopping (void);
/* Writes, enables and starts the unit. One that is running is restarted. Both functions print
 * @notice if the unit takes long to stop. */
gboolean hw_cli_unit_install (const char *name,
                              const char *text,
                              const char *notice,
                              GError **error);
gboolean hw_cli_unit_uninstall (const char *name, const char *notice, GError **error);

G_END_DECLS

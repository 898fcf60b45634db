/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Writes, installs and removes the systemd user unit that runs `headway work` permanently. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* The errors of these functions are in the domain HW_CLI_ERROR. */

/* Returns: (transfer full) (nullable): the name of the unit for @group of @bus. Fails if the name
 * of the bus is invalid or the result is too long. The caller must have checked the name @group. */
char *hw_cli_unit_dup_name (const char *bus, const char *group, GError **error);
/* Returns: (transfer full) (nullable): the text of the unit file. The unit runs `headway` with
 * @arguments, in the current directory, with the current $PATH, and with @address, (nullable), as
 * $HEADWAY_ADDRESS. */
char *hw_cli_unit_dup_text (
  const char *bus, const char *group, char **arguments, const char *address, GError **error);

/* Fails if the user has no service manager. The check is a `systemctl --user daemon-reload`. */
gboolean hw_cli_unit_check_manager (GError **error);
/* Whether the user's service manager is shutting down, as it does at a logout. */
gboolean hw_cli_unit_is_manager_stopping (void);
/* Writes, enables and starts the unit, or restarts it if it is running. Prints @notice if that
 * takes long, as it does while the old worker finishes its jobs. */
gboolean hw_cli_unit_install (const char *name,
                              const char *text,
                              const char *notice,
                              GError **error);
/* Stops, disables and deletes the unit. Prints @notice if the unit takes long to stop. */
gboolean hw_cli_unit_uninstall (const char *name, const char *notice, GError **error);

G_END_DECLS

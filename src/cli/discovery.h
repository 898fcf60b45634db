/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds the user's headwayd when no option names one. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* Looks for the user's message bus, or for the socket of headwayd, unless an address is known. If
 * neither is found, sets `cli->missing_bus` to the path where the message bus was expected. */
void hw_cli_find_session (HwCli *cli, gboolean needs_dbus);

G_END_DECLS

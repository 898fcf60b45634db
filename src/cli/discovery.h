/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds the user's headwayd when no option names one. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* Chooses between the user's message bus and the HTTP socket of headwayd, unless an option or a
 * private message bus decides that. The socket is used if there is no message bus, or if headwayd
 * is running outside it. If neither is found and there is no display, sets `cli->missing_bus` to
 * the path where the message bus was expected. */
void hw_cli_find_session (HwCli *cli, gboolean needs_dbus);

G_END_DECLS

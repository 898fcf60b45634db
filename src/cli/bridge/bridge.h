/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* The command `headway bridge`. Returns the exit status. */
int hw_cli_bridge (HwCli *cli, char **argv);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The part of `headway wait` that `headway pub --wait` uses too. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* Waits for the jobs of the events @ids, and prints their results. @timeout_ms: -1 for no limit.
 * Returns the exit status. */
int hw_cli_print_results (
  HwCli *cli, const char *bus, const guint64 *ids, gsize n_ids, gint64 timeout_ms);

G_END_DECLS

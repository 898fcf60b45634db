/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What the general subcommands, such as `headway jobs`, do in addition for a queue of commands. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* If @words, (inout), begin with an id instead of a bus, puts the queue `run` in front of them,
 * unless a bus has that name. */
void hw_run_complete_words (HwCli *cli, char ***words);

/* Returns: (transfer full): @listed, a job of headway_client_list_jobs() in @queue. If it is a
 * finished command, it gets what is known of `started-at`, `duration-us` (`x`), and for a failure
 * `exit` (`s`), which is a word or two about its end. */
GVariant *hw_run_complete_job (HwRunQueue *queue, GVariant *listed);

/* Appends the folder of @listed, a job of headway_client_list_jobs(), and how to see its output, if
 * it is a command. */
void hw_run_append_details (HwCli *cli, const char *bus, GVariant *listed, GString *text);

G_END_DECLS

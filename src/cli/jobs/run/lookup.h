/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What the general subcommands, such as `headway jobs`, do in addition for a queue of commands. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* Lets the user omit the queue `run`: if @words, (inout), begin with an id instead of a bus,
 * inserts that queue before them. Does nothing if a bus is named like the id. */
void hw_run_complete_words (HwCli *cli, char ***words);

/* Returns: (transfer full): @listed, a job of headway_client_list_jobs() in @queue. For a finished
 * command, these keys are added where they are known: `started-at` and `duration-us` (`x`), and
 * after a failure `exit` (`s`), which is the exit status or the signal as text. */
GVariant *hw_run_complete_job (HwRunQueue *queue, GVariant *listed);

/* Appends two lines about the command @listed, a job of headway_client_list_jobs(), to @text: its
 * working directory, and the command that shows its output. @queue: NULL appends nothing. */
void hw_run_append_details (HwRunQueue *queue, GVariant *listed, GString *text);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What the general subcommands, such as `headway jobs`, do in addition for a queue of commands. */
#pragma once

#include "cli/jobs/listed-job.h"
#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* Lets the user omit the queue `run`: if @words, (inout), begin with an id instead of a bus,
 * inserts that queue before them. Does nothing if a bus is named like the id. */
void hw_run_complete_words (HwCli *cli, char ***words);

/* These two need a command of @queue whose event is parsed. */

/* If @listed is finished, sets its start, its duration and its exit, where they are known. */
void hw_run_complete_job (HwRunQueue *queue, HwCliJob *listed);
/* Appends two lines about @listed to @text: its working directory, and the command that shows its
 * output. @queue: NULL appends nothing. */
void hw_run_append_details (HwRunQueue *queue, const HwCliJob *listed, GString *text);

G_END_DECLS

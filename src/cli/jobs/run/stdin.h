/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The standard input of a single command. It is read only with --stdin, so that `headway run` does
 * not consume the input of a surrounding `while read` loop. */
#pragma once

#include "cli/jobs/run/record.h"

G_BEGIN_DECLS

/* Copies our standard input into @record, until its end. */
gboolean hw_run_stdin_store (const char *record, GError **error);
/* Gives @record the input that the record @earlier has. */
gboolean hw_run_stdin_share (const char *record, const char *earlier, GError **error);

/* Fails with HW_CLI_ERROR_USAGE if our standard input is evidently meant for this call, although
 * --stdin is not given. That is the case for a file with data of which nothing has been read, and
 * for a pipe that has data or a writer and does not belong to the parent process. */
gboolean hw_run_stdin_check_unused (GError **error);
/* Warns if our standard input is a pipe or socket with unread data. */
void hw_run_stdin_warn_at_end (void);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The standard input of a single command. It is read only with --stdin, so that `headway run` does
 * not consume the input of a surrounding `while read` loop. */
#pragma once

#include "cli/run/record.h"

G_BEGIN_DECLS

/* Copies our standard input into @record, until its end. */
gboolean hw_run_stdin_store (const char *record, GError **error);
/* Gives @record the input that the record @earlier has. */
gboolean hw_run_stdin_share (const char *record, const char *earlier, GError **error);

/* Warns if our standard input is a file with data of which nobody has read any. */
void hw_run_stdin_warn_of_file (void);
/* Warns if our standard input is a pipe or socket with unread data. */
void hw_run_stdin_warn_of_pipe (void);

G_END_DECLS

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

/* Warns if our standard input is evidently meant for this call: a file with data of which nobody
 * has read any, or a pipe with data or a writer that is not the parent's. Returns: whether it has
 * warned. */
gboolean hw_run_stdin_warn_at_call (void);
/* Warns if our standard input is a pipe or socket with unread data. */
void hw_run_stdin_warn_at_end (void);

G_END_DECLS

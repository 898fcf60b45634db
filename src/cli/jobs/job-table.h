/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Lays out the tables of `headway jobs`. A pipe gets every column in full. A terminal is too
 * narrow for that, so there the table favors the columns, and the parts of their texts, in which
 * the jobs differ. */
#pragma once

#include "cli/jobs/job-view.h"

G_BEGIN_DECLS

/* A table that is printed in parts. */
typedef struct
{
  guint width;      /* of the terminal; 0 for a pipe */
  gboolean has_bus; /* all buses are listed, so there is a BUS column */
  /* The listed bus is a queue of `headway run`. This only chooses the heading of an empty table. */
  gboolean has_commands;
  gboolean has_heading;              /* a heading has been printed */
  guint widths[HW_CLI_JOB_NOTE + 1]; /* of the columns in a pipe; they only grow */
} HwCliJobTable;

/* Appends a line for each of @jobs (of HwCliJob), which are the next part of the table. In a pipe,
 * only the first part has a heading. On a terminal, each part chooses its own columns, and the
 * commands of `headway run` are in a separate table. */
void hw_cli_job_table_append (HwCliJobTable *self, GString *out, GPtrArray *jobs);

G_END_DECLS

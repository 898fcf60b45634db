/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The tables of `headway jobs`. A pipe gets every column in full. A terminal has little room, which
 * goes to what tells the jobs apart. */
#pragma once

#include "cli/jobs/job-view.h"

G_BEGIN_DECLS

/* A table that is printed in parts. */
typedef struct
{
  guint width; /* of the terminal; 0 for a pipe */
  gboolean has_bus;
  gboolean has_commands;             /* decides the heading of an empty table */
  gboolean has_heading;              /* already */
  guint widths[HW_CLI_JOB_NOTE + 1]; /* in a pipe; they only grow */
} HwCliJobTable;

/* Appends a line for each of @jobs. In a pipe, the first part has a heading. On a terminal, each
 * part has its own columns, and commands have a table of their own. */
void hw_cli_job_table_append (HwCliJobTable *self, GString *out, GPtrArray *jobs);

G_END_DECLS

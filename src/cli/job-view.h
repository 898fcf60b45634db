/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* How jobs are printed. A job is an `a{sv}` of headway_client_list_jobs(). */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* Appends the object of `GET /bus/{bus}/jobs` as one line. */
void hw_cli_job_append_json (GString *out, GVariant *job);
/* Appends a line for each fact. */
void hw_cli_job_append_details (GString *out, GVariant *job);

#define HW_CLI_JOB_COLUMNS 9

/* A table that is printed in parts. Its columns only grow. */
typedef struct
{
  guint width; /* of the terminal; 0 cuts nothing */
  gboolean has_bus;
  gboolean has_heading; /* already */
  guint widths[HW_CLI_JOB_COLUMNS];
} HwCliJobTable;

/* Appends a line for each of @jobs, and the first time a heading. */
void hw_cli_job_table_append (HwCliJobTable *self, GString *out, GPtrArray *jobs);
/* Returns: when @job was published, in microseconds since 1970, or 0. */
gint64 hw_cli_job_get_time (GVariant *job);

/* Appends the jobs of the `aa{sv}` @list to @jobs, which frees them. */
void hw_cli_jobs_add (GPtrArray *jobs, GVariant *list);

G_END_DECLS

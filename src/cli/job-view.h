/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* How jobs are printed. A job is an `a{sv}` of headway_client_list_jobs(). */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* Appends the object of `GET /bus/{bus}/jobs` as one line. */
void hw_cli_job_append_json (GString *out, GVariant *job);
/* Appends a line for each fact. */
void hw_cli_job_append_details (GString *out, GVariant *job);
/* Appends a heading and a line for each of @jobs. @width: where to cut the lines. */
void hw_cli_jobs_append_table (GString *out, GPtrArray *jobs, gboolean has_bus, guint width);

/* Appends the jobs of the `aa{sv}` @list to @jobs, which frees them. */
void hw_cli_jobs_add (GPtrArray *jobs, GVariant *list);

G_END_DECLS

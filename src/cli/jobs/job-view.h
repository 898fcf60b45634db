/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Formats a job as JSON, as a list of details, or as the cells of a table. */
#pragma once

#include "cli/jobs/listed-job.h"

G_BEGIN_DECLS

/* Appends the object of `GET /bus/{bus}/jobs` as one line. */
void hw_cli_job_append_json (GString *out, const HwCliJob *job);
/* Appends a labelled line for each property that @job has. */
void hw_cli_job_append_details (GString *out, const HwCliJob *job);

typedef enum
{
  HW_CLI_JOB_BUS,
  HW_CLI_JOB_ID,
  HW_CLI_JOB_GROUP,
  HW_CLI_JOB_STATE,
  HW_CLI_JOB_TRIES,
  HW_CLI_JOB_AGE,
  HW_CLI_JOB_TOPIC,
  HW_CLI_JOB_DATA,
  HW_CLI_JOB_NOTE,
  /* These are for the commands of `headway run`. */
  HW_CLI_JOB_OUTCOME, /* the state, with the exit status of a failure */
  HW_CLI_JOB_RUN_TIME,
  HW_CLI_JOB_REMARK, /* the note, unless the outcome and the run time say it all */
} HwCliJobFact;

/* Returns: (transfer full): one line without control characters, for a table. */
char *hw_cli_job_dup_fact (const HwCliJob *job, HwCliJobFact fact);

/* Appends the jobs of the `aa{sv}` @list to @jobs, which must have g_variant_unref() as its free
 * function. */
void hw_cli_jobs_add (GPtrArray *jobs, GVariant *list);

G_END_DECLS

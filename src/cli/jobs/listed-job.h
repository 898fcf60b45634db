/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/json.h"
#include "base/operations.h"
#include "cli/cli.h"

G_BEGIN_DECLS

/**
 * HwCliJob:
 *
 * A job that headway_client_list_jobs() has returned as JSON, unpacked once. It belongs to the list
 * that will print it. A text or a slice that the job lacks is empty, unless it is marked as
 * nullable.
 */
typedef struct
{
  HwJobInfo info;  /* without its event */
  const char *bus; /* borrowed, outlives self; nullable: it is not shown */
  HwJson event;    /* the envelope */

  /* Members of the envelope, after hw_cli_job_parse_event(). */
  HwJson topic, type, principal, data, meta;
  gint64 published_ms; /* since 1970, or 0 */

  /* Of a finished command of `headway run`; see hw_run_complete_job(). */
  gint64 duration_us;
  char *exit; /* owned, nullable: the exit status of a failure or its signal, as text */

  GVariant *json; /* owned: the string that the slices point into */
  char *texts;    /* owned: a copy of it, in which the strings of `info` are decoded and ended */
} HwCliJob;

/* @listed: an `a{sv}` with the key `json`. Returns: (transfer full) (nullable). */
HwCliJob *hw_cli_job_new (GVariant *listed, const char *bus, GError **error);
void hw_cli_job_free (HwCliJob *self);

/* A separate step, because JSON output takes the envelope as it is. */
void hw_cli_job_parse_event (HwCliJob *self);
/* Whether the job is a command of `headway run`. */
gboolean hw_cli_job_is_command (const HwCliJob *self);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Fetches the jobs that `headway jobs` lists, chooses those that fit on the screen, and prints
 * them. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

typedef struct
{
  const char *bus;    /* nullable: all buses with jobs */
  const char *group;  /* nullable */
  GVariant *selector; /* of headway_client_list_jobs(), with its ids in ascending order */
  guint n_ids;        /* how many ids the user has named */
  guint n_last;       /* the value of --last; 0: no limit */
  /* Jobs are selected by id, state, topic or principal, so the counters of the groups do not
   * describe the list. */
  gboolean is_narrowed;
  gboolean all; /* the table need not fit on the screen */
  gboolean json;
} HwCliJobQuery;

/* Returns the exit status. */
int hw_cli_list_jobs (HwCli *cli, const HwCliJobQuery *query);

G_END_DECLS

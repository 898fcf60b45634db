/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The options of `headway work`, and the unit that runs it with them. */
#pragma once

#include "cli/jobs/group-options.h"

G_BEGIN_DECLS

typedef struct
{
  char **words;   /* owned: the bus, the group, then patterns */
  char **command; /* borrowed from the arguments */
  HwCliGroupOptions group;
  GVariant *group_options; /* owned: the same, checked */
  char *parallel_text;     /* owned, nullable, as is the next */
  char *timeout_text;
  char *postpone_text;     /* owned, nullable */
  guint64 postpone_status; /* 0: none */
  guint64 timeout_ms;
  char *stop_timeout_text; /* owned, nullable */
  guint64 stop_timeout_ms;
  guint64 parallel;
  gboolean until_empty;
  gboolean json;
  gboolean keep_output;
  gboolean as_argument;
  gboolean install;
  gboolean uninstall;
  gboolean print_unit;
  gboolean is_unit;
  char **arguments; /* borrowed: all of the command line from `work` on */
} HwCliWorkOptions;

/* Does --install, --uninstall or --print-unit. Returns the exit status. */
int hw_cli_work_manage_unit (HwCli *cli, const HwCliWorkOptions *options);

/* A unit creates a missing group, unless that was deleted. To tell the two apart, a state file has
 * the epoch in which the bus last had the group. This writes it, and reports a failure itself. */
void hw_cli_work_remember_group (HeadwayClient *client, const HwCliWorkOptions *options);
/* Fails with HEADWAY_ERROR_NO_SUCH_GROUP if the group was deleted, and remembers that. */
gboolean hw_cli_work_check_group (HeadwayClient *client,
                                  const HwCliWorkOptions *options,
                                  GError **error);

G_END_DECLS

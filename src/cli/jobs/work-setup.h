/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The parsed options of `headway work`, and the management of the systemd unit that runs a worker
 * with those options. */
#pragma once

#include "cli/jobs/group-options.h"

G_BEGIN_DECLS

typedef struct
{
  char **words;   /* owned: the bus, the group, then patterns */
  char **command; /* borrowed from the arguments */
  HwCliGroupOptions group;
  GVariant *group_options; /* owned: `group`, checked and converted for CreateGroup() */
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

/* Records in a state file that the group exists in the current epoch of its bus, and prints an
 * error if the write fails. A unit creates a missing group, but must not undo a deletion. If the
 * group is missing although the bus still has the recorded epoch, it was deleted. */
void hw_cli_work_remember_group (HeadwayClient *client, const HwCliWorkOptions *options);
/* Fails with HEADWAY_ERROR_NO_SUCH_GROUP if the group was deleted, and records the deletion in the
 * state file. */
gboolean hw_cli_work_check_group (HeadwayClient *client,
                                  const HwCliWorkOptions *options,
                                  GError **error);

G_END_DECLS

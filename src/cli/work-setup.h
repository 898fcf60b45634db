/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What `headway work` sets up before it takes a job: the bus, the group and a unit. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

typedef struct
{
  char **words;   /* owned: the bus, the group, then patterns */
  char **command; /* borrowed from the arguments */
  char **types;   /* owned, nullable, as are the texts below */
  char *from;
  char *by;
  char *attempts_text;
  char *retry_text;
  char *parallel_text;
  char *timeout_text;
  guint64 attempts; /* 0: not given, as for the next two */
  guint64 retry_ms;
  guint64 timeout_ms;
  guint64 parallel;
  gboolean is_ordered;
  gboolean until_empty;
  gboolean json;
  gboolean as_argument;
  gboolean install;
  gboolean uninstall;
  gboolean print_unit;
  gboolean is_unit;
  char **arguments; /* borrowed: all of the command line from `work` on */
} HwCliWorkOptions;

/* Creates the bus if the options allow that, and says if the group is going to be a further one. */
gboolean hw_cli_work_prepare_bus (HeadwayClient *client,
                                  const HwCliWorkOptions *options,
                                  GError **error);
/* Does --install, --uninstall or --print-unit. Returns the exit status. */
int hw_cli_work_manage_unit (HwCli *cli, const HwCliWorkOptions *options);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The options of `headway work`, and the unit that runs it with them. */
#pragma once

#include "cli/group-options.h"

G_BEGIN_DECLS

typedef struct
{
  char **words;   /* owned: the bus, the group, then patterns */
  char **command; /* borrowed from the arguments */
  HwCliGroupOptions group;
  GVariant *group_options; /* owned: the same, checked */
  char *parallel_text;     /* owned, nullable, as is the next */
  char *timeout_text;
  guint64 timeout_ms;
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

G_END_DECLS

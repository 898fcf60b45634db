/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parses and checks the command line of `headway run`. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

typedef struct
{
  char **words;    /* owned; always empty */
  char **command;  /* borrowed, outlives self */
  char *queue;     /* owned, nullable, as are the next eight */
  char *continued; /* the topic of a batch */
  char *parallel_text;
  char *attempts_text;
  char *again_text;
  char *priority_text;
  char *at_text;
  char *in_text;
  char **after_texts;
  gboolean waits;
  gboolean reads_input;
  gboolean is_next;
  gboolean is_batch;
  gboolean uses_nul;
  gboolean detaches;
  gboolean keeps_order;
  gboolean halts;
  gboolean resumes;
  gboolean only_delayed;
  gboolean is_worker;
  guint64 parallel; /* 0 if not given, as are the next four */
  guint64 attempts;
  guint64 again;
  gint64 priority;
  gint64 at_us;
  GArray *after; /* borrowed, outlives self: of guint64 */
} HwRunOptions;

/* Calls @func with the HwRunOptions if @argv is valid. Returns the exit status. */
int hw_run_options_apply (HwCli *cli, char **argv, HwCliRunFunc func);

G_END_DECLS

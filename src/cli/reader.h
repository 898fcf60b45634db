/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The loop that reads and prints events, which `headway sub` and `headway log` share. */
#pragma once

#include "base/id-set.h"
#include "cli/cli.h"
#include "cli/printer.h"

G_BEGIN_DECLS

/* The options that `sub` and `log` share. The texts are as given on the command line, and
 * hw_cli_read_options_check() parses them into `last`, `since_us` and `until_us`. */
typedef struct
{
  char **words; /* owned: the bus, then the patterns */
  char **types; /* owned, nullable, as are the texts below */
  char *after;  /* the position to start after; `log` may take it from the cursor file */
  char *last_text;
  char *since_text;
  char *until_text;
  char *cursor_file;
  guint64 last; /* 0: not given, as for the next four */
  gint64 since_us;
  gint64 until_us;
  guint64 count;
  guint64 timeout_ms;
  HwCliFormat format;
  /* Borrowed: the ids above the position that this or an earlier run has printed. NULL without
   * `cursor_file`. */
  HwIdSet *ahead;
  gboolean follow;
  gboolean is_fair;
  gboolean is_log; /* standard output has only events, and a gap changes the exit status */
} HwCliReadOptions;

/* Parses the texts. Fails with HW_CLI_ERROR_USAGE. */
gboolean hw_cli_read_options_check (HwCliReadOptions *options, GError **error);

/* The properties of a HeadwaySubscription for @options, as arguments of g_object_new(). */
#define HW_CLI_READ_PROPERTIES(cli, options)                                                       \
  "client", hw_cli_get_client (cli), "bus", (options)->words[0], "patterns", (options)->words + 1, \
    "types", (options)->types, "position", (options)->after, "last", (options)->last, "since",     \
    (options)->since_us, "until", (options)->until_us, "follow", (options)->follow, "fair",        \
    (options)->is_fair, "notices", TRUE

/* Prints the events of @subscription until it ends. Returns the exit status.
 * @n_printed: (out) (optional). */
int hw_cli_read (HeadwaySubscription *subscription,
                 const HwCliReadOptions *options,
                 guint64 *n_printed);

G_END_DECLS

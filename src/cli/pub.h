/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The parts of `headway pub`. pub.c checks the options, and calls pub-event.c or pub-lines.c. */
#pragma once

#include "base/json.h"
#include "cli/cli.h"
#include "cli/input.h"

G_BEGIN_DECLS

/* The options of one call of the command. pub.c owns them until the command ends. */
typedef struct
{
  char *type; /* owned, nullable, as are the next three */
  char *principal;
  char *client;
  char *key;
  gboolean is_final;
  gboolean retain;
  char **words;           /* owned */
  gboolean has_separator; /* "--" is among the arguments */
  gboolean is_string;
  gboolean lines;
  gboolean uses_nul; /* implies `lines` */
  gboolean splits_cr;
  gboolean json_lines;
  gboolean skips_invalid;
  gboolean ndjson;
  char *retry_text; /* owned, nullable */
  guint64 retry_s;
  char *ttl_text; /* owned, nullable, as are the next three */
  char *every_text;
  char *in_text;
  char *at_text;
  guint64 ttl_ms; /* 0: not given, as for the next three */
  guint64 every_ms;
  guint64 delay_ms;
  gint64 at_us;
  gboolean is_transient;
  gboolean replace;
  gboolean wait;
  char *timeout_text; /* owned, nullable */
  guint64 timeout_ms;
  char *cron; /* owned, nullable, as are the next two */
  char *time_zone;
  char *priority_text;
  gint64 priority;
} HwCliPubOptions;

/* These two return the exit status. @publisher: (out) (transfer full): its transient values last as
 * long as it. */
int hw_cli_pub_one (HwCli *cli, const HwCliPubOptions *options);
int hw_cli_pub_lines (HwCli *cli, const HwCliPubOptions *options, HeadwayPublisher **publisher);
/* Returns: the signal that has interrupted the lines, or 0. */
int hw_cli_pub_get_stop_signal (void);

/* The other files share these functions of pub-event.c. */
gboolean hw_cli_pub_is_scheduled (const HwCliPubOptions *options);
HeadwayEvent *hw_cli_pub_create_event (const HwCliPubOptions *options);
gboolean hw_cli_pub_skip_bom (HwSlice *text, GError **error);
gboolean hw_cli_pub_is_blank (HwSlice line);
int hw_cli_pub_await_jobs (HwCli *cli,
                           const HwCliPubOptions *options,
                           const guint64 *ids,
                           gsize n_ids,
                           int status,
                           gboolean is_interrupted);

G_END_DECLS

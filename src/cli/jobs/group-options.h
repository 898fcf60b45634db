/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The options of a consumer group on the command lines of `work` and `group`. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* All are owned and nullable. */
typedef struct
{
  char **types;
  char *from;
  char *by;
  gboolean is_ordered;
  gboolean is_newest_only;
  char *attempts;
  char *retry_delay;

  /* A worker has none of the following, so that its start cannot undo them. */
  char *max_running;
  char *max_running_per_queue;
  char *rate;
  char *timeout;
  char *report_to;
} HwCliGroupOptions;

/* Returns: (transfer full): the entries @own, followed by those for @self. @has_limits: also those
 * that a worker does not have. */
GOptionEntry *hw_cli_group_options_add_entries (HwCliGroupOptions *self,
                                                const GOptionEntry *own,
                                                gboolean has_limits);
/* @group: is checked too. @patterns: (nullable). Returns: (transfer full) (nullable): the given
 * options of CreateGroup(); NULL with HW_CLI_ERROR_USAGE. */
GVariant *hw_cli_group_options_collect (const HwCliGroupOptions *self,
                                        const char *group,
                                        char **patterns,
                                        GError **error);

/* Returns: (transfer floating): the bus options that `create --queue` stands for. */
GVariant *hw_cli_create_queue_options (void);

/* Creates @bus as a queue if it is missing. A lack of permission is left to the next call. */
gboolean hw_cli_ensure_queue (HeadwayClient *client, const char *bus, GError **error);
/* Creates a missing @bus unless @options select only some of its events, and says if @group is
 * going to be a further one. */
gboolean hw_cli_group_prepare_bus (
  HeadwayClient *client, const char *bus, const char *group, GVariant *options, GError **error);

/* Returns: how many events the bus with the description @info has dropped; 0 for a queue. */
guint64 hw_cli_group_count_dropped (GVariant *info);
/* Reports on standard error that a new group misses these events, if there are any. */
void hw_cli_group_say_dropped (const char *bus, GVariant *info);

/* Lists the groups for a hint, which must not wait for a leader that is away. Returns: (transfer
 * full) (nullable): NULL after an error, or after a second. */
GVariant *hw_cli_peek_groups (HeadwayClient *client, const char *bus);

G_END_DECLS

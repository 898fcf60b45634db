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
  char *lane_depth;
  gboolean is_ordered;
  gboolean is_newest_only;
  char *attempts;
  char *retry_delay;

  /* Only `headway group` has the following options. `headway work` lacks them, so that starting a
   * worker cannot undo a change of these settings. Its own --timeout is a different option, which
   * applies only to that worker. */
  char *max_running;
  char *max_running_per_queue;
  char *rate;
  char *timeout;
  char *report_to;
} HwCliGroupOptions;

/* Returns: (transfer full): the entries @own, followed by the entries that fill @self. @has_limits:
 * also add the options that only `headway group` has. */
GOptionEntry *hw_cli_group_options_add_entries (HwCliGroupOptions *self,
                                                const GOptionEntry *own,
                                                gboolean has_limits);
/* Checks the options and the name @group. @patterns: (nullable). Returns: (transfer full)
 * (nullable): the options that were given, as the `a{sv}` for CreateGroup(), or NULL with
 * HW_CLI_ERROR_USAGE. */
GVariant *hw_cli_group_options_collect (const HwCliGroupOptions *self,
                                        const char *group,
                                        char **patterns,
                                        GError **error);

/* Creates @bus as a queue if it is missing. A lack of permission is not an error here, and is left
 * for the caller's next request to report. */
gboolean hw_cli_ensure_queue (HeadwayClient *client, const char *bus, GError **error);
/* Joins @group, and prints the warnings of headwayd. Returns: (transfer full) (nullable). */
GVariant *hw_cli_group_join (
  HeadwayClient *client, const char *bus, const char *group, GVariant *options, GError **error);

/* Lists the groups of @bus in order to print a hint. This gives up after a second, because a hint
 * must not wait for a cluster bus that has no leader. Returns: (transfer full) (nullable): NULL
 * after an error or the timeout. */
GVariant *hw_cli_peek_groups (HeadwayClient *client, const char *bus);

G_END_DECLS

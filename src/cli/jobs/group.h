/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* Formats consumer groups and prints hints about them, for all subcommands that show groups. In
 * these functions, @groups is the `aa{sv}` of headway_client_list_groups(). */

/* Appends an array of the objects that `GET /bus/{bus}/groups/{group}` returns. */
void hw_cli_groups_append_json (GVariant *groups, GString *json);
/* Appends one line for each group, with a newline before each line instead of after it. */
void hw_cli_groups_append_summary (GVariant *groups, GString *text);
/* Returns: (transfer full) (nullable): one line that says why the jobs of the group @name, or of
 * any group if it is NULL, do not start. @groups: (nullable). */
char *hw_cli_groups_dup_obstacles (GVariant *groups, const char *name);
/* Returns: (transfer full) (nullable): a hint to start a worker if a job with this @group and
 * @state is waiting because @bus has no group yet, and otherwise NULL. */
char *hw_cli_groups_dup_missing (const char *bus, const char *group, const char *state);
/* Explains on standard error that a retry skips jobs that newer ones have replaced, if the group
 * @name has --newest-only. If @name is NULL, any group of @bus counts. */
void hw_cli_groups_say_replaced (HeadwayClient *client, const char *bus, const char *name);
/* Reports on standard error that @n_jobs unfinished jobs were deleted, unless it is 0. */
void hw_cli_groups_say_deleted (guint64 n_jobs);

/* Returns: (transfer full): an age in its two largest units, such as `3m20s`. */
char *hw_cli_format_age (guint64 ms);

G_END_DECLS

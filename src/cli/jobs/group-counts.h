/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Adds up the counters of consumer groups. @groups is the `aa{sv}` of
 * headway_client_list_groups(). */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Returns the jobs of @group that are waiting, in flight, retrying or failed. */
guint64 hw_cli_group_count_unfinished (GVariant *group);
/* The same for the group @name, or for all groups if @name is NULL. */
guint64 hw_cli_groups_count_unfinished (GVariant *groups, const char *name);
/* Returns the counter @key of the group @name, or its sum over all groups if @name is NULL. */
guint64 hw_cli_groups_sum (GVariant *groups, const char *name, const char *key);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A queue accepts an event that matches none of its groups, and that event is then no job. So `pub`
 * warns of it, once, if the caller can see all groups. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* Returns: (transfer full) (nullable): the groups of @bus, or NULL unless it is a queue with some.
 */
GVariant *hw_cli_list_queue_groups (HwCli *cli, const char *bus);
/* Whether such an event matches the filter of one of @groups. */
gboolean hw_cli_groups_take (GVariant *groups, const char *topic, const char *type);
/* @groups: (inout) (nullable): of hw_cli_list_queue_groups(); becomes NULL once there is nothing
 * more to say. */
void hw_cli_warn_if_unmatched (HwCli *cli, const char *bus, GVariant **groups, HeadwayEvent *event);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Warns of events that no group takes. A queue accepts an event whose type no group selects. Such
 * an event never becomes a job, so `headway pub` warns of it, once, if the caller can see all
 * groups. */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/* Returns: (transfer full) (nullable): the groups of @bus; NULL unless it is a queue that has
 * some. */
GVariant *hw_cli_list_queue_groups (HwCli *cli, const char *bus);
/* Warns if none of @groups takes @event. @groups: (inout) (nullable): the result of
 * hw_cli_list_queue_groups(). It is freed and set to NULL at the first such event, so that there is
 * only one warning. */
void hw_cli_warn_if_unmatched (HwCli *cli, const char *bus, GVariant **groups, HeadwayEvent *event);

G_END_DECLS

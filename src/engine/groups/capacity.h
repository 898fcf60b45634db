/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `when-full=refuse`: the backlog of a principal is the size of its events that some group has not
 * finished. A publish has to fit into the free room together with that backlog, so one principal
 * can fill half of the bus at most. With a group by topic, a topic may take the place of the
 * principal, except in the last quarter of the bus. */
#pragma once

#include "engine/groups/private.h"

typedef struct _HwCapacity
{
  guint64 shared_id;      /* the last event that the shared backlogs include */
  guint64 unshared_bytes; /* of the later ones */
  GQueue deferred;        /* HwBatch (owned): waiting for the scan */
  HwBatch *resumed;       /* borrowed, nullable: is being published after its wait */
} HwCapacity;

void hw_capacity_count (HwCapacity *self, const HwEvent *event);
/* Publishes some of the deferred batches unless a scan is in progress. TRUE: call again. */
gboolean hw_capacity_resume (HwGroups *groups, HwInstant now);
/* Returns: (transfer full): the first deferred batch. */
HwBatch *hw_capacity_pop (HwGroups *groups);
/* Refuses the batches that were deferred before @until_us. */
void hw_capacity_refuse (HwGroups *groups, gint64 until_us, const GError *error);

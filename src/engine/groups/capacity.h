/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Decides whether a bus with `when-full=refuse` has room for a publish. The backlog of a principal
 * is the size of its events that some group has not finished. A publish has to fit into the free
 * room together with that backlog, so one principal can fill half of the bus at most. If the bus
 * has a group by topic, a publish is also accepted if it fits together with the backlog of its
 * topic, but this rule cannot fill the last quarter of the bus. */
#pragma once

#include "engine/groups/private.h"

typedef struct _HwCapacity
{
  guint64 shared_id;      /* the last event that the backlogs shared with the cluster include */
  guint64 unshared_bytes; /* the size of the events after it */
  GQueue deferred;        /* HwBatch (owned): waiting for the scan */
  HwBatch *resumed;       /* borrowed, nullable: the deferred batch that is being published now */
} HwCapacity;

/* Adds @event, which has just entered the log, to `unshared_bytes`. */
void hw_capacity_count (HwCapacity *self, const HwEvent *event);
/* Publishes some of the deferred batches unless a scan is in progress. TRUE: call again. */
gboolean hw_capacity_resume (HwGroups *groups, HwInstant now);
/* Returns: (transfer full): the first deferred batch. */
HwBatch *hw_capacity_pop (HwGroups *groups);
/* Refuses the batches that were deferred before @until_us. */
void hw_capacity_refuse (HwGroups *groups, gint64 until_us, const GError *error);

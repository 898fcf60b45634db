/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Feeds the events of the log to the groups, and tracks how far each group has read. A group gets
 * every event once and in order. If it has caught up, it gets the event as that is published.
 * Otherwise, as after its creation or a restart, a scan reads the event from the log. */
#pragma once

#include "engine/groups/counters.h"
#include "engine/log/reader.h"

typedef struct _HwScanPosition
{
  guint64 next_id; /* the first event that the group has not examined */
  guint64 seen_id; /* the stored head says that the group has examined the events up to here */
  gboolean is_scanning;
  gboolean is_loading;  /* the scan rebuilds what the group had before a restart */
  gboolean is_restored; /* and the gaps that it finds come from a restore */
} HwScanPosition;

/* One pass over the log serves all groups of a bus. */
typedef struct _HwScan
{
  gboolean is_running;
  HwLogReader reader;
  guint64 id; /* where `reader` goes on */
  /* The events of a refusing bus without a group are unclaimed: they become the jobs of its first
   * group. This is the first such event that has not been counted in `unfinished`, and G_MAXUINT64
   * on other buses. */
  guint64 unclaimed_id;
  gboolean counts_unclaimed; /* the unclaimed events are being counted in `unfinished` */
} HwScan;

static inline gboolean
hw_group_is_empty (const HwGroup *self)
{
  return !self->position->is_scanning && hw_group_count_unfinished (self) == 0;
}

/* Raises `seen_id`. */
void hw_group_set_seen (HwGroup *self, guint64 id);
/* Lets the group examine the log from its beginning, as far as it needs to. */
void hw_group_begin_scan (HwGroup *self, gboolean is_loading, gboolean is_restored);
/* Returns: the first event that some group has yet to examine, or that is unclaimed and not counted
 * yet. */
guint64 hw_groups_get_scan_start (const HwGroups *self);
/* Passes a new event to the groups that have caught up. A seed event does not become a job, so they
 * only skip its id. */
void hw_groups_feed (HwGroups *self, HwEvent *event, gboolean is_seed);
/* Scans a slice of the log for the groups that are behind. Returns: TRUE if it needs another
 * turn. */
gboolean hw_groups_scan (HwGroups *self);
/* Keeps the events from @id on for the first group of the bus. */
void hw_scan_set_unclaimed (HwScan *self, guint64 id);
/* Starts or stops counting unclaimed events. Call this when the list of groups or `refuses` has
 * changed. */
void hw_groups_review_unclaimed (HwGroups *self);

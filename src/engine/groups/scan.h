/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* How far each group has read the log. A group gets every event once and in order: from the
 * publisher if it has caught up, and otherwise from a scan, as after its creation or a start. */
#pragma once

#include "engine/groups/counters.h"
#include "engine/log/reader.h"

typedef struct _HwScanPosition
{
  guint64 next_id; /* the first event that the group has not examined */
  guint64 seen_id; /* the store knows that it has examined the events up to here */
  gboolean is_scanning;
  gboolean is_loading; /* that scan rebuilds what an earlier run had */
} HwScanPosition;

/* One pass over the log serves all groups of a bus. */
typedef struct _HwScan
{
  gboolean is_running;
  HwLogReader reader;
  guint64 id; /* where `reader` goes on */
  /* The events of a queue without a group are jobs of the group to come. That has yet to examine
   * those from this id on; G_MAXUINT64 on other buses. */
  guint64 unclaimed_id;
  gboolean counts_unclaimed; /* they are in `unfinished` */
} HwScan;

static inline gboolean
hw_group_is_empty (const HwGroup *self)
{
  return !self->position->is_scanning && hw_group_count_unfinished (self) == 0;
}

/* Raises `seen_id`. */
void hw_group_set_seen (HwGroup *self, guint64 id);
/* Lets the group examine the log from its beginning, as far as it needs to. */
void hw_group_begin_scan (HwGroup *self, gboolean is_loading);
/* Returns: the first event that some group, or the group to come, has yet to examine. */
guint64 hw_groups_get_scan_start (const HwGroups *self);
/* Passes a new event to those who have caught up. A seed event only takes its id. */
void hw_groups_feed (HwGroups *self, HwEvent *event, gboolean is_seed);
/* Returns: TRUE if it needs another turn. */
gboolean hw_groups_scan (HwGroups *self);
/* The group to come needs the events from @id on. */
void hw_scan_set_unclaimed (HwScan *self, guint64 id);
/* Starts or stops counting for that group, as the list of groups and `refuses` require. */
void hw_groups_review_unclaimed (HwGroups *self);

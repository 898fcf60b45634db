/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Saves and loads the groups; records.c describes the format. The records of a bus and a scan of
 * its log rebuild all that the groups had at the last flush. */
#pragma once

#include "engine/groups/private.h"

typedef struct _HwStored
{
  gboolean has_progress; /* a valid head was loaded for the group */
  gboolean is_damaged;   /* one of its records could not be read */
  /* The jobs from this id on have to be written again, for an upgrade or a move of the bus; 0 if
   * none has to. */
  guint64 rewrite_id;
  guint64 n_discarded; /* this and the next are the values in the record HW_MORE_RECORD */
  guint64 ended_id;
} HwStored;

/* The next four functions only pass records to the store. The caller has to commit them. */
void hw_group_put_definition (HwGroup *self);
void hw_group_delete_definition (HwGroup *self);
/* Stores the first id that retention has not passed. After a crash, this keeps the events that are
 * held for a deleted group from becoming jobs of the next first group. */
void hw_groups_put_floor (HwGroups *self);
/* Stores the counters of a group in memory, so that the next start of headwayd can tell how many
 * jobs it has lost. */
void hw_group_put_stop (HwGroup *self);
/* Passes all changes to the store, and lets it delete the events that no job needs. Returns:
 * whether there were any. */
gboolean hw_groups_put_changes (HwGroups *self);
/* Marks a slice of the records in format 3 to be written in the current format. FALSE if none was
 * left. */
gboolean hw_group_upgrade (HwGroup *self);

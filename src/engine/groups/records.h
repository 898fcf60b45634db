/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The stored form of the groups; see records.c. The records of a bus and a scan of its log rebuild
 * all that the groups had at a flush. */
#pragma once

#include "engine/groups/private.h"

typedef struct _HwStored
{
  gboolean has_progress; /* a start has found the progress of the group */
  gboolean is_damaged;   /* but could not read one of its records */
  guint64 rewrite_id;    /* the jobs from this id on lack a record in this format; 0: none does */
  guint64 n_discarded;   /* as its record has it, as for the next */
  guint64 ended_id;
} HwStored;

/* These only prepare the next commit. */
void hw_group_put_definition (HwGroup *self);
void hw_group_delete_definition (HwGroup *self);
/* Keeps the events that are held now from becoming jobs of a first group after a crash. */
void hw_groups_put_floor (HwGroups *self);
/* Lets the next start tell what a group in memory has lost. */
void hw_group_put_stop (HwGroup *self);
/* Passes all changes to the store, and lets it delete the events that no job needs. Returns:
 * whether there were any. */
gboolean hw_groups_put_changes (HwGroups *self);
/* Has a slice of the records of format 3 written again. FALSE if none was left. */
gboolean hw_group_upgrade (HwGroup *self);

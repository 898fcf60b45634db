/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Creating, changing and deleting a group take effect with the commit of its definition, and are
 * undone if that fails. The jobs and records of a deleted group are then freed in slices. If
 * headwayd stops meanwhile, the next start deletes the records that have no definition. */
#pragma once

#include "engine/groups/private.h"

/* Moves the group to `deleted`, and ends its takes and requests with @error. */
void hw_group_retire (HwGroup *self, const GError *error);
/* Frees a slice of the deleted groups. */
void hw_groups_collect (HwGroups *self);
/* Answers the caller who has deleted the group, if there is one. */
void hw_group_confirm_deletion (HwGroup *self);

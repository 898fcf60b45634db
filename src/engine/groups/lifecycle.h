/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Creates, changes and deletes groups. Each of these takes effect with the commit of the group's
 * definition, and is undone if that fails. The jobs and records of a deleted group are then freed
 * in slices. If headwayd stops meanwhile, it deletes the records that have no definition when it
 * next starts. */
#pragma once

#include "engine/groups/private.h"

/* Moves the group to `deleted`, and ends its takes and requests with @error. */
void hw_group_retire (HwGroup *self, const GError *error);
/* Frees a slice of the deleted groups. */
void hw_groups_collect (HwGroups *self);
/* Answers the caller who has deleted the group, if there is one. */
void hw_group_confirm_deletion (HwGroup *self);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Decides what happens to unfinished jobs when retention passes their events. The log holds an
 * event that some group has not finished, and is told to release any other. A refusing bus holds
 * all unfinished events, because capacity.c bounds them. A dropping bus holds them in a quarter of
 * its size, and loses jobs beyond that in the order of HwRanking.
 *
 * Unfinished jobs do not stop retention, because one old job would then keep the whole log after
 * it. The local store instead deletes the other events around a held one, which is thus stored only
 * once. */
#pragma once

#include "engine/groups/private.h"

/* Holds or loses the jobs below @first_id. TRUE if the work of one turn was not enough. */
gboolean hw_groups_examine (HwGroups *self, guint64 first_id);
/* Updates `lifts_size` of the log. Call it whenever the unfinished jobs may have grown. */
void hw_groups_review_size (HwGroups *self);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Deletes what is finished on a bus: the history, the reserve, and the results and attempts of
 * finished jobs. The history is cut as retention cuts it, so a queue holds the events of its
 * unfinished jobs. A purge runs as a query, which gives it its turns and its last commit. */
#pragma once

#include "engine/groups/walk.h"

/* Takes the next step. Returns: HW_WALK_END once only the last commit is left. */
HwWalkStatus hw_purge_run (HwJobQuery *self, int *work, GError **error);
/* Call this when any query ends. */
void hw_purge_end (HwJobQuery *self);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Works out the status of a job from its id, for queries. This part keeps no state of its own, and
 * says `unknown` where it cannot be sure that a job is done. */
#pragma once

#include "engine/groups/private.h"

/* Returns: the origin of a job whose event is gone, if its result still has it. The members are
 * borrowed. @self: (nullable). */
HwOrigin hw_group_find_origin (HwGroup *self, guint64 id);
/* Returns: the status of the job as far as it is known without the event; HW_STATUS_OPEN if the
 * event is needed to tell. */
HwJobStatus hw_group_guess_status (HwGroup *self, guint64 id);
/* @event: (nullable): NULL if the bus no longer has it. */
HwJobStatus hw_group_get_status (HwGroup *self, guint64 id, const HwEvent *event);
/* Fills in @info, (inout), which must have the id and the status. The strings are borrowed. */
void hw_group_describe_job (HwGroup *self, HwJobInfo *info);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tells the state of a job from its id. It has no state of its own, and never says `done` without
 * knowing. */
#pragma once

#include "engine/groups/private.h"

/* Of a job whose event is gone. @self: (nullable). Returns: borrowed members. */
HwOrigin hw_group_find_origin (HwGroup *self, guint64 id);
/* Returns: the state as far as it is known without the event. */
HwJobStatus hw_group_guess_status (HwGroup *self, guint64 id);
/* @event: (nullable): NULL if the bus no longer has it. */
HwJobStatus hw_group_get_status (HwGroup *self, guint64 id, const HwEvent *event);
/* @info: (inout): has the id. Its strings are borrowed. */
void hw_group_describe_job (HwGroup *self, HwJobInfo *info);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Limits the texts that explain a failure: its reason and its stack trace. The texts of a bus share
 * a part of its byte limit, and are charged to the budget of their group. A stack is kept only
 * while both have much room, so that stacks leave space for reasons and for starting jobs. */
#pragma once

#include "engine/groups/private.h"

/* These two functions take (nullable) text. They return (transfer full) as much of it as the group
 * can keep, and an empty string for NULL. */
char *hw_reasons_fit_reason (HwGroup *group, const char *reason);
char *hw_reasons_fit_stack (HwGroup *group, const char *stack);

/* Replaces @member, which is the reason or the stack of an HwJob, with a copy of @text, (nullable).
 * An empty text becomes NULL. The change in size counts toward the costs of @group and the
 * `reason_bytes` of its bus. */
void hw_reasons_set (HwGroup *group, char **member, const char *text);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Limits the texts that explain a failure: its reason and its stack trace. The texts of a bus share
 * a part of its byte limit. A stack is kept only while there is much room, so that stacks do not
 * cut reasons short or hold up jobs. */
#pragma once

#include "engine/groups/private.h"

/* These two functions take (nullable) text. They return (transfer full) as much of it as the group
 * can keep, and an empty string for NULL. */
char *hw_reasons_fit_reason (HwGroup *group, const char *reason);
char *hw_reasons_fit_stack (HwGroup *group, const char *stack);

/* Replaces the reason or stack in @member with a copy of @text, (nullable), and charges the
 * difference. An empty text becomes NULL. */
void hw_reasons_set (HwGroup *group, char **member, const char *text);

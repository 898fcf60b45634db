/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The name, the options and the identity of a group, and the allocation of its parts. */
#pragma once

#include "engine/groups/private.h"

/* @identity: has only the members from `groups` to `reporter`, whose owner and reporter it takes
 * over. The group is not in the list yet. */
HwGroup *hw_group_new (const HwGroup *identity, const HwGroupOptions *options);
void hw_group_insert (HwGroup *self);
/* Takes over the set @changed of @options. @reporter: (transfer full) (nullable). */
void hw_group_set_options (HwGroup *self,
                           const HwGroupOptions *options,
                           guint64 changed,
                           GVariant *reporter);
/* Frees about @n jobs, without counting them. Returns: TRUE if none is left. */
gboolean hw_group_empty (HwGroup *self, guint n);
/* Precondition: it has no takes or requests. */
void hw_group_free (HwGroup *self);

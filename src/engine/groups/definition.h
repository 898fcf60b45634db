/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The name, the options and the identity of a group, and the allocation of its parts. */
#pragma once

#include "engine/groups/private.h"

/* @identity: has the members from `owner` to `reporter`, (transfer full). The group is not in the
 * list yet. */
HwGroup *hw_group_new (HwGroups *groups,
                       const char *name,
                       const HwGroupOptions *options,
                       const HwGroup *identity);
void hw_group_insert (HwGroup *self);
/* Takes over the set @changed of @options. @reporter: (transfer full) (nullable). */
void hw_group_set_options (HwGroup *self,
                           const HwGroupOptions *options,
                           guint64 changed,
                           GVariant *reporter);
/* Frees about @n jobs, without counting them. Returns: TRUE if none is left. */
gboolean hw_group_empty (HwGroup *self, guint n);
/* Precondition: it is empty and in no list, and has no takes or requests. */
void hw_group_free (HwGroup *self);

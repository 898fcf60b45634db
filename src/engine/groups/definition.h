/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The name, the options and the identity of a group, and the allocation of its parts. */
#pragma once

#include "engine/groups/private.h"

/* Creates a group, which hw_group_insert() then adds to the list of its bus. @identity: has only
 * the members from `groups` to `reporter`. The group takes over its owner and its reporter. */
HwGroup *hw_group_new (const HwGroup *identity, const HwGroupOptions *options);
void hw_group_insert (HwGroup *self);
void hw_group_unlist (HwGroup *self);
/* Sets those @options whose bits are in @changed. @reporter: (transfer full) (nullable). */
void hw_group_set_options (HwGroup *self,
                           const HwGroupOptions *options,
                           guint64 changed,
                           GVariant *reporter);
/* Frees about @n jobs or other items of the group, without counting outcomes for them. Returns:
 * TRUE if nothing is left. */
gboolean hw_group_empty (HwGroup *self, guint n);
/* Precondition: it has no takes or requests. */
void hw_group_free (HwGroup *self);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"

G_BEGIN_DECLS

/**
 * HwObjectNumbers:
 *
 * Makes the numbers of subscriptions and handlers continue over a restart, so that an object path
 * that a client has kept names no new object (decision 230). A file in the runtime directory has a
 * number above all that were used. The daemon owns this while it has the lock of its state.
 */
typedef struct _HwObjectNumbers HwObjectNumbers;

/* Precondition: @engine has no subscription or handler yet. */
HwObjectNumbers *hw_object_numbers_new (HwEngine *engine, const char *runtime_dir);
/* Reserves further numbers in time, if it is called once a second. */
void hw_object_numbers_tick (HwObjectNumbers *self);
/* Leaves the unused numbers to the next headwayd. */
void hw_object_numbers_free (HwObjectNumbers *self);

G_END_DECLS

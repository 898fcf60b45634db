/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"

G_BEGIN_DECLS

/**
 * HwObjectNumbers:
 *
 * Makes the numbers of subscriptions and handlers continue across a restart, so that an object path
 * that a client has kept never refers to a new object (decision 230). A file in the runtime
 * directory holds an upper bound for the numbers that were used. The daemon owns this object while
 * it has the lock of its state directory.
 */
typedef struct _HwObjectNumbers HwObjectNumbers;

/* Precondition: @engine has no subscription or handler yet. */
HwObjectNumbers *hw_object_numbers_new (HwEngine *engine, const char *runtime_dir);
/* Reserves more numbers before the reserved ones run out. Call this once a second. */
void hw_object_numbers_tick (HwObjectNumbers *self);
/* Saves the last number that was really used, so that the next headwayd continues from there, and
 * frees @self. */
void hw_object_numbers_free (HwObjectNumbers *self);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"

G_BEGIN_DECLS

/**
 * HwObjectNumbers:
 *
 * The D-Bus object path of a subscription or handler ends in its number. This object makes the
 * numbers continue across a restart, so that a path that a client has kept never refers to a new
 * object. It reserves numbers ahead of their use by writing an upper bound to a file in the runtime
 * directory. After a crash, the next headwayd continues above that bound.
 *
 * The numbers have 32 bits, which is too few for a time. The file need not outlive a reboot,
 * because no connection does, and in the state directory a full disk could keep clients from
 * subscribing.
 *
 * The daemon owns this object. It must free it before it unlocks the state directory, because the
 * next headwayd reads the file as soon as it has that lock.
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

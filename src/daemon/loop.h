/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"

#include <gio/gio.h>

G_BEGIN_DECLS

/**
 * HwLoop:
 *
 * Runs an engine from the default main context: its waiting publishes, and what its
 * handlers wait for. hw_engine_tick() is left to the owner.
 */
typedef struct _HwLoop HwLoop;

HwLoop *hw_loop_new (HwEngine *engine);
void hw_loop_free (HwLoop *self);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwLoop, hw_loop_free)

G_END_DECLS

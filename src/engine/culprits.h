/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/core.h"

G_BEGIN_DECLS

/* A refusal at a shared limit carries its largest holders apart from its message, which may be
 * stored or shown to anybody. An adapter calls this where it answers @caller.
 * Returns: (transfer full): a copy of @error that names the holders which @caller may know. */
GError *hw_culprits_disclose (HwEngine *engine, const HwCaller *caller, const GError *error);

G_END_DECLS

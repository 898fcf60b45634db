/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/core.h"

G_BEGIN_DECLS

/* Tells a refused caller who holds most of a shared limit. The error carries the largest holders in
 * its details and not in its message, because the message may be stored or shown to anybody. An
 * adapter calls this function at the point where it answers @caller.
 *
 * Returns: (transfer full): a copy of @error whose message names those holders that @caller may
 * know about. */
GError *hw_culprits_disclose (HwEngine *engine, const HwCaller *caller, const GError *error);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Translates gaps for the clients that expect the notice `state_resync_required`. */
#pragma once

#include "engine/reading/replay.h"

G_BEGIN_DECLS

/* The HwGapFormat of the HTTP routes under `/session/`, which serve the SDK of Qwen Code. That
 * client expects `state_resync_required` where a replay has a gap (decision 53), so the members and
 * reasons of this notice must not change. Subscriptions with `max-queued` get the same notice. */
HwEvent *hw_resync_format_gap (const HwReplayGap *gap, HwPrincipal *system, HwInstant now);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "wire/resync.h"

#include <string.h>

HwEvent *
hw_resync_format_gap (const HwReplayGap *gap, HwPrincipal *system, HwInstant now)
{
  static const char *const reasons[] = {
    [HW_REPLAY_GAP_DROPPED] = "ring_evicted",
    [HW_REPLAY_GAP_UNKNOWN_POSITION] = "epoch_reset",
    [HW_REPLAY_GAP_EMPTY_LOG] = "seeded_replay_not_in_ring",
    [HW_REPLAY_GAP_BUDGET] = "replay_budget_exceeded",
  };
  /* A replay that reaches replay-budget-bytes leaves out its remaining events. They are still
   * stored, so a client that subscribes again can get them. */
  guint64 available_id = gap->cause == HW_REPLAY_GAP_BUDGET ? gap->first_id : gap->last_id + 1;
  g_autofree char *data =
    g_strdup_printf ("{\"reason\":\"%s\",%s\"lastDeliveredId\":%" G_GUINT64_FORMAT
                     ",\"earliestAvailableId\":%" G_GUINT64_FORMAT "}",
                     reasons[gap->cause],
                     gap->is_other_epoch ? "\"detail\":\"epoch_mismatch\"," : "", gap->last_sent_id,
                     available_id);

  return hw_event_new_synthetic ("state_resync_required", data, strlen (data), system, now);
}

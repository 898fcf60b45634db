/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Publishes the reports of a group once their outcomes are committed, and removes them when the
 * other bus has them. One batch is in progress at a time, so they keep their order. */
#pragma once

#include "engine/groups/private.h"

typedef struct _HwRelay
{
  guint n_publishing; /* the first reports */
  guint batch_max;
  gint64 paused_until_us;
  gint64 refused_us; /* monotonic: all attempts since have met a temporary refusal; or 0 */
} HwRelay;

void hw_group_send_reports (HwGroup *self);
/* Sends the reports of a deleted group, or drops them. Returns: whether none is left. */
gboolean hw_group_drain_reports (HwGroup *self);

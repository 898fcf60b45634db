/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds the events of jobs. Each group brings one HwLogCache, so that all groups of a bus can read
 * at different places of the log at once. But any group uses any of these caches, because groups
 * often work through the same stretch of the log, and each would otherwise read all of it. */
#pragma once

#include "engine/groups/private.h"

/* Like hw_log_cache_get(). @size: of the event, or 0 if that is not known. */
HwEvent *hw_group_get_event (
  HwGroup *self, guint64 id, gsize size, guint n_queues, gboolean *is_lost);

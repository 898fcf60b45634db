/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Listing, awaiting, cancelling and retrying jobs. Each is a walk over the selected ids and groups,
 * which may have to read events and takes several turns of the main loop. A query is in exactly one
 * of the lists until its answer, which shows only what is durable if it has waited. */
#pragma once

#include "engine/groups/private.h"
#include "engine/log/cache.h"

typedef struct _HwQueries
{
  GQueue walking; /* HwJobQuery (owned), as are the next two */
  GQueue waiting;
  GQueue committing;
  HwLogCache cache;
  guint seen_news; /* `n_news` of the groups, when `waiting` was last examined */
} HwQueries;

/* Returns: TRUE if they need another turn. */
gboolean hw_groups_run_queries (HwGroups *self);
void hw_groups_tick_queries (HwGroups *self, HwInstant now);
/* @group: (nullable): only the queries that have selected it. */
void hw_groups_end_queries (HwGroups *self, const HwGroup *group, const GError *error);
/* Answers the callers who have waited without a group, so that they ask again. */
void hw_groups_interrupt_waiters (HwGroups *self);

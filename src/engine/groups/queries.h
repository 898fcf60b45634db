/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Runs the queries that list, await, cancel and retry jobs. A query walks over the selected ids and
 * groups (walk.h), which may have to read events and can take several turns of the main loop. Until
 * it is answered, a query is in exactly one of the lists below. If it has changed jobs or has
 * waited until they finished, its answer waits for the commit, and so reports only what is
 * durable. */
#pragma once

#include "engine/groups/private.h"
#include "engine/log/cache.h"

typedef struct _HwQueries
{
  GQueue walking; /* HwJobQuery (owned), as are the next two */
  GQueue waiting;
  GQueue committing;
  HwLogCache cache;
  guint seen_news;   /* `n_news` of the groups, when `waiting` was last examined */
  guint64 n_changed; /* the jobs that queries have changed since they last ended a slice */
} HwQueries;

/* Advances the queries. Returns: TRUE if they need another turn. */
gboolean hw_groups_run_queries (HwGroups *self);
void hw_groups_tick_queries (HwGroups *self, HwInstant now);
/* Fails queries with @error. @group: (nullable): only the queries that have selected this group. */
void hw_groups_end_queries (HwGroups *self, const HwGroup *group, const GError *error);
/* Answers the callers who wait for all groups of the bus, so that they ask again and select the new
 * group too. */
void hw_groups_interrupt_waiters (HwGroups *self);

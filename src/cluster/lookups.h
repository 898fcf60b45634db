/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/query.h"
#include "engine/engine.h"

G_BEGIN_DECLS

/**
 * HwLookups:
 *
 * The buses that clients have asked for and this machine does not have, and the requests that wait
 * to learn whether the cluster has them. A list of buses that was requested before a name was added
 * may lack that bus, so only the next list decides. Embedded in HwCluster.
 */
typedef struct
{
  HwEngine *engine;  /* borrowed, nullable: NULL unless the cluster is running */
  GHashTable *names; /* owned: name (owned) → `n_lists` when it was last asked for */
  GQueue waiters;    /* Waiter (owned) */
  HwLedger *ledger;  /* owned: the waiters of each account */
  guint n_lists;     /* requested so far */
} HwLookups;

void hw_lookups_init (HwLookups *self);
void hw_lookups_clear (HwLookups *self);

/* Has @name joined if the next list has it. Does nothing if too many names are waiting. */
void hw_lookups_add (HwLookups *self, const char *name);
/* The same for a request that waits. Returns: FALSE if too many do. */
gboolean hw_lookups_wait (HwLookups *self, const char *name, const HwLookupWait *wait);
gboolean hw_lookups_is_pending (const HwLookups *self);

/* Whether subscribers or handlers wait for a bus that another machine may create. @name:
 * (nullable): NULL for any bus. */
gboolean hw_lookups_is_awaited (const HwLookups *self, const char *name);

/* The list of buses is being requested. */
void hw_lookups_begin_list (HwLookups *self);
/* Joins the wanted buses that @result lists. @members: by name. */
void hw_lookups_take_list (HwLookups *self, const PGresult *result, GHashTable *members);
/* Lets the requests for @name go on in the next turn. @name: (nullable): NULL for all. */
void hw_lookups_release (HwLookups *self, const char *name);
/* Lets all requests go on at once, and forgets the engine. */
void hw_lookups_stop (HwLookups *self);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/query.h"
#include "engine/engine.h"

G_BEGIN_DECLS

/**
 * HwLookups:
 *
 * The buses that clients have asked for and this machine does not have, and the requests that wait
 * to learn whether the cluster has them. A query that was sent before a name was added may
 * miss that bus, so only the next one decides. Embedded in HwCluster.
 */
typedef struct
{
  HwEngine *engine;     /* borrowed, nullable: NULL unless the cluster is running */
  GHashTable *names;    /* owned: name (owned) → `n_queries` when it was last asked for */
  GQueue waiters;       /* Waiter (owned) */
  HwLedger *ledger;     /* owned: the waiters of each account */
  guint n_queries;      /* sent so far */
  guint n_polled;       /* the awaited buses that the present round has asked for */
  gint64 next_query_us; /* for `names` and `waiters` */
  gint64 next_poll_us;  /* for the awaited buses */
  gint64 pause_us;      /* before the query for a request that waits */
  gint64 linger_until_us;
} HwLookups;

void hw_lookups_init (HwLookups *self);
void hw_lookups_clear (HwLookups *self);

/* Has @name joined if the cluster has it. Does nothing if too many names are waiting. */
void hw_lookups_add (HwLookups *self, const char *name);
/* The same for a request that waits. Returns: FALSE if too many do. */
gboolean hw_lookups_wait (HwLookups *self, const char *name, const HwLookupWait *wait);
/* Whether the lookups need a connection. */
gboolean hw_lookups_is_pending (const HwLookups *self);

/* Returns: when to call hw_lookups_ask(); G_MAXINT64 if there is nothing to ask. */
gint64 hw_lookups_get_due_us (const HwLookups *self);
/* Returns: (transfer full): a query that only reads (decision 237). */
HwQuery *hw_lookups_ask (HwLookups *self);
/* Under the setting storage=cluster, this joins the buses that @result has. @members: by name. */
void hw_lookups_take_answer (HwLookups *self,
                             const PGresult *result,
                             GHashTable *members,
                             gint64 took_us);
/* The database has no schema, and therefore no bus. */
void hw_lookups_deny_all (HwLookups *self);
/* Lets the requests for @name go on in the next turn. @name: (nullable): NULL for all. */
void hw_lookups_release (HwLookups *self, const char *name);
/* Lets all requests go on at once, and forgets the engine. */
void hw_lookups_stop (HwLookups *self);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/query.h"
#include "engine/engine.h"

G_BEGIN_DECLS

/**
 * HwLookups:
 *
 * Asks the database about buses that clients have asked for and this machine does not have, and
 * holds the requests that wait for the answer. A query that was sent before a name was added may
 * miss that bus, so only a later query decides about it. HwCluster embeds this struct.
 *
 * Without a lookup, a job that is sent on a new machine would go to a local bus that no worker
 * reads. If the database is away, the bus becomes local with a warning, because failing would make
 * every new local bus depend on PostgreSQL. Any reader can cause a lookup, so it only reads.
 */
typedef struct
{
  HwEngine *engine;     /* borrowed, nullable: NULL unless the cluster is running */
  GHashTable *names;    /* owned: name (owned) → `n_queries` when it was last asked for */
  GQueue waiters;       /* Waiter (owned) */
  HwLedger *ledger;     /* owned: the waiters of each account */
  guint n_queries;      /* sent so far */
  guint n_polled;       /* the awaited buses that the current round of polling has covered */
  gint64 next_query_us; /* when to ask for `names` and `waiters` */
  gint64 next_poll_us;  /* when to ask for the awaited buses */
  gint64 pause_us;      /* how long a waiting request lets its query be delayed */
  gint64 linger_until_us;
} HwLookups;

void hw_lookups_init (HwLookups *self);
void hw_lookups_clear (HwLookups *self);

/* Looks up the bus @name soon, so that this machine can join it if the cluster has it. Does nothing
 * if too many names are waiting. */
void hw_lookups_add (HwLookups *self, const char *name);
/* Like hw_lookups_add(), for a request that waits for the answer. Returns: FALSE if too many
 * requests are waiting. */
gboolean hw_lookups_wait (HwLookups *self, const char *name, const HwLookupWait *wait);
/* Whether the lookups need a connection. */
gboolean hw_lookups_is_pending (const HwLookups *self);

/* Returns: when to call hw_lookups_ask(); G_MAXINT64 if there is nothing to ask. */
gint64 hw_lookups_get_due_us (const HwLookups *self);
/* Returns: (transfer full): a query that only reads. */
HwQuery *hw_lookups_ask (HwLookups *self);
/* Joins the buses that @result has. @members: by name. */
void hw_lookups_take_answer (HwLookups *self,
                             const PGresult *result,
                             GHashTable *members,
                             gint64 took_us);
/* Tells all waiting requests that their bus is missing. Call this if the database has no schema,
 * and therefore no buses. */
void hw_lookups_deny_all (HwLookups *self);
/* Stops the requests for @name from waiting; they continue in the next turn of the main loop.
 * @name: (nullable): NULL for all requests. */
void hw_lookups_release (HwLookups *self, const char *name);
/* Lets all requests go on at once, and forgets the engine. */
void hw_lookups_stop (HwLookups *self);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/bus.h"
#include "engine/rights.h"

G_BEGIN_DECLS

/**
 * HwHolders:
 *
 * Subscriptions and handlers outlive the call that made them. HwHolders remembers the caller who
 * holds each, so that they end with his right (decision 152) and count for his share. The engine
 * and each HwHolder hold a reference.
 */
typedef struct
{
  GQueue all;           /* HwHolder (borrowed): each leaves with its object */
  GHashTable *numbered; /* owned: number → HwSubscription (borrowed); a fetch has none */
  GHashTable *ledgers;  /* owned: `place` of a holder → HwLedger (borrowed from the claims) */
  HwLedger *filters;    /* owned: the charges of their filters; see HwFilterSize */
} HwHolders;

typedef struct
{
  GList link;
  GList standing_link;
  HwHolders *holders;   /* owned */
  gpointer object;      /* borrowed, owns self: a HwSubscription or a HwHandler */
  HwStanding *standing; /* owned; NULL for a caller that never loses a right */
  guint32 account;
  guint number;        /* of a subscription in `numbered`; else 0 */
  gconstpointer place; /* never followed: the log of a subscription, or the bus of a handler */
  HwClaim claim;       /* in the ledger of that place; a fetch has none */
  gsize filter_charge; /* in `filters` */
} HwHolder;

HwHolders *hw_holders_new (void);
void hw_holders_unref (HwHolders *self);

void hw_holders_add (HwHolders *self, gpointer object, const HwCaller *caller);
/* Returns: (transfer none) (nullable). */
HwSubscription *hw_holders_find (const HwHolders *self, guint number);
/* How many of @handlers the account of @caller holds. */
guint hw_holders_count (const GPtrArray *handlers, const HwCaller *caller);
/* If @error is at the limit of subscribers or handlers of @bus, see hw_holdings_blame(). */
void hw_holders_blame (const HwHolders *self,
                       const HwBus *bus,
                       gboolean is_handler,
                       GError **error);
/* Ends the subscriptions and handlers that their holders could not make now. @holders: `all`, or
 * those of one standing. */
void hw_holders_review (const GQueue *holders, const HwRights *rights, HwInstant now);
/* Notes that @guard is on another bus now, and revokes it if its holder could not make it there. */
void hw_holders_move (gpointer guard, const HwRights *rights, HwInstant now);
/* Ends @object at once, and drops all that waits there. */
void hw_holders_end (gpointer object, HwClosedReason reason, HwInstant now);

G_END_DECLS

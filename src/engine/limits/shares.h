/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/error.h"
#include "engine/caller.h"
#include "engine/limits/holdings.h"

G_BEGIN_DECLS

/* Some things are scarce, and no account may take them all. With at most half for one account, a
 * second always finds room. The last eighth keeps headwayd usable for root and its own user when
 * two accounts have taken the rest. */

/* The use of one scarce thing, as one caller sees it. */
typedef struct
{
  const char *what;    /* such as "buses" */
  const char *setting; /* that @max comes from */
  guint64 max;
  guint64 all; /* of all accounts, with the amount that the caller asks for */
  guint64 own; /* of the caller's account, likewise */
} HwShare;

/* An account may have half, and none of the last eighth. @may_all: the caller may have everything.
 * FALSE with @code. */
gboolean hw_share_check (const HwShare *self, gboolean may_all, HwError code, GError **error);
/* The same for a ticket, which counts for the account of its token. Tickets leave a sixteenth of
 * the limit, so that the back end that has issued them keeps working whatever its visitors do. */
gboolean hw_share_check_ticket (HwShare self, HwError code, GError **error);
/* Returns: the most that the tickets of one account can have under the limit @max. */
guint64 hw_share_get_ticket_max (guint64 max);

/* A ledger knows how much of one thing each account has. Counted by references. */
typedef struct
{
  GHashTable *amounts; /* owned: account → amount, both as pointers */
  gsize total;
  HwHoldings programs; /* of the claims that have a name */
} HwLedger;

HwLedger *hw_ledger_new (void);
void hw_ledger_unref (HwLedger *self);
gsize hw_ledger_get (const HwLedger *self, guint32 account);
void hw_ledger_add (HwLedger *self, guint32 account, gssize change);

/* An amount in a ledger, embedded in the thing that takes it. All zero is no claim. */
typedef struct
{
  HwLedger *ledger; /* owned, nullable */
  guint32 account;
  gsize amount;
  const char *program; /* borrowed from the ledger, nullable */
} HwClaim;

/* Fills in `all` and `own` of @share as they would be after hw_claim_set(). */
void hw_claim_foresee (
  const HwClaim *self, const HwLedger *ledger, guint32 account, gsize amount, HwShare *share);
/* Replaces an earlier claim in the same ledger. */
void hw_claim_set (HwClaim *self, HwLedger *ledger, guint32 account, gsize amount);
/* Counts the present amount for @program, (nullable), when a refusal names the largest holders. */
void hw_claim_name (HwClaim *self, const HwPrincipal *program);
/* Idempotent. */
void hw_claim_clear (HwClaim *self);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwLedger, hw_ledger_unref)

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Ranks the programs or buses that hold parts of a shared limit, so that a refusal can name the
 * largest holders, which are called culprits. */
#pragma once

#include "base/error.h"
#include "base/timers.h"

G_BEGIN_DECLS

/* How much of a shared limit one program or bus holds. It is in the heap while its amount is not
 * 0. */
typedef struct
{
  const char *name; /* borrowed; "" for the system principal */
  guint64 amount;
  HwTimer rank; /* its key is the negated amount */
} HwHolding;

/* The holdings of one limit in a heap, so that a refusal finds the largest in constant time.
 * The object that counts the limit embeds this struct, which is empty when it is all zeros. */
typedef struct
{
  HwTimers ranks;    /* the `rank` of each HwHolding (borrowed) */
  GHashTable *named; /* owned, nullable: name → HwHolding (owned), of hw_holdings_add() */
} HwHoldings;

/* What a holder is, which decides who may learn its name. The permissions are those on the `bus` of
 * the HwCulprit. A caller may also learn its own name, unless it uses a ticket. */
typedef enum
{
  HW_CULPRIT_BUS,       /* a bus: callers with any permission */
  HW_CULPRIT_PUBLISHER, /* a publisher: callers who may manage, or may read all topics */
  HW_CULPRIT_CLIENT,    /* a program in any other role: callers who may manage */
} HwCulpritKind;

/* An element of `culprits` in HwErrorDetails, where the largest comes first. */
typedef struct
{
  HwCulpritKind kind;
  char *name; /* owned */
  char *bus;  /* owned: the bus whose permissions decide; "*" for a limit of headwayd */
  guint64 amount;
  const char *unit; /* static: the text to print after the amount */
} HwCulprit;

void hw_holdings_clear (HwHoldings *self);
/* Sets the amount of a @holding that its holder embeds. The holder must set it to 0 before freeing
 * it. */
void hw_holdings_set (HwHoldings *self, HwHolding *holding, guint64 amount);
/* Changes the amount of a holder that has no struct of its own, and is known only by @name.
 * Returns: (transfer none) (nullable): a copy of @name, which lives until the amount is 0, or NULL
 * if it is 0 now. */
const char *hw_holdings_add (HwHoldings *self, const char *name, gint64 change);

/* Attaches the largest holders to the details of the refusal in @error, unless it has culprits
 * already. The message does not change; hw_culprits_disclose() later adds the names that the caller
 * may learn. @bus, @unit: as in HwCulprit; with HW_CULPRIT_BUS, @bus is NULL, because each holder
 * is its own bus. Returns: FALSE, so that a failed check can return the result. */
gboolean hw_holdings_blame (
  const HwHoldings *self, HwCulpritKind kind, const char *bus, const char *unit, GError **error);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwHoldings, hw_holdings_clear)

G_END_DECLS

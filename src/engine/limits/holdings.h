/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/error.h"

G_BEGIN_DECLS

/* How much of a shared limit one program or bus takes. It is ranked while its amount is not 0. */
typedef struct
{
  const char *name; /* borrowed; "" for the system principal */
  guint64 amount;
  guint index; /* in the heap */
} HwHolding;

/* The holdings of one limit as a max-heap, so that a refusal finds the largest in constant time.
 * Whatever counts the limit embeds it. All zero is empty. */
typedef struct
{
  GPtrArray *heap;   /* owned, nullable: HwHolding (borrowed) */
  GHashTable *named; /* owned, nullable: name → HwHolding (owned), of hw_holdings_add() */
} HwHoldings;

/* Decides which callers may learn the name of a holder. */
typedef enum
{
  HW_CULPRIT_BUS,       /* those with any permission on it */
  HW_CULPRIT_PUBLISHER, /* those who manage its bus, or read all topics there */
  HW_CULPRIT_CLIENT,    /* those who manage its bus */
} HwCulpritKind;

/* An element of `culprits` in HwErrorDetails, where the largest comes first. */
typedef struct
{
  HwCulpritKind kind;
  char *name; /* owned */
  char *bus;  /* owned: whose permissions decide; "*" for a limit of headwayd */
  guint64 amount;
  const char *unit; /* static: follows the amount */
} HwCulprit;

void hw_holdings_clear (HwHoldings *self);
/* For a @holding that its holder embeds, and sets to 0 before it goes. */
void hw_holdings_set (HwHoldings *self, HwHolding *holding, guint64 amount);
/* For holders that have only a name. Returns: (transfer none) (nullable): a copy of @name, which
 * lives until its amount is 0. */
const char *hw_holdings_add (HwHoldings *self, const char *name, gint64 change);

/* Attaches the largest holders to the refusal in @error, for hw_culprits_disclose(). The message
 * does not change. @bus: NULL with HW_CULPRIT_BUS. Returns: FALSE. */
gboolean hw_holdings_blame (
  const HwHoldings *self, HwCulpritKind kind, const char *bus, const char *unit, GError **error);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwHoldings, hw_holdings_clear)

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds the principals whose events a subscriber has lost most often. The reports on the bus
 * `headway` list them as `lostFrom`. */
#pragma once

#include "engine/event/principal.h"

G_BEGIN_DECLS

#define HW_LOSS_TALLY_SLOTS 3

typedef struct
{
  HwPrincipal *principal; /* owned, nullable: NULL in a free slot */
  guint64 count;          /* losses since the principal took the slot */
  guint64 weight;         /* `count` plus the counts of the principals that had the slot before */
} HwLossCount;

/**
 * HwLossTally:
 *
 * Counts lost events by principal in constant memory, with the Space-Saving algorithm: a principal
 * without a slot takes over the slot with the least weight. Any principal with more than a third of
 * all losses therefore has a slot, and no count is too high. The owner embeds this struct, which is
 * empty when it is all zeros.
 */
typedef struct
{
  HwLossCount slots[HW_LOSS_TALLY_SLOTS]; /* by weight, largest first */
} HwLossTally;

/* Counts one lost event. */
void hw_loss_tally_add (HwLossTally *self, HwPrincipal *principal);
/* Returns: a copy with its own references, which hw_loss_tally_clear() releases. */
HwLossTally hw_loss_tally_copy (const HwLossTally *self);
void hw_loss_tally_clear (HwLossTally *self);

G_END_DECLS

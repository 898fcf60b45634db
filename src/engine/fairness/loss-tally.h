/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/event/principal.h"

G_BEGIN_DECLS

#define HW_LOSS_TALLY_SLOTS 3

typedef struct
{
  HwPrincipal *principal; /* owned, nullable: NULL in a free slot */
  guint64 count;
} HwLossCount;

/**
 * HwLossTally:
 *
 * Counts the lost events of the principals that have lost most, in constant memory. A further
 * principal takes the slot with the smallest count and starts from zero, so a count is never too
 * high. All zeros is empty. Plain, embedded in its owner.
 */
typedef struct
{
  HwLossCount slots[HW_LOSS_TALLY_SLOTS]; /* largest first */
} HwLossTally;

/* Counts one lost event. */
void hw_loss_tally_add (HwLossTally *self, HwPrincipal *principal);
HwLossTally hw_loss_tally_copy (const HwLossTally *self);
void hw_loss_tally_clear (HwLossTally *self);

G_END_DECLS

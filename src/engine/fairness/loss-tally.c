/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/fairness/loss-tally.h"

void
hw_loss_tally_add (HwLossTally *self, HwPrincipal *principal)
{
  HwLossCount *slot = self->slots;

  while (slot->principal != principal && slot < &self->slots[HW_LOSS_TALLY_SLOTS - 1])
    slot++;
  /* A principal without a slot takes the last one, which is free or has the least weight. It
   * inherits that weight, so that it can overtake principals that were counted earlier. */
  if (slot->principal != principal)
    {
      g_clear_pointer (&slot->principal, hw_principal_unref);
      slot->principal = hw_principal_ref (principal);
      slot->count = 0;
    }
  slot->count++;
  slot->weight++;
  for (; slot > self->slots && slot->weight > slot[-1].weight; slot--)
    {
      HwLossCount overtaken = slot[-1];

      slot[-1] = *slot;
      *slot = overtaken;
    }
}

HwLossTally
hw_loss_tally_copy (const HwLossTally *self)
{
  for (guint i = 0; i < HW_LOSS_TALLY_SLOTS && self->slots[i].principal != NULL; i++)
    hw_principal_ref (self->slots[i].principal);
  return *self;
}

void
hw_loss_tally_clear (HwLossTally *self)
{
  for (guint i = 0; i < HW_LOSS_TALLY_SLOTS && self->slots[i].principal != NULL; i++)
    hw_principal_unref (self->slots[i].principal);
  *self = (HwLossTally){ 0 };
}

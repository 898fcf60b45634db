/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/costs.h"

#include <string.h>

/* The bytes that a group takes in memory, and those of the name and text of each of its two head
 * records. */
#define GROUP_MEMORY 2048
#define HEAD_RECORD  160
#define MORE_RECORD  64

#define TYPICAL_JOB_TEXT 48

/* The bytes that each item and each counted byte take in memory and in a record. The memory
 * includes the nodes of trees and the overhead of malloc(). The name of the group, which is part of
 * the name of each record, is added later. */
static const struct
{
  guint item_memory;
  guint byte_memory;
  guint item_record; /* 0: such an item has no record */
  guint byte_record;
} sizes[HW_N_COSTS] = {
  [HW_COST_BACKLOG] = { 6 },
  [HW_COST_QUEUES] = { 320, 1, 16, 1 },
  [HW_COST_JOBS] = { 320, 1, 34, 1 },
  [HW_COST_LEASES] = { 128 },
  [HW_COST_CHUNKS] = { 176, 0, 16, 2 },
  [HW_COST_TEXTS] = { 256, 1, 64, 1 },
  [HW_COST_UNSTORED] = { 0, 1 },
};

/* The definition counts several times, because the filter and the options each have a further copy
 * of the patterns. */
HwCost
hw_group_measure_definition (const HwGroup *self)
{
  gsize size = g_variant_get_size (self->definition);

  return (HwCost){ .memory = GROUP_MEMORY + HW_BACKLOG_MIN * sizes[HW_COST_BACKLOG].item_memory +
                             4 * (gint64) size,
                   .disk = hw_measure_records (2, HEAD_RECORD + MORE_RECORD),
                   .bus_disk = hw_measure_records (1, HEAD_RECORD + size) };
}

HwCost
hw_group_measure (const HwGroup *self, HwCostKind kind, guint64 n, guint64 bytes)
{
  const HwGroups *groups = self->groups;
  HwCost cost = { .memory =
                    (gint64) (n * sizes[kind].item_memory + bytes * sizes[kind].byte_memory) };

  if (sizes[kind].item_record > 0)
    cost.disk = hw_measure_records (n, n * (sizes[kind].item_record + strlen (self->name)) +
                                         bytes * sizes[kind].byte_record);
  if (kind != HW_COST_LEASES)
    return cost;
  /* A job in flight is never lost, not even on a dropping bus. Its lease may therefore keep the
   * event beyond retention, and has to pay for it. */
  cost.memory += groups->is_durable && !groups->is_leaving_disk ? 0 : (gint64) bytes;
  cost.events = groups->is_durable ? 0 : (gint64) bytes;
  cost.disk = groups->refuses ? 0 : (gint64) bytes;
  return cost;
}

void
hw_group_charge (HwGroup *self)
{
  HwCosts *costs = self->costs;
  HwCost sum = hw_group_measure_definition (self);

  for (HwCostKind kind = 0; kind < HW_N_COSTS; kind++)
    {
      guint64 prepaid = kind == HW_COST_BACKLOG ? MIN (costs->n[kind], HW_BACKLOG_MIN) : 0;
      HwCost cost = hw_group_measure (self, kind, costs->n[kind] - prepaid, costs->bytes[kind]);

      sum.memory += cost.memory;
      sum.events += cost.events;
      sum.disk += cost.disk;
    }
  hw_usage_charge (&self->groups->log->usage, self->owner.account,
                   hw_cost_subtract (sum, costs->charged));
  costs->charged = sum;
}

gboolean
hw_group_afford (
  HwGroup *self, HwCostKind kind, guint64 n, guint64 bytes, HwPriority priority, GError **error)
{
  hw_group_charge (self);
  return hw_usage_check (&self->groups->log->usage, self->owner.account,
                         hw_group_measure (self, kind, n, bytes), priority, error);
}

guint
hw_group_count_spare_jobs (const HwGroup *self)
{
  return hw_usage_count_room (&self->groups->log->usage, self->owner.account,
                              hw_group_measure (self, HW_COST_JOBS, 1, TYPICAL_JOB_TEXT));
}

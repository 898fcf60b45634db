/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What a group costs its owner in the budget. Each part reports what it adds and removes, and the
 * charge is derived from those amounts, so it stays right when the options of the bus change. */
#pragma once

#include "engine/groups/private.h"

/* Each kind has a number of items, and a number of bytes that means what is noted here. */
typedef enum
{
  HW_COST_BACKLOG,  /* nothing */
  HW_COST_QUEUES,   /* their names */
  HW_COST_JOBS,     /* their reasons and stacks */
  HW_COST_LEASES,   /* the envelopes */
  HW_COST_CHUNKS,   /* the finished ids in them */
  HW_COST_TEXTS,    /* of results and reports */
  HW_COST_UNSTORED, /* topics and progress */
  HW_N_COSTS
} HwCostKind;

typedef struct _HwCosts
{
  guint64 n[HW_N_COSTS];
  guint64 bytes[HW_N_COSTS];
  HwCost charged;
} HwCosts;

/* A group pays for this many waiting jobs in advance, and loses none of them for the budget. */
#define HW_BACKLOG_MIN 1024

/* The budget learns of it at the next hw_group_charge(). */
static inline void
hw_costs_add (HwCosts *self, HwCostKind kind, gint64 n, gint64 bytes)
{
  self->n[kind] += (guint64) n;
  self->bytes[kind] += (guint64) bytes;
}

/* What the group costs before it has jobs. */
HwCost hw_group_measure_definition (const HwGroup *self);
HwCost hw_group_measure (const HwGroup *self, HwCostKind kind, guint64 n, guint64 bytes);
void hw_group_charge (HwGroup *self);
/* Returns: how many more jobs with a record, such as postponed ones, leave its owner room for other
 * state. The topic and the reason of each are estimated. */
guint hw_group_count_spare_jobs (const HwGroup *self);
/* Whether the owner of the group may add such items. FALSE with QUOTA_EXCEEDED. */
gboolean hw_group_afford (
  HwGroup *self, HwCostKind kind, guint64 n, guint64 bytes, HwPriority priority, GError **error);

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What a group costs its owner in the budget. Each part reports what it adds and removes, and the
 * charge is derived from those amounts, so it stays right when the options of the bus change. */
#pragma once

#include "engine/groups/private.h"

/* A group has a number of items and a number of bytes for each kind of cost. The comments say what
 * the bytes are. */
typedef enum
{
  HW_COST_BACKLOG,  /* unused */
  HW_COST_QUEUES,   /* the names of the queues */
  HW_COST_JOBS,     /* the reasons and stacks of the jobs */
  HW_COST_LEASES,   /* the envelopes of the leased events */
  HW_COST_CHUNKS,   /* one for each mark in the chunks of finished.c */
  HW_COST_TEXTS,    /* the texts of results and reports */
  HW_COST_UNSTORED, /* whatever is only in memory, such as topics and progress */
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

/* Changes the amounts of one kind. They reach the budget with the next hw_group_charge(). */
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
/* Returns: how many more jobs with a record, such as postponed ones, the group can have while its
 * owner still has room for other state. The sizes of their topics and reasons are estimated. */
guint hw_group_count_spare_jobs (const HwGroup *self);
/* Brings the charge of the group up to date, and checks that its owner has room for @n more items
 * of @kind with @bytes. It reserves nothing. FALSE with QUOTA_EXCEEDED. */
gboolean hw_group_afford (
  HwGroup *self, HwCostKind kind, guint64 n, guint64 bytes, HwPriority priority, GError **error);

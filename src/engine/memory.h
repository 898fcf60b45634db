/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/holders.h"
#include "engine/limits/budget.h"

G_BEGIN_DECLS

/**
 * HwMemory:
 *
 * Holds all buses together to `memory-max-bytes` (decision 156). Events count their own blocks,
 * each once, however many rings and queues share it. After every few megabytes the engine calls
 * hw_memory_shed(), which finds out who holds them. Embedded in the engine.
 */
typedef struct
{
  const HwLimits *limits; /* borrowed, as the next five are */
  HwBudget *budget;
  HwPrincipalTable *principals; /* has the bytes of all events */
  HwHolders *holders;
  HwMetrics *metrics;
  HwSecurityMonitor *security;
  HwLedger *bodies;   /* owned: bytes of bodies and lines that are coming in */
  gsize budget_bytes; /* of the budget at the last count */
  gint64 credit;      /* bytes that may be published before the next hw_memory_shed() */
  guint64 untrimmed;  /* bytes shed since free pages last went back to the kernel */
} HwMemory;

/* Precondition: the borrowed members are set. */
void hw_memory_init (HwMemory *self);
void hw_memory_clear (HwMemory *self);

/* Counts, and takes from the account that holds most while there is too much. Brings the gauges up
 * to date. @buses: of HwBus: all. */
void hw_memory_shed (HwMemory *self, GPtrArray *buses, HwInstant now);

/* Makes @claim one of @bytes of a body. FALSE: the bodies of @caller, or all, have too many. */
gboolean hw_memory_claim_body (HwMemory *self, const HwCaller *caller, HwClaim *claim, gsize bytes);

G_END_DECLS

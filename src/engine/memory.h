/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/holders.h"
#include "engine/limits/budget.h"
#include "engine/shedding.h"

G_BEGIN_DECLS

/* What is counted for each bus. All but the first are bytes of memory. */
typedef enum
{
  HW_COUNT_RING_LENGTH,
  HW_COUNT_RING_ENVELOPES,
  HW_COUNT_RING,         /* with its array, its index, the reserve and the held events */
  HW_COUNT_RING_EVENTS,  /* the part of that in HwEvent blocks */
  HW_COUNT_VALUES,       /* with the snapshot */
  HW_COUNT_VALUE_EVENTS, /* the part of that in HwEvent blocks */
  HW_N_COUNTS
} HwCount;

/* What one bus had when it was last counted. All zeros but `ring.bus`: nothing. */
typedef struct
{
  HwRingPlace ring;
  guint64 counts[HW_N_COUNTS];
} HwBusMemory;

/* The streams that hold frames, because their sockets are full. Each function gets `streams_data`.
 */
typedef struct
{
  /* Adds the bytes of each to @sums. A shared frame is divided among its holders. */
  void (*count) (gpointer data, HwLedger *sums);
  /* Ends a stream of @account that has been blocked since @until_us or longer. Returns: its bytes,
   * or 0 if there is none. */
  guint64 (*end) (gpointer data, guint32 account, gint64 until_us);
} HwBlockedStreams;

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
  HwLedger *bodies;    /* owned: bytes of bodies and lines that are coming in */
  HwLedger *flights;   /* owned: bytes of lines that wait for their turn; they count as events */
  gsize budget_bytes;  /* of the budget at the last count */
  gint64 credit;       /* bytes that may be published before the next hw_memory_shed() */
  guint64 free_bytes;  /* at the last count, less the filters that were admitted since */
  guint64 filter_debt; /* what those have taken beyond it */
  HwLedger *filters;   /* owned: their bytes at the last count, and the charges admitted since */
  const HwBlockedStreams *streams; /* nullable */
  gpointer streams_data;           /* borrowed */
  void (*counted) (gpointer data); /* nullable: called after each hw_memory_shed() */
  gpointer counted_data;           /* borrowed */
  HwLedger *frames;                /* owned: of those streams, at the last count */
  HwLedger *held;                  /* owned: the same with the queues and filters */
  gsize wanted_bytes; /* in `held`, of the last account whose streams that count wanted; 0: none */
  /* Of the events that the store has yet to file. It keeps them within the memory that history and
   * state leave free, so nothing is shed for them. */
  guint64 staged_bytes;
  HwShedding rings;
  guint64 counts[HW_N_COUNTS]; /* the sums over all buses */
} HwMemory;

/* Precondition: the borrowed members are set. */
void hw_memory_init (HwMemory *self);
void hw_memory_clear (HwMemory *self);

/* Brings the part of @bus in the sums up to date. */
void hw_memory_count_bus (HwMemory *self, HwBusMemory *bus, HwInstant now);
void hw_memory_forget_bus (HwMemory *self, HwBusMemory *bus);

/* Counts, and takes from the account that holds most while there is too much. Brings the gauges up
 * to date. Precondition: each bus has been counted since it last changed. */
void hw_memory_shed (HwMemory *self, guint n_buses, HwInstant now);

/* Returns: roughly the bytes in use, in constant time. */
guint64 hw_memory_estimate (const HwMemory *self);

/* Whether @account may add a filter with @charge, which is not 0. @may_end: shedding can end its
 * reader. */
gboolean hw_memory_admit_filter (HwMemory *self, guint32 account, gsize charge, gboolean may_end);

/* Whether the streams of @account have to hold back large frames for now. An account that holds
 * much less than the one that has to pay is not held up by it. */
static inline gboolean
hw_memory_is_tight (const HwMemory *self, guint32 account)
{
  return self->wanted_bytes > 0 && hw_ledger_get (self->frames, account) > 0 &&
         hw_ledger_get (self->held, account) >= self->wanted_bytes / 2;
}

/* Makes @claim one of @bytes of a body. FALSE: the bodies of @caller, or all, have too many. */
gboolean hw_memory_claim_body (HwMemory *self, const HwCaller *caller, HwClaim *claim, gsize bytes);

/* The same for lines that wait for the rates or for room before handlers. FALSE: such lines take
 * half of the memory, and @caller has more than a small part of them. */
gboolean hw_memory_claim_flight (HwMemory *self,
                                 const HwCaller *caller,
                                 HwClaim *claim,
                                 gsize bytes);

G_END_DECLS

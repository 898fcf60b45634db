/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Jobs, scheduled events, values and keys live outside the log, where retention cannot free them.
 * A limit for each bus or group does not bound them, because a caller chooses how many of those
 * there are. So all such state is charged to an account, in one budget for memory and one for the
 * disk, and additions are refused when a budget is spent (decision 204). */
#pragma once

#include "base/limits.h"
#include "engine/limits/shares.h"

G_BEGIN_DECLS

/* Bytes that some state takes. A negative cost is a refund. */
typedef struct
{
  gint64 memory;
  gint64 events;   /* the part of `memory` that is in HwEvent blocks, which a ring may share */
  gint64 disk;     /* counts only while the bus is durable */
  gint64 bus_disk; /* counts whatever the storage is */
} HwCost;

/* The fraction of a budget, in elevenths, up to which an addition is accepted. Starting a job has a
 * higher limit than accepting one, because finishing jobs is what frees a full budget. */
typedef enum
{
  HW_PRIORITY_OPTIONAL = 4, /* there is a cheaper way */
  HW_PRIORITY_NORMAL = 8,
  HW_PRIORITY_BACKLOG = 9,
  HW_PRIORITY_JOB = 10,
  HW_PRIORITY_LEASE = 11,
} HwPriority;

typedef struct
{
  HwLedger *memory;    /* owned */
  HwLedger *overdraft; /* owned */
} HwLedgers;

/* What buses are ranked by. */
typedef enum
{
  HW_RESOURCE_MEMORY,
  HW_RESOURCE_OVERDRAFT,
  HW_RESOURCE_DISK, /* the reservation and the overdraft */
  HW_N_RESOURCES
} HwResource;

/* The state of all buses of an engine. A GRcBox, which the engine and each HwUsage hold. */
typedef struct
{
  const HwLimits *limits; /* borrowed, nullable: nothing is refused */
  guint32 own_uid;        /* has no quota, like root */
  HwLedger *memory;       /* owned */
  HwLedger *overdraft;    /* owned: disk space that no reservation covers */
  gint64 event_bytes;     /* the sum of `events` */
  guint64 reserved;       /* the keep-bytes that durable buses are promised */
  HwLedgers evictable; /* beside those two: state that gives way to all other, and is no obstacle */
  HwLedgers loaded;    /* the least that each account has had since its state was loaded */
  HwHoldings buses[HW_N_RESOURCES];

  /* From the last count of all memory, see memory.h. */
  guint64 memory_left; /* for this budget, without freeing any history */
  HwLedger *history;   /* owned: bytes that each account can free in its own rings */
  guint32 debtor;      /* has been let beyond `memory_left` since; HW_UID_NOBODY: none */
} HwBudget;

/* The state of one bus. Its log embeds it. */
typedef struct
{
  HwBudget *budget;    /* owned */
  HwLedger *disk;      /* owned */
  HwLedger *overdraft; /* owned: the part of `disk` beyond the reservation, by who has added it */
  guint32 creator;     /* pays for state that was stored without an account */
  gboolean is_durable;
  guint64 reserved;
  HwHolding held[HW_N_RESOURCES];
} HwUsage;

HwBudget *hw_budget_new (const HwLimits *limits);
void hw_budget_unref (HwBudget *self);
/* See hw_holdings_blame(). */
gboolean hw_budget_blame (const HwBudget *self, HwResource resource, GError **error);

/* @budget: (nullable): NULL for one without limits. */
void hw_usage_init (HwUsage *self, HwBudget *budget);
/* @bus: borrowed, outlives self. Required if the budget has limits. */
void hw_usage_set_name (HwUsage *self, const char *bus);
/* Precondition: all charges have been refunded. */
void hw_usage_clear (HwUsage *self);
/* @options: (nullable): NULL once the bus is closed. */
void hw_usage_configure (HwUsage *self, const HwBusOptions *options);

/* Whether @account may add @cost. FALSE with QUOTA_EXCEEDED. */
gboolean hw_usage_check (
  HwUsage *self, guint32 account, HwCost cost, HwPriority priority, GError **error);
/* Returns: how many times @account may add @cost with HW_PRIORITY_NORMAL, at most G_MAXINT32. */
guint hw_usage_count_room (HwUsage *self, guint32 account, HwCost cost);
/* Like hw_usage_check(), for the creator and all state of a bus that is about to become durable. */
gboolean hw_usage_check_move (HwUsage *self, const HwBusOptions *options, GError **error);
/* Adds @cost even if it exceeds a limit, so that stored state always loads. */
void hw_usage_charge (HwUsage *self, guint32 account, HwCost cost);
void hw_usage_refund (HwUsage *self, guint32 account, HwCost cost);

/* The state of @account has been loaded, maybe beyond today's limits. Its jobs still go on. */
void hw_usage_note_loaded (HwUsage *self, guint32 account);

/* These two are for evictable state, of which only `memory` and `bus_disk` count. Its owner checks
 * regularly without a cost in memory, and gives up some of it if that fails. */
gboolean hw_usage_check_evictable (HwUsage *self,
                                   guint32 account,
                                   HwCost cost,
                                   HwPriority priority);
void hw_usage_charge_evictable (HwUsage *self, guint32 account, HwCost cost);
/* Returns: how much of @bytes more on the disk the reservation of the bus does not cover. */
guint64 hw_usage_measure_overdraft (const HwUsage *self, guint64 bytes);

static inline guint64
hw_budget_get_memory (const HwBudget *self)
{
  return self->memory->total + self->evictable.memory->total;
}

static inline guint64
hw_budget_get_overdraft (const HwBudget *self)
{
  return self->overdraft->total + self->evictable.overdraft->total;
}

static inline HwCost
hw_cost_subtract (HwCost a, HwCost b)
{
  return (HwCost){ a.memory - b.memory, a.events - b.events, a.disk - b.disk,
                   a.bus_disk - b.bus_disk };
}

/* Events of this weight that wait for their bus. */
static inline HwCost
hw_measure_waiting (gsize weight)
{
  return (HwCost){ .memory = (gint64) weight, .events = (gint64) weight };
}

/* The disk space of @n records whose own names and texts have @bytes in all. The store adds a
 * prefix and a checksum, keeps two copies, and fills its pages to about four fifths. */
static inline gint64
hw_measure_records (guint64 n, guint64 bytes)
{
  return (gint64) (n * 24 + bytes) * 5 / 2;
}

G_END_DECLS

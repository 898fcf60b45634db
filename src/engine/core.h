/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The state that the files directly in src/engine share. Each of these files calls only the files
 * after it in this list: engine.c, registry-tick.c, registry-cluster.c, registry.c, activity.c,
 * expired.c, admission.c, timed/timed.c, core.c. */
#pragma once

#include "base/names.h"
#include "engine/bus.h"
#include "engine/caller.h"
#include "engine/core-cluster.h"
#include "engine/core-jobs.h"
#include "engine/core-schedule.h"
#include "engine/handlers/dispatcher.h"
#include "engine/limits/rates.h"
#include "engine/log/store.h"
#include "engine/memory.h"
#include "engine/rights.h"
#include "engine/stats.h"
#include "engine/timed/expiry.h"
#include "engine/watch/name-clashes.h"
#include "engine/watch/security.h"

G_BEGIN_DECLS

#define HW_TYPE_ENGINE (hw_engine_get_type ())
G_DECLARE_FINAL_TYPE (HwEngine, hw_engine, HW, ENGINE, GObject)

/* The state of activity.c. Each HwBusEntry is in one of the two lists. */
typedef struct
{
  GQueue awake;      /* HwBusEntry (borrowed) */
  GQueue resting;    /* likewise */
  guint n_unvisited; /* entries at the head of `awake` that the current tick has yet to visit */
  guint n_stale;  /* entries at the head of `resting` whose alarms still follow earlier settings */
  HwTasks alarms; /* wake the resting buses */
  guint bus_expire_seconds; /* this and the next are the settings that the alarms follow */
  guint key_seconds;
  guint64 round;          /* counts the ticks */
  GHashTable *publishers; /* owned, nullable: bus name → number of connected publishers */
} HwActivity;

/* Collects incidents of one kind, which expired.c has yet to log in a single line. */
typedef struct
{
  guint count;
  char *latest;   /* owned, nullable: describes the bus of the latest incident */
  gint64 next_us; /* no line is logged before this time, unless headwayd stops */
} HwExpirySummary;

/**
 * HwEngine:
 *
 * The engine has the buses, and everything that they share: limits, principals, metrics, handlers
 * and the store.
 *
 * Signals:
 *
 * - `bus-awaited (HwBus *)`: the bus is new, and nobody has seen it yet
 * - `bus-added (HwBus *)`: the bus can be used
 * - `bus-removed (HwBus *)`: the bus has drained, and its name is free
 * - `work-pending ()`: hw_engine_run() is to be called
 * - `collect-metrics ()`: hw_engine_collect() asks adapters for the gauges that they know
 * - `security-report (HwSecurityReport *)`: see HwSecurityMonitor
 */
struct _HwEngine
{
  GObject parent_instance;

  /* For everybody. */
  HwLimits limits;              /* its owner writes new settings here, which hold at once */
  HwPrincipalTable *principals; /* owned */
  HwMetrics *metrics;           /* owned: call hw_engine_collect() before you show them */
  HwSecurityMonitor *security; /* owned: for refusals that no verb can see, such as a wrong token */
  HwDispatcher *dispatcher;    /* owned */
  HwRights rights;
  HwLineage lineage; /* set by the stores */
  HwBudget *budget;  /* owned */
  HwMemory memory;
  HwTasks tasks; /* call hw_engine_run() at its deadline */
  /* Looks up the token @name, and returns (transfer none) (nullable) its current standing. The
   * function itself may be NULL. */
  HwStanding *(*find_token) (gpointer tokens, const char *name, gboolean is_declared);
  gpointer tokens; /* borrowed */
  /* Saves the record of a guard, or deletes it if @record is NULL. An engine without a store may
   * leave this function NULL. */
  void (*save_handler) (
    const char *key, GVariant *record, HwStoreDone done, gpointer done_data, gpointer save_data);
  gpointer save_data; /* borrowed */
  HwLedger *sockets;  /* owned: descriptors that headwayd has open for its clients */

  /* For the files of this folder. */
  HwNameClashes name_clashes;
  HwStore *store;         /* owned, nullable */
  HwHolders *holders;     /* owned */
  GHashTable *guards;     /* owned: see guards.c */
  HwRateLimiter *limiter; /* owned */
  HwPieces *pieces;       /* owned GRcBox: of all logs */
  GHashTable *entries;    /* name (owned by the bus) → HwBusEntry (owned): all buses */
  guint n_awaited;        /* of these are no buses yet */
  GTree *by_name;         /* owned: the entries (borrowed), sorted by name */
  HwLedger *creators;     /* owned: the number of buses for each `creator` of a log */
  HwHoldings bus_holders; /* the number of buses for each `holder` of an entry */
  HwActivity activity;
  HwExpirySummary expired;    /* durable buses that have expired */
  HwExpirySummary unrestored; /* those that have come back without their former options */
  gint64 drain_window_us;     /* as passed to the current tick */
  /* owned, nullable: the current round of `stats` continues after the bus with this name */
  char *reported;
  HwTask reporting;
  GQueue work;    /* HwBus (owned): wants hw_bus_run() */
  HwStats *stats; /* owned, nullable: while the bus `headway` has readers */
  guint last_number;
  gint64 now_us;     /* of the last call that told the time */
  char *ids_trouble; /* owned, nullable: why ids cannot be reserved */
  gboolean is_shut_down;
  gint64 shut_down_us;
  /* Monotonic: until then, transient values from the last run wait for their publishers to
   * reconnect. */
  gint64 reconnect_until_us;

  HwEngineSchedule schedule;
  HwEngineJobs jobs;
  HwEngineCluster cluster;
};

typedef enum
{
  HW_BUS_ENTRY_AWAITED, /* has readers only: nobody has made the bus yet */
  HW_BUS_ENTRY_OPENING, /* hidden until its first ids are reserved */
  HW_BUS_ENTRY_OPEN,
  HW_BUS_ENTRY_DRAINING,
} HwBusEntryState;

typedef struct
{
  HwEngine *engine; /* borrowed: owns the entry */
  HwBus *bus;       /* owned */
  HwBusEntryState state;
  gint64 since_us;   /* of the state */
  GArray *waiters;   /* calls that wait until the bus is open, or an old one has drained */
  gint64 awaited_us; /* when the wait for the bus began */
  /* The last id of a cluster bus of this name that was closed before the wait began. */
  guint64 closed_id;
  HwTally tally;
  HwExpiries *expiries; /* owned, nullable */
  HwSchedule *schedule; /* owned, nullable */
  gboolean has_work;
  HwBusMemory memory;
  /* Whom a refusal at max-buses blames for this bus, usually the program that has created it.
   * Borrowed from `bus_holders`; NULL while the bus is awaited. */
  const char *holder;
  GList link;             /* in a list of HwActivity */
  HwTask expiry_alarm;    /* wakes the resting bus when it expires */
  HwTask retention_alarm; /* wakes it when its oldest event or key expires */
  /* The bus is in use as the target of a group's reports while HwActivity.round is below this. */
  guint64 reported_until;
} HwBusEntry;

/* The buses that exist, without those that are only awaited. */
static inline guint
hw_engine_count_buses (const HwEngine *self)
{
  return g_hash_table_size (self->entries) - self->n_awaited;
}

/* The awaited buses that may yet be created, unlike that of the statistics and those of prefixes.
 */
static inline guint
hw_engine_count_awaited (const HwEngine *self)
{
  guint n_others = (self->stats != NULL ? 1 : 0) + g_hash_table_size (self->dispatcher->prefixes);

  return self->n_awaited - MIN (n_others, self->n_awaited);
}

typedef enum
{
  HW_ENGINE_BUS_AWAITED,
  HW_ENGINE_BUS_ADDED,
  HW_ENGINE_BUS_REMOVED,
  HW_ENGINE_WORK_PENDING,
  HW_ENGINE_COLLECT_METRICS,
  HW_ENGINE_SECURITY_REPORT,
  HW_ENGINE_N_SIGNALS
} HwEngineSignal;

void hw_engine_add_signals (HwEngineClass *klass);
/* @argument: (nullable): ignored by signals that have none. */
void hw_engine_emit (HwEngine *self, HwEngineSignal signal, gconstpointer argument);

/* Returns: (transfer full) (nullable): the position at which the next bus of @name will begin. The
 * result is NULL if that position is 0, or if the bus exists. */
char *hw_engine_dup_next_position (HwEngine *self, const char *name);

G_END_DECLS

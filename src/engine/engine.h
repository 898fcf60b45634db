/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/names.h"
#include "engine/bus.h"
#include "engine/caller.h"
#include "engine/handlers/dispatcher.h"
#include "engine/limits/rates.h"
#include "engine/log/store.h"
#include "engine/memory.h"
#include "engine/rights.h"
#include "engine/stats.h"
#include "engine/timed/schedule.h"
#include "engine/watch/security.h"

G_BEGIN_DECLS

#define HW_TYPE_ENGINE (hw_engine_get_type ())
G_DECLARE_FINAL_TYPE (HwEngine, hw_engine, HW, ENGINE, GObject)

/**
 * HwEngine:
 *
 * Adapters reach the engine by these verbs only. Each verb takes the caller, decides whether he
 * may, and counts and reports its refusals. The engine has the buses, and everything that they
 * share: limits, principals, metrics, handlers and the store.
 *
 * Signals:
 *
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
  HwMemory memory;
  HwTasks tasks; /* call hw_engine_run() at its deadline */
  /* Nullable: returns (transfer none) (nullable) the standing that a named token has now. */
  HwStanding *(*find_token) (gpointer tokens, const char *name);
  gpointer tokens;   /* borrowed */
  HwLedger *sockets; /* owned: descriptors that headwayd has open for its clients */

  /* For the files of this folder. */
  HwStore *store;         /* owned, nullable */
  HwHolders *holders;     /* owned */
  HwRateLimiter *limiter; /* owned */
  HwPieces *pieces;       /* owned GRcBox: of all logs */
  GHashTable *entries;    /* name (owned by the bus) → HwBusEntry (owned): all buses */
  guint n_awaited;        /* of these are no buses yet */
  GQueue work;            /* HwBus (owned): wants hw_bus_run() */
  HwStats *stats;         /* owned, nullable: while the bus `headway` has readers */
  guint last_number;
  gint64 now_us;     /* of the last call that told the time */
  char *ids_trouble; /* owned, nullable: why ids cannot be reserved */
  gboolean is_shut_down;
};

/* --- Publishing ------------------------------------------------------------------------------ */

/**
 * hw_engine_publish:
 * @batch: (transfer full)
 *
 * Publishes within the rates (decision 44), once handlers of phase `pre` have decided. The user of
 * @caller is charged, and so are the principals of @batch. Errors, through the batch:
 * NOT_AUTHORIZED, KEY_REUSED, RATE_LIMITED, QUOTA_EXCEEDED, DENIED, TOO_LARGE, CLOSED,
 * UNAVAILABLE.
 */
void hw_engine_publish (
  HwEngine *self, const HwCaller *caller, HwBus *bus, HwBatch *batch, HwInstant now);

/* Microseconds until @batch can be published; HW_RATE_NEVER if it is too large for the rates. For
 * publishers that wait instead of being refused (decision 13). */
gint64 hw_engine_get_wait_us (
  HwEngine *self, const HwCaller *caller, HwBus *bus, const HwBatch *batch, HwInstant now);
/* The scheduled events of all buses. */
guint hw_engine_count_scheduled (HwEngine *self);
/* Whether handlers of phase `pre` may have to decide about events of @bus. */
gboolean hw_engine_has_pre (HwEngine *self, HwBus *bus);
/* FALSE: a batch of this size is over a second of some rate, and never passes. */
gboolean hw_engine_fits_rates (HwEngine *self, guint64 bytes, guint events);

/**
 * hw_engine_choose_principal:
 * @bus: (not nullable): the name of the bus, which need not exist
 * @is_named: whether the publisher named one; its own is always allowed
 * @name: (nullable): the name; NULL or "" is the system principal
 *
 * Returns: (transfer full) (nullable): NULL with NOT_AUTHORIZED or INVALID_PRINCIPAL.
 */
HwPrincipal *hw_engine_choose_principal (HwEngine *self,
                                         const HwCaller *caller,
                                         const char *bus,
                                         gboolean is_named,
                                         const char *name,
                                         GError **error);

/* --- Buses ----------------------------------------------------------------------------------- */

/* An open bus, (transfer none) (nullable): NULL with NO_SUCH_BUS or INVALID_NAME, or with CLOSED
 * while it drains. @caller: (nullable): NULL for headwayd itself. Without any right there a caller
 * gets NOT_AUTHORIZED, whether the bus exists or not. */
HwBus *hw_engine_lookup (HwEngine *self, const HwCaller *caller, const char *name, GError **error);

/**
 * hw_engine_await:
 *
 * A bus for hw_engine_subscribe() and hw_engine_register() only: the open one, or the one that
 * somebody will make. Until then it is a list of readers and handlers, which goes with the last of
 * them (decision 91).
 *
 * Returns: (transfer none) (nullable): NULL with INVALID_NAME, NOT_AUTHORIZED, UNAVAILABLE, or
 * CLOSED while an old bus of that name drains.
 */
HwBus *hw_engine_await (
  HwEngine *self, const HwCaller *caller, const char *name, HwInstant now, GError **error);

/* @bus: (nullable) (transfer none): NULL with @error. Called exactly once, maybe before
 * hw_engine_create() returns. */
typedef void (*HwBusReady) (HwBus *bus, const GError *error, gpointer user_data);

/**
 * hw_engine_create:
 * @caller: its user becomes the creator, who may do everything there (decision 2)
 * @options: (nullable): NULL for the defaults
 *
 * Creates a bus and answers when its first ids are safe. While an old bus of that name drains, the
 * new one waits for its end. Errors: INVALID_NAME, BUS_EXISTS, QUOTA_EXCEEDED (max-buses),
 * UNAVAILABLE. A second caller for a name that is being created waits for the same answer, and gets
 * BUS_EXISTS. NOT_AUTHORIZED without the right to manage the bus; INVALID_OPTION for options above
 * the settings without the right to manage all buses (decision 125).
 */
void hw_engine_create (HwEngine *self,
                       const HwCaller *caller,
                       const char *name,
                       const HwBusOptions *options,
                       HwInstant now,
                       HwBusReady ready,
                       gpointer user_data);

/* Finds the bus of that name; creates it with default options where auto-create-buses is on and the
 * caller may publish there, else NO_SUCH_BUS. Other errors as hw_engine_create(). */
void hw_engine_ensure (HwEngine *self,
                       const HwCaller *caller,
                       const char *name,
                       HwInstant now,
                       HwBusReady ready,
                       gpointer user_data);

/* Publishes `session_closed` and closes the bus. FALSE with NOT_AUTHORIZED or CLOSED. */
gboolean hw_engine_close (
  HwEngine *self, const HwCaller *caller, HwBus *bus, HwInstant now, GError **error);

/* Changes the options of an existing bus, whose ids and epoch continue (decision 108). Subscribers
 * keep the limits that they started with. Calls @done, maybe before this returns. Errors:
 * NOT_AUTHORIZED, INVALID_OPTION, QUOTA_EXCEEDED, BUSY, CLOSED, UNAVAILABLE. */
void hw_engine_set_storage (HwEngine *self,
                            const HwCaller *caller,
                            HwBus *bus,
                            const HwBusOptions *options,
                            HwInstant now,
                            HwStoreDone done,
                            gpointer user_data);

/* Sets the snapshot that readers can ask for (decision 39). FALSE with CLOSED, INVALID_DATA if
 * @text is no JSON object, or TOO_LARGE over event-max-bytes. */
gboolean hw_engine_set_snapshot (HwEngine *self,
                                 const HwCaller *caller,
                                 HwBus *bus,
                                 const char *text,
                                 gsize length,
                                 HwInstant now,
                                 GError **error);

/**
 * hw_engine_back_up:
 * @fd: a regular file, which stays open until @done
 *
 * Copies all durable buses into @fd while they go on, and calls @done, maybe before this returns.
 * Errors: NOT_AUTHORIZED, BUSY, UNAVAILABLE.
 */
void hw_engine_back_up (HwEngine *self,
                        const HwCaller *caller,
                        int fd,
                        HwInstant now,
                        HwStoreDone done,
                        gpointer user_data);

/* Open buses that @caller may know, sorted by name (element-type HwBus) (transfer container).
 * @caller: (nullable): NULL: all. */
GPtrArray *hw_engine_list (HwEngine *self, const HwCaller *caller);
/* The same, and closed buses that still drain. */
GPtrArray *hw_engine_list_all (HwEngine *self);

/* --- Reading --------------------------------------------------------------------------------- */

/* hw_bus_subscribe() for @caller, whose user becomes the owner. Without patterns it brings all that
 * he may read. Also fails with CLOSED and NOT_AUTHORIZED. */
HwSubscription *hw_engine_subscribe (HwEngine *self,
                                     const HwCaller *caller,
                                     HwBus *bus,
                                     const HwSubscribeOptions *options,
                                     HwInstant now,
                                     GError **error);

/* hw_handler_new() for @caller, whose user becomes the owner. Without patterns it brings all that
 * he may read. Also fails with NOT_AUTHORIZED. */
HwHandler *hw_engine_register (HwEngine *self,
                               const HwCaller *caller,
                               HwBus *bus,
                               const HwHandlerOptions *options,
                               const HwHandlerTransport *transport,
                               gpointer user_data,
                               HwInstant now,
                               GError **error);

/* --- Rights ---------------------------------------------------------------------------------- */

/* Takes new rules, which hold for all later calls. @rules: borrowed until the next call. Without
 * rules only callers who may do everything may do anything. */
void hw_engine_set_rules (HwEngine *self, HwDecide decide, gconstpointer rules);
/* Ends the readers and handlers whose right has ended, by new rules or with a token. */
void hw_engine_review_rights (HwEngine *self, HwInstant now);
/* Refuses with NOT_AUTHORIZED, and counts and reports that. Each verb does this by itself. Adapters
 * call it only where this refusal has to come before other errors. @bus: a name that has passed its
 * check; the bus need not exist. */
gboolean hw_engine_check_right (HwEngine *self,
                                const HwCaller *caller,
                                const char *bus,
                                HwRight right,
                                HwInstant now,
                                GError **error);
/* Decides without counting. A batch is refused as a whole, and this tells which of its events is to
 * blame. @topic: (nullable): or a pattern; NULL: every topic. */
gboolean hw_engine_check_topic (HwEngine *self,
                                const HwCaller *caller,
                                HwVerb verb,
                                const char *bus,
                                const char *topic,
                                GError **error);
/* Whether the user has the rights of a creator on some bus. */
gboolean hw_engine_is_creator (HwEngine *self, guint32 uid);
/* Whether @caller has any right on @bus, for lists. */
gboolean hw_engine_may_use (HwEngine *self, const HwCaller *caller, const char *bus);

/* Makes @claim one of @n descriptors, within the share of @caller. FALSE with QUOTA_EXCEEDED. */
gboolean hw_engine_claim_sockets (
  HwEngine *self, const HwCaller *caller, HwClaim *claim, guint n, GError **error);

/* --- Running --------------------------------------------------------------------------------- */

/* @store: (nullable): keeps buses and ids over the end of the daemon. */
HwEngine *hw_engine_new (HwStore *store);

/* Runs each bus with waiting publishes once. TRUE: call again. */
gboolean hw_engine_run (HwEngine *self, HwInstant now);

/* Call this once a second or so. The tick closes buses that nobody used for bus-expire-seconds.
 * Closed buses go once they have drained, or once @drain_window_us has passed. Publishes that have
 * waited 5 s for ids fail. Readers of the bus `headway` get a round of reports. */
void hw_engine_tick (HwEngine *self, HwInstant now, gint64 drain_window_us);

/* Brings the gauges up to date, at the cost of a look at every bus and every subscription. */
void hw_engine_collect (HwEngine *self);

/* Closes all buses for the end of the daemon; readers may still drain them. New buses are refused
 * with UNAVAILABLE. The store keeps the closed ones for the next start. */
void hw_engine_shut_down (HwEngine *self);
/* TRUE if readers and handlers of closed buses have nothing left to do. */
gboolean hw_engine_is_drained (HwEngine *self);

/* --- For the store --------------------------------------------------------------------------- */

/* Adds a bus of the last run. @epoch: (nullable): NULL if its events are lost. Precondition: no
 * listener is open yet. */
HwBus *hw_engine_restore (HwEngine *self,
                          const char *name,
                          const char *epoch,
                          guint64 last_id,
                          guint64 granted_id,
                          const HwBusOptions *options,
                          guint32 creator,
                          HwInstant now);
/* The store has reserved ids of @log up to @up_to. Publishes that waited for them go on. */
void hw_engine_ids_granted (HwEngine *self, HwLog *log, guint64 up_to, HwInstant now);
/* The store could reserve no ids. Publishes that wait for them fail with UNAVAILABLE and @reason.
 */
void hw_engine_ids_refused (HwEngine *self, HwLog *log, const char *reason);
/* The store cannot keep the new bus of @log. Its makers get @error. */
void hw_engine_refuse_bus (HwEngine *self, HwLog *log, const GError *error);
/* Says why the store cannot reserve ids at present; publishers hear it after 5 s. @reason:
 * (nullable): copied. */
void hw_engine_set_ids_trouble (HwEngine *self, const char *reason);

/* --- For the files of this folder ------------------------------------------------------------- */

typedef enum
{
  HW_ENGINE_BUS_ADDED,
  HW_ENGINE_BUS_REMOVED,
  HW_ENGINE_WORK_PENDING,
  HW_ENGINE_COLLECT_METRICS,
  HW_ENGINE_SECURITY_REPORT,
  HW_ENGINE_N_SIGNALS
} HwEngineSignal;

/* @argument: (nullable): ignored by signals that have none. */
void hw_engine_emit (HwEngine *self, HwEngineSignal signal, gconstpointer argument);

/* hw_engine_publish() and hw_engine_get_wait_us() without the rates, which a scheduled event has
 * paid when it was scheduled. */
void hw_engine_publish_due (
  HwEngine *self, const HwCaller *caller, HwBus *bus, HwBatch *batch, HwInstant now);
gint64 hw_engine_get_backlog_wait_us (HwEngine *self,
                                      const HwCaller *caller,
                                      HwBus *bus,
                                      const HwBatch *batch);

G_END_DECLS

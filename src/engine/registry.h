/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/admission.h"

G_BEGIN_DECLS

/* The registry has all buses by name and drives their life cycle, from the first subscriber that
 * waits for a bus until the closed bus has drained. */

/* An open bus, (transfer none) (nullable): NULL with NO_SUCH_BUS or INVALID_NAME, or with CLOSED
 * while it drains. @caller: (nullable): NULL for headwayd itself. Without any right there a caller
 * gets NOT_AUTHORIZED, whether the bus exists or not. */
HwBus *hw_engine_lookup (HwEngine *self, const HwCaller *caller, const char *name, GError **error);
/* Notes that a client has asked for the missing bus @name. With the setting cluster, the store
 * soon joins that bus if the cluster has it. */
void hw_engine_seek (HwEngine *self, const char *name);
/* Returns: (transfer none) (nullable): the error to answer in place of NO_SUCH_BUS, if the cluster
 * may have the bus @name in a schema that this machine cannot use. */
const GError *hw_engine_get_schema_error (HwEngine *self, const char *name);

/**
 * hw_engine_await:
 * @right: the one that @caller needs for what it is going to do with the bus
 *
 * A bus for hw_engine_subscribe() and hw_engine_register() only: the open one, or the one that
 * somebody will make. Until then it is a list of readers and handlers, which goes with the last of
 * them (decision 91).
 *
 * Returns: (transfer none) (nullable): NULL with INVALID_NAME, NOT_AUTHORIZED, UNAVAILABLE, or
 * CLOSED while an old bus of that name drains.
 */
HwBus *hw_engine_await (HwEngine *self,
                        const HwCaller *caller,
                        const char *name,
                        HwRight right,
                        HwInstant now,
                        GError **error);
/* Likewise the place for the handlers of @prefix, such as `session.*`. One access rule has to give
 * @right for all those buses. */
HwBus *hw_engine_await_prefix (HwEngine *self,
                               const HwCaller *caller,
                               const char *prefix,
                               HwRight right,
                               HwInstant now,
                               GError **error);

/* @bus: (nullable) (transfer none): NULL with @error. Called exactly once, maybe before
 * hw_engine_create() returns. */
typedef void (*HwBusReady) (HwBus *bus, const GError *error, gpointer user_data);

/**
 * hw_engine_create:
 * @caller: the bus counts toward the quotas of its account
 * @options: (nullable): NULL for the defaults
 *
 * Creates a bus and answers when its first ids are safe. While an old bus of that name drains, the
 * new one waits for its end. Errors: INVALID_NAME, BUS_EXISTS, QUOTA_EXCEEDED (max-buses),
 * UNAVAILABLE. A second caller for a name that is being created waits for the same answer, and gets
 * BUS_EXISTS. NOT_AUTHORIZED without the right to manage the bus; INVALID_OPTION for options above
 * the settings without the right to manage all buses. That right is needed because all buses share
 * the memory.
 */
void hw_engine_create (HwEngine *self,
                       const HwCaller *caller,
                       const char *name,
                       const HwBusOptions *options,
                       HwInstant now,
                       HwBusReady ready,
                       gpointer user_data);

/* Finds the bus @name. A missing bus is created with the default options if auto-create-buses is on
 * and the caller may publish there; otherwise the error is NO_SUCH_BUS. A durable bus that was
 * closed gets its former options instead, within the limits of @caller. The other errors are those
 * of hw_engine_create(). */
void hw_engine_ensure (HwEngine *self,
                       const HwCaller *caller,
                       const char *name,
                       HwInstant now,
                       HwBusReady ready,
                       gpointer user_data);

/* Open buses that @caller may know, sorted by name (element-type HwBus) (transfer container).
 * @caller: (nullable): NULL: all. */
GPtrArray *hw_engine_list (HwEngine *self, const HwCaller *caller);
/* The same, and closed buses that still drain. */
GPtrArray *hw_engine_list_all (HwEngine *self);
/* Returns the open buses that are not resting (see activity.h), in no particular order. */
GPtrArray *hw_engine_list_awake (HwEngine *self);

/* Call this when the time to drain is over. It ends all handlers, which learn how many events they
 * have missed. */
void hw_engine_end_handlers (HwEngine *self);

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
/* Completes hw_engine_restore(). @unused_us: for how long @bus has been unused in earlier runs. */
void hw_engine_restore_use (HwEngine *self, HwBus *bus, gint64 unused_us, HwInstant now);
/* Returns: the monotonic time of the shutdown, or the engine's current time before that. No bus can
 * have been used later. */
gint64 hw_engine_get_stop_us (HwEngine *self);
/* The store has reserved ids of @log up to @up_to. Publishes that waited for them go on. */
void hw_engine_ids_granted (HwEngine *self, HwLog *log, guint64 up_to, HwInstant now);
/* The store could reserve no ids. Publishes that wait for them fail with UNAVAILABLE and @reason.
 */
void hw_engine_ids_refused (HwEngine *self, HwLog *log, const char *reason);
/* The store cannot keep the new bus of @log. Its makers get @error. */
void hw_engine_refuse_bus (HwEngine *self, HwLog *log, const GError *error);
/* Returns: how many of the calls that wait for the bus of @log may create it. */
guint hw_engine_count_creators (HwEngine *self, const HwLog *log);
/* Says why the store cannot reserve ids at present; publishers hear it after 5 s. @reason:
 * (nullable): copied. */
void hw_engine_set_ids_trouble (HwEngine *self, const char *reason);

/* --- For the engine -------------------------------------------------------------------------- */

void hw_registry_init (HwEngine *self);
/* Removes all buses and their handlers. */
void hw_registry_clear (HwEngine *self);

/* Counts the memory of the awake buses, and frees memory if memory-max-bytes is exceeded. */
void hw_registry_shed_memory (HwEngine *self, HwInstant now);

/* Notes that @bytes more are in use. Counting all memory for each event would be slow, so this
 * calls hw_registry_shed_memory() only when the credit from the last count is spent. */
void hw_registry_spend_memory (HwEngine *self, gsize bytes, HwInstant now);

/* Returns: (nullable): NULL if the bus of @log has gone, even if another one has its name now. */
HwBusEntry *hw_registry_find (HwEngine *self, const HwLog *log);
/* Returns: (nullable): the open or awaited bus whose name comes next after @name. */
HwBusEntry *hw_registry_find_next (HwEngine *self, const char *name);

/* The rest is for registry-cluster.c and registry-tick.c. */

/* Whether the store accepts cluster buses, and @name could be the name of one. */
gboolean hw_registry_may_be_in_cluster (HwEngine *self, const char *name);
/* Adds a bus that nobody has made yet. Its epoch holds from now on, because readers have it. */
HwBusEntry *hw_registry_await (HwEngine *self, const char *name, HwInstant now);
/* Makes the next hw_engine_run() process @entry. */
void hw_registry_request_run (HwBusEntry *entry);
void hw_registry_stop_stats (HwEngine *self);
void hw_registry_remove_if_unread (HwEngine *self, HwBusEntry *entry);
/* A new bus goes, unless it has readers: these wait on. */
void hw_registry_refuse_waiters (HwBusEntry *entry, HwError code, const char *reason);
/* Removes a closed bus, and serves the calls that were waiting for its name to become free. */
void hw_registry_remove_closed (HwEngine *self, HwBusEntry *entry, HwInstant now);
void hw_registry_open (HwBusEntry *entry);

G_END_DECLS

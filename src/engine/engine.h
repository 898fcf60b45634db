/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Adapters reach the engine only by its verbs: those here, those of registry.h for finding and
 * creating buses, those of admission.h for permissions, and the requests of requests.h and
 * requests-bus.h. Each verb takes the caller, checks its permissions, and counts and reports
 * refusals. */
#pragma once

#include "engine/registry-cluster.h"
#include "engine/registry-tick.h"
#include "engine/registry.h"

G_BEGIN_DECLS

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
/* The last step of that for a scheduled event, which the leader of a cluster bus takes. */
void hw_engine_schedule (
  HwEngine *self, const HwCaller *caller, HwBus *bus, HwBatch *batch, HwInstant now);

/* Microseconds until @batch can be published; HW_RATE_NEVER if it is too large for the rates. For
 * publishers that wait instead of being refused (decision 13). */
gint64 hw_engine_get_wait_us (
  HwEngine *self, const HwCaller *caller, HwBus *bus, const HwBatch *batch, HwInstant now);
/* The further time for which they leave half of the burst of their user to calls. @stream_ns: as
 * for hw_rate_limiter_yield_us(). */
gint64 hw_engine_get_yield_us (HwEngine *self,
                               const HwCaller *caller,
                               HwBus *bus,
                               const HwBatch *batch,
                               guint64 *stream_ns,
                               HwInstant now);
/* Fails as the publish of one event of @cost would at a rate limit, but charges nothing. For an
 * event that is expensive to make. */
gboolean hw_engine_check_rates (HwEngine *self,
                                const HwCaller *caller,
                                const char *bus,
                                guint64 cost,
                                HwInstant now,
                                GError **error);
/* The scheduled events that wait on all buses. @token: (nullable): only those of that token. */
guint hw_engine_count_scheduled (HwEngine *self, const HwStanding *token);
/* Returns: the index of the first of @tokens, an array of HwStanding, that owns no group and no
 * scheduled event, and for which no group reports; -1 if there is none. */
int hw_engine_find_unused_token (HwEngine *self, GPtrArray *tokens);
/* Whether handlers of phase `pre` may have to decide about events of @bus. */
gboolean hw_engine_has_pre (HwEngine *self, HwBus *bus);
/* FALSE with BUSY if a guard of @batch is absent or suspended. Events that headwayd publishes for
 * others have nobody to hear of a denial, so they stay where they are until it returns. */
gboolean hw_engine_check_handlers (HwEngine *self,
                                   HwBus *bus,
                                   const HwBatch *batch,
                                   GError **error);
/* FALSE: a batch of this size is over a second of some rate, and never passes. */
gboolean hw_engine_fits_rates (HwEngine *self, guint64 bytes, guint events);

/* --- Buses ----------------------------------------------------------------------------------- */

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

/* Calls @done when the changes of @bus so far are on the local disk, or at once if it is not kept
 * there. */
void hw_engine_confirm (HwEngine *self, HwBus *bus, HwStoreDone done, gpointer user_data);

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

/* --- Reading --------------------------------------------------------------------------------- */

/* hw_bus_subscribe() for @caller, whose user becomes the owner. Without patterns it brings all that
 * he may read. Also fails with CLOSED and NOT_AUTHORIZED. */
HwSubscription *hw_engine_subscribe (HwEngine *self,
                                     const HwCaller *caller,
                                     HwBus *bus,
                                     const HwSubscribeOptions *options,
                                     HwInstant now,
                                     GError **error);

/* The subscriptions of all buses by number, (transfer none), including those that have ended and
 * are still being read. The adapter checks hw_engine_may_manage() for those that it shows. */
GHashTable *hw_engine_get_subscriptions (HwEngine *self);
/* Returns: (transfer none) (nullable): one of these. */
HwSubscription *hw_engine_find_subscription (HwEngine *self, guint number);

/* No subscription or handler has had a higher number than this, and those that are made after it
 * was set get higher ones. It may be set only before the first of them. */
guint hw_engine_get_last_number (HwEngine *self);
void hw_engine_set_last_number (HwEngine *self, guint number);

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

/* Ends the readers and handlers whose right has ended, by new rules or with a token. */
void hw_engine_review_rights (HwEngine *self, HwInstant now);
/* The same after the end of one @ticket, without a look at other readers. */
void hw_engine_review_ticket (HwEngine *self, HwStanding *ticket, HwInstant now);

/* --- Running --------------------------------------------------------------------------------- */

/* @store: (nullable): keeps buses and ids over the end of the daemon. */
HwEngine *hw_engine_new (HwStore *store);

/* Call this once a second or so. The tick closes buses that have been unused for too long.
 * Closed buses go once they have drained, or once @drain_window_us has passed. Publishes that have
 * waited 5 s for ids fail. Readers of the bus `headway` get a round of reports. */
void hw_engine_tick (HwEngine *self, HwInstant now, gint64 drain_window_us);

/* Brings the gauges up to date, at the cost of a look at every bus and every subscription. */
void hw_engine_collect (HwEngine *self);
/* The series of the groups, at the cost of a look at every group. Returns:
 * (transfer full) (element-type HwMetricSample): by family; its labels borrow from the groups. */
GArray *hw_engine_sample_groups (HwEngine *self, HwInstant now);

G_END_DECLS

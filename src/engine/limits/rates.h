/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/limits.h"
#include "engine/event/batch.h"

G_BEGIN_DECLS

/* Further keys share one quota (decision 44). The same for users. */
#define HW_RATE_KEYS_MAX 65536

/* Microseconds to wait for a charge that never passes. */
#define HW_RATE_NEVER G_MAXINT64

/**
 * HwCharge:
 * @principal: borrowed
 * @bytes: cost of the events: data, topic and meta (decision 9)
 *
 * The events that one principal publishes at once.
 */
typedef struct
{
  HwPrincipal *principal;
  guint64 bytes;
  guint events;
} HwCharge;

/* The charges of one publish, each of another principal. */
typedef struct
{
  const HwCharge *items; /* borrowed */
  guint n;
} HwCharges;

/**
 * HwRateLimiter:
 *
 * Knows how fast everybody may publish (decisions 44, 13, 14). Each principal has a quota on each
 * bus, in bytes and in events. The same charge counts for the user behind it, so that new names
 * make nobody faster. A publish charges all its quotas, or none.
 *
 * A second of a rate may come at once. So twice the rate may pass within one second. Rates come
 * with each call and hold at once; 0 is no limit. If the clock goes backwards, the limiter waits
 * until it has caught up.
 *
 * Buses are told apart by address, and so have to be forgotten when they go.
 */
typedef struct _HwRateLimiter HwRateLimiter;

HwRateLimiter *hw_rate_limiter_new (void);
void hw_rate_limiter_free (HwRateLimiter *self);

/* The charges of @batch. Returns: (transfer none): until the next call. */
HwCharges hw_rate_limiter_collect (HwRateLimiter *self, const HwBatch *batch);

/**
 * hw_rate_limiter_charge:
 * @limits: the rates in force
 * @bus: only compared
 *
 * Charges everything, or nothing. FALSE with
 *
 * - QUOTA_EXCEEDED: more than a second of some rate, which never passes (details: limit);
 * - RATE_LIMITED: not now (details: limit, retry_after_ms; the message ends in
 *   `retry-after-ms=<n>`).
 */
gboolean hw_rate_limiter_charge (HwRateLimiter *self,
                                 const HwLimits *limits,
                                 gconstpointer bus,
                                 guint32 uid,
                                 HwCharges charges,
                                 HwInstant now,
                                 GError **error);

/**
 * hw_rate_limiter_wait_us:
 *
 * For publishers that wait instead of being refused (NDJSON, decision 13). Charges nothing.
 *
 * Returns: 0 if hw_rate_limiter_charge() would pass, else microseconds until it will. Other charges
 *   make the wait longer. HW_RATE_NEVER if it never will.
 */
gint64 hw_rate_limiter_wait_us (HwRateLimiter *self,
                                const HwLimits *limits,
                                gconstpointer bus,
                                guint32 uid,
                                HwCharges charges,
                                HwInstant now);

/* Microseconds until @batch fits into the first half of the burst of @uid, or until none of that
 * burst is used if it is larger. A stream that has sent little gets 0 instead, and @batch then
 * counts as sent. @stream_ns: (inout): what the limiter remembers of the stream; 0 at first. */
gint64 hw_rate_limiter_yield_us (HwRateLimiter *self,
                                 const HwLimits *limits,
                                 guint32 uid,
                                 const HwBatch *batch,
                                 guint64 *stream_ns,
                                 HwInstant now);

/* Drops idle keys among the @n charged longest ago, and as many users. Each charge looks at two;
 * this is for times when nobody publishes. */
void hw_rate_limiter_reclaim (HwRateLimiter *self, guint n, HwInstant now);
/* Precondition: @bus is going, and another bus may get its address. */
void hw_rate_limiter_forget_bus (HwRateLimiter *self, gconstpointer bus);

/* Keys of a bus and a principal. */
guint hw_rate_limiter_size (const HwRateLimiter *self);
guint hw_rate_limiter_n_uids (const HwRateLimiter *self);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The delays and deadlines for repeating an operation that has failed. */
#pragma once

#include "lib/dbus.h"

G_BEGIN_DECLS

/* The backoff starts at 0.1 s and doubles up to one of these limits. The longer limit is for
 * subscribers and handlers, of which there may be many, and which have nothing waiting to be
 * sent. */
#define HW_RETRY_SENDER_MS   1000
#define HW_RETRY_LISTENER_MS 3000

/* The state of the pauses between attempts. It is embedded in its owner, which sets the first five
 * members. */
typedef struct
{
  HwPump *pump;     /* borrowed until hw_retry_stop() */
  GSourceFunc func; /* nullable: runs in the pump when the next attempt is due */
  gpointer user_data;
  guint backoff_max_ms;
  gboolean has_deadline; /* give up after the client's `retry-ms` */

  guint backoff_ms;    /* 0: no failures since hw_retry_reset() */
  gint64 failed_us;    /* when the first of those failures happened; 0: none */
  gint64 throttled_us; /* like `failed_us`, for rate limits, which have their own deadline */
  GSource *timer;      /* owned; NULL unless an attempt is waiting */
  HwRemote watch;      /* for hw_retry_watch_daemon() */
} HwRetry;

/* Counts a failure. Returns: the milliseconds until the next attempt, or -1 to give up. */
gint64 hw_retry_choose_delay (HwRetry *self, const GError *error, guint retry_ms, gint64 now_us);
/* Schedules the attempt after @error. Returns: FALSE if it would miss the deadline. */
gboolean hw_retry_schedule (HwRetry *self, const GError *error);
void hw_retry_schedule_in (HwRetry *self, guint delay_ms);
/* Ends the pause and returns TRUE if headwayd has come back on the message bus since the last call.
 * Publishers do not use this, because their events would then arrive before the handlers have
 * registered again. */
gboolean hw_retry_watch_daemon (HwRetry *self);
/* Returns: TRUE if the link has replaced the connection that hw_retry_watch_daemon() was using. The
 * next call of that function then watches the new one. */
gboolean hw_retry_follow_link (HwRetry *self);
void hw_retry_stop (HwRetry *self);

static inline void
hw_retry_reset (HwRetry *self)
{
  self->backoff_ms = 0;
  self->failed_us = self->throttled_us = 0;
}

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/dbus.h"

G_BEGIN_DECLS

/* The backoff starts at 0.1 s and doubles up to one of these. The longer one is for subscribers and
 * handlers, which may be many and have nothing to send. */
#define HW_RETRY_SENDER_MS   1000
#define HW_RETRY_LISTENER_MS 3000

/* The pause between two attempts. It is a part of its owner, which sets the first five members. */
typedef struct
{
  HwPump *pump;     /* borrowed until hw_retry_stop() */
  GSourceFunc func; /* nullable: runs in the pump when the next attempt is due */
  gpointer user_data;
  guint backoff_max_ms;
  gboolean has_deadline; /* give up after the client's `retry-ms` */

  guint backoff_ms;    /* 0: no failures since hw_retry_reset() */
  gint64 failed_us;    /* the first of those failures; 0: none */
  gint64 throttled_us; /* the same for rate limits, which have a deadline of their own */
  GSource *timer;      /* owned; NULL unless an attempt is waiting */
  HwRemote watch;
} HwRetry;

/* Counts a failure. Returns: the milliseconds until the next attempt, or -1 to give up. */
gint64 hw_retry_choose_delay (HwRetry *self, const GError *error, guint retry_ms, gint64 now_us);
/* Schedules the attempt after @error. Returns: FALSE if it would miss the deadline. */
gboolean hw_retry_schedule (HwRetry *self, const GError *error);
void hw_retry_schedule_in (HwRetry *self, guint delay_ms);
/* Ends the pause and returns TRUE if headwayd has come back on the message bus since the last call.
 * Publishers do not use this, because they would overtake the handlers that register again. */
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

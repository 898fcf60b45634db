/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Decides when anything in the library tries again, so that all its parts treat a struggling server
 * alike. Which errors are worth another attempt depends on the operation, so the caller decides
 * that. */
#include "config.h"

#include "lib/retry.h"

#include "lib/error.h"

#define BACKOFF_MIN_MS   100
#define THROTTLED_MAX_MS (5 * 60 * 1000)

gint64
hw_retry_choose_delay (HwRetry *self, const GError *error, guint retry_ms, gint64 now_us)
{
  gboolean is_throttled = hw_failure_is (error, HEADWAY_ERROR_RATE_LIMITED);
  gint64 *since_us = is_throttled ? &self->throttled_us : &self->failed_us;
  guint asked_ms = hw_failure_of (error)->retry_ms;
  gint64 delay_ms, left_ms;

  self->backoff_ms = CLAMP (2 * self->backoff_ms, BACKOFF_MIN_MS, self->backoff_max_ms);
  delay_ms = asked_ms > 0 ? asked_ms : self->backoff_ms;
  /* Jitter keeps clients that failed together from returning together. */
  delay_ms += (gint64) (hw_process_random () % (guint64) (delay_ms / 10 + 1));
  if (is_throttled)
    self->failed_us = 0;
  if (*since_us == 0)
    *since_us = now_us;
  /* headwayd's own rate limit always lets a publish through in the end, so it has no deadline. The
   * rate limit of a proxy may never do so. */
  if (!self->has_deadline || g_str_equal (hw_failure_of (error)->name, "RateLimited"))
    return delay_ms;
  left_ms = (is_throttled ? THROTTLED_MAX_MS : retry_ms) - (now_us - *since_us) / 1000;
  return left_ms >= MAX (asked_ms, 1) ? MIN (delay_ms, left_ms) : -1;
}

static gboolean
on_due (gpointer user_data)
{
  HwRetry *self = user_data;

  hw_source_clear (&self->timer);
  if (self->func != NULL)
    self->func (self->user_data);
  return G_SOURCE_REMOVE;
}

gboolean
hw_retry_schedule (HwRetry *self, const GError *error)
{
  guint retry_ms = hw_link_get_retry_ms (hw_pump_get_link (self->pump));
  gint64 delay_ms = hw_retry_choose_delay (self, error, retry_ms, g_get_monotonic_time ());

  if (delay_ms >= 0)
    hw_retry_schedule_in (self, (guint) delay_ms);
  return delay_ms >= 0;
}

void
hw_retry_schedule_in (HwRetry *self, guint delay_ms)
{
  hw_source_clear (&self->timer);
  self->timer = hw_pump_add (self->pump, g_timeout_source_new (delay_ms), on_due, self);
}

gboolean
hw_retry_watch_daemon (HwRetry *self)
{
  g_autofree char *owner = g_steal_pointer (&self->watch.new_owner);

  if (self->watch.pump == NULL && !hw_link_is_http (hw_pump_get_link (self->pump)) &&
      hw_remote_open (&self->watch, self->pump, NULL, self, NULL))
    hw_remote_watch (&self->watch, HW_DBUS_NAME);
  if (owner == NULL || *owner == '\0')
    return FALSE;
  hw_source_clear (&self->timer);
  return TRUE;
}

gboolean
hw_retry_follow_link (HwRetry *self)
{
  HwLink *link = hw_pump_get_link (self->pump);
  GDBusConnection *watched = self->watch.connection;
  g_autoptr (GDBusConnection) current = NULL;

  if (self->watch.pump == NULL || (watched != NULL && !g_dbus_connection_is_closed (watched)))
    return FALSE;
  if (hw_link_reconnects (link))
    current = hw_link_connect (link, NULL, NULL);
  if (current == NULL)
    return FALSE;
  hw_remote_close (&self->watch);
  return TRUE;
}

void
hw_retry_stop (HwRetry *self)
{
  hw_remote_close (&self->watch);
  hw_source_clear (&self->timer);
}

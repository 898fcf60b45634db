/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/lifetime.h"

#include "base/error.h"
#include "base/units.h"

#define LIFETIME_DAYS_MAX 36500

/* hw_tokens_tick() is too infrequent for an expiry that is less than SOON_US away, so a timer then
 * checks every STEP_MS. HwTokens and HwTickets each have one such timer for all their expiries. */
#define SOON_US (2 * G_USEC_PER_SEC)
#define STEP_MS 100

gboolean
hw_lifetime_parse (const char *text, gint64 *lifetime_us, GError **error)
{
  gint64 given_us;

  if (*text == '\0')
    return TRUE;
  if (hw_duration_parse (text, 0, &given_us) && given_us >= G_TIME_SPAN_SECOND &&
      given_us <= LIFETIME_DAYS_MAX * G_TIME_SPAN_DAY)
    {
      *lifetime_us = given_us;
      return TRUE;
    }
  g_set_error (
    error, HW_ERROR, HW_ERROR_INVALID_OPTION,
    "invalid value for \"expires\"; expected a duration from 1s to %dd, such as 30m, 12h or 90d",
    LIFETIME_DAYS_MAX);
  return FALSE;
}

gboolean
hw_lifetime_watch (gint64 expires_us, guint *timer_id, GSourceOnceFunc on_timer, gpointer user_data)
{
  gint64 now_us = g_get_real_time ();

  if (expires_us > now_us && expires_us < now_us + SOON_US && *timer_id == 0)
    *timer_id = g_timeout_add_once (STEP_MS, on_timer, user_data);
  return expires_us != 0 && expires_us <= now_us;
}

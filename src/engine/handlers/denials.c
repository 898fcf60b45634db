/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Counts the events that a handler denies, in all and in the last minutes, and remembers its last
 * failure. */
#include "config.h"

#include "engine/handlers/private.h"

const char *const hw_denial_cause_names[HW_N_DENIALS] = { "verdict", "error", "timeout",
                                                          "absence" };

static void
add_recent (HwHandler *self, gint64 minute, HwDenialCause cause, guint64 count)
{
  HwDenialMinute *slot;

  if (self->recent == NULL)
    self->recent = g_new0 (HwDenialMinute, HW_RECENT_MINUTES);
  slot = &self->recent[minute % HW_RECENT_MINUTES];
  if (slot->minute < minute)
    *slot = (HwDenialMinute){ .minute = minute };
  if (slot->minute == minute)
    slot->counts[cause] += count;
}

/* The report has neither the data nor the reason, because either may be a secret. */
void
hw_denial_record (
  const HwDenial *self, HwBus *bus, const HwEvent *event, guint32 uid, HwInstant now)
{
  HwHandler *handler = self->handler;
  g_autofree char *detail =
    g_strdup_printf ("topic \"%s\", %s \"%s\", cause: %s", hw_event_get_topic (event),
                     handler->is_guard ? "guard" : "handler", handler->name,
                     hw_denial_cause_names[self->cause]);

  handler->denied[self->cause]++;
  add_recent (handler, now.monotonic_us / G_TIME_SPAN_MINUTE, self->cause, 1);
  hw_security_monitor_add_limit (handler->dispatcher->security, HW_SECURITY_EVENT_DENIED, uid,
                                 event->principal->name, bus->log->name, detail, now);
}

void
hw_denials_pass_on (const HwHandler *self, HwHandler *successor)
{
  for (guint cause = 0; self->recent != NULL && cause < HW_N_DENIALS; cause++)
    {
      successor->denied[cause] += self->denied[cause];
      for (int i = 0; i < HW_RECENT_MINUTES; i++)
        add_recent (successor, self->recent[i].minute, cause, self->recent[i].counts[cause]);
    }
}

guint64
hw_handler_count_recent_denials (HwHandler *self, HwDenialCause cause, HwInstant now)
{
  guint64 count = 0;

  for (int i = 0; self->recent != NULL && i < HW_RECENT_MINUTES; i++)
    if (self->recent[i].minute > now.monotonic_us / G_TIME_SPAN_MINUTE - HW_RECENT_MINUTES)
      count += self->recent[i].counts[cause];
  return count;
}

void
hw_denials_note_verdict (HwHandler *self, HwVerdict verdict, HwInstant now)
{
  self->has_recovered = verdict != HW_VERDICT_ERROR && verdict != HW_VERDICT_TIMEOUT;
  if (self->has_recovered)
    return;
  self->failure =
    hw_denial_cause_names[verdict == HW_VERDICT_ERROR ? HW_DENIAL_ERROR : HW_DENIAL_TIMEOUT];
  self->failed_us = now.monotonic_us;
}

const char *
hw_handler_get_trouble (HwHandler *self, HwInstant now)
{
  gboolean is_over = self->has_recovered && now.monotonic_us - self->failed_us > G_TIME_SPAN_MINUTE;

  return is_over || hw_handler_state_is_absent (self->state) ? NULL : self->failure;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/watch/security.h"

#include "base/error.h"

#include <string.h>

/* The time between two reports of a kind starts here, and doubles with each one that follows. */
#define INTERVAL_MIN_US G_USEC_PER_SEC
#define INTERVAL_MAX_US (3600 * (gint64) G_USEC_PER_SEC)
/* A kind that has been quiet for so long starts over. */
#define QUIET_US (60 * (gint64) G_USEC_PER_SEC)

/* Each kind has a slot. So that one sender cannot hide the refusals of another, there are further
 * ones for a kind and a token. While all of those are in use, other tokens share that of the kind.
 */
#define N_SLOTS (HW_N_SECURITY_KINDS + 64)

/* The events that share their reports. */
typedef struct
{
  HwSecurityKind kind;
  char *token;        /* owned, nullable: the principal of all these events */
  gint64 interval_us; /* from the last report to the next one; 0: the next event is news */
  gint64 told_us;     /* time of the last report */
  gint64 last_us;     /* time of the last event */
  guint64 waiting;    /* for the next summary */
  guint64 lost;       /* the sum over the events that wait */
  guint32 uid;        /* of the first event that waits */
  char *principal;    /* owned, nullable: of the same event */
  char *bus;          /* owned, nullable: of the same event */
  char *detail;       /* owned, nullable: of the same event */
} Slot;

struct _HwSecurityMonitor
{
  guint ref_count;
  HwMetrics *metrics;  /* owned */
  HwSecurityFunc func; /* nullable: NULL once it is closed */
  gpointer user_data;  /* borrowed, outlives self */
  gint64 now_us;
  Slot slots[N_SLOTS];
};

HwSecurityMonitor *
hw_security_monitor_new (HwMetrics *metrics, HwSecurityFunc func, gpointer user_data)
{
  HwSecurityMonitor *self = g_new0 (HwSecurityMonitor, 1);

  g_assert (func != NULL);
  self->ref_count = 1;
  self->metrics = hw_metrics_ref (metrics);
  self->func = func;
  self->user_data = user_data;
  return self;
}

HwSecurityMonitor *
hw_security_monitor_ref (HwSecurityMonitor *self)
{
  self->ref_count++;
  return self;
}

static void
tell_report (HwSecurityMonitor *self, const HwSecurityReport *report)
{
  if (self->func != NULL)
    self->func (report, self->user_data);
}

static void
tell_waiting (HwSecurityMonitor *self, Slot *slot)
{
  const HwSecurityReport report = {
    .kind = slot->kind,
    .count = slot->waiting,
    .is_summary = TRUE,
    .interval_us = self->now_us - slot->told_us,
    .uid = slot->uid,
    .principal = slot->principal,
    .bus = slot->bus,
    .detail = slot->detail,
    .lost = slot->lost,
  };

  slot->told_us = self->now_us;
  slot->interval_us = MIN (2 * slot->interval_us, INTERVAL_MAX_US);
  slot->waiting = 0;
  slot->lost = 0;
  tell_report (self, &report);
  g_clear_pointer (&slot->principal, g_free);
  g_clear_pointer (&slot->bus, g_free);
  g_clear_pointer (&slot->detail, g_free);
}

void
hw_security_monitor_close (HwSecurityMonitor *self)
{
  for (guint i = 0; i < N_SLOTS; i++)
    if (self->slots[i].waiting > 0)
      tell_waiting (self, &self->slots[i]);
  self->func = NULL;
}

void
hw_security_monitor_unref (HwSecurityMonitor *self)
{
  if (--self->ref_count > 0)
    return;
  hw_security_monitor_close (self);
  for (guint i = 0; i < N_SLOTS; i++)
    g_free (self->slots[i].token);
  hw_metrics_unref (self->metrics);
  g_free (self);
}

/* Reports what is due, or closes a slot that has been quiet. */
static void
settle (HwSecurityMonitor *self, Slot *slot)
{
  if (slot->waiting > 0 && self->now_us - slot->told_us >= slot->interval_us)
    tell_waiting (self, slot);
  if (slot->waiting == 0 && self->now_us - slot->last_us >= QUIET_US)
    slot->interval_us = 0;
}

static Slot *
find_slot (HwSecurityMonitor *self, HwSecurityKind kind, const char *principal)
{
  Slot *unused = NULL;

  if (principal == NULL || !g_str_has_prefix (principal, HW_TOKEN_NAME_PREFIX))
    return &self->slots[kind];
  for (Slot *slot = self->slots + HW_N_SECURITY_KINDS; slot < self->slots + N_SLOTS; slot++)
    {
      if (slot->kind == kind && g_strcmp0 (slot->token, principal) == 0)
        return slot;
      if (unused == NULL && slot->interval_us == 0)
        unused = slot;
    }
  if (unused == NULL)
    return &self->slots[kind];
  g_free (unused->token);
  unused->token = g_strdup (principal);
  return unused;
}

void
hw_security_monitor_add_event (HwSecurityMonitor *self,
                               const HwSecurityReport *event,
                               HwInstant now)
{
  HwSecurityKind kind = event->kind;
  Slot *slot;

  g_return_if_fail ((guint) kind < HW_N_SECURITY_KINDS);

  slot = find_slot (self, kind, event->principal);
  slot->kind = kind;
  self->now_us = MAX (self->now_us, now.monotonic_us);
  hw_metrics_add (self->metrics, HW_METRIC_SECURITY_EVENTS + (guint) kind, 1);
  settle (self, slot);
  slot->last_us = self->now_us;
  if (slot->interval_us == 0)
    {
      slot->interval_us = INTERVAL_MIN_US;
      slot->told_us = self->now_us;
      tell_report (self, event);
      return;
    }
  slot->lost += event->lost;
  /* Only the first event of a summary costs copies of names. */
  if (slot->waiting++ > 0)
    return;
  slot->uid = event->uid;
  slot->principal = g_strdup (event->principal);
  slot->bus = g_strdup (event->bus);
  slot->detail = g_strdup (event->detail);
}

void
hw_security_monitor_add_limit (HwSecurityMonitor *self,
                               HwSecurityKind kind,
                               guint32 uid,
                               const char *principal,
                               const char *bus,
                               const char *detail,
                               HwInstant now)
{
  const HwSecurityReport event = {
    .kind = kind, .count = 1, .uid = uid, .principal = principal, .bus = bus, .detail = detail
  };

  hw_security_monitor_add_event (self, &event, now);
}

void
hw_security_monitor_add (HwSecurityMonitor *self,
                         HwSecurityKind kind,
                         guint32 uid,
                         const char *principal,
                         const char *bus,
                         HwInstant now)
{
  hw_security_monitor_add_limit (self, kind, uid, principal, bus, NULL, now);
}

void
hw_security_monitor_add_error (HwSecurityMonitor *self,
                               guint32 uid,
                               const HwPrincipal *principal,
                               const char *bus,
                               const GError *error,
                               HwInstant now)
{
  static const struct
  {
    HwError code;
    HwSecurityKind kind;
  } limits[] = {
    { HW_ERROR_TOO_LARGE, HW_SECURITY_TOO_LARGE },
    { HW_ERROR_RATE_LIMITED, HW_SECURITY_RATE_LIMITED },
    { HW_ERROR_QUOTA_EXCEEDED, HW_SECURITY_QUOTA_EXCEEDED },
    { HW_ERROR_BUS_FULL, HW_SECURITY_QUOTA_EXCEEDED },
    { HW_ERROR_SUBSCRIBER_LIMIT, HW_SECURITY_SUBSCRIBER_LIMIT },
  };

  for (guint i = 0; i < G_N_ELEMENTS (limits); i++)
    if (g_error_matches (error, HW_ERROR, (int) limits[i].code))
      {
        /* A message that states a limit consists of numbers and checked names. */
        const char *detail = hw_error_get_details (error)->limit >= 0 ? error->message : NULL;

        hw_security_monitor_add_limit (self, limits[i].kind, uid,
                                       principal != NULL ? principal->name : NULL, bus, detail,
                                       now);
      }
}

void
hw_security_monitor_add_refusal (HwSecurityMonitor *self,
                                 const HwCaller *caller,
                                 const char *bus,
                                 const GError *error,
                                 HwInstant now)
{
  const char *principal = caller->principal != NULL ? caller->principal->name : NULL;

  hw_metrics_add (self->metrics, HW_METRIC_PUBLISH_REJECTED + (guint) hw_reject_reason_of (error),
                  1);
  if (g_error_matches (error, HW_ERROR, HW_ERROR_NOT_AUTHORIZED))
    {
      hw_metrics_add (self->metrics, hw_metric_decisions (HW_VERB_PUBLISH, FALSE), 1);
      hw_security_monitor_add (self, HW_SECURITY_NOT_AUTHORIZED, caller->uid, principal, bus, now);
    }
  else if (g_error_matches (error, HW_ERROR, HW_ERROR_INVALID_DATA))
    hw_security_monitor_add (self, HW_SECURITY_MALFORMED, caller->uid, principal, bus, now);
  else
    hw_security_monitor_add_error (self, caller->uid, caller->principal, bus, error, now);
}

gint64
hw_security_monitor_tick (HwSecurityMonitor *self, HwInstant now)
{
  gint64 next_us = -1;

  self->now_us = MAX (self->now_us, now.monotonic_us);
  for (guint i = 0; i < N_SLOTS; i++)
    {
      Slot *slot = &self->slots[i];

      settle (self, slot);
      if (slot->waiting > 0 && (next_us < 0 || slot->told_us + slot->interval_us < next_us))
        next_us = slot->told_us + slot->interval_us;
    }
  return next_us;
}

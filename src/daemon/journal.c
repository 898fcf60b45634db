/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/journal.h"

#include "base/token.h"
#include "daemon/storms.h"

#define FIELDS_MAX 8

/* A storm that comes back sooner goes on, and is no news. */
#define STORM_QUIET_US (600 * (gint64) G_USEC_PER_SEC)

/* The daemon, the engine and every bus hold a reference, because buses may outlive the others. */
struct _HwJournal
{
  HwStormMonitor *monitor; /* owned, nullable: until hw_journal_free() */
  gint64 told_us;          /* when the last storm was told; 0: none was */
};

typedef struct
{
  GLogField fields[FIELDS_MAX];
  gsize n;
} Fields;

/* --- Messages ------------------------------------------------------------------------------- */

static void
add_field (Fields *self, const char *key, const char *value)
{
  if (value != NULL && self->n < FIELDS_MAX)
    self->fields[self->n++] = (GLogField){ key, value, -1 };
}

/* Returns: (transfer full): empty if nothing is known, as of a peer without a token. */
static char *
describe_origin (const HwSecurityReport *report)
{
  GString *origin = g_string_new (NULL);

  if (report->uid < HW_ACCOUNT_OF_NAMES)
    g_string_append_printf (origin, " by user %u", report->uid);
  if (report->principal != NULL && report->principal[0] != '\0')
    g_string_append_printf (origin, " for principal \"%s\"", report->principal);
  if (report->bus != NULL)
    g_string_append_printf (origin, " on bus \"%s\"", report->bus);
  if (report->detail != NULL)
    g_string_append_printf (origin, ": %s", report->detail);
  return g_string_free (origin, FALSE);
}

static char *
build_security_message (const HwSecurityReport *report)
{
  const char *kind = hw_security_kind_names[report->kind];
  g_autofree char *origin = describe_origin (report);

  if (!report->is_summary)
    return g_strdup_printf ("security: %s%s", kind, origin);
  return g_strdup_printf ("security: %s %" G_GUINT64_FORMAT " more times within %" G_GINT64_FORMAT
                          " ms%s%s",
                          kind, report->count, report->interval_us / 1000,
                          *origin != '\0' ? ", the first" : "", origin);
}

static char *
build_loss_message (const HwSecurityReport *report)
{
  const char *events = report->lost == 1 ? "event" : "events";
  g_autofree char *bus =
    report->bus != NULL ? g_strdup_printf ("bus \"%s\"", report->bus) : g_strdup ("a bus");
  g_autofree char *reason =
    report->detail != NULL ? g_strdup_printf (" (%s)", report->detail) : g_strdup ("");

  if (!report->is_summary)
    return g_strdup_printf ("a %s of %s lost %" G_GUINT64_FORMAT " %s%s", report->reader, bus,
                            report->lost, events, reason);
  return g_strdup_printf ("subscribers or handlers lost %" G_GUINT64_FORMAT
                          " more %s within %" G_GINT64_FORMAT " ms, the first on %s%s",
                          report->lost, events, report->interval_us / 1000, bus, reason);
}

static char *
build_stall_message (const HwSecurityReport *report)
{
  g_autofree char *origin = describe_origin (report);

  if (!report->is_summary)
    return g_strdup_printf ("evicted a subscription made%s", origin);
  return g_strdup_printf ("evicted %" G_GUINT64_FORMAT " more stalled %s within %" G_GINT64_FORMAT
                          " ms, the first made%s",
                          report->count, report->count == 1 ? "subscription" : "subscriptions",
                          report->interval_us / 1000, origin);
}

static char *
build_message (const HwSecurityReport *report)
{
  if (report->kind == HW_SECURITY_EVENTS_LOST)
    return build_loss_message (report);
  if (report->kind == HW_SECURITY_SUBSCRIBER_STALLED)
    return build_stall_message (report);
  return build_security_message (report);
}

static void
write_security (const HwSecurityReport *report)
{
  g_autofree char *count = g_strdup_printf ("%" G_GUINT64_FORMAT, report->count);
  g_autofree char *uid =
    report->uid < HW_ACCOUNT_OF_NAMES ? g_strdup_printf ("%u", report->uid) : NULL;
  g_autofree char *message = build_message (report);
  Fields fields = { .n = 0 };

  add_field (&fields, "MESSAGE", message);
  add_field (&fields, "PRIORITY", "5");
  add_field (&fields, "GLIB_DOMAIN", G_LOG_DOMAIN);
  add_field (&fields, "HEADWAY_SECURITY", hw_security_kind_names[report->kind]);
  add_field (&fields, "HEADWAY_COUNT", count);
  add_field (&fields, "HEADWAY_UID", uid);
  add_field (&fields, "HEADWAY_PRINCIPAL", report->principal);
  add_field (&fields, "HEADWAY_BUS", report->bus);
  g_log_structured_array (G_LOG_LEVEL_MESSAGE, fields.fields, fields.n);
}

static char *
build_storm_message (const HwStormReport *report)
{
  GString *message = g_string_new (NULL);

  g_string_append_printf (message,
                          "storm: %" G_GUINT64_FORMAT " events in %" G_GINT64_FORMAT
                          " s, most of them from",
                          report->events, report->window_us / G_USEC_PER_SEC);
  for (guint i = 0; i < report->n_principals; i++)
    g_string_append_printf (message, "%s %s (%" G_GUINT64_FORMAT ")", i > 0 ? "," : "",
                            report->principals[i].principal, report->principals[i].count);
  return g_string_free (message, FALSE);
}

static void
write_storm (const HwStormReport *report, gboolean goes_on)
{
  g_autofree char *events = g_strdup_printf ("%" G_GUINT64_FORMAT, report->events);
  g_autofree char *window = g_strdup_printf ("%" G_GINT64_FORMAT, report->window_us / 1000);
  g_autofree char *message = build_storm_message (report);
  Fields fields = { .n = 0 };

  add_field (&fields, "MESSAGE", message);
  add_field (&fields, "PRIORITY", goes_on ? "6" : "4");
  add_field (&fields, "GLIB_DOMAIN", G_LOG_DOMAIN);
  add_field (&fields, "HEADWAY_STORM_EVENTS", events);
  add_field (&fields, "HEADWAY_STORM_WINDOW_MS", window);
  g_log_structured_array (goes_on ? G_LOG_LEVEL_INFO : G_LOG_LEVEL_MESSAGE, fields.fields,
                          fields.n);
}

/* --- Watching ------------------------------------------------------------------------------- */

static void
journal_clear (gpointer data)
{
  g_clear_pointer (&((HwJournal *) data)->monitor, hw_storm_monitor_free);
}

static void
journal_unref (gpointer data)
{
  g_rc_box_release_full (data, journal_clear);
}

static void
closure_unref (gpointer data, GClosure *closure)
{
  journal_unref (data);
}

static void
on_storm (const HwStormReport *report, gpointer user_data)
{
  HwJournal *self = user_data;
  gint64 now_us = g_get_monotonic_time ();
  gboolean goes_on = self->told_us > 0 && now_us - self->told_us < STORM_QUIET_US;

  self->told_us = now_us;
  write_storm (report, goes_on);
}

static void
on_event (HwBus *bus, HwEvent *event, HwInstant now, gpointer user_data)
{
  HwJournal *self = user_data;

  if (self->monitor != NULL)
    hw_storm_monitor_add (self->monitor,
                          *event->principal->name != '\0' ? event->principal->name : "system", now);
}

static void
on_bus_added (HwEngine *engine, HwBus *bus, gpointer user_data)
{
  hw_bus_add_observer (bus, on_event, g_rc_box_acquire (user_data), journal_unref);
}

static void
on_security_report (HwEngine *engine, const HwSecurityReport *report, gpointer user_data)
{
  HwSecurityReport shown = *report;

  /* A script that mixes up its arguments sends its token as the name of a bus. */
  if (shown.bus != NULL && hw_token_is_like_one (shown.bus))
    shown.bus = shown.detail = NULL;
  write_security (&shown);
}

HwJournal *
hw_journal_new (HwEngine *engine)
{
  HwJournal *self = g_rc_box_new0 (HwJournal);

  self->monitor = hw_storm_monitor_new (HW_STORM_RATE, on_storm, self);
  g_signal_connect_data (engine, "bus-added", G_CALLBACK (on_bus_added), g_rc_box_acquire (self),
                         closure_unref, 0);
  g_signal_connect (engine, "security-report", G_CALLBACK (on_security_report), NULL);
  return self;
}

void
hw_journal_free (HwJournal *self)
{
  journal_clear (self);
  journal_unref (self);
}

void
hw_journal_tick (HwJournal *self, HwInstant now)
{
  hw_storm_monitor_tick (self->monitor, now);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/watch/metrics.h"

#include "base/error.h"
#include "base/names.h"

#include <string.h>

/* --- Labels ---------------------------------------------------------------------------------- */

#define LABEL(name, values) { (name), (values), G_N_ELEMENTS (values) }

const char *const hw_subscriber_names[] = {
  [HW_SUBSCRIBER_SSE] = "sse",       [HW_SUBSCRIBER_DBUS] = "dbus",
  [HW_SUBSCRIBER_STREAM] = "stream", [HW_SUBSCRIBER_MONITOR] = "monitor",
  [HW_SUBSCRIBER_OTHER] = "other",   [HW_SUBSCRIBER_DISPATCHER] = "dispatcher",
};
static const char *const principal_classes[] = {
  [HW_PRINCIPAL_SYSTEM] = "system",
  [HW_PRINCIPAL_AGENT] = "agent",
  [HW_PRINCIPAL_USER] = "user",
};
static const char *const event_kinds[] = {
  [HW_EVENT_KIND_EVENT] = "event",
  [HW_EVENT_KIND_SEED] = "seed",
  [HW_EVENT_KIND_SESSION_CLOSED] = "session_closed",
};
static const char *const rejects[] = {
  [HW_REJECT_INVALID] = "invalid",         [HW_REJECT_FORBIDDEN] = "forbidden",
  [HW_REJECT_TOO_LARGE] = "too_large",     [HW_REJECT_RATE] = "rate",
  [HW_REJECT_UNAVAILABLE] = "unavailable", [HW_REJECT_FULL] = "full",
};
static const char *const drops[] = {
  [HW_DROP_OVERSIZE] = "oversize",
  [HW_DROP_BUDGET] = "budget",
  [HW_DROP_COUNT_CAP] = "count_cap",
  [HW_DROP_BUCKET_CAP] = "bucket_cap",
};
static const char *const evictions[] = {
  [HW_EVICTION_QUEUE_OVERFLOW] = "queue_overflow",
  [HW_EVICTION_QUEUE_BYTES_OVERFLOW] = "queue_bytes_overflow",
  [HW_EVICTION_WRITER_IDLE_TIMEOUT] = "writer_idle_timeout",
};
static const char *const resyncs[] = {
  "ring_evicted",
  "epoch_reset",
  "seeded_replay_not_in_ring",
  "replay_budget_exceeded",
};
const char *const hw_stream_close_names[] = {
  [HW_STREAM_CLOSE_WRITER_IDLE_TIMEOUT] = "writer_idle_timeout",
  [HW_STREAM_CLOSE_SOCKET_ERROR] = "socket_error",
  [HW_STREAM_CLOSE_ITERATOR_ERROR] = "iterator_error",
  [HW_STREAM_CLOSE_EVENT_BUS_EVICTED] = "event_bus_evicted",
  [HW_STREAM_CLOSE_SESSION_TERMINAL] = "session_terminal",
  [HW_STREAM_CLOSE_SOURCE_COMPLETE] = "source_complete",
  [HW_STREAM_CLOSE_CLIENT_DISCONNECT] = "client_disconnect",
  [HW_STREAM_CLOSE_DRAIN_TIMEOUT] = "drain_timeout",
};
static const char *const dispatch_drops[] = {
  [HW_DISPATCH_DROP_FULL] = "full",
  [HW_DISPATCH_DROP_CHAIN_CAP] = "chain_cap",
  [HW_DISPATCH_DROP_BUDGET] = "budget",
  [HW_DISPATCH_DROP_TIMEOUT] = "timeout",
  [HW_DISPATCH_DROP_UNREGISTERED] = "unregistered",
};
const char *const hw_verdict_names[HW_N_VERDICTS] = {
  [HW_VERDICT_CONTINUE] = "continue", [HW_VERDICT_FINAL] = "final",
  [HW_VERDICT_DENY] = "deny",         [HW_VERDICT_SKIP] = "skip",
  [HW_VERDICT_ERROR] = "error",       [HW_VERDICT_TIMEOUT] = "timeout",
};
static const char *const transports[] = {
  [HW_TRANSPORT_DBUS] = "dbus",
  [HW_TRANSPORT_HTTP] = "http",
  [HW_TRANSPORT_STREAM] = "stream",
};
const char *const hw_security_kind_names[HW_N_SECURITY_KINDS] = {
  [HW_SECURITY_AUTHENTICATION_FAILED] = "authentication_failed",
  [HW_SECURITY_HOST_REFUSED] = "host_refused",
  [HW_SECURITY_ORIGIN_REFUSED] = "origin_refused",
  [HW_SECURITY_NOT_AUTHORIZED] = "not_authorized",
  [HW_SECURITY_NOT_OWNER] = "not_owner",
  [HW_SECURITY_MALFORMED] = "malformed",
  [HW_SECURITY_TOO_LARGE] = "too_large",
  [HW_SECURITY_RATE_LIMITED] = "rate_limited",
  [HW_SECURITY_QUOTA_EXCEEDED] = "quota_exceeded",
  [HW_SECURITY_CONNECTION_LIMIT] = "connection_limit",
  [HW_SECURITY_EVENTS_LOST] = "events_lost",
  [HW_SECURITY_HANDLER_FAILED] = "handler_failed",
  [HW_SECURITY_MEMORY_SHED] = "memory_shed",
  [HW_SECURITY_SUBSCRIBER_LIMIT] = "subscriber_limit",
  [HW_SECURITY_WEBHOOK_CHALLENGED] = "webhook_challenged",
  [HW_SECURITY_WEBHOOK_REFUSED] = "webhook_refused",
  [HW_SECURITY_PUBLISH_DROPPED] = "publish_dropped",
  [HW_SECURITY_SUBSCRIBER_STALLED] = "subscriber_stalled",
  [HW_SECURITY_PUBLISH_REFUSED] = "publish_refused",
  [HW_SECURITY_EVENT_DENIED] = "event_denied",
};
static const char *const quota_levels[] = {
  [HW_QUOTA_LEVEL_PRINCIPAL] = "principal",
  [HW_QUOTA_LEVEL_UID] = "uid",
};
static const char *const job_states[] = { "waiting", "in_flight", "retrying", "failed" };
static const char *const memory_kinds[HW_N_MEMORY_KINDS] = {
  [HW_MEMORY_RINGS] = "rings",   [HW_MEMORY_VALUES] = "values", [HW_MEMORY_QUEUES] = "queues",
  [HW_MEMORY_BODIES] = "bodies", [HW_MEMORY_STATE] = "state",
};
static const char *const verbs[] = { HW_VERB_NAMES, "any" };
static const char *const results[] = { "allowed", "refused" };

static const char *const versions[] = { PACKAGE_VERSION };

static_assert (G_N_ELEMENTS (hw_subscriber_names) == HW_N_SUBSCRIBERS);
static_assert (G_N_ELEMENTS (principal_classes) == HW_N_PRINCIPAL_CLASSES);
static_assert (G_N_ELEMENTS (event_kinds) == HW_N_EVENT_KINDS);
static_assert (G_N_ELEMENTS (rejects) == HW_N_REJECTS);
static_assert (G_N_ELEMENTS (drops) == HW_N_DROPS);
static_assert (G_N_ELEMENTS (evictions) == HW_N_EVICTIONS);
static_assert (G_N_ELEMENTS (resyncs) == HW_N_RESYNCS);
static_assert (G_N_ELEMENTS (hw_stream_close_names) == HW_N_STREAM_CLOSES);
static_assert (G_N_ELEMENTS (dispatch_drops) == HW_N_DISPATCH_DROPS);
static_assert (G_N_ELEMENTS (transports) == HW_N_TRANSPORTS);
static_assert (G_N_ELEMENTS (quota_levels) == HW_N_QUOTA_LEVELS);

static const HwMetricLabel by_subscriber = LABEL ("subscriber", hw_subscriber_names);
/* Handlers are no readers. */
static const HwMetricLabel by_reader = { "subscriber", hw_subscriber_names, HW_N_READERS };
static const HwMetricLabel by_principal_class = LABEL ("principal_class", principal_classes);
static const HwMetricLabel by_mode = { "mode", hw_mode_names, HW_N_MODES };
static const HwMetricLabel by_event_kind = LABEL ("kind", event_kinds);
static const HwMetricLabel by_reject = LABEL ("reason", rejects);
static const HwMetricLabel by_drop = LABEL ("reason", drops);
static const HwMetricLabel by_eviction = LABEL ("reason", evictions);
static const HwMetricLabel by_resync = LABEL ("reason", resyncs);
static const HwMetricLabel by_sse_close = LABEL ("reason", hw_stream_close_names);
static const HwMetricLabel by_dispatch_drop = LABEL ("reason", dispatch_drops);
static const HwMetricLabel by_phase = { "phase", hw_phase_names, HW_N_PHASES };
static const HwMetricLabel by_verdict = LABEL ("verdict", hw_verdict_names);
static const HwMetricLabel by_transport = LABEL ("transport", transports);
static const HwMetricLabel by_quota_level = LABEL ("level", quota_levels);
static const HwMetricLabel by_inbox_state = { "state",
                                              (const char *const[]){ "waiting", "refused" }, 2 };
static const HwMetricLabel by_store_state = { "state", hw_store_state_names, HW_N_STORE_STATES };
static const HwMetricLabel by_version = LABEL ("version", versions);
static const HwMetricLabel by_memory_kind = LABEL ("kind", memory_kinds);
static const HwMetricLabel by_job_state = LABEL ("state", job_states);
static const HwMetricLabel by_verb = LABEL ("verb", verbs);
static const HwMetricLabel by_result = LABEL ("result", results);
static const HwMetricLabel by_security_kind = LABEL ("kind", hw_security_kind_names);

/* --- Families -------------------------------------------------------------------------------- */

static const HwMetricFamily families[] = {
  {
    "headway_events_published_total",
    HW_METRIC_COUNTER,
    HW_METRIC_EVENTS_PUBLISHED,
    { &by_event_kind },
    "Events published.",
  },
  {
    "headway_publish_bytes_total",
    HW_METRIC_COUNTER,
    HW_METRIC_PUBLISH_BYTES,
    { NULL },
    "Bytes of data, topic and meta published.",
  },
  {
    "headway_publish_rejected_total",
    HW_METRIC_COUNTER,
    HW_METRIC_PUBLISH_REJECTED,
    { &by_reject },
    "Publish calls that were rejected as a whole. A stream that waits at a full queue counts once "
    "a minute.",
  },
  {
    "headway_rate_limiter_keys",
    HW_METRIC_GAUGE,
    HW_METRIC_QUOTA_KEYS,
    { &by_quota_level },
    "Rate limit entries in use, per principal and bus or per user.",
  },
  {
    "headway_events_delivered_total",
    HW_METRIC_COUNTER,
    HW_METRIC_EVENTS_DELIVERED,
    { &by_subscriber },
    "Events delivered to subscribers and handlers, including replayed events.",
  },
  {
    "headway_gaps_delivered_total",
    HW_METRIC_COUNTER,
    HW_METRIC_GAPS_DELIVERED,
    { &by_subscriber },
    "Gap notices delivered to subscribers and handlers.",
  },
  {
    "headway_receiver_lagged_total",
    HW_METRIC_COUNTER,
    HW_METRIC_RECEIVER_LAGGED,
    { &by_reader },
    "Events missed by subscribers without a buffer that fell behind.",
  },
  {
    "headway_resyncs_total",
    HW_METRIC_COUNTER,
    HW_METRIC_RESYNCS,
    { &by_resync },
    "Replays in which events were missing.",
  },
  {
    "headway_stream_warnings_total",
    HW_METRIC_COUNTER,
    HW_METRIC_STREAM_WARNINGS,
    { &by_reader },
    "Warnings sent to subscribers whose buffer was filling up.",
  },
  {
    "headway_stream_evictions_total",
    HW_METRIC_COUNTER,
    HW_METRIC_STREAM_EVICTIONS,
    { &by_reader, &by_eviction },
    "Stream subscriptions ended because the subscriber was too slow.",
  },
  {
    "headway_route_drops_total",
    HW_METRIC_COUNTER,
    HW_METRIC_ROUTE_DROPS,
    { &by_reader, &by_principal_class, &by_drop },
    "Events dropped from routed subscriptions, by class of the publisher.",
  },
  {
    "headway_route_starved_total",
    HW_METRIC_COUNTER,
    HW_METRIC_ROUTE_STARVED,
    { &by_reader, &by_principal_class },
    "Scheduler rounds in which a principal's next event was too large to be sent.",
  },
  {
    "headway_route_active_principals",
    HW_METRIC_GAUGE,
    HW_METRIC_ROUTE_ACTIVE_PRINCIPALS,
    { &by_reader },
    "Principals with events waiting in routed subscriptions.",
  },
  {
    "headway_route_bytes",
    HW_METRIC_GAUGE,
    HW_METRIC_ROUTE_BYTES,
    { &by_reader },
    "Bytes of data, topic and meta queued in routed subscriptions.",
  },
  {
    "headway_dispatch_drops_total",
    HW_METRIC_COUNTER,
    HW_METRIC_DISPATCH_DROPS,
    { &by_dispatch_drop },
    "Events that a handler missed because its buffer was full or it disconnected.",
  },
  {
    "headway_dispatch_degraded_total",
    HW_METRIC_COUNTER,
    HW_METRIC_DISPATCH_DEGRADED,
    { NULL },
    "Events for handlers that had to use the buffer shared by all principals.",
  },
  {
    "headway_verdicts_total",
    HW_METRIC_COUNTER,
    HW_METRIC_VERDICTS,
    { &by_phase, &by_verdict },
    "Handler calls by result, including timeouts.",
  },
  {
    "headway_handlers",
    HW_METRIC_GAUGE,
    HW_METRIC_HANDLERS,
    { &by_phase },
    "Registered handlers, including those that are draining.",
  },
  {
    "headway_handler_calls",
    HW_METRIC_GAUGE,
    HW_METRIC_HANDLER_CALLS,
    { NULL },
    "Handler calls in progress.",
  },
  {
    "headway_handler_queued",
    HW_METRIC_GAUGE,
    HW_METRIC_HANDLER_QUEUED,
    { NULL },
    "Events queued for handlers.",
  },
  {
    "headway_absent_guards",
    HW_METRIC_GAUGE,
    HW_METRIC_ABSENT_GUARDS,
    { NULL },
    "Guards that are not running, so that their events wait or are refused.",
  },
  {
    "headway_publishes_undecided",
    HW_METRIC_GAUGE,
    HW_METRIC_UNDECIDED,
    { NULL },
    "Publish calls waiting for pre handlers.",
  },
  {
    "headway_sse_opened_total",
    HW_METRIC_COUNTER,
    HW_METRIC_SSE_OPENED,
    { NULL },
    "Event streams opened, over HTTP or by OpenStream().",
  },
  {
    "headway_sse_closed_total",
    HW_METRIC_COUNTER,
    HW_METRIC_SSE_CLOSED,
    { &by_sse_close },
    "Event streams closed, over HTTP or from OpenStream().",
  },
  {
    "headway_sse_frames_total",
    HW_METRIC_COUNTER,
    HW_METRIC_SSE_FRAMES,
    { NULL },
    "Frames built for event streams; subscribers share them.",
  },
  {
    "headway_sse_writes_total",
    HW_METRIC_COUNTER,
    HW_METRIC_SSE_WRITES,
    { NULL },
    "Writes to the sockets of event streams.",
  },
  {
    "headway_sse_blocked_total",
    HW_METRIC_COUNTER,
    HW_METRIC_SSE_BLOCKED,
    { NULL },
    "Writes to event streams that found the socket full.",
  },
  {
    "headway_sse_bytes_total",
    HW_METRIC_COUNTER,
    HW_METRIC_SSE_BYTES,
    { NULL },
    "Bytes written to event streams.",
  },
  {
    "headway_buses",
    HW_METRIC_GAUGE,
    HW_METRIC_BUSES,
    { NULL },
    "Open buses.",
  },
  {
    "headway_awaited_buses",
    HW_METRIC_GAUGE,
    HW_METRIC_AWAITED_BUSES,
    { NULL },
    "Names that subscribers or handlers wait for, because no such bus exists yet.",
  },
  {
    "headway_connections",
    HW_METRIC_GAUGE,
    HW_METRIC_CONNECTIONS,
    { &by_transport },
    "Client connections: D-Bus peers, HTTP sockets and OpenStream() sockets.",
  },
  {
    "headway_subscriptions",
    HW_METRIC_GAUGE,
    HW_METRIC_SUBSCRIPTIONS,
    { &by_mode },
    "Active subscriptions.",
  },
  {
    "headway_queued_events",
    HW_METRIC_GAUGE,
    HW_METRIC_QUEUED_EVENTS,
    { &by_mode },
    "Events waiting in subscriptions.",
  },
  {
    "headway_queued_bytes",
    HW_METRIC_GAUGE,
    HW_METRIC_QUEUED_BYTES,
    { &by_mode },
    "Bytes waiting in subscriptions: whole events in mode stream; data, topic and meta in mode "
    "routed.",
  },
  {
    "headway_ring_events",
    HW_METRIC_GAUGE,
    HW_METRIC_RING_EVENTS,
    { NULL },
    "Events kept for replay by all buses.",
  },
  {
    "headway_ring_bytes",
    HW_METRIC_GAUGE,
    HW_METRIC_RING_BYTES,
    { NULL },
    "Size of the events kept for replay by all buses.",
  },
  {
    "headway_principals",
    HW_METRIC_GAUGE,
    HW_METRIC_PRINCIPALS,
    { NULL },
    "Principals currently in use.",
  },
  {
    "headway_events_dropped_early_total",
    HW_METRIC_COUNTER,
    HW_METRIC_DROPPED_EARLY,
    { NULL },
    "Events that a bus has dropped before its keep-seconds, because it had no room.",
  },
  {
    "headway_store_commits_total",
    HW_METRIC_COUNTER,
    HW_METRIC_STORE_COMMITS,
    { NULL },
    "Transactions committed to disk.",
  },
  {
    "headway_store_errors_total",
    HW_METRIC_COUNTER,
    HW_METRIC_STORE_ERRORS,
    { NULL },
    "Transactions that failed; each is retried.",
  },
  {
    "headway_store_waiting_bytes",
    HW_METRIC_GAUGE,
    HW_METRIC_STORE_WAITING_BYTES,
    { NULL },
    "Bytes of events waiting to be written to disk.",
  },
  {
    "headway_store_bytes",
    HW_METRIC_GAUGE,
    HW_METRIC_STORE_BYTES,
    { NULL },
    "Bytes of the database and of its write-ahead log.",
  },
  {
    "headway_store_commit_seconds_total",
    HW_METRIC_COUNTER,
    HW_METRIC_STORE_COMMIT_US,
    { NULL },
    "Time spent in transactions.",
    .is_microseconds = TRUE,
  },
  {
    "headway_store_state",
    HW_METRIC_GAUGE,
    HW_METRIC_STORE_STATE,
    { &by_store_state },
    "1 for the current state of the store, otherwise 0.",
  },
  {
    "headway_version",
    HW_METRIC_GAUGE,
    HW_METRIC_VERSION,
    { &by_version },
    "Always 1; the label has the version of headwayd.",
  },
  {
    "headway_resident_memory_bytes",
    HW_METRIC_GAUGE,
    HW_METRIC_RESIDENT_BYTES,
    { NULL },
    "Resident memory of headwayd.",
  },
  {
    "headway_start_time_seconds",
    HW_METRIC_GAUGE,
    HW_METRIC_START_TIME,
    { NULL },
    "When headwayd started, in seconds since 1970.",
  },
  {
    "headway_tls_certificate_expiry_time_seconds",
    HW_METRIC_GAUGE,
    HW_METRIC_CERTIFICATE_EXPIRY,
    { NULL },
    "When the TLS certificate in use expires, in seconds since 1970; 0 without HTTPS.",
  },
  {
    "headway_memory_shed_bytes_total",
    HW_METRIC_COUNTER,
    HW_METRIC_MEMORY_SHED_BYTES,
    { NULL },
    "Memory freed from rings and buffers to stay within memory-max-bytes.",
  },
  {
    "headway_memory_bytes",
    HW_METRIC_GAUGE,
    HW_METRIC_MEMORY_BYTES,
    { &by_memory_kind },
    "Memory counted against memory-max-bytes.",
  },
  {
    "headway_groups",
    HW_METRIC_GAUGE,
    HW_METRIC_GROUPS,
    { NULL },
    "Consumer groups on all buses.",
  },
  {
    "headway_jobs",
    HW_METRIC_GAUGE,
    HW_METRIC_JOBS_WAITING,
    { &by_job_state },
    "Unfinished and failed jobs of all consumer groups.",
  },
  {
    "headway_jobs_oldest_waiting_seconds",
    HW_METRIC_GAUGE,
    HW_METRIC_JOBS_OLDEST_SECONDS,
    { NULL },
    "Age of the oldest waiting job.",
  },
  {
    "headway_jobs_done_total",
    HW_METRIC_COUNTER,
    HW_METRIC_JOBS_DONE,
    { NULL },
    "Jobs that were acknowledged.",
  },
  {
    "headway_jobs_failed_total",
    HW_METRIC_COUNTER,
    HW_METRIC_JOBS_FAILED_TOTAL,
    { NULL },
    "Jobs that have failed for good.",
  },
  {
    "headway_jobs_lost_total",
    HW_METRIC_COUNTER,
    HW_METRIC_JOBS_LOST,
    { NULL },
    "Jobs whose events were removed before they were done.",
  },
  {
    "headway_jobs_unknown_losses_total",
    HW_METRIC_COUNTER,
    HW_METRIC_JOBS_LOST_UNKNOWN,
    { NULL },
    "Times that a consumer group may have lost an unknown number of jobs.",
  },
  {
    "headway_job_reports_dropped_total",
    HW_METRIC_COUNTER,
    HW_METRIC_REPORTS_DROPPED,
    { NULL },
    "Reports about jobs that were refused for good.",
  },
  {
    "headway_scheduled_events",
    HW_METRIC_GAUGE,
    HW_METRIC_SCHEDULED,
    { NULL },
    "Events that are waiting for their time.",
  },
  {
    "headway_scheduled_refused_total",
    HW_METRIC_COUNTER,
    HW_METRIC_SCHEDULED_REFUSED,
    { NULL },
    "Scheduled events that were refused when they became due.",
  },
  {
    "headway_scheduled_lost_total",
    HW_METRIC_COUNTER,
    HW_METRIC_SCHEDULED_LOST,
    { NULL },
    "Scheduled events that were lost to damage, or with a bus in memory after a clean stop.",
  },
  {
    "headway_inbox_rows",
    HW_METRIC_GAUGE,
    HW_METRIC_INBOX_WAITING,
    { &by_inbox_state },
    "Rows in the inboxes of the cluster buses that this machine has joined.",
  },
  {
    "headway_cluster_clock_offset_seconds",
    HW_METRIC_GAUGE,
    HW_METRIC_CLOCK_OFFSET,
    { NULL },
    "How far the clock of this machine is ahead of that of the cluster's database.",
  },
  {
    "headway_access_decisions_total",
    HW_METRIC_COUNTER,
    HW_METRIC_DECISIONS,
    { &by_verb, &by_result },
    "Permission checks by required permission. One call may need several.",
  },
  {
    "headway_security_events_total",
    HW_METRIC_COUNTER,
    HW_METRIC_SECURITY_EVENTS,
    { &by_security_kind },
    "Rejected calls, losses and failures that may need an operator's attention.",
  },
};

HwMetricSeries
hw_metric_describe (guint series)
{
  guint at = G_N_ELEMENTS (families) - 1;
  HwMetricSeries self = { 0 };
  guint index;

  g_assert (series < HW_N_METRICS);
  while (families[at].first > series)
    at--;
  self.family = &families[at];
  while (self.n_labels < HW_METRIC_LABELS_MAX && self.family->labels[self.n_labels] != NULL)
    self.n_labels++;
  index = series - self.family->first;
  for (guint i = self.n_labels; i > 0; i--)
    {
      const HwMetricLabel *label = self.family->labels[i - 1];

      self.values[i - 1] = label->values[index % label->n_values];
      index /= label->n_values;
    }
  return self;
}

/* --- Values ---------------------------------------------------------------------------------- */

HwMetrics *
hw_metrics_new (void)
{
  HwMetrics *self = g_new0 (HwMetrics, 1);

  self->ref_count = 1;
  return self;
}

HwMetrics *
hw_metrics_ref (HwMetrics *self)
{
  self->ref_count++;
  return self;
}

void
hw_metrics_unref (HwMetrics *self)
{
  if (--self->ref_count == 0)
    g_free (self);
}

HwRejectReason
hw_reject_reason_of (const GError *error)
{
  return error->domain == HW_ERROR ? hw_error_table[error->code].reason : HW_REJECT_INVALID;
}

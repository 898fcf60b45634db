/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/error.h"
#include "engine/event/principal.h"
#include "engine/caller.h"

G_BEGIN_DECLS

/* HwMetrics counts for the whole daemon. The enumerations are the values of its labels. */

/* --- Values of labels, which are closed sets (decision 47) ------------------------------------ */

/* The kind of reader that a subscription has; handlers come last. */
typedef enum
{
  HW_SUBSCRIBER_SSE,
  HW_SUBSCRIBER_DBUS,
  HW_SUBSCRIBER_STREAM,
  HW_SUBSCRIBER_MONITOR,
  HW_SUBSCRIBER_OTHER,
  HW_N_READERS,
  HW_SUBSCRIBER_DISPATCHER = HW_N_READERS,
  HW_N_SUBSCRIBERS
} HwSubscriberClass;

/* The words for metrics and ListSubscriptions(), by HwSubscriberClass. */
extern const char *const hw_subscriber_names[];

#define HW_N_MODES (HW_MODE_BROADCAST + 1)

typedef enum
{
  HW_EVENT_KIND_EVENT,
  HW_EVENT_KIND_SEED,           /* took an id only (decision 38) */
  HW_EVENT_KIND_SESSION_CLOSED, /* decision 2 */
  HW_N_EVENT_KINDS
} HwEventKind;

typedef enum
{
  HW_DROP_OVERSIZE,
  HW_DROP_BUDGET,
  HW_DROP_COUNT_CAP,
  HW_DROP_BUCKET_CAP,
  HW_N_DROPS
} HwDropReason;

typedef enum
{
  HW_EVICTION_QUEUE_OVERFLOW,
  HW_EVICTION_QUEUE_BYTES_OVERFLOW,
  HW_EVICTION_WRITER_IDLE_TIMEOUT,
  HW_N_EVICTIONS
} HwEvictionReason;

/* In the order of HwReplayGapCause. */
#define HW_N_RESYNCS 4

/* Why a stream ended. */
typedef enum
{
  HW_STREAM_CLOSE_WRITER_IDLE_TIMEOUT,
  HW_STREAM_CLOSE_SOCKET_ERROR,
  HW_STREAM_CLOSE_ITERATOR_ERROR,
  HW_STREAM_CLOSE_EVENT_BUS_EVICTED,
  HW_STREAM_CLOSE_SESSION_TERMINAL,
  HW_STREAM_CLOSE_SOURCE_COMPLETE,
  HW_STREAM_CLOSE_CLIENT_DISCONNECT,
  HW_STREAM_CLOSE_DRAIN_TIMEOUT,
  HW_N_STREAM_CLOSES
} HwStreamCloseReason;

/* The words for metrics and the journal, by HwStreamCloseReason. */
extern const char *const hw_stream_close_names[];

typedef enum
{
  HW_DISPATCH_DROP_FULL,
  HW_DISPATCH_DROP_CHAIN_CAP,
  HW_DISPATCH_DROP_BUDGET,
  HW_DISPATCH_DROP_TIMEOUT,      /* a step of a chain that could not be called in time */
  HW_DISPATCH_DROP_UNREGISTERED, /* its handler left the message bus */
  HW_N_DISPATCH_DROPS
} HwDispatchDropReason;

/* The answer of a handler, or why there is none. */
typedef enum
{
  HW_VERDICT_CONTINUE,
  HW_VERDICT_FINAL,
  HW_VERDICT_DENY,
  HW_VERDICT_SKIP,  /* the application does not do this */
  HW_VERDICT_ERROR, /* no answer, or an unknown one */
  HW_VERDICT_TIMEOUT,
  HW_N_VERDICTS
} HwVerdict;

extern const char *const hw_verdict_names[HW_N_VERDICTS];

typedef enum
{
  HW_TRANSPORT_DBUS,
  HW_TRANSPORT_HTTP,
  HW_TRANSPORT_STREAM, /* socket pairs of OpenStream() */
  HW_N_TRANSPORTS
} HwTransport;

typedef enum
{
  HW_QUOTA_LEVEL_PRINCIPAL,
  HW_QUOTA_LEVEL_UID,
  HW_N_QUOTA_LEVELS
} HwQuotaLevel;

/* Events that an operator wants to know of. The names are in the journal and in
 * headway_security_events_total. */
typedef enum
{
  HW_SECURITY_AUTHENTICATION_FAILED, /* no token, or a wrong one */
  HW_SECURITY_HOST_REFUSED,          /* maybe DNS rebinding */
  HW_SECURITY_ORIGIN_REFUSED,        /* a web page that may not */
  HW_SECURITY_NOT_AUTHORIZED,        /* a principal named, a bus closed, without the right to */
  HW_SECURITY_NOT_OWNER,             /* somebody else's subscription */
  HW_SECURITY_MALFORMED,             /* a publish that does not even parse */
  HW_SECURITY_TOO_LARGE,
  HW_SECURITY_RATE_LIMITED,
  HW_SECURITY_QUOTA_EXCEEDED, /* more of anything than one may have */
  HW_SECURITY_CONNECTION_LIMIT,
  HW_SECURITY_EVENTS_LOST, /* a reader was too slow */
  HW_SECURITY_HANDLER_FAILED,
  HW_SECURITY_MEMORY_SHED, /* decision 156 */
  HW_SECURITY_SUBSCRIBER_LIMIT,
  HW_SECURITY_WEBHOOK_CHALLENGED, /* no token yet, which is normal for some senders */
  HW_SECURITY_WEBHOOK_REFUSED,    /* for any cause, once the caller is known */
  HW_SECURITY_PUBLISH_DROPPED,    /* refused for any cause, and its sender wanted no reply */
  HW_SECURITY_SUBSCRIBER_STALLED, /* evicted with a HwStall */
  HW_SECURITY_PUBLISH_REFUSED,    /* a post to `/events` that would fail again if repeated */
  HW_SECURITY_EVENT_DENIED,       /* by a handler of phase `pre` */
  HW_N_SECURITY_KINDS
} HwSecurityKind;

extern const char *const hw_security_kind_names[HW_N_SECURITY_KINDS];

typedef enum
{
  HW_MEMORY_RINGS,
  HW_MEMORY_VALUES, /* and snapshots */
  HW_MEMORY_QUEUES, /* and all other events that wait */
  HW_MEMORY_BODIES,
  HW_MEMORY_STATE, /* jobs, scheduled events and keys */
  HW_N_MEMORY_KINDS
} HwMemoryKind;

/* --- Series ---------------------------------------------------------------------------------- */

/**
 * HwMetric:
 *
 * The first series of each family, as an index of HwMetrics.values. A label adds its value to the
 * index; for several labels there are functions below. Each entry is the previous one plus the size
 * of its family, which test-metrics checks.
 */
typedef enum
{
  /* Publishing */
  HW_METRIC_EVENTS_PUBLISHED = 0, /* + HwEventKind */
  HW_METRIC_PUBLISH_BYTES = HW_METRIC_EVENTS_PUBLISHED + HW_N_EVENT_KINDS,
  HW_METRIC_PUBLISH_REJECTED,                                       /* + HwRejectReason */
  HW_METRIC_QUOTA_KEYS = HW_METRIC_PUBLISH_REJECTED + HW_N_REJECTS, /* + HwQuotaLevel */

  /* Reading */
  HW_METRIC_EVENTS_DELIVERED = HW_METRIC_QUOTA_KEYS + HW_N_QUOTA_LEVELS, /* + HwSubscriberClass */
  HW_METRIC_GAPS_DELIVERED =
    HW_METRIC_EVENTS_DELIVERED + HW_N_SUBSCRIBERS,                         /* + HwSubscriberClass */
  HW_METRIC_RECEIVER_LAGGED = HW_METRIC_GAPS_DELIVERED + HW_N_SUBSCRIBERS, /* + HwSubscriberClass */
  HW_METRIC_RESYNCS = HW_METRIC_RECEIVER_LAGGED + HW_N_READERS,            /* + HwReplayGapCause */
  HW_METRIC_STREAM_WARNINGS = HW_METRIC_RESYNCS + HW_N_RESYNCS,            /* + HwSubscriberClass */
  HW_METRIC_STREAM_EVICTIONS =
    HW_METRIC_STREAM_WARNINGS + HW_N_READERS, /* hw_metric_stream_evictions() */

  /* Routes */
  HW_METRIC_ROUTE_DROPS =
    HW_METRIC_STREAM_EVICTIONS + HW_N_READERS * HW_N_EVICTIONS, /* hw_metric_route_drops() */
  HW_METRIC_ROUTE_STARVED = HW_METRIC_ROUTE_DROPS + HW_N_READERS * HW_N_PRINCIPAL_CLASSES *
                                                      HW_N_DROPS, /* hw_metric_route_starved() */
  HW_METRIC_ROUTE_ACTIVE_PRINCIPALS =
    HW_METRIC_ROUTE_STARVED + HW_N_READERS * HW_N_PRINCIPAL_CLASSES, /* + HwSubscriberClass */
  HW_METRIC_ROUTE_BYTES =
    HW_METRIC_ROUTE_ACTIVE_PRINCIPALS + HW_N_READERS, /* + HwSubscriberClass */

  /* Handlers */
  HW_METRIC_DISPATCH_DROPS = HW_METRIC_ROUTE_BYTES + HW_N_READERS, /* + HwDispatchDropReason */
  HW_METRIC_DISPATCH_DEGRADED = HW_METRIC_DISPATCH_DROPS + HW_N_DISPATCH_DROPS,
  HW_METRIC_VERDICTS,                                                    /* hw_metric_verdicts() */
  HW_METRIC_HANDLERS = HW_METRIC_VERDICTS + HW_N_PHASES * HW_N_VERDICTS, /* + HwPhase */
  HW_METRIC_HANDLER_CALLS = HW_METRIC_HANDLERS + HW_N_PHASES,
  HW_METRIC_HANDLER_QUEUED,
  HW_METRIC_ABSENT_GUARDS,
  HW_METRIC_UNDECIDED,

  /* HTTP */
  HW_METRIC_SSE_OPENED,
  HW_METRIC_SSE_CLOSED, /* + HwStreamCloseReason */
  HW_METRIC_SSE_FRAMES = HW_METRIC_SSE_CLOSED + HW_N_STREAM_CLOSES,
  HW_METRIC_SSE_WRITES,
  HW_METRIC_SSE_BLOCKED,
  HW_METRIC_SSE_BYTES,

  /* Gauges */
  HW_METRIC_BUSES,
  HW_METRIC_AWAITED_BUSES,
  HW_METRIC_CONNECTIONS,                                             /* + HwTransport */
  HW_METRIC_SUBSCRIPTIONS = HW_METRIC_CONNECTIONS + HW_N_TRANSPORTS, /* + HwMode */
  HW_METRIC_QUEUED_EVENTS = HW_METRIC_SUBSCRIPTIONS + HW_N_MODES,    /* + HwMode */
  HW_METRIC_QUEUED_BYTES = HW_METRIC_QUEUED_EVENTS + HW_N_MODES,     /* + HwMode */
  HW_METRIC_RING_EVENTS = HW_METRIC_QUEUED_BYTES + HW_N_MODES,
  HW_METRIC_RING_BYTES,
  HW_METRIC_PRINCIPALS,

  /* Retention */
  HW_METRIC_DROPPED_EARLY,

  /* Durable buses */
  HW_METRIC_STORE_COMMITS,
  HW_METRIC_STORE_ERRORS,
  HW_METRIC_STORE_WAITING_BYTES,
  HW_METRIC_STORE_BYTES,
  HW_METRIC_STORE_COMMIT_US,
  HW_METRIC_STORE_STATE, /* by HwStoreState */

  /* The process, which the daemon fills in */
  HW_METRIC_VERSION = HW_METRIC_STORE_STATE + HW_N_STORE_STATES,
  HW_METRIC_RESIDENT_BYTES,
  HW_METRIC_START_TIME,
  HW_METRIC_CERTIFICATE_EXPIRY,

  /* Memory */
  HW_METRIC_MEMORY_SHED_BYTES,
  HW_METRIC_MEMORY_BYTES, /* + HwMemoryKind */

  /* Consumer groups */
  HW_METRIC_GROUPS = HW_METRIC_MEMORY_BYTES + HW_N_MEMORY_KINDS,
  HW_METRIC_JOBS_WAITING, /* these four are one family */
  HW_METRIC_JOBS_IN_FLIGHT,
  HW_METRIC_JOBS_RETRYING,
  HW_METRIC_JOBS_FAILED,
  HW_METRIC_JOBS_OLDEST_SECONDS,
  HW_METRIC_JOBS_DONE,
  HW_METRIC_JOBS_FAILED_TOTAL,
  HW_METRIC_JOBS_LOST,
  HW_METRIC_JOBS_LOST_UNKNOWN,
  HW_METRIC_REPORTS_DROPPED,

  /* Scheduled events */
  HW_METRIC_SCHEDULED,
  HW_METRIC_SCHEDULED_REFUSED,
  HW_METRIC_SCHEDULED_LOST,
  HW_METRIC_INBOX_WAITING, /* these two are one family */
  HW_METRIC_INBOX_REFUSED,
  HW_METRIC_CLOCK_OFFSET,

  /* Watching */
  HW_METRIC_DECISIONS, /* hw_metric_decisions() */
  HW_METRIC_SECURITY_EVENTS = HW_METRIC_DECISIONS + 2 * (HW_N_VERBS + 1), /* + HwSecurityKind */
  HW_N_METRICS = HW_METRIC_SECURITY_EVENTS + HW_N_SECURITY_KINDS
} HwMetric;

/* Series of families with several labels. */
static inline guint
hw_metric_stream_evictions (HwSubscriberClass subscriber, HwEvictionReason reason)
{
  return HW_METRIC_STREAM_EVICTIONS + (guint) subscriber * HW_N_EVICTIONS + (guint) reason;
}

static inline guint
hw_metric_route_drops (HwSubscriberClass subscriber,
                       HwPrincipalClass principal,
                       HwDropReason reason)
{
  return HW_METRIC_ROUTE_DROPS +
         ((guint) subscriber * HW_N_PRINCIPAL_CLASSES + (guint) principal) * HW_N_DROPS +
         (guint) reason;
}

static inline guint
hw_metric_route_starved (HwSubscriberClass subscriber, HwPrincipalClass principal)
{
  return HW_METRIC_ROUTE_STARVED + (guint) subscriber * HW_N_PRINCIPAL_CLASSES + (guint) principal;
}

static inline guint
hw_metric_verdicts (HwPhase phase, HwVerdict verdict)
{
  return HW_METRIC_VERDICTS + (guint) phase * HW_N_VERDICTS + (guint) verdict;
}

/* @verb: HW_N_VERBS: any verb is enough. */
static inline guint
hw_metric_decisions (HwVerb verb, gboolean is_allowed)
{
  return HW_METRIC_DECISIONS + 2 * (guint) verb + (is_allowed ? 0 : 1);
}

/* --- Values ---------------------------------------------------------------------------------- */

/**
 * HwMetrics:
 *
 * The counters and gauges of one daemon. Counting is one addition into an array, which the
 * functions below inline. All series start at zero.
 */
typedef struct
{
  guint ref_count;
  gint64 values[HW_N_METRICS];
} HwMetrics;

HwMetrics *hw_metrics_new (void);
HwMetrics *hw_metrics_ref (HwMetrics *self);
void hw_metrics_unref (HwMetrics *self);

/* @series: below HW_N_METRICS. @amount: of a counter, from 0; a gauge may also go down. */
static inline void
hw_metrics_add (HwMetrics *self, guint series, gint64 amount)
{
  self->values[series] += amount;
}

/* For gauges, and for counters that are counted elsewhere. */
static inline void
hw_metrics_set (HwMetrics *self, guint series, gint64 value)
{
  self->values[series] = value;
}

static inline gint64
hw_metrics_get (const HwMetrics *self, guint series)
{
  return self->values[series];
}

/* Errors that are not of HW_ERROR are HW_REJECT_INVALID. */
HwRejectReason hw_reject_reason_of (const GError *error);

/* --- Families -------------------------------------------------------------------------------- */

#define HW_METRIC_LABELS_MAX 3

typedef enum
{
  HW_METRIC_COUNTER,
  HW_METRIC_GAUGE,
} HwMetricType;

typedef struct
{
  const char *name;
  const char *const *values; /* @n_values of them, indexed by the enum of the label */
  guint n_values;
} HwMetricLabel;

/* The series of a family follow one another, the last label changing first. */
typedef struct
{
  const char *name; /* of a counter, it ends in `_total` */
  HwMetricType type;
  guint first;                                       /* series */
  const HwMetricLabel *labels[HW_METRIC_LABELS_MAX]; /* NULL behind the last one */
  const char *help;
  gboolean is_microseconds; /* counted so, and shown as seconds */
} HwMetricFamily;

/* A series counts one thing: it has a family, and a value for each label. */
typedef struct
{
  const HwMetricFamily *family;
  guint n_labels;
  const char *values[HW_METRIC_LABELS_MAX];
} HwMetricSeries;

typedef struct
{
  HwMetricSeries series;
  gint64 value;
} HwMetricSample;

/* @series: below HW_N_METRICS. Their order is that of `/metrics`. */
HwMetricSeries hw_metric_describe (guint series);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwMetrics, hw_metrics_unref)

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "engine/watch/metrics.h"

#include <string.h>

/* The series of @name with these label values, separated by commas; NULL: the first one. Returns:
 * HW_N_METRICS: there is none. */
static guint
find_series (const char *name, const char *values)
{
  for (guint i = 0; i < HW_N_METRICS; i++)
    {
      HwMetricSeries series = hw_metric_describe (i);
      g_autoptr (GString) key = g_string_new (NULL);

      if (strcmp (series.family->name, name) != 0)
        continue;
      for (guint j = 0; j < series.n_labels; j++)
        g_string_append_printf (key, "%s%s", j > 0 ? "," : "", series.values[j]);
      if (values == NULL || strcmp (key->str, values) == 0)
        return i;
    }
  return HW_N_METRICS;
}

static gint64
get_value (const HwMetrics *metrics, const char *name, const char *values)
{
  guint series = find_series (name, values);

  g_assert_cmpuint (series, <, HW_N_METRICS);
  return hw_metrics_get (metrics, series);
}

/* Each family has room for all values of its labels, and no more. */
static void
test_families_fill_the_array (void)
{
  for (guint i = 0; i < HW_N_METRICS;)
    {
      HwMetricSeries series = hw_metric_describe (i);
      guint size = 1;

      g_assert_cmpuint (series.family->first, ==, i);
      for (guint j = 0; j < series.n_labels; j++)
        size *= series.family->labels[j]->n_values;
      g_assert_cmpuint (i + size, <=, HW_N_METRICS);
      g_assert_true (hw_metric_describe (i + size - 1).family == series.family);
      i += size;
    }
}

static void
test_names_and_helps_follow_the_rules (void)
{
  for (guint i = 0; i < HW_N_METRICS; i++)
    {
      const HwMetricFamily *family = hw_metric_describe (i).family;

      g_assert_true (g_str_has_prefix (family->name, "headway_"));
      g_assert_cmpuint (find_series (family->name, NULL), ==, family->first);
      g_assert_cmpint (g_str_has_suffix (family->name, "_total"), ==,
                       family->type == HW_METRIC_COUNTER);
      g_assert_cmpuint (strlen (family->help), >, 10);
      g_assert_true (g_str_has_suffix (family->help, ".") || strchr (family->help, ':') != NULL);
    }
}

/* Everything is there, at zero, before anything has happened. */
static void
test_all_series_start_at_zero (void)
{
  static const char *const names[] = {
    "headway_events_published_total",  "headway_receiver_lagged_total",
    "headway_route_drops_total",       "headway_route_starved_total",
    "headway_route_active_principals", "headway_route_bytes",
    "headway_publish_rejected_total",  "headway_dispatch_drops_total",
    "headway_dispatch_degraded_total", "headway_verdicts_total",
    "headway_gaps_delivered_total",
  };
  g_autoptr (HwMetrics) metrics = hw_metrics_new ();

  for (guint i = 0; i < G_N_ELEMENTS (names); i++)
    g_assert_cmpuint (find_series (names[i], NULL), <, HW_N_METRICS);
  for (guint i = 0; i < HW_N_METRICS; i++)
    g_assert_cmpint (hw_metrics_get (metrics, i), ==, 0);
}

/* Three reasons are three series, and gauges come back to 0. */
static void
test_reasons_are_told_apart (void)
{
  static const HwDropReason reasons[] = { HW_DROP_OVERSIZE, HW_DROP_BUDGET, HW_DROP_COUNT_CAP };
  static const char *const words[] = { "dbus,user,oversize", "dbus,user,budget",
                                       "dbus,user,count_cap" };
  g_autoptr (HwMetrics) metrics = hw_metrics_new ();
  gint64 sum = 0;

  for (guint i = 0; i < G_N_ELEMENTS (reasons); i++)
    hw_metrics_add (metrics,
                    hw_metric_route_drops (HW_SUBSCRIBER_DBUS, HW_PRINCIPAL_USER, reasons[i]), 1);
  for (guint i = 0; i < G_N_ELEMENTS (reasons); i++)
    g_assert_cmpint (get_value (metrics, "headway_route_drops_total", words[i]), ==, 1);
  g_assert_cmpint (get_value (metrics, "headway_route_drops_total", "dbus,user,bucket_cap"), ==, 0);
  g_assert_cmpint (get_value (metrics, "headway_route_drops_total", "sse,user,budget"), ==, 0);
  for (guint i = 0; i < HW_N_METRICS; i++)
    sum += hw_metrics_get (metrics, i);
  g_assert_cmpint (sum, ==, 3);

  hw_metrics_add (metrics, HW_METRIC_ROUTE_BYTES + HW_SUBSCRIBER_SSE, 4096);
  g_assert_cmpint (get_value (metrics, "headway_route_bytes", "sse"), ==, 4096);
  hw_metrics_add (metrics, HW_METRIC_ROUTE_BYTES + HW_SUBSCRIBER_SSE, -4096);
  g_assert_cmpint (get_value (metrics, "headway_route_bytes", "sse"), ==, 0);
}

static void
test_each_index_has_its_labels (void)
{
  g_autoptr (HwMetrics) metrics = hw_metrics_new ();

  for (guint i = 0; i < HW_N_METRICS; i++)
    hw_metrics_set (metrics, i, i);
#define CHECK(series, name, values)                                                                \
  g_assert_cmpint (get_value (metrics, name, values), ==, (series))
  CHECK (HW_METRIC_EVENTS_PUBLISHED + HW_EVENT_KIND_SEED, "headway_events_published_total", "seed");
  CHECK (HW_METRIC_PUBLISH_BYTES, "headway_publish_bytes_total", "");
  CHECK (HW_METRIC_PUBLISH_REJECTED + HW_REJECT_RATE, "headway_publish_rejected_total", "rate");
  CHECK (HW_METRIC_EVENTS_DELIVERED + HW_SUBSCRIBER_OTHER, "headway_events_delivered_total",
         "other");
  CHECK (HW_METRIC_GAPS_DELIVERED + HW_SUBSCRIBER_DISPATCHER, "headway_gaps_delivered_total",
         "dispatcher");
  CHECK (HW_METRIC_RECEIVER_LAGGED + HW_SUBSCRIBER_SSE, "headway_receiver_lagged_total", "sse");
  CHECK (hw_metric_stream_evictions (HW_SUBSCRIBER_DBUS, HW_EVICTION_WRITER_IDLE_TIMEOUT),
         "headway_stream_evictions_total", "dbus,writer_idle_timeout");
  CHECK (hw_metric_route_starved (HW_SUBSCRIBER_OTHER, HW_PRINCIPAL_USER),
         "headway_route_starved_total", "other,user");
  CHECK (hw_metric_route_drops (HW_SUBSCRIBER_SSE, HW_PRINCIPAL_AGENT, HW_DROP_BUCKET_CAP),
         "headway_route_drops_total", "sse,agent,bucket_cap");
  CHECK (hw_metric_verdicts (HW_PHASE_PRE, HW_VERDICT_DENY), "headway_verdicts_total", "pre,deny");
  CHECK (HW_METRIC_DISPATCH_DROPS + HW_DISPATCH_DROP_BUDGET, "headway_dispatch_drops_total",
         "budget");
  CHECK (HW_METRIC_HANDLERS + HW_PHASE_PRE, "headway_handlers", "pre");
  CHECK (HW_METRIC_SSE_CLOSED + 7, "headway_sse_closed_total", "drain_timeout");
  CHECK (HW_METRIC_QUEUED_BYTES + HW_MODE_ROUTED, "headway_queued_bytes", "routed");
  CHECK (HW_METRIC_RING_BYTES, "headway_ring_bytes", "");
  CHECK (HW_METRIC_SECURITY_EVENTS + HW_SECURITY_NOT_OWNER, "headway_security_events_total",
         "not_owner");
  CHECK (HW_N_METRICS - 1, "headway_security_events_total", "event_denied");
  CHECK (HW_METRIC_MEMORY_BYTES + HW_MEMORY_QUEUES, "headway_memory_bytes", "queues");
  CHECK (hw_metric_decisions (HW_VERB_MANAGE, FALSE), "headway_access_decisions_total",
         "manage,refused");
#undef CHECK
}

static void
test_every_error_has_a_reason (void)
{
  static const HwRejectReason expected[HW_N_ERRORS] = {
    [HW_ERROR_TOO_LARGE] = HW_REJECT_TOO_LARGE,      [HW_ERROR_RATE_LIMITED] = HW_REJECT_RATE,
    [HW_ERROR_QUOTA_EXCEEDED] = HW_REJECT_RATE,      [HW_ERROR_NO_SUCH_BUS] = HW_REJECT_UNAVAILABLE,
    [HW_ERROR_CLOSED] = HW_REJECT_UNAVAILABLE,       [HW_ERROR_NOT_OWNER] = HW_REJECT_FORBIDDEN,
    [HW_ERROR_NOT_AUTHORIZED] = HW_REJECT_FORBIDDEN, [HW_ERROR_UNAVAILABLE] = HW_REJECT_UNAVAILABLE,
    [HW_ERROR_DENIED] = HW_REJECT_FORBIDDEN,         [HW_ERROR_BUS_FULL] = HW_REJECT_FULL,
  };
  g_autoptr (HwMetrics) metrics = hw_metrics_new ();
  g_autoptr (GError) foreign = g_error_new_literal (G_CONVERT_ERROR, 0, "not ours");

  for (guint i = 0; i < HW_N_ERRORS; i++)
    {
      g_autoptr (GError) error = g_error_new_literal (HW_ERROR, (int) i, "refused");

      g_assert_cmpint (hw_reject_reason_of (error), ==, expected[i]);
      hw_metrics_add (metrics, HW_METRIC_PUBLISH_REJECTED + hw_reject_reason_of (error), 1);
    }
  hw_metrics_add (metrics, HW_METRIC_PUBLISH_REJECTED + hw_reject_reason_of (foreign), 1);
  g_assert_cmpint (get_value (metrics, "headway_publish_rejected_total", "rate"), ==, 2);
  g_assert_cmpint (get_value (metrics, "headway_publish_rejected_total", "full"), ==, 1);
  g_assert_cmpint (get_value (metrics, "headway_publish_rejected_total", "too_large"), ==, 1);
  g_assert_cmpint (get_value (metrics, "headway_publish_rejected_total", "forbidden"), ==, 3);
  g_assert_cmpint (get_value (metrics, "headway_publish_rejected_total", "unavailable"), ==, 3);
  g_assert_cmpint (get_value (metrics, "headway_publish_rejected_total", "invalid"), ==,
                   HW_N_ERRORS - 10 + 1);
}

/* A series that can never count would say that handlers lose nothing, or have nothing waiting. */
static void
test_handlers_have_a_series_where_they_count (void)
{
  g_autoptr (GString) found = g_string_new (NULL);

  for (guint i = 0; i < HW_N_METRICS; i++)
    {
      HwMetricSeries series = hw_metric_describe (i);

      if (series.n_labels > 0 && strcmp (series.values[0], "dispatcher") == 0)
        g_string_append_printf (found, "%s ", series.family->name);
    }
  g_assert_cmpstr (found->str, ==, "headway_events_delivered_total headway_gaps_delivered_total ");
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);

  g_test_add_func ("/metrics/families/fill-the-array", test_families_fill_the_array);
  g_test_add_func ("/metrics/families/names-and-helps-follow-the-rules",
                   test_names_and_helps_follow_the_rules);
  g_test_add_func ("/metrics/all-series-start-at-zero", test_all_series_start_at_zero);
  g_test_add_func ("/metrics/reasons-are-told-apart", test_reasons_are_told_apart);
  g_test_add_func ("/metrics/labels/each-index-has-its-own", test_each_index_has_its_labels);
  g_test_add_func ("/metrics/rejected/every-error-has-a-reason", test_every_error_has_a_reason);
  g_test_add_func ("/metrics/handlers-have-a-series-where-they-count",
                   test_handlers_have_a_series_where_they_count);

  return g_test_run ();
}

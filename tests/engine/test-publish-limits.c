/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "engine/engine.h"
#include "engine/limits/rates.h"
#include "engine/log/log.h"

#include <string.h>

/* Rates, metrics and the security log where events are published. */

static const HwCaller caller = { .uid = 1000, .may_all = TRUE };

typedef struct
{
  HwEngine *table;  /* owned */
  HwBus *bus;       /* borrowed: of the table */
  HwLimits *limits; /* borrowed: of the table */
  GError *error;    /* owned, nullable: of the last publish */
  GString *told;    /* owned: security reports */
} Fixture;

static HwInstant
at (gint64 ms)
{
  return (HwInstant){ .monotonic_us = ms * 1000 };
}

static void
on_ready (HwBus *bus, const GError *error, gpointer user_data)
{
  g_assert_no_error (error);
  *(HwBus **) user_data = bus;
}

static void
on_security_report (HwEngine *table, const HwSecurityReport *report, Fixture *self)
{
  g_string_append_printf (self->told, "%s%s*%" G_GUINT64_FORMAT, self->told->len > 0 ? " " : "",
                          hw_security_kind_names[report->kind], report->count);
}

static void
fixture_init (Fixture *self)
{
  self->table = hw_engine_new (NULL);
  self->limits = &self->table->limits;
  self->told = g_string_new (NULL);
  g_signal_connect (self->table, "security-report", G_CALLBACK (on_security_report), self);
  hw_engine_create (self->table, &caller, "one", NULL, at (0), on_ready, &self->bus);
}

static void
fixture_clear (Fixture *self)
{
  g_object_unref (self->table);
  g_clear_error (&self->error);
  g_string_free (self->told, TRUE);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (Fixture, fixture_clear)

static void
on_done (HwBatch *batch, const GError *error, gpointer user_data)
{
  Fixture *self = user_data;

  g_clear_error (&self->error);
  self->error = error != NULL ? g_error_copy (error) : NULL;
}

/* @cost: topic `t` and a string. */
static void
add (Fixture *self, HwBatch *batch, const char *principal_name, gsize cost)
{
  g_autoptr (HwPrincipal) principal =
    hw_principal_table_intern (self->table->principals, principal_name, NULL);
  g_autofree char *data = g_strnfill (cost - 1, 'x');
  HwPublication publication = {
    .topic = "t", .principal = principal, .data = data, .data_length = cost - 1
  };

  data[0] = data[cost - 2] = '"';
  hw_batch_add (batch, hw_event_new (&publication, self->limits->event_max_bytes, at (0), NULL));
}

/* TRUE: published. */
static gboolean
publish (Fixture *self, const char *principal, gsize cost, gint64 ms)
{
  HwBatch *batch = hw_batch_new (1, on_done, self);

  add (self, batch, principal, cost);
  hw_engine_publish (self->table, &caller, self->bus, batch, at (ms));
  return self->error == NULL;
}

static gint64
get (Fixture *self, guint series)
{
  return hw_metrics_get (self->table->metrics, series);
}

static void
test_over_the_rate_takes_no_id (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits->principal_bytes_per_second = 100;
  g_assert_true (publish (&self, "alice", 100, 0));
  g_assert_false (publish (&self, "alice", 10, 0));
  g_assert_error (self.error, HW_ERROR, HW_ERROR_RATE_LIMITED);
  g_assert_true (g_str_has_suffix (self.error->message, "retry-after-ms=100"));
  g_assert_cmpuint (self.bus->log->last_id, ==, 1);
  g_assert_true (publish (&self, "bob", 10, 0));
  g_assert_true (publish (&self, "alice", 10, 100));
  g_assert_cmpuint (self.bus->log->last_id, ==, 3);
  g_assert_cmpint (get (&self, HW_METRIC_EVENTS_PUBLISHED), ==, 3);
  g_assert_cmpint (get (&self, HW_METRIC_PUBLISH_BYTES), ==, 120);
  g_assert_cmpint (get (&self, HW_METRIC_PUBLISH_REJECTED + HW_REJECT_RATE), ==, 1);
}

/* A publish that is refused for another reason leaves the quota alone. */
static void
test_other_refusals_charge_nothing (void)
{
  g_auto (Fixture) self = { 0 };
  g_autoptr (HwBus) bus = NULL;

  fixture_init (&self);
  self.limits->principal_bytes_per_second = 100;
  g_assert_false (publish (&self, "alice", 101, 0));
  g_assert_error (self.error, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED);
  g_assert_true (publish (&self, "alice", 60, 0));
  bus = g_object_ref (self.bus);
  hw_bus_close (bus);
  g_assert_false (publish (&self, "alice", 40, 0));
  g_assert_error (self.error, HW_ERROR, HW_ERROR_CLOSED);
  hw_engine_collect (self.table);
  g_assert_cmpint (get (&self, HW_METRIC_QUOTA_KEYS + HW_QUOTA_LEVEL_PRINCIPAL), ==, 1);
  g_assert_cmpint (get (&self, HW_METRIC_PUBLISH_REJECTED + HW_REJECT_UNAVAILABLE), ==, 1);
  /* The bus goes, and its keys with it. */
  hw_engine_run (self.table, at (0));
  hw_engine_collect (self.table);
  g_assert_cmpint (get (&self, HW_METRIC_QUOTA_KEYS + HW_QUOTA_LEVEL_PRINCIPAL), ==, 0);
  g_assert_cmpint (get (&self, HW_METRIC_QUOTA_KEYS + HW_QUOTA_LEVEL_UID), ==, 1);
  hw_engine_tick (self.table, at (5000), 0);
  hw_engine_collect (self.table);
  g_assert_cmpint (get (&self, HW_METRIC_QUOTA_KEYS + HW_QUOTA_LEVEL_UID), ==, 0);
}

static void
test_batch_waits_or_is_refused_whole (void)
{
  g_auto (Fixture) self = { 0 };
  HwBatch *batch;

  fixture_init (&self);
  self.limits->principal_events_per_second = 3;
  g_assert_true (publish (&self, "alice", 10, 0));
  batch = hw_batch_new (4, on_done, &self);
  for (guint i = 0; i < 3; i++)
    add (&self, batch, "alice", 10);
  add (&self, batch, "bob", 10);
  g_assert_cmpint (hw_engine_get_wait_us (self.table, &caller, self.bus, batch, at (0)), ==,
                   333334);
  hw_engine_publish (self.table, &caller, self.bus, batch, at (0));
  g_assert_error (self.error, HW_ERROR, HW_ERROR_RATE_LIMITED);
  g_assert_cmpint (hw_error_get_details (self.error)->index, ==, -1);
  g_assert_cmpuint (self.bus->log->last_id, ==, 1);

  batch = hw_batch_new (4, on_done, &self);
  for (guint i = 0; i < 4; i++)
    add (&self, batch, "alice", 10);
  g_assert_cmpint (hw_engine_get_wait_us (self.table, &caller, self.bus, batch, at (0)), ==,
                   HW_RATE_NEVER);
  hw_engine_publish (self.table, &caller, self.bus, batch, at (0));
  g_assert_error (self.error, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED);
  g_assert_true (hw_engine_fits_rates (self.table, 10, 3));
  g_assert_false (hw_engine_fits_rates (self.table, 10, 4));
}

static void
test_refusals_reach_the_security_log (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits->principal_bytes_per_second = 10;
  g_assert_true (publish (&self, "alice", 10, 0));
  for (guint i = 0; i < 50; i++)
    g_assert_false (publish (&self, "alice", 10, 0));
  g_assert_cmpstr (self.told->str, ==, "rate_limited*1");
  hw_engine_tick (self.table, at (1000), 0);
  g_assert_cmpstr (self.told->str, ==, "rate_limited*1 rate_limited*49");
  g_assert_cmpint (get (&self, HW_METRIC_SECURITY_EVENTS + HW_SECURITY_RATE_LIMITED), ==, 50);
}

static void
test_gauges_match_and_come_back_to_zero (void)
{
  g_auto (Fixture) self = { 0 };
  HwSubscribeOptions options;
  HwDelivery deliveries[8];
  g_autoptr (HwSubscription) subscription = NULL;

  fixture_init (&self);
  hw_subscribe_options_init (&options);
  options.max_queued = 4;
  subscription = hw_bus_subscribe (self.bus, &options, at (0), NULL);
  hw_subscription_set_subscriber (subscription, HW_SUBSCRIBER_DBUS);
  for (guint i = 0; i < 3; i++)
    publish (&self, "alice", 10, 0);
  hw_engine_collect (self.table);
  g_assert_cmpint (get (&self, HW_METRIC_BUSES), ==, 1);
  g_assert_cmpint (get (&self, HW_METRIC_SUBSCRIPTIONS + HW_MODE_STREAM), ==, 1);
  g_assert_cmpint (get (&self, HW_METRIC_QUEUED_EVENTS + HW_MODE_STREAM), ==, 3);
  g_assert_cmpint (get (&self, HW_METRIC_QUEUED_BYTES + HW_MODE_STREAM), ==,
                   (gint64) hw_subscription_get_stats (subscription).queued_bytes);
  g_assert_cmpint (get (&self, HW_METRIC_RING_EVENTS), ==, 3);
  g_assert_cmpint (get (&self, HW_METRIC_RING_BYTES), ==, (gint64) self.bus->log->ring.bytes);
  g_assert_cmpint (get (&self, HW_METRIC_STREAM_WARNINGS + HW_SUBSCRIBER_DBUS), ==, 1);

  for (guint i = 0; i < 2; i++)
    publish (&self, "alice", 10, 0);
  g_assert_cmpint (get (&self, hw_metric_stream_evictions (HW_SUBSCRIBER_DBUS,
                                                           HW_EVICTION_QUEUE_OVERFLOW)),
                   ==, 1);
  for (guint n = 1; n > 0;)
    {
      n = hw_subscription_take (subscription, at (0), G_N_ELEMENTS (deliveries), HW_REPLY_BYTES,
                                G_MAXUINT64, deliveries);
      for (guint i = 0; i < n; i++)
        hw_event_unref (deliveries[i].event);
    }
  g_assert_cmpint (get (&self, HW_METRIC_EVENTS_DELIVERED + HW_SUBSCRIBER_DBUS), ==, 4);
  hw_engine_collect (self.table);
  g_assert_cmpint (get (&self, HW_METRIC_SUBSCRIPTIONS + HW_MODE_STREAM), ==, 0);
  g_assert_cmpint (get (&self, HW_METRIC_QUEUED_EVENTS + HW_MODE_STREAM), ==, 0);
  g_assert_cmpint (get (&self, HW_METRIC_QUEUED_BYTES + HW_MODE_STREAM), ==, 0);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);

  g_test_add_func ("/publish-limits/over-the-rate-takes-no-id", test_over_the_rate_takes_no_id);
  g_test_add_func ("/publish-limits/other-refusals-charge-nothing",
                   test_other_refusals_charge_nothing);
  g_test_add_func ("/publish-limits/batch-waits-or-is-refused-whole",
                   test_batch_waits_or_is_refused_whole);
  g_test_add_func ("/publish-limits/refusals-reach-the-security-log",
                   test_refusals_reach_the_security_log);
  g_test_add_func ("/publish-limits/gauges-match-and-come-back-to-zero",
                   test_gauges_match_and_come_back_to_zero);

  return g_test_run ();
}

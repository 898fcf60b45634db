/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-bus.h"

#include "base/error.h"

#include <malloc.h>
#include <string.h>

/* How `stream` subscriptions end: limits, aborts, closing. Nothing leaks. */

#define N_CYCLES (1000000 / TEST_SLOWDOWN)

static void
test_third_of_two (void)
{
  g_auto (TestBus) t = TEST_BUS (.max_subscribers = 2);
  g_autoptr (HwSubscription) a = test_live (&t, 0);
  g_autoptr (HwSubscription) b = test_live (&t, 0);
  g_autoptr (HwSubscription) c = NULL;
  g_autoptr (GError) error = NULL;
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.is_session = TRUE;
  g_assert_null (hw_bus_subscribe (t.bus, &options, t.now, &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_SUBSCRIBER_LIMIT);
  g_assert_cmpint (hw_error_get_details (error)->limit, ==, 2);
  g_assert_nonnull (strstr (error->message, "2"));
  g_assert_cmpuint (t.bus->n_subscribers, ==, 2);
  hw_subscription_abort (a);
  c = test_live (&t, 0);
  g_assert_cmpuint (t.bus->n_subscribers, ==, 2);
}

static void
test_drops_what_waits (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) subscription = test_live (&t, 0);

  test_pub (&t, 2);
  hw_subscription_abort (subscription);
  g_assert_cmpuint (t.bus->n_subscribers, ==, 0);
  g_assert_cmpint (hw_subscription_get_stats (subscription).state, ==, HW_STATE_ENDED);
  assert_reads (&t, subscription, "end");
  g_assert_cmpuint (subscription->dropped, ==, 2);
  hw_subscription_abort (subscription);
  test_pub (&t, 1);
  assert_reads (&t, subscription, "end");
}

/* Also in the middle of a replay, with the snapshot still to come. */
static void
test_before_reading (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) live = test_live (&t, 0);
  g_autoptr (HwSubscription) replaying = NULL;
  HwSubscribeOptions options;

  hw_subscription_abort (live);
  g_assert_cmpuint (t.bus->n_subscribers, ==, 0);
  assert_reads (&t, live, "end");

  test_pub (&t, 3);
  hw_subscribe_options_init (&options);
  options.is_session = TRUE;
  options.cursor.is_set = TRUE;
  options.wants_snapshot = TRUE;
  replaying = test_subscribe (&t, &options);
  assert_take (&t, replaying, 1, "#1");
  hw_subscription_abort (replaying);
  g_assert_cmpuint (t.bus->n_subscribers, ==, 0);
  assert_reads (&t, replaying, "end");
}

static void
test_drains (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) before = test_live (&t, 0);
  g_autoptr (HwSubscription) replaying = NULL;
  g_autoptr (HwSubscription) after = NULL;
  g_autoptr (HwSubscription) after_with_cursor = NULL;

  test_pub (&t, 2);
  replaying = test_from (&t, 0);
  hw_bus_close (t.bus);
  hw_bus_close (t.bus);
  g_assert_true (t.bus->is_closed);
  g_assert_cmpuint (t.bus->n_subscribers, ==, 0);
  g_assert_false (hw_subscription_is_finished (before));
  after = test_live (&t, 0);
  after_with_cursor = test_from (&t, 0);
  g_assert_cmpuint (t.bus->n_subscribers, ==, 0);
  assert_reads (&t, before, "#1 #2 end");
  assert_reads (&t, replaying, "#1 #2 rc(2,2) end");
  assert_reads (&t, after, "end");
  assert_reads (&t, after_with_cursor, "end");
  hw_bus_close (t.bus);
}

static void
test_never_read (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  HwSubscription *subscription = test_live (&t, 0);
  HwSubscription *unread = subscription;
  HwBus *bus = t.bus;

  g_object_add_weak_pointer (G_OBJECT (unread), (gpointer *) &unread);
  g_object_add_weak_pointer (G_OBJECT (bus), (gpointer *) &bus);
  test_pub (&t, 2);
  hw_bus_close (t.bus);
  g_object_unref (t.bus);
  t.bus = NULL;
  /* The subscription keeps the bus, whose ring it may still have to read. */
  g_assert_nonnull (bus);
  g_object_unref (subscription);
  g_assert_null (unread);
  g_assert_null (bus);
}

static void
test_constant_memory (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 100);
  g_autoptr (HwFilter) filter = test_filter ("a.* b", NULL);
  HwSubscribeOptions options;
  gsize before = 0;
  gsize after;

  test_pub (&t, 10);
  hw_subscribe_options_init (&options);
  options.is_session = TRUE;
  for (guint i = 0; i < N_CYCLES; i++)
    {
      HwSubscription *subscription;

      if (i == N_CYCLES / 10)
        before = mallinfo2 ().uordblks;
      options.filter = i % 2 == 0 ? filter : NULL;
      options.cursor.is_set = i % 3 == 0;
      options.wants_snapshot = i % 5 == 0;
      subscription = hw_bus_subscribe (t.bus, &options, t.now, NULL);
      if (i % 7 == 0)
        test_pub (&t, 1);
      hw_subscription_abort (subscription);
      g_object_unref (subscription);
    }
  after = mallinfo2 ().uordblks;
  g_assert_cmpuint (t.bus->n_subscribers, ==, 0);
  g_assert_cmpuint (after, <=, before + 64 * 1024);
  g_assert_cmpuint (G_OBJECT (t.bus)->ref_count, ==, 1);
}

/* The last owner frees everything, in whatever order they go: a bus with subscriptions that hold
 * events, notices and snapshots, in each state. */
static void
test_nothing_leaks (void)
{
  for (guint i = 0; i < 16; i++)
    {
      TestBus t = TEST_BUS (.ring_size = 4);
      HwBus *bus = t.bus;
      HwSubscription *live = test_live (&t, i % 2 == 0 ? 2 : 0);
      HwSubscription *replaying;
      HwSubscribeOptions options;

      hw_subscribe_options_init (&options);
      options.is_session = TRUE;
      options.cursor = (HwCursor){ .is_set = TRUE, .last_event_id = i % 4 };
      options.wants_snapshot = TRUE;
      test_pub (&t, 5);
      replaying = test_subscribe (&t, &options);
      test_pub (&t, 2);
      g_object_add_weak_pointer (G_OBJECT (live), (gpointer *) &live);
      g_object_add_weak_pointer (G_OBJECT (replaying), (gpointer *) &replaying);
      g_object_add_weak_pointer (G_OBJECT (bus), (gpointer *) &bus);
      if ((i & 2) != 0)
        hw_bus_close (t.bus);
      if ((i & 4) != 0)
        test_bus_clear (&t);
      if ((i & 8) != 0)
        hw_subscription_abort (replaying);
      g_object_unref (live);
      g_object_unref (replaying);
      test_bus_clear (&t);
      g_assert_null (live);
      g_assert_null (replaying);
      g_assert_null (bus);
    }
}

/* Principals that only events name go with the last of these. */
static void
test_events_hold_principals (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 2);
  g_autoptr (HwSubscription) subscription = test_live (&t, 0);
  HwPrincipal *principal = hw_principal_table_intern (t.principals, "uid:1", NULL);
  HwBatch *batch = hw_batch_new (1, NULL, NULL);

  hw_batch_add (batch, test_event (principal, "1"));
  hw_principal_unref (principal);
  hw_bus_publish (t.bus, batch, t.now);
  test_pub (&t, 2);
  g_assert_cmpuint (g_hash_table_size (t.principals->principals), ==, 1);
  assert_reads (&t, subscription, "#1 #2 #3 open");
  g_assert_cmpuint (g_hash_table_size (t.principals->principals), ==, 0);
}

static void
test_largest_cap (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.is_session = TRUE;
  options.max_queued = 65536;
  g_object_unref (test_subscribe (&t, &options));
  g_assert_cmpuint (t.bus->n_subscribers, ==, 0);
}

/* The last event passes every filter; what a reader has not read yet comes before it. */
static void
test_session_closed (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) all = test_live (&t, 0);
  g_autoptr (HwSubscription) topic = test_filtered (&t, "other", NULL);
  g_autoptr (HwSubscription) type = test_filtered (&t, NULL, "other");
  g_auto (TestResult) result = { 0 };
  g_autofree char *envelope = NULL;

  test_pub (&t, 2);
  hw_bus_start_closing (t.bus, t.now);
  hw_bus_start_closing (t.bus, t.now);
  g_assert_true (t.bus->is_closed);
  hw_bus_publish (t.bus, test_batch (&t, 1, &result), t.now);
  g_assert_error (result.error, HW_ERROR, HW_ERROR_CLOSED);
  assert_reads (&t, all, "#1 #2 closed end");
  assert_reads (&t, topic, "closed end");
  assert_reads (&t, type, "closed end");
  g_assert_cmpuint (t.bus->log->last_id, ==, 3);
  envelope = test_dup_envelope (hw_log_lookup (t.bus->log, 3), NULL);
  g_assert_cmpstr (envelope, ==,
                   "{\"id\":3,\"v\":1,\"type\":\"session_closed\",\"data\":{\"sessionId\":\"test\","
                   "\"reason\":\"closed\"},"
                   "\"_meta\":{\"serverTimestamp\":1700000000000}}");
}

/* A replay passes it on through any filter too: once somebody evicted comes back in time. */
static void
test_session_closed_replayed (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) subscription = NULL;
  g_autoptr (HwFilter) filter = test_filter ("other", "other");
  HwSubscribeOptions options;

  test_pub (&t, 40);
  hw_bus_publish (t.bus, test_batch (&t, 100, NULL), t.now);
  hw_bus_start_closing (t.bus, t.now);
  g_assert_false (t.bus->is_closed);
  g_assert_true (t.bus->is_closing);
  hw_subscribe_options_init (&options);
  options.is_session = TRUE;
  options.filter = filter;
  options.cursor.is_set = TRUE;
  subscription = test_subscribe (&t, &options);
  test_run (&t);
  g_assert_true (t.bus->is_closed);
  g_assert_cmpuint (t.bus->log->last_id, ==, 141);
  assert_reads (&t, subscription, "rc(0,filtered) closed end");
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/stream/limit/third-of-two", test_third_of_two);
  g_test_add_func ("/stream/abort/drops-what-waits", test_drops_what_waits);
  g_test_add_func ("/stream/abort/before-reading", test_before_reading);
  g_test_add_func ("/stream/close/drains", test_drains);
  g_test_add_func ("/stream/close/never-read", test_never_read);
  g_test_add_func ("/stream/abort/constant-memory", test_constant_memory);
  g_test_add_func ("/stream/close/nothing-leaks", test_nothing_leaks);
  g_test_add_func ("/stream/close/principals-go-with-their-events", test_events_hold_principals);
  g_test_add_func ("/stream/limit/largest-cap", test_largest_cap);
  g_test_add_func ("/stream/close/session-closed-passes-filters", test_session_closed);
  g_test_add_func ("/stream/close/session-closed-comes-last", test_session_closed_replayed);
  return g_test_run ();
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-bus.h"
#include "fixture-store.h"

#include "base/error.h"

#include <string.h>

/* The last retained event of a topic is its value. */

static const HwLimits four_topics = { .values_max = 4, .values_max_bytes = 20 };

/* Publishes one batch with a retained event for each letter of @topics. */
static void
begin (TestBus *t, const char *who, const char *topics, const char *data, TestResult *result)
{
  g_autoptr (HwPrincipal) principal = hw_principal_table_intern (t->principals, who, NULL);
  HwBatch *batch = test_batch (t, 0, result);

  for (; *topics != '\0'; topics++)
    {
      const char topic[] = { *topics, '\0' };
      const HwPublication publication = {
        .topic = topic,
        .principal = principal,
        .data = data,
        .data_length = strlen (data),
        .is_retained = TRUE,
      };

      hw_batch_add (batch, hw_event_new (&publication, 1000, t->now, NULL));
    }
  hw_bus_publish (t->bus, batch, t->now);
}

/* Returns: FALSE if the quota has refused the batch. */
static gboolean
retain (TestBus *t, const char *who, const char *topics, const char *data)
{
  g_auto (TestResult) result = { 0 };

  begin (t, who, topics, data, &result);
  g_assert_cmpuint (result.n_calls, ==, 1);
  if (result.error != NULL)
    g_assert_error (result.error, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED);
  return result.error == NULL;
}

static HwSubscription *
subscribe (TestBus *t, const char *patterns, guint64 after)
{
  g_autoptr (HwFilter) filter = test_filter (patterns, NULL);
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.filter = filter;
  options.max_queued = 100;
  options.cursor = (HwCursor){ .is_set = after > 0, .last_event_id = after, .wants_values = TRUE };
  return test_subscribe (t, &options);
}

static void
assert_values (TestBus *t, const char *patterns, const char *expected)
{
  g_autoptr (HwSubscription) subscription = subscribe (t, patterns, 0);

  assert_reads (t, subscription, expected);
}

static void
test_outlive_the_ring (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 2);

  retain (&t, "ann", "aba", "1");
  test_pub (&t, 9);
  assert_values (&t, NULL, "#2 #3 rc(2,3) open");
  assert_values (&t, "b", "#2 rc(1,2,filtered) open");
}

static void
test_null_removes (void)
{
  g_auto (TestBus) t = TEST_BUS (0);

  retain (&t, "ann", "ab", "1");
  retain (&t, "bob", "a", " null ");
  assert_values (&t, NULL, "#2 rc(1,2) open");
}

static void
test_replaced_meanwhile (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) subscription = NULL;

  retain (&t, "ann", "abc", "1");
  subscription = subscribe (&t, NULL, 0);
  assert_take (&t, subscription, 1, "#1");
  retain (&t, "ann", "bb", "2");
  assert_reads (&t, subscription, "#3 rc(2,3) #4 #5 open");
}

static void
test_late_reader (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 1);
  g_autoptr (HwSubscription) subscription = NULL;

  retain (&t, "ann", "abcc", "1");
  subscription = subscribe (&t, NULL, 1);
  assert_reads (&t, subscription, "#2 resync(ring_evicted,1,4) #4 rc(2,4) open");
}

static void
test_topics_are_bounded (void)
{
  g_auto (TestBus) t = TEST_BUS (0);

  t.bus->limits = &four_topics;
  g_assert_true (retain (&t, "ann", "abab", "1"));
  g_assert_false (retain (&t, "ann", "c", "1"));
  g_assert_true (retain (&t, "bob", "cd", "1"));
  g_assert_false (retain (&t, "cid", "e", "1"));
  g_assert_true (retain (&t, "cid", "a", "null"));
  g_assert_true (retain (&t, "ann", "e", "1"));
}

static void
test_bytes_are_bounded (void)
{
  g_auto (TestBus) t = TEST_BUS (0);

  t.bus->limits = &four_topics;
  g_assert_false (retain (&t, "ann", "a", "1234567890"));
  g_assert_true (retain (&t, "ann", "aa", "123456789"));
  g_assert_true (retain (&t, "bob", "b", "123456789"));
  g_assert_false (retain (&t, "cid", "c", "1"));
}

static void
test_refusal_changes_nothing (void)
{
  g_auto (TestBus) t = TEST_BUS (0);

  t.bus->limits = &four_topics;
  g_assert_true (retain (&t, "ann", "a", "1"));
  g_assert_false (retain (&t, "bob", "abac", "1"));
  g_assert_true (retain (&t, "bob", "de", "1"));
  assert_values (&t, NULL, "#1 #2 #3 rc(3,3) open");
}

static void
test_waiting_events_count (void)
{
  g_autoptr (TestStore) store = test_store_new ();
  g_auto (TestBus) t = TEST_BUS (.storage = HW_STORAGE_DURABLE);
  g_autoptr (GError) error = g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE, "disk_full");

  t.bus->limits = &four_topics;
  hw_log_set_store (t.bus->log, HW_STORE (store), HW_ID_MAX);
  begin (&t, "ann", "ab", "1", NULL);
  g_assert_false (retain (&t, "ann", "c", "1"));
  hw_log_refused (t.bus->log, test_store_take_batch (store), error);
  begin (&t, "ann", "cd", "1", NULL);
  hw_log_accepted (t.bus->log, test_store_take_batch (store));
  test_run (&t);
  assert_values (&t, NULL, "#1 #2 rc(2,2) open");
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);

  g_test_add_func ("/values/outlive-the-ring", test_outlive_the_ring);
  g_test_add_func ("/values/null-removes-one", test_null_removes);
  g_test_add_func ("/values/replay/skips-one-that-was-replaced", test_replaced_meanwhile);
  g_test_add_func ("/values/replay/brings-those-that-a-late-reader-missed", test_late_reader);
  g_test_add_func ("/values/quota/bounds-topics", test_topics_are_bounded);
  g_test_add_func ("/values/quota/bounds-bytes", test_bytes_are_bounded);
  g_test_add_func ("/values/quota/refusal-changes-nothing", test_refusal_changes_nothing);
  g_test_add_func ("/values/quota/counts-events-that-wait", test_waiting_events_count);

  return g_test_run ();
}

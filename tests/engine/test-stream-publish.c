/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-bus.h"

#include "base/error.h"

#include <string.h>

/* Publishing and ids, as a `stream` reader sees them. */

static HwEvent *
build (TestBus *t,
       const char *type,
       const char *data,
       const char *meta,
       guint64 cost_max,
       GError **error)
{
  HwPublication publication = {
    .type = type,
    .principal = t->bus->log->system,
    .data = data,
    .data_length = strlen (data),
    .meta = meta,
    .meta_length = meta != NULL ? strlen (meta) : 0,
  };

  return hw_event_new (&publication, cost_max, t->now, error);
}

static void
test_ids_count_from_one (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_auto (TestResult) first = { 0 };
  g_auto (TestResult) second = { 0 };
  g_autoptr (HwSubscription) subscription = test_live (&t, 0);
  g_autoptr (HwEvent) event = NULL;
  g_autofree char *version = NULL;
  g_autofree char *envelope = NULL;
  gsize length;

  hw_bus_publish (t.bus, test_batch (&t, 1, &first), t.now);
  hw_bus_publish (t.bus, test_batch (&t, 1, &second), t.now);
  g_assert_cmpuint (first.first_id, ==, 1);
  g_assert_cmpuint (second.first_id, ==, 2);
  g_assert_cmpuint (t.bus->log->last_id, ==, 2);

  event = test_take_event (&t, subscription);
  envelope = test_dup_envelope (event, &length);
  version = test_member (envelope, length, "v");
  g_assert_cmpstr (version, ==, "1");
  assert_reads (&t, subscription, "#2 open");
}

static void
assert_meta (const char *meta, const char *expected)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (GError) error = NULL;
  g_autoptr (HwEvent) event = build (&t, "foo", "1", meta, G_MAXUINT64, &error);
  g_autofree char *got = NULL;
  g_autofree char *envelope = NULL;
  gsize length;

  g_assert_no_error (error);
  hw_event_set_id (event, 1);
  envelope = test_dup_envelope (event, &length);
  got = test_member (envelope, length, "_meta");
  g_assert_cmpstr (got, ==, expected);
}

static void
test_meta_gets_a_timestamp (void)
{
  assert_meta ("{\"source\":\"t\"}", "{\"source\":\"t\",\"serverTimestamp\":1700000000000}");
}

static void
test_finite_timestamp_is_kept (void)
{
  assert_meta ("{\"serverTimestamp\":123}", "{\"serverTimestamp\":123}");
  assert_meta ("{\"serverTimestamp\":-1}", "{\"serverTimestamp\":-1}");
  assert_meta ("{\"serverTimestamp\":1.5}", "{\"serverTimestamp\":1.5}");
  assert_meta ("{\"serverTimestamp\":1e400}", "{\"serverTimestamp\":1700000000000}");
  assert_meta ("{\"serverTimestamp\":-1e400,\"a\":1}",
               "{\"serverTimestamp\":1700000000000,\"a\":1}");
  assert_meta ("{\"serverTimestamp\":\"123\"}", "{\"serverTimestamp\":1700000000000}");
  assert_meta ("{\"serverTimestamp\":null}", "{\"serverTimestamp\":1700000000000}");
}

static void
test_bad_data_uses_no_id (void)
{
  static const char *const bad[] = { "NaN",       "Infinity", "\"\xff\"", "",
                                     "undefined", "01",       "{",        "\"\xed\xa0\x80\"" };
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) live = test_live (&t, 0);
  g_autoptr (HwSubscription) replayed = NULL;

  test_pub (&t, 1);
  for (guint i = 0; i < G_N_ELEMENTS (bad); i++)
    {
      g_autoptr (GError) error = NULL;
      g_assert_null (build (&t, "foo", bad[i], NULL, G_MAXUINT64, &error));
      g_assert_error (error, HW_ERROR, HW_ERROR_INVALID_DATA);
    }
  g_assert_cmpuint (t.bus->log->last_id, ==, 1);
  test_pub (&t, 1);
  replayed = test_from (&t, 0);
  assert_reads (&t, live, "#1 #2 open");
  assert_reads (&t, replayed, "#1 #2 rc(2,2) open");
}

static void
test_golden_envelope (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) subscription = test_live (&t, 0);
  g_autoptr (HwEvent) event = NULL;
  g_autofree char *envelope = NULL;

  test_pub (&t, 1);
  event = test_take_event (&t, subscription);
  envelope = test_dup_envelope (event, NULL);
  g_assert_cmpstr (
    envelope, ==,
    "{\"id\":1,\"v\":1,\"type\":\"foo\",\"data\":1,\"_meta\":{\"serverTimestamp\":1}}");
  g_assert_cmpuint (hw_event_get_size (event), ==, 66);
}

static void
test_closed_bus_takes_nothing (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_auto (TestResult) result = { 0 };

  test_pub (&t, 2);
  hw_bus_close (t.bus);
  hw_bus_publish (t.bus, test_batch (&t, 1, &result), t.now);
  g_assert_cmpuint (result.n_calls, ==, 1);
  g_assert_error (result.error, HW_ERROR, HW_ERROR_CLOSED);
  g_assert_cmpuint (t.bus->log->last_id, ==, 2);
  g_assert_cmpuint (t.bus->log->ring.first_id + t.bus->log->ring.length - 1, ==, 2);
}

static void
test_bad_type_uses_no_id (void)
{
  static const char *const bad[] = { "a\nb",
                                     "a\rb",
                                     "a b",
                                     "",
                                     " ",
                                     "\xc3\xa9",
                                     "client_evicted",
                                     "state_resync_required",
                                     "replay_complete",
                                     "slow_client_warning",
                                     "stream_error",
                                     "session_snapshot",
                                     "session_closed",
                                     "gap",
                                     "headway.x" };
  g_auto (TestBus) t = TEST_BUS (0);
  g_autofree char *longest = g_strnfill (128, 'a');
  g_autofree char *too_long = g_strnfill (129, 'a');
  g_autoptr (GError) error = NULL;
  g_autoptr (HwEvent) event = NULL;

  for (guint i = 0; i < G_N_ELEMENTS (bad); i++)
    {
      g_autoptr (GError) refused = NULL;
      g_assert_null (build (&t, bad[i], "1", NULL, G_MAXUINT64, &refused));
      g_assert_error (refused, HW_ERROR, HW_ERROR_INVALID_TYPE);
    }
  g_assert_null (build (&t, too_long, "1", NULL, G_MAXUINT64, &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_INVALID_TYPE);
  g_clear_error (&error);
  event = build (&t, longest, "1", NULL, G_MAXUINT64, &error);
  g_assert_no_error (error);
  g_assert_cmpuint (t.bus->log->last_id, ==, 0);
  g_assert_cmpuint (event->id, ==, 0);
}

/* Cost is data and topic and meta (decision 9): 2 + 10 + 3 + 6. */
static void
test_limit_and_one_more (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autofree char *data = test_string (10);
  g_autoptr (GError) error = NULL;
  g_autoptr (HwEvent) event = build (&t, "foo", data, "{\"a\":1}", 22, &error);

  g_assert_no_error (error);
  g_assert_cmpuint (hw_event_get_cost (event), ==, 22);
  g_assert_null (build (&t, "foo", data, "{\"a\":1}", 21, &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_TOO_LARGE);
  g_assert_cmpint (hw_error_get_details (error)->limit, ==, 21);
  test_pub (&t, 1);
  g_assert_cmpuint (t.bus->log->last_id, ==, 1);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/stream/publish/ids-count-from-one", test_ids_count_from_one);
  g_test_add_func ("/stream/publish/meta-gets-a-timestamp", test_meta_gets_a_timestamp);
  g_test_add_func ("/stream/publish/finite-timestamp-is-kept", test_finite_timestamp_is_kept);
  g_test_add_func ("/stream/publish/bad-data-uses-no-id", test_bad_data_uses_no_id);
  g_test_add_func ("/stream/publish/golden-envelope", test_golden_envelope);
  g_test_add_func ("/stream/publish/closed-bus-takes-nothing", test_closed_bus_takes_nothing);
  g_test_add_func ("/stream/publish/bad-type-uses-no-id", test_bad_type_uses_no_id);
  g_test_add_func ("/stream/publish/limit-and-one-more", test_limit_and_one_more);
  return g_test_run ();
}

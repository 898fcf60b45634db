/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-route.h"

/* The reader that somebody gets who names no option: a position in the log (decision 70). */

static HwSubscription *
follow (TestBus *t, const char *patterns)
{
  g_autoptr (HwFilter) filter = test_filter (patterns, NULL);
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.filter = filter;
  return test_subscribe (t, &options);
}

static void
pub_on (TestBus *t, const char *topic, guint n)
{
  for (guint i = 0; i < n; i++)
    test_publish (t, test_event_at (t, NULL, topic, 40, FALSE));
}

/* A burst larger than any queue: no warning, no loss, one order. */
static void
test_burst (void)
{
  g_auto (TestBus) t = TEST_BUS ();
  g_autoptr (HwSubscription) reader = follow (&t, NULL);

  test_pub (&t, 20000);
  g_assert_cmpuint (hw_subscription_get_stats (reader).queued, ==, 20000);
  g_assert_cmpuint (hw_subscription_get_stats (reader).queued_bytes, ==, 0);
  for (guint64 id = 1; id <= 20000; id++)
    {
      g_autoptr (HwEvent) event = test_take_event (&t, reader);

      g_assert_cmpuint (event->id, ==, id);
    }
  g_assert_false (hw_subscription_is_ready (reader));
  g_assert_cmpint (hw_subscription_get_stats (reader).state, ==, HW_STATE_LIVE);
  assert_books (reader);
}

static void
test_gap_in_its_place (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 3, .channel_capacity = 1);
  g_autoptr (HwSubscription) reader = follow (&t, NULL);

  test_pub (&t, 2);
  assert_route_take (&t, reader, 1, "#1");
  test_pub (&t, 5);
  assert_route_take (&t, reader, 2, "gap(ring,-,3,-,2..4) #5");
  test_pub (&t, 1);
  assert_route_take (&t, reader, 9, "#6 #7 #8");
  g_assert_cmpuint (reader->dropped, ==, 3);
  assert_books (reader);
}

/* The ring has dropped only events that were not for this reader. */
static void
test_no_gap_for_others (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 3);
  g_autoptr (HwSubscription) reader = follow (&t, "a.b");

  pub_on (&t, "x.y", 10);
  pub_on (&t, "a.b", 1);
  pub_on (&t, "x.y", 1);
  pub_on (&t, "a.b", 1);
  g_assert_cmpuint (hw_subscription_get_stats (reader).queued, ==, 2);
  assert_route_take (&t, reader, 9, "#11 #13");
  pub_on (&t, "x.y", 10);
  assert_route_take (&t, reader, 9, "position()");
  g_assert_cmpuint (reader->dropped, ==, 0);
}

/* Behind a replay it goes on where the replay ends. */
static void
test_replay (void)
{
  g_auto (TestBus) t = TEST_BUS (.channel_capacity = 1);
  g_autoptr (HwSubscription) reader = NULL;
  HwSubscribeOptions options;

  test_pub (&t, 3);
  hw_subscribe_options_init (&options);
  options.cursor = (HwCursor){ .is_set = TRUE, .last_event_id = 1 };
  reader = test_subscribe (&t, &options);
  test_pub (&t, 3);
  assert_route_take (&t, reader, 9, "#2 #3 rc(2) #4 #5 #6");
  assert_books (reader);
}

/* --- Events of Headway's own (decision 80) ---------------------------------------------------- */

static HwSubscription *
resume (TestBus *t, guint64 last_event_id, const char *epoch, const char *patterns)
{
  g_autoptr (HwFilter) filter = test_filter (patterns, NULL);
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.cursor = (HwCursor){ TRUE, last_event_id, epoch };
  options.filter = filter;
  return test_subscribe (t, &options);
}

static void
assert_resumed (TestBus *t, guint64 last_event_id, const char *epoch, const char *expected)
{
  g_autoptr (HwSubscription) reader = resume (t, last_event_id, epoch, NULL);
  g_autofree char *taken = test_route_take_resumable (t, reader, 9);

  g_assert_cmpstr (taken, ==, expected);
}

static void
test_resumed (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 3);

  test_pub (&t, 8);
  assert_resumed (&t, 5, "epoch-a", "#6@6 #7@7 #8@8 rc(3)@8");
  assert_resumed (&t, 1, "epoch-a", "gap(ring,-,4,-,2..5)@5 #6@6 #7@7 #8@8 rc(3)@8");
  assert_resumed (&t, 8, "epoch-a", "rc(0)@8");
}

/* Cursor 0 asks for all that is kept. With an epoch it is the place of a reader who was there
 * before the first event. */
static void
test_all_that_is_kept (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 2);

  test_pub (&t, 5);
  assert_resumed (&t, 0, NULL, "#4@4 #5@5 rc(2)@5");
  assert_resumed (&t, 0, "epoch-a", "gap(ring,-,3,-,1..3)@3 #4@4 #5@5 rc(2)@5");
}

/* The epoch began at id 100, which was the last one of the epoch before. */
static void
test_restart (void)
{
  g_auto (TestBus) t = test_bus_new ((HwBusOptions){ 0 }, "epoch-b", 100);

  assert_resumed (&t, 100, "epoch-a", "rc(0)@100");
  assert_resumed (&t, 99, "epoch-a", "gap(restart,-,-,-,100..100)@100 rc(0)@100");
  test_pub (&t, 2);
  assert_resumed (&t, 100, "epoch-a", "#101@101 #102@102 rc(2)@102");
  assert_resumed (&t, 7, NULL, "gap(restart,-,-,-,8..100)@100 #101@101 #102@102 rc(2)@102");
  assert_resumed (&t, 500, "epoch-c",
                  "gap(unknown_position,-,-,-,-..-)@100 #101@101 #102@102 rc(2)@102");
}

/* headwayd was stopped cleanly since the crash behind which this epoch began. */
static void
test_epoch_goes_on (void)
{
  g_auto (TestBus) t = test_bus_new ((HwBusOptions){ .ring_size = 2 }, "epoch-b", 100);

  t.bus->log->start_id = 98;
  test_pub (&t, 4);
  assert_resumed (&t, 2, "epoch-a", "gap(restart,-,-,-,3..102)@102 #103@103 #104@104 rc(2)@104");
  assert_resumed (&t, 99, "epoch-b", "gap(ring,-,3,-,100..102)@102 #103@103 #104@104 rc(2)@104");
}

/* The place is no place of this epoch, nor of an earlier one. */
static void
test_unknown_position (void)
{
  static const char expected[] = "gap(unknown_position,-,-,-,-..-)@3 #4@4 #5@5 rc(2)@5";
  g_auto (TestBus) t = TEST_BUS (.ring_size = 2);

  test_pub (&t, 5);
  assert_resumed (&t, 99999999, NULL, expected);
  assert_resumed (&t, 5, "epoch-z", expected);
  assert_resumed (&t, 1, "epoch-z", expected);
}

/* A reader whose filter lets nothing pass is told its position once a quarter of the ring has
 * passed, and goes on from there without an alarm. */
static void
test_told_its_position (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 64);
  g_autoptr (HwSubscription) reader = follow (&t, "a.b");
  g_autofree char *none = NULL;
  g_autofree char *first = NULL;

  pub_on (&t, "x.y", 15);
  g_assert_false (hw_subscription_is_ready (reader));
  pub_on (&t, "x.y", 1);
  g_assert_true (hw_subscription_is_ready (reader));
  g_assert_false (hw_subscription_has_events (reader));
  first = test_route_take_resumable (&t, reader, 9);
  g_assert_cmpstr (first, ==, "position()@16");
  g_assert_false (hw_subscription_is_ready (reader));
  for (guint i = 0; i < 20; i++)
    {
      pub_on (&t, "x.y", 10);
      g_free (test_route_take (&t, reader, 9));
    }
  g_clear_object (&reader);
  reader = resume (&t, 210, "epoch-a", "a.b");
  none = test_route_take_resumable (&t, reader, 9);
  g_assert_cmpstr (none, ==, "rc(0)@216");
}

static void
test_event_in_place_of_position (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 64);
  g_autoptr (HwSubscription) reader = follow (&t, "a.b");

  pub_on (&t, "x.y", 16);
  pub_on (&t, "a.b", 1);
  assert_route_take (&t, reader, 9, "#17");
  g_assert_false (hw_subscription_is_ready (reader));
}

/* Large events pass through the ring sooner. */
static void
test_position_by_bytes (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 1000, .ring_max_bytes = 16000);
  g_autoptr (HwSubscription) reader = follow (&t, "a.b");

  for (guint i = 0; i < 4; i++)
    test_publish (&t, test_event_at (&t, NULL, "x.y", 1000, FALSE));
  assert_route_take (&t, reader, 9, "position()");
}

static void
test_seeds_move_readers (void)
{
  g_auto (TestBus) t = TEST_BUS ();
  g_autoptr (HwSubscription) reader = follow (&t, NULL);
  g_autofree char *taken = NULL;

  test_seed (&t, 5);
  taken = test_route_take_resumable (&t, reader, 9);
  g_assert_cmpstr (taken, ==, "position()@5");
}

static void
test_last_words (void)
{
  g_auto (TestBus) t = TEST_BUS ();
  g_autoptr (HwSubscription) reader = follow (&t, NULL);
  g_autoptr (HwSubscription) dead = follow (&t, NULL);
  g_autofree char *closed = NULL;

  test_pub (&t, 1);
  hw_subscription_evict_idle (dead, 30000, 30000);
  assert_route_take (&t, dead, 9, "#1 over(dead)");
  g_assert_cmpint (hw_subscription_get_stats (dead).state, ==, HW_STATE_EVICTED);
  hw_bus_start_closing (t.bus, t.now);
  closed = test_route_take_resumable (&t, reader, 9);
  g_assert_cmpstr (closed, ==, "#1@1 closed@2 over(bus)@2");
  g_assert_true (hw_subscription_is_finished (reader));
}

/* A stop does not wait until readers have the last word. */
static void
test_stop (void)
{
  g_auto (TestBus) t = TEST_BUS ();
  g_autoptr (HwSubscription) reader = follow (&t, NULL);

  t.bus->is_stopping = TRUE;
  hw_bus_close (t.bus);
  g_assert_false (hw_subscription_has_events (reader));
  assert_route_take (&t, reader, 9, "over(stop)");
}

/* In mode `routed` the words say from where to resume, too. */
static void
test_routed (void)
{
  g_auto (TestBus) t = TEST_BUS ();
  HwSubscribeOptions options;
  g_autoptr (HwSubscription) reader = NULL;
  g_autofree char *taken = NULL;

  hw_subscribe_options_init (&options);
  options.mode = HW_MODE_ROUTED;
  options.route.budget_bytes = 200;
  reader = test_subscribe (&t, &options);
  test_pub_as (&t, "alice", 100, 3);
  taken = test_route_take_resumable (&t, reader, 9);
  g_assert_cmpstr (taken, ==, "gap(budget,alice,1,100,1..1)@1 alice#2@2 alice#3@3");
}

int
main (int argc, char *argv[])
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/position/resumed-behind-what-the-ring-dropped", test_resumed);
  g_test_add_func ("/position/cursor-0-gets-all-that-is-kept", test_all_that_is_kept);
  g_test_add_func ("/position/restart-is-told-only-to-who-missed-something", test_restart);
  g_test_add_func ("/position/no-count-reaches-over-a-start", test_epoch_goes_on);
  g_test_add_func ("/position/unknown-position-gets-all-that-is-kept", test_unknown_position);
  g_test_add_func ("/position/told-after-a-quarter-of-the-ring", test_told_its_position);
  g_test_add_func ("/position/not-told-with-an-event", test_event_in_place_of_position);
  g_test_add_func ("/position/told-after-a-quarter-of-the-bytes", test_position_by_bytes);
  g_test_add_func ("/position/told-after-seeds", test_seeds_move_readers);
  g_test_add_func ("/position/last-words", test_last_words);
  g_test_add_func ("/position/stop-waits-for-no-last-word", test_stop);
  g_test_add_func ("/position/routed-words-say-where-to-resume", test_routed);
  g_test_add_func ("/position/burst", test_burst);
  g_test_add_func ("/position/gap-in-its-place", test_gap_in_its_place);
  g_test_add_func ("/position/no-gap-for-others", test_no_gap_for_others);
  g_test_add_func ("/position/replay", test_replay);
  return g_test_run ();
}

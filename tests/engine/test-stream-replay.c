/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-bus.h"

#include <string.h>

/* Replay and cursors (decision 53), and that a take is bounded. */

/* Ring 3, pub 5: the ring holds 3, 4, 5 and the next id is 6. */
static TestBus
bus_345 (void)
{
  TestBus t = TEST_BUS (.ring_size = 3);

  test_pub (&t, 5);
  return t;
}

/* --- C. Replay and cursor ------------------------------------------------------------------- */

static void
test_no_cursor (void)
{
  g_auto (TestBus) t = bus_345 ();
  g_autoptr (HwSubscription) subscription = test_live (&t, 0);

  g_assert_cmpint (hw_subscription_get_stats (subscription).state, ==, HW_STATE_LIVE);
  g_assert_false (hw_subscription_is_ready (subscription));
  assert_reads (&t, subscription, "open");
}

static void
test_cursor_0 (void)
{
  g_auto (TestBus) t = bus_345 ();
  g_autoptr (HwSubscription) subscription = test_from (&t, 0);

  g_assert_cmpint (hw_subscription_get_stats (subscription).state, ==, HW_STATE_REPLAYING);
  assert_reads (&t, subscription, "resync(ring_evicted,0,3) #3 #4 #5 rc(3,5) open");
  g_assert_cmpint (hw_subscription_get_stats (subscription).state, ==, HW_STATE_LIVE);
}

static void
test_cursor_1 (void)
{
  g_auto (TestBus) t = bus_345 ();

  assert_from (&t, 1, NULL, "resync(ring_evicted,1,3) #3 #4 #5 rc(3,5) open");
}

static void
test_cursor_at_the_boundary (void)
{
  g_auto (TestBus) t = bus_345 ();

  assert_from (&t, 2, NULL, "#3 #4 #5 rc(3,5) open");
}

static void
test_cursor_3 (void)
{
  g_auto (TestBus) t = bus_345 ();

  assert_from (&t, 3, NULL, "#4 #5 rc(2,5) open");
}

static void
test_caught_up (void)
{
  g_auto (TestBus) t = bus_345 ();

  assert_from (&t, 5, NULL, "rc(0) open");
}

static void
test_cursor_ahead (void)
{
  g_auto (TestBus) t = bus_345 ();

  assert_from (&t, 6, NULL, "resync(epoch_reset,6,3) #3 #4 #5 rc(3,5) open");
}

static void
test_largest_cursor_in_full (void)
{
  g_auto (TestBus) t = bus_345 ();

  assert_from (&t, HW_ID_MAX, NULL, "resync(epoch_reset,9007199254740991,3) #3 #4 #5 rc(3,5) open");
}

static void
test_ring_of_one (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 1);

  test_pub (&t, 5);
  assert_from (&t, 4, NULL, "#5 rc(1,5) open");
  assert_from (&t, 3, NULL, "resync(ring_evicted,3,5) #5 rc(1,5) open");
}

static void
test_virgin_bus (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) subscription = NULL;

  assert_from (&t, 0, NULL, "rc(0) open");
  subscription = test_from (&t, 1);
  assert_reads (&t, subscription, "resync(epoch_reset,1,1) rc(0) open");
  test_pub (&t, 1);
  assert_reads (&t, subscription, "#1 open");
}

static void
test_full_ring (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 8000);

  test_pub (&t, 8001);
  assert_from (&t, 0, NULL, "resync(ring_evicted,0,2) #2..#8001 rc(8000,8001) open");
}

static HwSubscription *
from_zero_with_cap (TestBus *t, guint max_queued)
{
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.is_session = TRUE;
  options.max_queued = max_queued;
  options.cursor.is_set = TRUE;
  return test_subscribe (t, &options);
}

static void
test_replay_is_outside_the_cap (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) subscription = NULL;

  test_pub (&t, 10);
  subscription = from_zero_with_cap (&t, 2);
  assert_reads (&t, subscription, "#1..#10 rc(10,10) open");
  test_pub (&t, 1);
  assert_reads (&t, subscription, "#11 open");
}

static void
test_live_counts_at_once (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) subscription = NULL;

  test_pub (&t, 5);
  subscription = from_zero_with_cap (&t, 2);
  test_pub (&t, 3);
  assert_reads (&t, subscription,
                "#1..#5 rc(5,5) #6 #7 warn(2,2,7,132," BC
                ",frames) evict(queue_overflow,8,2,2,132," BC ") end");
}

static void
test_replay_is_outside_the_byte_cap (void)
{
  g_auto (TestBus) t = TEST_BUS (.max_queued_bytes = 64);
  g_autoptr (HwSubscription) subscription = NULL;

  for (guint i = 0; i < 3; i++)
    test_pub_chars (&t, 512);
  subscription = test_from (&t, 0);
  assert_reads (&t, subscription, "#1 #2 #3 rc(3,3) open");
  test_pub_chars (&t, 512);
  assert_reads (&t, subscription, "#4 warn(1,256,4,579,64,bytes) open");
}

static void
on_event_subscribe (HwBus *bus, HwEvent *event, HwInstant now, gpointer user_data)
{
  HwSubscription **subscription = user_data;
  HwSubscribeOptions options;

  if (*subscription != NULL)
    return;
  hw_subscribe_options_init (&options);
  options.is_session = TRUE;
  options.cursor = (HwCursor){ .is_set = TRUE, .last_event_id = event->id - 1 };
  *subscription = hw_bus_subscribe (bus, &options, test_instant (0), NULL);
}

static void
assert_every_id_once (const char *script, guint64 first, guint64 last)
{
  g_auto (GStrv) words = g_strsplit (script, " ", -1);
  guint64 next = first;

  for (guint i = 0; words[i] != NULL; i++)
    {
      const char *range = strstr (words[i], "..#");

      if (words[i][0] != '#')
        continue;
      g_assert_cmpuint (g_ascii_strtoull (words[i] + 1, NULL, 10), ==, next);
      next = range != NULL ? g_ascii_strtoull (range + 3, NULL, 10) + 1 : next + 1;
    }
  g_assert_cmpuint (next, ==, last + 1);
}

/* @user_data: a HwSubscription **, nullable: for the one event after it was set. */
static void
on_event_subscribe_there (HwBus *bus, HwEvent *event, HwInstant now, gpointer user_data)
{
  HwSubscription ***there = user_data;

  if (*there != NULL)
    on_event_subscribe (bus, event, now, g_steal_pointer (there));
}

/* The engine has one thread, so the only race is a subscribe at any point of a publish: between
 * dispatches of a batch, and from inside an event that is being published. */
static void
test_subscribe_at_any_moment (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 100);
  HwSubscription **there = NULL;

  hw_bus_add_observer (t.bus, on_event_subscribe_there, &there, NULL);
  for (guint i = 0; i < 100000 / TEST_SLOWDOWN; i++)
    {
      g_autoptr (HwSubscription) subscription = NULL;
      g_autofree char *got = NULL;
      guint64 first = t.bus->log->last_id + 1;
      guint before = i % 3;
      guint after = i % 4;

      test_pub (&t, before);
      if (i % 2 == 0)
        subscription = test_from (&t, first - 1);
      else
        {
          there = &subscription;
          test_pub (&t, 1);
          g_assert_nonnull (subscription);
        }
      test_pub (&t, after);
      got = test_take_all (&t, subscription);
      assert_every_id_once (got, i % 2 == 0 ? first : first + before, t.bus->log->last_id);
    }
}

static void
test_subscribe_within_a_batch (void)
{
  g_auto (TestBus) t = TEST_BUS (0);

  for (guint turn = 0; turn < 4; turn++)
    {
      g_autoptr (HwSubscription) subscription = NULL;
      g_autofree char *expected = NULL;
      guint first = (guint) t.bus->log->last_id + 1;
      guint n = 32 * (turn + 1);

      hw_bus_publish (t.bus, test_batch (&t, 200, NULL), t.now);
      for (guint i = 0; i < turn; i++)
        hw_bus_run (t.bus, t.now);
      subscription = test_from (&t, first - 1);
      test_run (&t);
      expected = g_strdup_printf ("#%u..#%u rc(%u,%u) #%u..#%u open", first, first + n - 1, n,
                                  first + n - 1, first + n, first + 199);
      assert_reads (&t, subscription, expected);
    }
}

static void
test_overtaken (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 10);
  g_autoptr (HwSubscription) subscription = NULL;

  test_pub (&t, 10);
  subscription = test_from (&t, 0);
  assert_take (&t, subscription, 2, "#1 #2");
  test_pub (&t, 5);
  assert_reads (&t, subscription, "resync(ring_evicted,2,6) #6..#10 rc(7,10) #11..#15 open");
}

/* Nothing is said where nothing is missing; after the replay the live events go on. */
static void
test_overtaken_edges (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 4);
  g_autoptr (HwSubscription) exact = NULL;
  g_autoptr (HwSubscription) beyond = NULL;
  g_autoptr (HwSubscription) unread = NULL;
  g_autoptr (HwSubscription) twice = NULL;

  test_pub (&t, 4);
  exact = test_from (&t, 0);
  beyond = test_from (&t, 0);
  unread = test_from (&t, 0);
  assert_take (&t, exact, 2, "#1 #2");
  assert_take (&t, beyond, 1, "#1");
  test_pub (&t, 2);
  assert_reads (&t, exact, "#3 #4 rc(4,4) #5 #6 open");
  test_pub (&t, 7);
  assert_reads (&t, beyond, "resync(ring_evicted,1,5) rc(1,1) #5..#13 open");
  assert_reads (&t, unread, "resync(ring_evicted,0,5) rc(0) #5..#13 open");

  twice = test_from (&t, 9);
  assert_take (&t, twice, 1, "#10");
  test_pub (&t, 2);
  assert_take (&t, twice, 2, "resync(ring_evicted,10,12) #12");
  test_pub (&t, 2);
  assert_reads (&t, twice, "resync(ring_evicted,12,14) rc(2,12) #14..#17 open");
}

/* An opening resync promises the id that comes next, also if the ring went on before it was
 * read. There are never two resyncs in a row. */
static void
test_opening_overtaken (void)
{
  g_auto (TestBus) t = bus_345 ();
  g_autoptr (HwSubscription) evicted = test_from (&t, 0);
  g_autoptr (HwSubscription) reset = test_from_epoch (&t, 4, "dead");
  g_autoptr (HwSubscription) gone = test_from (&t, 0);

  test_pub (&t, 1);
  assert_reads (&t, evicted, "resync(ring_evicted,0,4) #4 #5 rc(2,5) #6 open");
  assert_reads (&t, reset, "resync(epoch_reset,4,4,epoch_mismatch) #4 #5 rc(2,5) #6 open");
  test_pub (&t, 3);
  assert_reads (&t, gone, "resync(ring_evicted,0,6) rc(0) #6..#9 open");
}

/* --- Filters -------------------------------------------------------------------------------- */

static HwSubscription *
filtered_from (TestBus *t, guint64 cursor, const char *patterns, const char *types)
{
  g_autoptr (HwFilter) filter = test_filter (patterns, types);
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.is_session = TRUE;
  options.filter = filter;
  options.cursor = (HwCursor){ .is_set = TRUE, .last_event_id = cursor };
  return test_subscribe (t, &options);
}

static void
test_filtered_replay (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) topics = NULL;
  g_autoptr (HwSubscription) types = NULL;
  g_autoptr (HwSubscription) both = NULL;
  g_autoptr (HwSubscription) nothing = NULL;

  for (guint i = 0; i < 4; i++)
    test_pub_on (&t, i % 2 == 0 ? "a.b" : "a.c", i < 2 ? "foo" : "bar");
  topics = filtered_from (&t, 0, "a.b", NULL);
  types = filtered_from (&t, 0, NULL, "bar");
  both = filtered_from (&t, 0, "*.c a.*", "foo baz");
  nothing = filtered_from (&t, 0, "z", NULL);
  test_pub_on (&t, "a.b", "bar");
  assert_reads (&t, topics, "#1 #3 rc(2,3,filtered) #5 open");
  assert_reads (&t, types, "#3 #4 rc(2,4,filtered) #5 open");
  assert_reads (&t, both, "#1 #2 rc(2,2,filtered) open");
  assert_reads (&t, nothing, "rc(0,filtered) open");
}

/* A take looks at a bounded number of events that do not match (32), then comes back. */
static void
test_filtered_in_turns (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) subscription = NULL;

  for (guint i = 0; i < 100; i++)
    test_pub_on (&t, "other", NULL);
  test_pub_on (&t, "mine", NULL);
  subscription = filtered_from (&t, 0, "mine", NULL);
  for (guint i = 0; i < 3; i++)
    {
      assert_take (&t, subscription, 10, "");
      g_assert_true (hw_subscription_is_ready (subscription));
    }
  assert_take (&t, subscription, 1, "#101");
  assert_reads (&t, subscription, "rc(1,101,filtered) open");
}

static void
test_max_bytes (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) subscription = NULL;
  HwDelivery deliveries[10];

  test_pub (&t, 5);
  subscription = test_from (&t, 0);
  for (guint i = 0; i < 2; i++)
    {
      guint n = hw_subscription_take (subscription, t.now, 10, 66 * 2, G_MAXUINT64, deliveries);
      g_assert_cmpuint (n, ==, 2);
      hw_event_unref (deliveries[0].event);
      hw_event_unref (deliveries[1].event);
    }
  /* The first one whatever its size. */
  g_assert_cmpuint (hw_subscription_take (subscription, t.now, 10, 1, G_MAXUINT64, deliveries), ==,
                    1);
  hw_event_unref (deliveries[0].event);
  assert_reads (&t, subscription, "rc(5,5) open");
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/stream/replay/no-cursor", test_no_cursor);
  g_test_add_func ("/stream/replay/cursor-0", test_cursor_0);
  g_test_add_func ("/stream/replay/cursor-1", test_cursor_1);
  g_test_add_func ("/stream/replay/cursor-at-the-boundary", test_cursor_at_the_boundary);
  g_test_add_func ("/stream/replay/cursor-3", test_cursor_3);
  g_test_add_func ("/stream/replay/caught-up", test_caught_up);
  g_test_add_func ("/stream/replay/cursor-ahead", test_cursor_ahead);
  g_test_add_func ("/stream/replay/largest-cursor-in-full", test_largest_cursor_in_full);
  g_test_add_func ("/stream/replay/ring-of-one", test_ring_of_one);
  g_test_add_func ("/stream/replay/virgin-bus", test_virgin_bus);
  g_test_add_func ("/stream/replay/full-ring", test_full_ring);
  g_test_add_func ("/stream/replay/replay-is-outside-the-cap", test_replay_is_outside_the_cap);
  g_test_add_func ("/stream/replay/live-counts-at-once", test_live_counts_at_once);
  g_test_add_func ("/stream/replay/replay-is-outside-the-byte-cap",
                   test_replay_is_outside_the_byte_cap);
  g_test_add_func ("/stream/replay/subscribe-at-any-moment", test_subscribe_at_any_moment);
  g_test_add_func ("/stream/replay/subscribe-within-a-batch", test_subscribe_within_a_batch);
  g_test_add_func ("/stream/replay/overtaken", test_overtaken);
  g_test_add_func ("/stream/replay/overtaken-at-the-edges", test_overtaken_edges);
  g_test_add_func ("/stream/replay/opening-resync-overtaken", test_opening_overtaken);
  g_test_add_func ("/stream/filter/replay-and-live", test_filtered_replay);
  g_test_add_func ("/stream/filter/looks-in-turns", test_filtered_in_turns);
  g_test_add_func ("/stream/take/max-bytes", test_max_bytes);
  return g_test_run ();
}

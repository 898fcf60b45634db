/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-watcher.h"

#include <string.h>

/* Order and observers. */

static void
test_observer_sees_every_handle (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_auto (TestWatcher) w = test_watcher (&t);
  g_autoptr (HwBus) other = g_object_ref (t.bus);

  hw_bus_add_observer (t.bus, test_watcher_see, &w, NULL);
  hw_bus_publish (other, test_batch_on (other, "a", NULL, NULL), t.now);
  g_assert_cmpstr (w.seen->str, ==, "a:1");
}

static void
on_done_note (HwBatch *batch, const GError *error, gpointer user_data)
{
  g_string_append (user_data, " done");
}

static void
on_event_second_publisher (HwBus *bus, HwEvent *event, HwInstant now, gpointer user_data)
{
  GString *order = user_data;

  g_string_append_printf (order, " begin:%" G_GUINT64_FORMAT, event->id);
  if (event->id == 1)
    hw_bus_publish (bus, test_batch_on (bus, "second", on_done_note, order), test_instant (0));
  g_string_append_printf (order, " end:%" G_GUINT64_FORMAT, event->id);
}

/* As an interleaving: a second publish while the first is inside an observer does not complete, nor
 * begin, before the first has ended. */
static void
test_second_publish_waits (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (GString) order = g_string_new (NULL);

  hw_bus_add_observer (t.bus, on_event_second_publisher, order, NULL);
  hw_bus_publish (t.bus, test_batch_on (t.bus, "first", on_done_note, order), t.now);
  g_assert_cmpstr (order->str, ==, " begin:1 end:1 done begin:2 end:2 done");
}

static void
test_nested_publish (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_auto (TestWatcher) w = test_watcher (&t);

  w.n_nested = 1;
  hw_bus_add_observer (t.bus, test_watcher_see, &w, NULL);
  hw_bus_publish (t.bus, test_batch_on (t.bus, "outer", NULL, NULL), t.now);
  g_assert_cmpstr (w.seen->str, ==, "outer:1 inner:2");
}

static void
test_nested_publish_in_order_for_readers (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_auto (TestWatcher) w = test_watcher (&t);
  g_auto (TestWatcher) later = test_watcher (&t);
  g_autoptr (HwSubscription) live = test_live (&t, 0);
  g_autoptr (HwSubscription) inner = test_filtered (&t, "inner", NULL);
  g_autoptr (HwSubscription) replayed = NULL;
  TestSink sink;
  g_autofree char *got = NULL;

  test_sink_init (&sink, G_MAXUINT);
  hw_subscription_attach (live, &sink.base, NULL);
  w.n_nested = 2;
  hw_bus_add_observer (t.bus, test_watcher_see, &w, NULL);
  hw_bus_add_observer (t.bus, test_watcher_see, &later, NULL);
  hw_bus_publish (t.bus, test_batch_on (t.bus, "outer", NULL, NULL), t.now);
  replayed = test_from (&t, 0);
  g_assert_cmpstr (w.seen->str, ==, "outer:1 inner:2 inner:3");
  g_assert_cmpstr (later.seen->str, ==, "outer:1 inner:2 inner:3");
  got = test_sink_end (&sink);
  g_assert_cmpstr (got, ==, "#1 #2 #3");
  assert_reads (&t, inner, "#2 #3 open");
  assert_reads (&t, replayed, "#1 #2 #3 rc(3,3) open");
  test_sink_clear (&sink);
}

static void
on_event_add_many (HwBus *bus, HwEvent *event, HwInstant now, gpointer user_data)
{
  if (event->id == 1)
    for (guint i = 0; i < 50; i++)
      hw_bus_add_observer (bus, test_watcher_see, user_data, NULL);
}

static void
test_observer_adds (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_auto (TestWatcher) w = test_watcher (&t);

  hw_bus_add_observer (t.bus, on_event_add_many, &w, NULL);
  test_pub (&t, 1);
  g_assert_cmpstr (w.seen->str, ==, "");
  test_pub (&t, 1);
  g_assert_cmpuint (w.seen->len, ==, 50 * strlen ("foo:2 ") - 1);
}

static void
count_destroy (gpointer user_data)
{
  ++*(guint *) user_data;
}

static void
test_observers_go_with_the_bus (void)
{
  TestBus t = TEST_BUS (0);
  guint n_destroyed = 0;

  for (guint i = 0; i < 3; i++)
    hw_bus_add_observer (t.bus, test_watcher_see, &n_destroyed, count_destroy);
  test_bus_clear (&t);
  g_assert_cmpuint (n_destroyed, ==, 3);
}

/* As an interleaving: eight publishers in turn, each tenth publish with one nested in it. */
static void
on_event_nest (HwBus *bus, HwEvent *event, HwInstant now, gpointer user_data)
{
  guint *n_left = user_data;

  if (event->id % 10 != 0 || *n_left == 0)
    return;
  --*n_left;
  hw_bus_publish (bus, test_batch_on (bus, "p.nested", NULL, NULL), test_instant (0));
}

static void
test_eight_publishers (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) subscription = test_filtered (&t, "p.*", NULL);
  g_autofree char *got = NULL;
  g_autofree char *expected = NULL;
  guint n_left = 8000 / TEST_SLOWDOWN;
  TestSink sink;

  test_sink_init (&sink, G_MAXUINT);
  hw_subscription_attach (subscription, &sink.base, NULL);
  hw_bus_add_observer (t.bus, on_event_nest, &n_left, NULL);
  for (guint i = 0; i < 8 * 9000 / TEST_SLOWDOWN; i++)
    {
      g_autofree char *topic = g_strdup_printf ("p.%u", i % 8);
      hw_bus_publish (t.bus, test_batch_on (t.bus, topic, NULL, NULL), t.now);
    }
  while (n_left-- > 0)
    hw_bus_publish (t.bus, test_batch_on (t.bus, "p.rest", NULL, NULL), t.now);
  got = test_sink_end (&sink);
  expected = g_strdup_printf ("#1..#%u", 80000 / TEST_SLOWDOWN);
  g_assert_cmpstr (got, ==, expected);
  test_sink_clear (&sink);
}

static void
test_only_events_take_ids (void)
{
  g_auto (TestBus) t = TEST_BUS (0);
  g_autoptr (HwSubscription) subscription = NULL;

  /* Subscribing, leaving and notices take no id. */
  for (guint i = 1; i <= 10; i++)
    {
      g_clear_object (&subscription);
      subscription = test_live (&t, 1);
      test_pub (&t, 1);
      g_assert_cmpuint (t.bus->log->last_id, ==, i);
    }
}

static void
on_event_tally (HwBus *bus, HwEvent *event, HwInstant now, gpointer user_data)
{
  ++*(guint64 *) user_data;
}

static void
test_tally_of_an_observer (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = 1024);
  g_autoptr (HwSubscription) subscription = test_from (&t, 0);
  const guint lag = 100000 / TEST_SLOWDOWN;
  guint64 tally = 0;

  hw_bus_add_observer (t.bus, on_event_tally, &tally, NULL);
  test_pub (&t, lag + 1024);
  g_assert_cmpuint (tally, ==, lag + 1024);
  g_assert_cmpuint (t.bus->log->ring.first_id, ==, lag + 1);
  assert_reads (&t, subscription,
                "rc(0) #1..#192 warn(192,256,192,12948," BC ",frames) #193..#256 "
                "evict(queue_overflow,257,256,256,17300," BC ") end");
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/bus/order/observer-sees-every-handle", test_observer_sees_every_handle);
  g_test_add_func ("/bus/order/second-publish-waits", test_second_publish_waits);
  g_test_add_func ("/bus/order/nested-publish", test_nested_publish);
  g_test_add_func ("/bus/order/nested-publish-in-order-for-readers",
                   test_nested_publish_in_order_for_readers);
  g_test_add_func ("/bus/order/eight-publishers", test_eight_publishers);
  g_test_add_func ("/bus/order/only-events-take-ids", test_only_events_take_ids);
  g_test_add_func ("/bus/order/tally-of-an-observer", test_tally_of_an_observer);
  g_test_add_func ("/bus/observers/one-adds-others", test_observer_adds);
  g_test_add_func ("/bus/observers/go-with-the-bus", test_observers_go_with_the_bus);
  return g_test_run ();
}

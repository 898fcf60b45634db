/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-bus.h"
#include "fixture-store.h"

#include "base/error.h"

/* A durable bus publishes what its store has accepted (decision 100). */

typedef struct
{
  TestBus t;
  TestStore *store;     /* owned */
  HwLog *log;           /* borrowed */
  HwSubscription *live; /* owned */
} Fixture;

static void
set_up (Fixture *self, guint ring_size)
{
  self->t = TEST_BUS (.storage = HW_STORAGE_DURABLE, .ring_size = ring_size);
  self->store = test_store_new ();
  self->log = self->t.bus->log;
  self->live = test_live (&self->t, 0);
  hw_log_set_store (self->log, HW_STORE (self->store), HW_ID_MAX);
}

static void
tear_down (Fixture *self)
{
  g_clear_object (&self->live);
  test_bus_clear (&self->t);
  g_clear_object (&self->store);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (Fixture, tear_down)

static void
publish (Fixture *self, guint n, TestResult *result)
{
  hw_bus_publish (self->t.bus, test_batch (&self->t, n, result), self->t.now);
}

static void
accept_next (Fixture *self)
{
  hw_log_accepted (self->log, test_store_take_batch (self->store));
  test_run (&self->t);
}

static void
test_waits_for_the_store (void)
{
  g_auto (Fixture) f = { 0 };
  g_auto (TestResult) result = { 0 };

  set_up (&f, 0);
  publish (&f, 2, &result);
  test_run (&f.t);
  g_assert_cmpuint (result.n_calls, ==, 0);
  assert_reads (&f.t, f.live, "open");
  accept_next (&f);
  g_assert_cmpuint (result.n_calls, ==, 1);
  g_assert_cmpuint (result.first_id, ==, 1);
  assert_reads (&f.t, f.live, "#1 #2 open");
}

static void
test_refused_uses_no_id (void)
{
  g_auto (Fixture) f = { 0 };
  g_auto (TestResult) refused = { 0 };
  g_auto (TestResult) accepted = { 0 };
  g_autoptr (GError) error = g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE, "disk_full");

  set_up (&f, 0);
  publish (&f, 2, &refused);
  publish (&f, 1, &accepted);
  hw_log_refused (f.log, test_store_take_batch (f.store), error);
  accept_next (&f);
  g_assert_error (refused.error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  g_assert_cmpuint (accepted.first_id, ==, 1);
  assert_reads (&f.t, f.live, "#1 open");
}

static void
test_too_much_waits (void)
{
  g_auto (Fixture) f = { 0 };
  TestResult results[TEST_STORE_BATCHES_MAX + 1] = { { 0 } };

  set_up (&f, 0);
  for (guint i = 0; i < G_N_ELEMENTS (results); i++)
    publish (&f, 1, &results[i]);
  g_assert_error (results[TEST_STORE_BATCHES_MAX].error, HW_ERROR, HW_ERROR_RATE_LIMITED);
  for (guint i = 0; i < TEST_STORE_BATCHES_MAX; i++)
    accept_next (&f);
  assert_reads (&f.t, f.live, "#1 #2 #3 open");
  test_result_clear (&results[TEST_STORE_BATCHES_MAX]);
}

static void
test_closes_behind_the_store (void)
{
  g_auto (Fixture) f = { 0 };
  g_auto (TestResult) result = { 0 };

  set_up (&f, 0);
  publish (&f, 1, &result);
  hw_bus_start_closing (f.t.bus, f.t.now);
  g_assert_false (f.t.bus->is_closed);
  accept_next (&f);
  g_assert_false (f.t.bus->is_closed);
  accept_next (&f);
  g_assert_true (f.t.bus->is_closed);
  assert_reads (&f.t, f.live, "#1 closed end");
}

/* No store hands events to a bus that has no ids, but the close must end even if one does. */
static void
test_closes_without_ids (void)
{
  g_auto (Fixture) f = { 0 };
  g_auto (TestResult) result = { 0 };

  set_up (&f, 0);
  hw_log_set_store (f.log, HW_STORE (f.store), 0);
  publish (&f, 1, &result);
  accept_next (&f);
  g_test_expect_message (G_LOG_DOMAIN, G_LOG_LEVEL_CRITICAL, "*has no ids*");
  hw_bus_close (f.t.bus);
  g_test_assert_expected_messages ();
  g_assert_error (result.error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  g_assert_true (hw_error_message_is_in_doubt (result.error->message));
  g_assert_true (f.t.bus->is_closed);
  assert_reads (&f.t, f.live, "end");
}

/* The publisher is told the truth, though readers get the event after the next start only. */
static void
test_stop_waits_for_the_store (void)
{
  g_auto (Fixture) f = { 0 };
  g_auto (TestResult) result = { 0 };

  set_up (&f, 0);
  publish (&f, 1, &result);
  f.t.bus->is_stopping = TRUE;
  hw_bus_close (f.t.bus);
  assert_reads (&f.t, f.live, "end");
  g_assert_cmpuint (f.t.bus->n_unstored, ==, 1);
  accept_next (&f);
  g_assert_cmpuint (f.t.bus->n_unstored, ==, 0);
  g_assert_no_error (result.error);
  g_assert_cmpuint (result.first_id, ==, 1);
  g_assert_cmpuint (f.log->last_id, ==, 1);
}

/* Publishes events 1 to 6, of which the ring keeps the last 2 and the disk all. */
static void
publish_six (Fixture *self, HwEvent **events)
{
  for (guint i = 0; i < 6; i++)
    {
      HwBatch *batch = test_batch (&self->t, 1, NULL);

      events[i] = hw_event_ref (g_ptr_array_index (batch->events, 0));
      hw_bus_publish (self->t.bus, batch, self->t.now);
      accept_next (self);
    }
  self->log->first_id = 1;
}

static void
events_clear (HwEvent **events)
{
  for (guint i = 0; i < 6; i++)
    hw_event_unref (events[i]);
}

static void
test_replay_from_the_disk (void)
{
  g_auto (Fixture) f = { 0 };
  g_autoptr (HwSubscription) subscription = NULL;
  HwEvent *events[6];

  set_up (&f, 2);
  publish_six (&f, events);
  subscription = test_from (&f.t, 0);
  assert_take (&f.t, subscription, 10, "");
  g_assert_true (test_store_is_reading (f.store, 0));
  /* Nothing can be taken now, and it has not ended. */
  g_assert_false (hw_subscription_is_ready (subscription));
  hw_subscription_end (subscription, FALSE);
  g_assert_false (hw_subscription_is_finished (subscription));
  test_store_answer_read (f.store, events, 3);
  assert_take (&f.t, subscription, 10, "#1 #2 #3");
  g_assert_true (test_store_is_reading (f.store, 3));
  test_store_answer_read (f.store, events + 3, 1);
  assert_reads (&f.t, subscription, "#4 #5 #6 rc(6,6) end");
  events_clear (events);
}

static void
test_disk_drops_what_is_being_read (void)
{
  g_auto (Fixture) f = { 0 };
  g_autoptr (HwSubscription) subscription = NULL;
  HwEvent *events[6];

  set_up (&f, 2);
  publish_six (&f, events);
  subscription = test_from (&f.t, 1);
  assert_take (&f.t, subscription, 10, "");
  f.log->first_id = 4;
  test_store_answer_read (f.store, events + 3, 1);
  assert_reads (&f.t, subscription, "resync(ring_evicted,1,4) #4 #5 #6 rc(3,6) open");
  events_clear (events);
}

/* The subscriber asks for the last four events after event 1, and event 3 goes during the search.
 */
static void
test_disk_drops_what_is_being_searched (gconstpointer storage)
{
  g_auto (Fixture) f = { 0 };
  g_autoptr (HwSubscription) subscription = NULL;
  HwSubscribeOptions options;
  HwDelivery first;
  HwEvent *events[6];

  set_up (&f, 2);
  publish_six (&f, events);
  f.log->options.storage = GPOINTER_TO_UINT (storage);
  hw_subscribe_options_init (&options);
  options.cursor = (HwCursor){ .is_set = TRUE, .last_event_id = 1 };
  options.range = (HwRange){ .has_last = TRUE, .last = 4 };
  subscription = test_subscribe (&f.t, &options);
  assert_take (&f.t, subscription, 10, "");
  f.log->first_id = 4;
  test_store_answer_read (f.store, events + 3, 1);
  while (hw_subscription_take (subscription, f.t.now, 1, G_MAXSIZE, G_MAXUINT64, &first) == 0)
    test_store_answer_read (f.store, events + 3, 1);
  g_assert_cmpstr (hw_event_get_type (first.event), ==, "gap");
  g_assert_cmpuint (first.resume_id, ==, 3);
  hw_event_unref (first.event);
  events_clear (events);
}

/* Only its own place in the stream tells of damage. What is in front of it can be read again. */
static void
test_damage_on_the_disk (void)
{
  g_auto (Fixture) f = { 0 };
  HwEvent *events[6];

  set_up (&f, 2);
  publish_six (&f, events);
  for (guint i = 0; i < 2; i++)
    {
      g_autoptr (HwSubscription) subscription = test_from (&f.t, 0);

      assert_take (&f.t, subscription, 10, "");
      test_store_answer_read (f.store, events, 2);
      assert_take (&f.t, subscription, 10, "#1 #2");
      g_assert_true (test_store_is_reading (f.store, 2));
      test_store_answer_read (f.store, events + 3, i);
      assert_reads (&f.t, subscription,
                    i > 0 ? "resync(ring_evicted,2,4) #4 #5 #6 rc(5,6) open"
                          : "resync(ring_evicted,2,5) #5 #6 rc(4,6) open");
    }
  events_clear (events);
}

static void
test_reader_leaves_while_the_disk_reads (void)
{
  g_auto (Fixture) f = { 0 };
  HwEvent *events[6];
  HwSubscription *subscription;

  set_up (&f, 2);
  publish_six (&f, events);
  subscription = test_from (&f.t, 0);
  assert_take (&f.t, subscription, 10, "");
  g_object_unref (subscription);
  g_assert_false (test_store_is_reading (f.store, 0));
  events_clear (events);
}

static void
test_reader_gives_up_its_piece (void)
{
  const gsize others = 32 * 1024 * 1024;
  g_auto (Fixture) f = { 0 };
  g_autoptr (TestStore) other_store = test_store_new ();
  g_autoptr (HwSubscription) slow = NULL;
  g_autoptr (HwSubscription) quick = NULL;
  HwEvent *events[6];

  set_up (&f, 1);
  publish_six (&f, events);
  slow = test_from (&f.t, 0);
  assert_take (&f.t, slow, 1, "");
  test_store_answer_read (f.store, events, 3);
  assert_take (&f.t, slow, 1, "#1");

  /* A test store takes one read at a time, and the first one reads ahead already. */
  hw_log_set_store (f.log, HW_STORE (other_store), HW_ID_MAX);
  quick = test_from (&f.t, 0);
  assert_take (&f.t, quick, 1, "");
  f.log->pieces->weight += others;
  test_store_answer_read (other_store, events, 5);
  f.log->pieces->weight -= others;
  hw_log_set_store (f.log, HW_STORE (f.store), HW_ID_MAX);

  assert_take (&f.t, slow, 1, "");
  g_assert_true (test_store_is_reading (f.store, 1));
  events_clear (events);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);

  g_test_add_func ("/durable/publish/waits-for-the-store", test_waits_for_the_store);
  g_test_add_func ("/durable/publish/refused-uses-no-id", test_refused_uses_no_id);
  g_test_add_func ("/durable/publish/too-much-waits", test_too_much_waits);
  g_test_add_func ("/durable/close/behind-what-the-store-has", test_closes_behind_the_store);
  g_test_add_func ("/durable/close/without-ids", test_closes_without_ids);
  g_test_add_func ("/durable/stop/waits-for-the-store", test_stop_waits_for_the_store);
  g_test_add_func ("/durable/replay/reads-from-the-disk", test_replay_from_the_disk);
  g_test_add_func ("/durable/replay/is-overtaken-by-retention", test_disk_drops_what_is_being_read);
  g_test_add_data_func ("/durable/search/is-overtaken-by-retention",
                        GUINT_TO_POINTER (HW_STORAGE_DURABLE),
                        test_disk_drops_what_is_being_searched);
  g_test_add_data_func ("/durable/search/is-overtaken-in-a-cluster",
                        GUINT_TO_POINTER (HW_STORAGE_CLUSTER),
                        test_disk_drops_what_is_being_searched);
  g_test_add_func ("/durable/replay/goes-on-behind-damage", test_damage_on_the_disk);
  g_test_add_func ("/durable/replay/asks-again-for-a-piece-that-it-gave-up",
                   test_reader_gives_up_its_piece);
  g_test_add_func ("/durable/replay/reader-leaves-meanwhile",
                   test_reader_leaves_while_the_disk_reads);

  return g_test_run ();
}

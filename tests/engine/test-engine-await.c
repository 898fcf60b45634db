/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-route.h"
#include "fixture-table.h"

#include "engine/registry-cluster.h"

/* Readers of buses that nobody has made yet (decision 91). */

/* Returns: (transfer none). */
static HwBus *
await (TestTable *f, const char *name)
{
  g_autoptr (GError) error = NULL;
  HwBus *bus = hw_engine_await (f->table, &(HwCaller){ .may_all = TRUE }, name, HW_RIGHT_SUBSCRIBE,
                                f->now, &error);

  g_assert_no_error (error);
  return bus;
}

static void
assert_refused (TestTable *f, const char *name, HwError code)
{
  g_autoptr (GError) error = NULL;

  g_assert_null (hw_engine_await (f->table, &(HwCaller){ .may_all = TRUE }, name,
                                  HW_RIGHT_SUBSCRIBE, f->now, &error));
  g_assert_error (error, HW_ERROR, (int) code);
}

static void
test_the_first_event_reaches_who_came_first (void)
{
  g_auto (TestTable) f = { 0 };
  g_autoptr (HwSubscription) live = NULL;
  g_autoptr (HwSubscription) all = NULL;
  TestBus t = { 0 };

  test_table_set_up (&f, TRUE);
  t = (TestBus){ .bus = await (&f, "a"), .now = f.now };
  live = test_live (&t, 0);
  all = test_from (&t, 0);
  g_assert_true (await (&f, "a") == t.bus);
  g_assert_true (test_table_must_create (&f, "a") == t.bus);
  test_table_pub (&f, t.bus, 2);
  assert_reads (&t, live, "#1 #2 open");
  assert_reads (&t, all, "rc(0) #1 #2 open");
}

static void
test_its_ids_go_on_behind_an_earlier_bus (void)
{
  g_auto (TestTable) f = { 0 };
  g_autoptr (HwSubscription) reader = NULL;
  TestBus t = { 0 };

  test_table_set_up (&f, TRUE);
  test_store_set_mark (f.store, "a", 77);
  t = (TestBus){ .bus = await (&f, "a"), .now = f.now };
  reader = test_live (&t, 0);
  test_table_must_create (&f, "a");
  test_table_pub (&f, t.bus, 1);
  assert_reads (&t, reader, "#78 open");
}

static void
test_a_handler_keeps_it (void)
{
  static const HwHandlerTransport transport = { 0 };
  g_auto (TestTable) f = { 0 };
  g_autoptr (HwHandler) handler = NULL;
  HwHandlerOptions options;

  test_table_set_up (&f, TRUE);
  hw_handler_options_init (&options);
  handler = hw_engine_register (f.table, &(HwCaller){ .may_all = TRUE }, await (&f, "a"), &options,
                                &transport, NULL, f.now, NULL);
  hw_engine_run (f.table, f.now);
  hw_engine_tick (f.table, f.now, 0);
  g_assert_cmpuint (f.table->n_awaited, ==, 1);
  hw_handler_revoke (handler, f.now);
  hw_engine_tick (f.table, f.now, 0);
  g_assert_cmpuint (f.table->n_awaited, ==, 0);
}

static void
test_a_list_of_readers_is_no_bus (void)
{
  g_auto (TestTable) f = { 0 };
  g_auto (TestAnswer) answer = { 0 };
  g_autoptr (HwSubscription) reader = NULL;
  g_autoptr (GPtrArray) list = NULL;
  g_autoptr (GPtrArray) all = NULL;
  TestBus t = { 0 };

  test_table_set_up (&f, TRUE);
  f.table->limits.max_buses = 1;
  t = (TestBus){ .bus = await (&f, "a"), .now = f.now };
  reader = test_live (&t, 0);
  test_table_run (&f);
  hw_engine_tick (f.table, f.now, TEST_DRAIN_US);
  test_table_lookup_fails (&f, "a", HW_ERROR_NO_SUCH_BUS);
  list = hw_engine_list (f.table, NULL);
  all = hw_engine_list_all (f.table);
  g_assert_cmpuint (list->len + all->len, ==, 0);
  g_assert_cmpuint (test_store_get_n_requests (f.store), ==, 0);
  assert_log (&f, "w ");
  test_table_must_create (&f, "b");
  test_table_create (&f, "a", &answer);
  g_assert_error (answer.error, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED);
}

static void
test_it_goes_with_its_last_reader (void)
{
  g_auto (TestTable) f = { 0 };
  HwSubscription *first, *second;
  TestBus t = { 0 };
  HwBus *bus;

  test_table_set_up (&f, FALSE);
  bus = await (&f, "a");
  g_object_add_weak_pointer (G_OBJECT (bus), (gpointer *) &bus);
  t = (TestBus){ .bus = bus, .now = f.now };
  first = test_live (&t, 0);
  second = test_live (&t, 0);
  g_object_unref (first);
  test_table_run (&f);
  g_assert_nonnull (bus);
  g_object_unref (second);
  test_table_run (&f);
  g_assert_null (bus);
  /* Nor does it stay if nobody subscribes. */
  bus = await (&f, "a");
  g_object_add_weak_pointer (G_OBJECT (bus), (gpointer *) &bus);
  test_table_run (&f);
  g_assert_null (bus);
  assert_log (&f, "w ");
}

static void
test_readers_wait_on_when_a_bus_cannot_be_made (void)
{
  g_auto (TestTable) f = { 0 };
  g_auto (TestAnswer) answer = { 0 };
  g_autoptr (HwSubscription) reader = NULL;
  TestBus t = { 0 };

  test_table_set_up (&f, TRUE);
  t = (TestBus){ .bus = await (&f, "a"), .now = f.now };
  reader = test_live (&t, 0);
  test_table_create (&f, "a", &answer);
  hw_engine_ids_refused (f.table, test_store_get_last_log (f.store), "the test says so");
  g_assert_error (answer.error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  test_table_must_create (&f, "a");
  test_table_pub (&f, t.bus, 1);
  assert_reads (&t, reader, "#1 open");
}

static void
test_some_names_are_never_awaited (void)
{
  g_auto (TestTable) f = { 0 };
  g_autoptr (HwSubscription) reader = NULL;
  TestBus t = { 0 };

  test_table_set_up (&f, FALSE);
  assert_refused (&f, "a/b", HW_ERROR_INVALID_NAME);
  t = (TestBus){ .bus = test_table_must_create (&f, "a"), .now = f.now };
  reader = test_live (&t, 0);
  hw_bus_start_closing (t.bus, f.now);
  assert_refused (&f, "a", HW_ERROR_CLOSED);
}

static void
test_a_stop_ends_who_waits (void)
{
  g_auto (TestTable) f = { 0 };
  g_autoptr (HwSubscription) reader = NULL;
  TestBus t = { 0 };

  test_table_set_up (&f, TRUE);
  t = (TestBus){ .bus = await (&f, "a"), .now = f.now };
  reader = test_live (&t, 0);
  hw_engine_shut_down (f.table);
  assert_reads (&t, reader, "end");
  g_assert_true (hw_engine_is_drained (f.table));
  g_assert_cmpuint (test_store_get_n_forgotten (f.store), ==, 0);
  assert_refused (&f, "b", HW_ERROR_UNAVAILABLE);
}

/* --- A cluster bus that has come and gone (decision 238) -------------------------------------- */

#define CLOSED_EPOCH "closed-epoch"

/* The events 5 to 7, and `session_closed` with the id 8. */
static HwLookup
closed_bus (const TestTable *f)
{
  return (HwLookup){ .outcome = HW_LOOKUP_MISSING,
                     .closed_id = 8,
                     .n_events = 3,
                     .closed_us = f->now.monotonic_us,
                     .closed_epoch = CLOSED_EPOCH };
}

/* @position: of the reader, which has no queue. */
static HwSubscription *
follow (TestBus *t, HwCursor position)
{
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.cursor = position;
  return test_subscribe (t, &options);
}

static void
note_close (TestTable *f)
{
  HwLookup lookup = closed_bus (f);

  hw_engine_note_missing (f->table, "a", &lookup, f->now);
}

static void
assert_told (TestBus *t, HwSubscription *reader, const char *expected)
{
  g_autofree char *told = test_route_take_resumable (t, reader, 100);

  g_assert_cmpstr (told, ==, expected);
}

/* A join reaches @last_id in the database, a reader arrives, and the disk fails to save the join.
 * Returns: (transfer full): that reader. */
static HwSubscription *
fail_to_join (TestTable *f, TestBus *t, guint64 last_id)
{
  g_auto (TestAnswer) answer = { 0 };
  HwBusOptions options = t->bus->log->options;
  HwSubscription *reader;

  options.storage = HW_STORAGE_CLUSTER;
  test_table_create (f, "a", &answer);
  hw_bus_set_epoch (t->bus, CLOSED_EPOCH, 4);
  hw_bus_skip (t->bus, last_id);
  hw_log_adopt_shared (t->bus->log, &options, 0, 5);
  reader = follow (t, (HwCursor){ 0 });
  hw_engine_ids_refused (f->table, t->bus->log, "the test says so");
  g_assert_error (answer.error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  return reader;
}

/* A floor or a local bus can leave any mark. */
static void
test_a_close_keeps_its_id_at_any_mark (void)
{
  for (guint64 mark = 4; mark <= 10; mark++)
    {
      g_auto (TestTable) f = { 0 };
      g_autoptr (HwSubscription) reader = NULL;
      TestBus t = { 0 };

      test_table_set_up (&f, TRUE);
      test_store_set_mark (f.store, "a", mark);
      t = (TestBus){ .bus = await (&f, "a"), .now = f.now };
      reader = follow (&t, (HwCursor){ 0 });
      note_close (&f);
      assert_told (&t, reader, "gap(ring,-,3,-,5..7)@7 closed@8 over(bus)@8");
    }
}

static void
test_a_close_keeps_its_id_after_a_failed_join (void)
{
  static const char *const expected[] = {
    "gap(ring,-,2,-,6..7)@7 closed@8 over(bus)@8",
    "gap(ring,-,1,-,7..7)@7 closed@8 over(bus)@8",
    "closed@8 over(bus)@8",
  };

  for (guint i = 0; i < G_N_ELEMENTS (expected); i++)
    {
      g_auto (TestTable) f = { 0 };
      g_autoptr (HwSubscription) reader = NULL;
      TestBus t = { 0 };

      test_table_set_up (&f, TRUE);
      t = (TestBus){ .bus = await (&f, "a"), .now = f.now };
      reader = fail_to_join (&f, &t, 5 + i);
      /* The store grants no id, because its disk is still stalled. */
      note_close (&f);
      assert_told (&t, reader, expected[i]);
    }
}

static void
test_a_local_bus_takes_no_epoch_from_a_failed_join (void)
{
  g_auto (TestTable) f = { 0 };
  g_autoptr (HwSubscription) reader = NULL;
  TestBus t = { 0 };

  test_table_set_up (&f, TRUE);
  hw_lineage_set_folder (&f.table->lineage, "folder");
  t = (TestBus){ .bus = await (&f, "a"), .now = f.now };
  reader = fail_to_join (&f, &t, 6);
  test_table_pub (&f, test_table_must_create (&f, "a"), 1);
  g_assert_false (hw_epoch_equal (t.bus->log->epoch, CLOSED_EPOCH));
  assert_told (&t, reader, "over(stop)");
}

/* A machine that returns late touches the row of the closed bus, so that the close looks new. */
static void
test_a_close_is_not_told_twice (void)
{
  g_auto (TestTable) f = { 0 };
  g_autoptr (HwSubscription) reader = NULL;
  g_autofree char *epoch = NULL;
  TestBus t = { 0 };

  test_table_set_up (&f, TRUE);
  hw_lineage_set_folder (&f.table->lineage, "folder");
  epoch = hw_lineage_new_epoch (&f.table->lineage, CLOSED_EPOCH);
  t = (TestBus){ .bus = await (&f, "a"), .now = f.now };
  hw_bus_set_epoch (t.bus, epoch, 8);
  reader = follow (&t, (HwCursor){ 0 });
  note_close (&f);
  assert_told (&t, reader, "");
}

static void
test_a_replayed_close_keeps_its_id_below_the_mark (void)
{
  g_auto (TestTable) f = { 0 };
  g_autoptr (HwSubscription) reader = NULL;
  HwLookup lookup;
  TestBus t = { 0 };

  test_table_set_up (&f, TRUE);
  hw_lineage_set_folder (&f.table->lineage, "folder");
  test_store_set_mark (f.store, "a", 50);
  lookup = closed_bus (&f);
  g_assert_true (hw_engine_admit_reader (f.table, &(HwCaller){ .may_all = TRUE }, "a", "earlier1",
                                         TRUE, &lookup, f.now, NULL));
  t = (TestBus){ .bus = await (&f, "a"), .now = f.now };
  reader = follow (&t, (HwCursor){ .is_set = TRUE, .last_event_id = 4, .epoch = "earlier1" });
  assert_told (&t, reader, "gap(restart,-,-,-,5..7)@7 closed@8 rc(1)@8 over(bus)@8");
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/await/the-first-event-reaches-who-came-first",
                   test_the_first_event_reaches_who_came_first);
  g_test_add_func ("/await/its-ids-go-on-behind-an-earlier-bus",
                   test_its_ids_go_on_behind_an_earlier_bus);
  g_test_add_func ("/await/a-list-of-readers-is-no-bus", test_a_list_of_readers_is_no_bus);
  g_test_add_func ("/await/a-handler-keeps-it", test_a_handler_keeps_it);
  g_test_add_func ("/await/it-goes-with-its-last-reader", test_it_goes_with_its_last_reader);
  g_test_add_func ("/await/readers-wait-on-when-a-bus-cannot-be-made",
                   test_readers_wait_on_when_a_bus_cannot_be_made);
  g_test_add_func ("/await/some-names-are-never-awaited", test_some_names_are_never_awaited);
  g_test_add_func ("/await/a-stop-ends-who-waits", test_a_stop_ends_who_waits);
  g_test_add_func ("/await/a-close-keeps-its-id-at-any-mark",
                   test_a_close_keeps_its_id_at_any_mark);
  g_test_add_func ("/await/a-close-keeps-its-id-after-a-failed-join",
                   test_a_close_keeps_its_id_after_a_failed_join);
  g_test_add_func ("/await/a-local-bus-takes-no-epoch-from-a-failed-join",
                   test_a_local_bus_takes_no_epoch_from_a_failed_join);
  g_test_add_func ("/await/a-close-is-not-told-twice", test_a_close_is_not_told_twice);
  g_test_add_func ("/await/a-replayed-close-keeps-its-id-below-the-mark",
                   test_a_replayed_close_keeps_its_id_below_the_mark);
  return g_test_run ();
}

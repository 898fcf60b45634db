/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-table.h"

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
  return g_test_run ();
}

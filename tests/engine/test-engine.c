/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-table.h"

#include <string.h>

/* All buses by name: finding and creating (decisions 3, 4). */

/* --- Creating and finding ------------------------------------------------------------------- */

static void
test_create (void)
{
  g_auto (TestTable) f = { 0 };
  g_auto (TestAnswer) answer = { 0 };
  HwBusOptions options;

  test_table_set_up (&f, FALSE);
  options = f.table->limits.bus;
  options.ring_size = 5;
  test_table_lookup_fails (&f, "a", HW_ERROR_NO_SUCH_BUS);
  hw_engine_create (f.table, &(HwCaller){ .uid = 1000, .may_all = TRUE }, "a", &options, f.now,
                    test_on_ready, &answer);
  g_assert_no_error (answer.error);
  g_assert_true (hw_engine_lookup (f.table, NULL, "a", NULL) == answer.bus);
  g_assert_cmpuint (answer.bus->log->options.ring_size, ==, 5);
  g_assert_cmpuint (answer.bus->log->creator, ==, 1000);
  g_assert_cmpint (answer.bus->last_used_us, ==, f.now.monotonic_us);
  assert_log (&f, "+a ");
}

static void
test_exists (void)
{
  g_auto (TestTable) f = { 0 };
  g_auto (TestAnswer) answer = { 0 };

  test_table_set_up (&f, FALSE);
  test_table_must_create (&f, "a");
  test_table_create (&f, "a", &answer);
  g_assert_cmpuint (answer.n_calls, ==, 1);
  g_assert_error (answer.error, HW_ERROR, HW_ERROR_BUS_EXISTS);
  g_assert_cmpuint (g_hash_table_size (f.table->entries), ==, 1);
}

static void
test_names (void)
{
  static const char *const bad[] = { "", ".", "..", "a/b", "a b", "\xc3\xa9" };
  g_auto (TestTable) f = { 0 };

  test_table_set_up (&f, FALSE);
  for (guint i = 0; i < G_N_ELEMENTS (bad); i++)
    {
      g_auto (TestAnswer) created = { 0 };
      g_auto (TestAnswer) ensured = { 0 };
      test_table_create (&f, bad[i], &created);
      test_table_ensure (&f, bad[i], &ensured);
      g_assert_error (created.error, HW_ERROR, HW_ERROR_INVALID_NAME);
      g_assert_error (ensured.error, HW_ERROR, HW_ERROR_INVALID_NAME);
      test_table_lookup_fails (&f, bad[i], HW_ERROR_INVALID_NAME);
    }
  g_assert_cmpuint (g_hash_table_size (f.table->entries), ==, 0);
}

static void
test_the_name_headway_is_reserved (void)
{
  g_auto (TestTable) f = { 0 };
  g_auto (TestAnswer) created = { 0 };
  g_auto (TestAnswer) ensured = { 0 };

  test_table_set_up (&f, FALSE);
  test_table_create (&f, "headway", &created);
  test_table_ensure (&f, "headway", &ensured);
  g_assert_error (created.error, HW_ERROR, HW_ERROR_INVALID_NAME);
  g_assert_error (ensured.error, HW_ERROR, HW_ERROR_INVALID_NAME);
  test_table_must_create (&f, "headways");
}

static void
test_ensure (void)
{
  g_auto (TestTable) f = { 0 };
  g_auto (TestAnswer) first = { 0 };
  g_auto (TestAnswer) second = { 0 };
  g_auto (TestAnswer) off = { 0 };
  g_auto (TestAnswer) off_but_there = { 0 };

  test_table_set_up (&f, FALSE);
  test_table_ensure (&f, "a", &first);
  test_table_ensure (&f, "a", &second);
  g_assert_true (first.bus != NULL && first.bus == second.bus);
  g_assert_cmpuint (first.bus->log->creator, ==, 1001);
  assert_log (&f, "+a ");
  f.table->limits.auto_create_buses = FALSE;
  test_table_ensure (&f, "b", &off);
  g_assert_error (off.error, HW_ERROR, HW_ERROR_NO_SUCH_BUS);
  test_table_ensure (&f, "a", &off_but_there);
  g_assert_true (off_but_there.bus == first.bus);
}

static void
test_max_buses (void)
{
  g_auto (TestTable) f = { 0 };
  g_auto (TestAnswer) created = { 0 };
  g_auto (TestAnswer) ensured = { 0 };
  g_auto (TestAnswer) exists = { 0 };

  test_table_set_up (&f, FALSE);
  f.table->limits.max_buses = 2;
  test_table_must_create (&f, "a");
  test_table_must_create (&f, "b");
  test_table_create (&f, "c", &created);
  test_table_ensure (&f, "c", &ensured);
  test_table_create (&f, "a", &exists);
  g_assert_error (created.error, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED);
  g_assert_cmpint (hw_error_get_details (created.error)->limit, ==, 2);
  g_assert_error (ensured.error, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED);
  g_assert_error (exists.error, HW_ERROR, HW_ERROR_BUS_EXISTS);
  hw_bus_close (hw_engine_lookup (f.table, NULL, "a", NULL));
  test_table_run (&f);
  test_table_must_create (&f, "c");
}

static void
test_list (void)
{
  static const char *const names[] = { "b", "a", "c~", "B" };
  g_auto (TestTable) f = { 0 };
  g_autoptr (GPtrArray) list = NULL;
  g_autoptr (GPtrArray) after = NULL;

  test_table_set_up (&f, FALSE);
  for (guint i = 0; i < G_N_ELEMENTS (names); i++)
    test_table_must_create (&f, names[i]);
  list = hw_engine_list (f.table, NULL);
  g_assert_cmpuint (list->len, ==, 4);
  g_assert_cmpstr (((HwBus *) g_ptr_array_index (list, 0))->log->name, ==, "B");
  g_assert_cmpstr (((HwBus *) g_ptr_array_index (list, 3))->log->name, ==, "c~");
  hw_bus_close (hw_engine_lookup (f.table, NULL, "a", NULL));
  after = hw_engine_list (f.table, NULL);
  g_assert_cmpuint (after->len, ==, 3);
}

/* Epochs of two buses differ, and those of two lives of one name. */
static void
test_epochs_differ (void)
{
  g_auto (TestTable) f = { 0 };
  g_autofree char *first = NULL;
  HwBus *a, *b;

  test_table_set_up (&f, FALSE);
  a = test_table_must_create (&f, "a");
  b = test_table_must_create (&f, "b");
  first = g_strdup (a->log->epoch);
  g_assert_cmpstr (first, !=, b->log->epoch);
  g_assert_true (g_regex_match_simple ("^[A-Za-z0-9_-]{1,64}$", first, G_REGEX_DOLLAR_ENDONLY, 0));
  hw_bus_close (a);
  test_table_run (&f);
  g_assert_cmpstr (test_table_must_create (&f, "a")->log->epoch, !=, first);
}

static void
test_numbers (void)
{
  g_auto (TestTable) f = { 0 };
  HwBus *buses[2];

  test_table_set_up (&f, FALSE);
  buses[0] = test_table_must_create (&f, "a");
  buses[1] = test_table_must_create (&f, "b");
  for (guint i = 1; i <= 4; i++)
    {
      TestBus t = { .bus = buses[i % 2], .now = f.now };
      g_autoptr (HwSubscription) subscription = test_live (&t, 0);
      g_assert_cmpuint (subscription->number, ==, i);
    }
}

/* --- Rights --------------------------------------------------------------------------------- */

/* Everybody may manage every bus but not all buses, and read as many topics as a filter cannot
 * have. */
static void
decide (gconstpointer rules, const char *const *names, HwVerb verb, const char *bus, HwReach *reach)
{
  *reach = (HwReach){ .is_all = verb == HW_VERB_MANAGE && strcmp (bus, "*") != 0 };
  if (verb != HW_VERB_SUBSCRIBE)
    return;
  reach->patterns = g_new0 (char *, HW_PATTERNS_MAX + 2);
  for (guint i = 0; i <= HW_PATTERNS_MAX; i++)
    reach->patterns[i] = g_strdup_printf ("t%u", i);
}

static void
create_durable (TestTable *f, const char *who, const char *name, TestAnswer *answer)
{
  HwCaller caller = { .uid = 7, .standing = hw_standing_new (g_strsplit (who, " ", -1)) };
  HwBusOptions options = f->table->limits.bus;

  options.storage = HW_STORAGE_DURABLE;
  hw_engine_create (f->table, &caller, name, &options, f->now, test_on_ready, answer);
  hw_standing_unref (caller.standing);
}

static void
test_durable_needs_a_rule (void)
{
  g_auto (TestTable) f = { 0 };
  g_auto (TestAnswer) user = { 0 };
  g_auto (TestAnswer) sandboxed = { 0 };

  test_table_set_up (&f, FALSE);
  hw_engine_set_rules (f.table, decide, NULL);
  create_durable (&f, "uid:7", "a", &user);
  g_assert_no_error (user.error);
  create_durable (&f, "app:b", "b", &sandboxed);
  g_assert_error (sandboxed.error, HW_ERROR, HW_ERROR_INVALID_OPTION);
}

/* @rules: a counter for each verb. */
static void
count_decision (
  gconstpointer rules, const char *const *names, HwVerb verb, const char *bus, HwReach *reach)
{
  ((guint *) rules)[verb]++;
  *reach = (HwReach){ .is_all = verb == HW_VERB_SUBSCRIBE || g_str_equal (bus, "a") };
}

static void
test_rights_are_decided_on_demand (void)
{
  g_auto (TestTable) f = { 0 };
  g_auto (TestAnswer) answer = { 0 };
  HwCaller caller = { .uid = 7, .standing = hw_standing_new (g_strsplit ("uid:7", " ", -1)) };
  guint counts[HW_N_VERBS] = { 0 };

  test_table_set_up (&f, FALSE);
  hw_engine_set_rules (f.table, count_decision, counts);
  for (guint i = 0; i < 8; i++)
    g_assert_cmpint (hw_engine_check_topic (f.table, &caller, HW_VERB_PUBLISH,
                                            i % 4 < 2 ? "a" : "b", "t", NULL),
                     ==, i % 4 < 2);
  g_assert_cmpuint (counts[HW_VERB_PUBLISH], ==, 4);
  g_assert_cmpuint (counts[HW_VERB_SUBSCRIBE], ==, 0);

  /* Nobody asks whether the caller could create a bus that is open. */
  test_table_must_create (&f, "c");
  hw_engine_ensure (f.table, &caller, "c", f.now, test_on_ready, &answer);
  g_assert_no_error (answer.error);
  g_assert_cmpuint (answer.n_calls, ==, 1);
  g_assert_cmpuint (counts[HW_VERB_MANAGE], ==, 0);
  hw_standing_unref (caller.standing);
}

static void
on_handler_ended (HwHandler *handler, gpointer user_data)
{
}

static void
test_handler_of_many_topics (void)
{
  static const HwHandlerTransport transport = { .ended = on_handler_ended };
  g_auto (TestTable) f = { 0 };
  HwCaller caller = { .uid = 7, .standing = hw_standing_new (g_strsplit ("uid:7", " ", -1)) };
  g_autoptr (GError) error = NULL;
  HwHandlerOptions options;
  HwHandler *handler;

  test_table_set_up (&f, FALSE);
  hw_engine_set_rules (f.table, decide, NULL);
  hw_handler_options_init (&options);
  options.phase = HW_PHASE_POST;
  handler = hw_engine_register (f.table, &caller, test_table_must_create (&f, "a"), &options,
                                &transport, NULL, f.now, &error);
  g_assert_no_error (error);
  g_assert_cmpstr (hw_handler_get_info (handler).patterns[HW_PATTERNS_MAX], ==, "t64");
  hw_handler_unregister (handler, f.now);
  g_object_unref (handler);
  hw_standing_unref (caller.standing);
}

/* --- With a store --------------------------------------------------------------------------- */

static void
test_waiters (void)
{
  g_auto (TestTable) f = { 0 };
  g_auto (TestAnswer) first = { 0 };
  g_auto (TestAnswer) second = { 0 };
  g_auto (TestAnswer) third = { 0 };

  test_table_set_up (&f, TRUE);
  test_store_set_mark (f.store, "a", 77);
  test_table_create (&f, "a", &first);
  test_table_create (&f, "a", &second);
  test_table_ensure (&f, "a", &third);
  g_assert_cmpuint (first.n_calls + second.n_calls + third.n_calls, ==, 0);
  test_table_lookup_fails (&f, "a", HW_ERROR_NO_SUCH_BUS);
  g_assert_cmpuint (test_store_get_n_requests (f.store), ==, 1);
  g_assert_cmpuint (test_store_get_last_request (f.store), ==, 10077);
  assert_log (&f, "");
  hw_engine_ids_granted (f.table, test_store_get_last_log (f.store), 10077, f.now);
  assert_log (&f, "+a ");
  g_assert_no_error (first.error);
  g_assert_error (second.error, HW_ERROR, HW_ERROR_BUS_EXISTS);
  g_assert_true (third.bus == first.bus);
  test_table_pub (&f, first.bus, 1);
  g_assert_cmpuint (first.bus->log->last_id, ==, 78);
}

/* A cluster bus that is closed during its join is created anew only for a creator. */
static void
test_counts_only_creators (void)
{
  g_auto (TestTable) f = { 0 };
  g_auto (TestAnswer) creator = { 0 };
  g_auto (TestAnswer) reader = { 0 };
  HwLog *log;

  test_table_set_up (&f, TRUE);
  f.table->limits.auto_create_buses = FALSE;
  test_table_create (&f, "a", &creator);
  test_table_ensure (&f, "a", &reader);
  log = test_store_get_last_log (f.store);
  g_assert_cmpuint (reader.n_calls, ==, 0);
  g_assert_cmpuint (hw_engine_count_creators (f.table, log), ==, 1);
  hw_engine_ids_granted (f.table, log, 10000, f.now);
}

static void
test_refused (void)
{
  g_auto (TestTable) f = { 0 };
  g_auto (TestAnswer) first = { 0 };
  g_auto (TestAnswer) second = { 0 };
  g_autoptr (HwLog) late = NULL;

  test_table_set_up (&f, TRUE);
  test_table_create (&f, "a", &first);
  test_table_ensure (&f, "a", &second);
  late = hw_log_ref (test_store_get_last_log (f.store));
  hw_engine_ids_refused (f.table, late, "disk full");
  g_assert_error (first.error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  g_assert_nonnull (strstr (first.error->message, "disk full"));
  g_assert_error (second.error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  g_assert_cmpuint (g_hash_table_size (f.table->entries), ==, 0);
  g_assert_cmpuint (test_store_get_n_forgotten (f.store), ==, 1);
  assert_log (&f, "");
  /* An answer that comes too late concerns nobody; the name can be created again. */
  hw_engine_ids_granted (f.table, late, 10000, f.now);
  test_table_must_create (&f, "a");
  hw_engine_ids_granted (f.table, late, 10000, f.now);
  hw_engine_ids_refused (f.table, late, "again");
  g_assert_cmpuint (g_hash_table_size (f.table->entries), ==, 1);
}

static void
test_ids_wait (void)
{
  g_auto (TestTable) f = { 0 };
  g_auto (TestAnswer) answer = { 0 };
  g_auto (TestResult) result = { 0 };
  TestBus t = { 0 };

  test_table_set_up (&f, TRUE);
  test_table_create (&f, "slow", &answer);
  f.now = test_instant (TEST_DRAIN_US - 1);
  hw_engine_tick (f.table, f.now, TEST_DRAIN_US);
  g_assert_cmpuint (answer.n_calls, ==, 0);
  f.now = test_instant (TEST_DRAIN_US);
  hw_engine_tick (f.table, f.now, TEST_DRAIN_US);
  g_assert_error (answer.error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  g_assert_cmpuint (g_hash_table_size (f.table->entries), ==, 0);

  t.bus = test_table_must_create (&f, "a");
  t.now = f.now;
  for (guint i = 0; i < 3; i++)
    hw_bus_publish (t.bus, test_batch (&t, 4000, &result), t.now);
  test_table_run (&f);
  g_assert_cmpuint (result.n_calls, ==, 2);
  g_assert_no_error (result.error);
  f.now = test_instant (2 * TEST_DRAIN_US - 1);
  hw_engine_tick (f.table, f.now, TEST_DRAIN_US);
  g_assert_cmpuint (result.n_calls, ==, 2);
  f.now = test_instant (2 * TEST_DRAIN_US);
  hw_engine_tick (f.table, f.now, TEST_DRAIN_US);
  g_assert_cmpuint (result.n_calls, ==, 3);
  g_assert_error (result.error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  g_assert_cmpuint (t.bus->log->last_id, ==, 8000);
}

/* A closed bus leaves its mark: a new one of that name goes on behind it. */
static void
test_goes_on_behind_the_mark (void)
{
  g_auto (TestTable) f = { 0 };
  HwBus *bus;

  test_table_set_up (&f, TRUE);
  bus = test_table_must_create (&f, "a");
  test_table_pub (&f, bus, 5);
  hw_bus_start_closing (bus, f.now);
  g_assert_cmpuint (test_store_get_n_forgotten (f.store), ==, 1);
  test_table_run (&f);
  test_table_lookup_fails (&f, "a", HW_ERROR_NO_SUCH_BUS);
  bus = test_table_must_create (&f, "a");
  test_table_pub (&f, bus, 1);
  g_assert_cmpuint (bus->log->last_id, ==, 7);
}

static void
test_restore (void)
{
  g_auto (TestTable) f = { 0 };
  HwBus *bus;

  test_table_set_up (&f, TRUE);
  bus = hw_engine_restore (f.table, "a", NULL, 500, 600, &f.table->limits.bus, 42, f.now);
  assert_log (&f, "+a ");
  g_assert_true (hw_engine_lookup (f.table, NULL, "a", NULL) == bus);
  g_assert_cmpuint (bus->log->creator, ==, 42);
  g_assert_cmpuint (bus->log->granted_id, ==, 600);
  test_table_pub (&f, bus, 1);
  g_assert_cmpuint (bus->log->last_id, ==, 501);
  test_table_pub (&f, bus, 100);
  g_assert_cmpuint (bus->log->last_id, ==, 600);
  g_assert_cmpint (hw_bus_get_waiting_since_us (bus), >, 0);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/bus-table/create/there-at-once-without-a-store", test_create);
  g_test_add_func ("/bus-table/create/exists", test_exists);
  g_test_add_func ("/bus-table/create/names", test_names);
  g_test_add_func ("/bus-table/create/the-name-headway-is-reserved",
                   test_the_name_headway_is_reserved);
  g_test_add_func ("/engine/the-name-headway-is-reserved", test_the_name_headway_is_reserved);
  g_test_add_func ("/bus-table/ensure/auto-create", test_ensure);
  g_test_add_func ("/bus-table/create/max-buses", test_max_buses);
  g_test_add_func ("/bus-table/list/sorted-and-open", test_list);
  g_test_add_func ("/bus-table/create/epochs-differ", test_epochs_differ);
  g_test_add_func ("/bus-table/subscription-numbers", test_numbers);
  g_test_add_func ("/engine/rights/durable-buses-of-an-application-need-a-rule",
                   test_durable_needs_a_rule);
  g_test_add_func ("/engine/rights/only-the-verb-in-question-is-decided",
                   test_rights_are_decided_on_demand);
  g_test_add_func ("/engine/rights/handler-of-more-topics-than-a-filter-takes",
                   test_handler_of_many_topics);
  g_test_add_func ("/bus-table/ids/second-waiter", test_waiters);
  g_test_add_func ("/bus-table/ids/counts-only-creators", test_counts_only_creators);
  g_test_add_func ("/bus-table/ids/refused", test_refused);
  g_test_add_func ("/bus-table/ids/five-seconds", test_ids_wait);
  g_test_add_func ("/bus-table/ids/goes-on-behind-the-mark", test_goes_on_behind_the_mark);
  g_test_add_func ("/bus-table/restore", test_restore);
  return g_test_run ();
}

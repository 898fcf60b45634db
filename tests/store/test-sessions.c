/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A bus for each session: which rings make room, expiry over restarts, and the cost of idle buses.
 */
#include "config.h"

#include "fixture-life.h"

#include "base/clock.h"
#include "store/store-private.h"

#include <glib/gstdio.h>
#include <string.h>

#define DAY_SECONDS 86400
#define MIB         ((guint64) 1024 * 1024)

/* Events of a session, of about 10 kB each. */
#define WHOLE 10

typedef struct
{
  TestLife life;
  gint64 shift_us; /* how far the engine's clocks are ahead in this run */
  HwCaller caller;
  HwBusOptions options;
  HwPrincipal *publisher; /* borrowed; NULL: the system principal */
} Fixture;

static void
start (Fixture *f)
{
  f->life = test_life_new ();
  f->shift_us = 0;
}

static HwInstant
get_now (const Fixture *f)
{
  HwInstant now = hw_clock_now ();

  return (HwInstant){ .monotonic_us = now.monotonic_us + f->shift_us,
                      .real_us = now.real_us + f->shift_us };
}

static void
run (Fixture *f)
{
  while (hw_engine_run (f->life.table, get_now (f)))
    continue;
}

static void
pass_days (Fixture *f, double days)
{
  f->shift_us += (gint64) (days * G_TIME_SPAN_DAY);
  hw_engine_tick (f->life.table, get_now (f), 0);
  run (f);
}

static void
await_store (Fixture *f)
{
  hw_commits_review (f->life.store);
  hw_commits_begin (f->life.store);
  while (f->life.store->transaction != NULL)
    g_main_context_iteration (NULL, TRUE);
  run (f);
}

static void
restart_keeping (Fixture *f, guint64 bytes)
{
  hw_engine_shut_down (f->life.table);
  g_assert_true (hw_state_store_close (f->life.store, bytes, NULL));
  test_life_crash (&f->life);
  start (f);
}

static void
restart (Fixture *f)
{
  restart_keeping (f, G_MAXUINT64);
}

static HwBus *
find (Fixture *f, const char *name)
{
  return hw_engine_lookup (f->life.table, NULL, name, NULL);
}

static void
create_numbered (Fixture *f, guint n)
{
  for (guint i = 0; i < n; i++)
    {
      g_autofree char *name = g_strdup_printf ("n%04u", i);

      hw_engine_create (f->life.table, &f->caller, name, &f->options, get_now (f), NULL, NULL);
    }
  await_store (f);
}

/* Creates the bus if it is missing. */
static HwBus *
publish (Fixture *f, const char *name, guint n)
{
  g_autofree char *data = test_string (10000);

  hw_engine_create (f->life.table, &f->caller, name, &f->options, get_now (f), NULL, NULL);
  while (find (f, name) == NULL)
    g_main_context_iteration (NULL, TRUE);
  for (guint i = 0; i < n; i++)
    {
      HwBatch *batch = hw_batch_new (1, NULL, NULL);
      const HwPublication one = { .topic = "a",
                                  .principal = f->publisher != NULL
                                                 ? f->publisher
                                                 : f->life.table->principals->system,
                                  .data = data,
                                  .data_length = strlen (data) };

      hw_batch_add (batch, hw_event_new (&one, HW_EVENT_CEILING, get_now (f), NULL));
      hw_bus_publish (find (f, name), batch, get_now (f));
    }
  while (find (f, name)->n_unstored > 0)
    g_main_context_iteration (NULL, TRUE);
  await_store (f);
  return find (f, name);
}

static TestBus
wrap (Fixture *f, const char *name)
{
  return (TestBus){ .bus = hw_engine_await (f->life.table, &f->caller, name, HW_RIGHT_SUBSCRIBE,
                                            get_now (f), NULL),
                    .now = get_now (f) };
}

static HwSubscription *
subscribe (Fixture *f, const char *name)
{
  TestBus t = wrap (f, name);

  return test_live (&t, 0);
}

/* --- Making room ----------------------------------------------------------------------------- */

/* Each letter is the name of a bus. */
static void
converse (Fixture *f, const char *letters)
{
  for (; *letters != '\0'; letters++)
    {
      publish (f, (const char[]){ *letters, '\0' }, WHOLE);
      pass_days (f, 0.01);
    }
}

/* @pattern: matches a text with `W` for each whole ring, `-` for an empty one, and `c` if cut. */
static void
assert_rings (Fixture *f, const char *letters, const char *pattern)
{
  g_autofree char *text = g_strdup (letters);

  for (char *at = text; *at != '\0'; at++)
    {
      const HwLog *log = test_life_lookup (&f->life, (const char[]){ *at, '\0' })->log;

      if (log->ring.length == 0)
        *at = '-';
      else
        *at = log->ring.length == log->last_id ? 'W' : 'c';
    }
  if (!g_regex_match_simple (pattern, text, G_REGEX_ANCHORED, 0))
    g_error ("the rings %s are %s instead of %s", letters, text, pattern);
}

static void
test_oldest_rings_are_emptied (Fixture *f)
{
  f->life.table->limits.memory_max_bytes = MIB;
  publish (f, "T", 1);
  converse (f, "zyxw");
  g_object_unref (subscribe (f, "z"));
  converse (f, "abcde");
  assert_rings (f, "Tyxwzabcde", "W-+W{6,}$");
  restart_keeping (f, 450000);
  assert_rings (f, "Tyxwzabcde", "W-----WWWW");
}

static void
test_burst_of_sessions_leaves_no_tails (Fixture *f)
{
  f->life.table->limits.memory_max_bytes = MIB;
  for (char name[] = "a"; *name <= 'z'; (*name)++)
    publish (f, name, WHOLE);
  assert_rings (f, "abcdefghijklmnopqrstuvwxyz", "-+c?W{5,}$");
}

static void
test_order_survives_a_restart (Fixture *f)
{
  converse (f, "fedcba");
  restart (f);
  restart_keeping (f, 450000);
  assert_rings (f, "fedcba", "--WWWW");
}

static void
test_large_rings_pay_first (Fixture *f)
{
  f->life.table->limits.memory_max_bytes = MIB;
  converse (f, "abc");
  publish (f, "L", 200);
  assert_rings (f, "abcL", "WWWc");
  restart_keeping (f, 450000);
  assert_rings (f, "abcL", "WWWc");
}

static void
test_heaviest_account_pays (Fixture *f)
{
  f->life.table->limits.memory_max_bytes = MIB;
  converse (f, "A");
  f->caller.uid++;
  converse (f, "abcdefghij");
  assert_rings (f, "Aabcdefghij", "W-+W+$");
  restart_keeping (f, 450000);
  assert_rings (f, "Aabcdefghij", "W-+WWW$");
}

static void
test_quiet_subscribers_make_room_too (Fixture *f)
{
  g_autoptr (GPtrArray) readers = g_ptr_array_new_with_free_func (g_object_unref);

  f->life.table->limits.memory_max_bytes = MIB;
  for (char name[] = "a"; *name <= 'j'; (*name)++)
    {
      publish (f, name, WHOLE);
      g_ptr_array_add (readers, subscribe (f, name));
      pass_days (f, 0.01);
    }
  assert_rings (f, "abcdefghij", "-+W{5,}$");
}

static void
test_tiny_rings_do_not_pile_up (Fixture *f)
{
  f->life.table->limits.memory_max_bytes = MIB;
  create_numbered (f, 100);
  for (guint i = 0; i < 100; i++)
    {
      g_autofree char *name = g_strdup_printf ("n%04u", i);

      publish (f, name, 1);
    }
  converse (f, "ab");
  assert_rings (f, "ab", "WW");
  g_assert_cmpuint (find (f, "n0000")->log->ring.length, ==, 0);
  g_assert_cmpuint (find (f, "n0099")->log->ring.length, ==, 1);
}

/* The busy rings are small too while there are few buses. */
static void
test_small_rings_pay_last (Fixture *f)
{
  f->life.table->limits.memory_max_bytes = 4 * MIB;
  publish (f, "Q", 2);
  pass_days (f, 0.01);
  for (char name[] = "a"; *name <= 't'; (*name)++)
    publish (f, name, 2 * WHOLE);
  assert_rings (f, "Qat", "W-W");
  restart_keeping (f, 2 * MIB);
  assert_rings (f, "Qht", "W-W");
}

static void
test_reserve_pays_as_small_ring (Fixture *f)
{
  f->options.ring_size = 256;
  f->options.ring_max_bytes = 4 * MIB;
  f->publisher = hw_principal_table_intern (f->life.table->principals, "quiet", NULL);
  publish (f, "Q", 1);
  g_clear_pointer (&f->publisher, hw_principal_unref);
  publish (f, "Q", 300);
  pass_days (f, 0.01);
  for (char name[] = "a"; *name <= 't'; (*name)++)
    publish (f, name, 2 * WHOLE);
  restart_keeping (f, 2 * MIB);
  g_assert_cmpuint (find (f, "Q")->log->ring.length, ==, 0);
  g_assert_cmpuint (hw_reserve_get_stats (find (f, "Q")->log->reserve).length, ==, 1);
}

/* --- Expiry ---------------------------------------------------------------------------------- */

static void
assert_expires_in (Fixture *f, const char *name, double days)
{
  pass_days (f, days - 0.01);
  g_assert_nonnull (find (f, name));
  pass_days (f, 0.02);
  g_assert_null (find (f, name));
}

static void
test_restart_is_no_use (Fixture *f)
{
  g_autoptr (HwSubscription) reader = NULL;

  publish (f, "a-read", 1);
  publish (f, "a", 1);
  pass_days (f, 2);
  restart (f);
  reader = subscribe (f, "a-read");
  f->shift_us += 3 * G_TIME_SPAN_DAY;
  run (f);
  restart (f);
  assert_expires_in (f, "a", 2);
  assert_expires_in (f, "a-read", 4.99);
}

static void
test_crash_hastens_no_expiry (Fixture *f)
{
  g_autofree char *path = test_life_path ("unused");

  publish (f, "a", 1);
  pass_days (f, 6);
  restart (f);
  g_assert_false (g_file_test (path, G_FILE_TEST_EXISTS));
  g_object_unref (subscribe (f, "a"));
  test_life_crash (&f->life);
  start (f);
  assert_expires_in (f, "a", 7);
}

static void
test_missing_damaged_or_old_record_is_a_use (Fixture *f)
{
  g_autofree char *path = test_life_path ("unused");
  g_autofree char *old = NULL;

  publish (f, "a", 1);
  for (guint i = 0; i < 3; i++)
    {
      pass_days (f, 6);
      test_life_end (&f->life);
      if (i == 0)
        g_assert_true (g_file_get_contents (path, &old, NULL, NULL) && g_unlink (path) == 0);
      else
        g_assert_true (
          g_file_set_contents (path, i == 1 ? old : "00000000\na 518400000\n", -1, NULL));
      start (f);
    }
  assert_expires_in (f, "a", 7);
}

static void
test_use_writes_nothing (Fixture *f)
{
  gint64 commits;

  publish (f, "a", 1);
  commits = test_life_count_commits (&f->life);
  converse (f, "aaa");
  g_assert_cmpint (test_life_count_commits (&f->life), ==, commits);
}

static void
test_option_sets_the_expiry (Fixture *f)
{
  f->options.expire_seconds = (guint64) 10 * DAY_SECONDS;
  publish (f, "memory", 1);
  f->options.storage = HW_STORAGE_DURABLE;
  f->options.expire_seconds = (guint64) 3 * DAY_SECONDS;
  publish (f, "durable", 1);
  f->options.expire_seconds = 0;
  publish (f, "lasting", 1);
  pass_days (f, 1);
  restart (f);
  assert_expires_in (f, "durable", 2);
  assert_expires_in (f, "memory", 6.99);
  pass_days (f, 1000);
  restart (f);
  g_assert_null (find (f, "durable"));
  g_assert_nonnull (find (f, "lasting"));
}

/* Fetch() of D-Bus and GET …/log both wait with such a subscription. */
static void
test_long_poll_is_a_use (Fixture *f)
{
  const HwSubscribeOptions options = { .mode = HW_MODE_STREAM, .is_fetch = TRUE };
  HwSubscription *poll = hw_bus_subscribe (publish (f, "a", 1), &options, get_now (f), NULL);

  pass_days (f, 8);
  g_assert_nonnull (find (f, "a"));
  g_object_unref (poll);
  assert_expires_in (f, "a", 7);
}

static void
on_changed (const GError *error, gpointer user_data)
{
  g_assert_no_error (error);
}

static void
test_changes_reach_a_resting_bus (Fixture *f)
{
  converse (f, "ab");
  pass_days (f, 3);
  f->options.expire_seconds = DAY_SECONDS;
  hw_engine_set_storage (f->life.table, &f->caller, find (f, "a"), &f->options, get_now (f),
                         on_changed, NULL);
  await_store (f);
  assert_expires_in (f, "a", 1);
  f->life.table->limits.bus_expire_seconds = 5 * DAY_SECONDS;
  assert_expires_in (f, "b", 0.98);
}

/* --- New buses ------------------------------------------------------------------------------- */

static void
close_many (Fixture *f, guint64 last_id)
{
  for (guint i = 0; i <= 4096; i++)
    {
      g_autofree char *name = g_strdup_printf ("old%" G_GUINT64_FORMAT "-%u", last_id, i);

      hw_marks_close (&f->life.store->marks, &(HwLog){ .name = name, .last_id = last_id });
    }
}

static void
assert_replay (Fixture *f, const char *name, guint64 position, const char *expected)
{
  TestBus t = wrap (f, name);

  assert_from (&t, position, NULL, expected);
}

static void
test_new_bus_claims_no_loss (Fixture *f)
{
  close_many (f, 50);
  f->options.ring_size = 2;
  publish (f, "new", 0);
  assert_replay (f, "new", 0, "rc(0) open");
  publish (f, "new", 1);
  restart (f);
  assert_replay (f, "new", 0, "#51 rc(1,51) open");
  assert_replay (f, "new", 7, "resync(ring_evicted,7,51) #51 rc(1,51) open");
  publish (f, "new", 2);
  assert_replay (f, "new", 0, "resync(ring_evicted,0,52) #52 #53 rc(2,53) open");
  publish (f, "old50-999", 1);
  assert_replay (f, "old50-999", 0, "resync(ring_evicted,0,51) #51 rc(1,51) open");
}

static void
test_lost_bus_is_not_taken_for_new (Fixture *f)
{
  g_autofree char *path = test_life_path ("headway.db");

  publish (f, "lost", 1);
  test_life_end (&f->life);
  g_unlink (path);
  test_life_expect_warning ("*may lack the most recent event ids*");
  start (f);
  restart (f);
  g_assert_cmpuint (publish (f, "lost", 1)->log->origin_id, ==, 0);
  close_many (f, 50);
  g_assert_cmpuint (publish (f, "new", 1)->log->origin_id, >, 0);
}

static void
ensure (Fixture *f, const char *name)
{
  hw_engine_ensure (f->life.table, &f->caller, name, get_now (f), NULL, NULL);
}

static void
test_expired_options_last_as_long_as_the_name (Fixture *f)
{
  f->options.storage = HW_STORAGE_DURABLE;
  f->options.expire_seconds = DAY_SECONDS;
  publish (f, "draining", 1);
  publish (f, "failed", 1);
  publish (f, "forgotten", 1);
  f->shift_us += 2 * G_TIME_SPAN_DAY;
  hw_engine_tick (f->life.table, get_now (f), 0);
  ensure (f, "draining");
  run (f);
  ensure (f, "failed");
  hw_engine_ids_refused (f->life.table, wrap (f, "failed").bus->log, "the disk is full");
  ensure (f, "failed");
  close_many (f, 50);
  ensure (f, "forgotten");
  await_store (f);
  g_assert_cmpuint (publish (f, "draining", 0)->log->options.storage, ==, HW_STORAGE_DURABLE);
  g_assert_cmpuint (publish (f, "failed", 0)->log->options.storage, ==, HW_STORAGE_DURABLE);
  g_assert_cmpuint (publish (f, "forgotten", 0)->log->options.storage, ==, HW_STORAGE_MEMORY);
}

static HwLog *
create_implicitly (Fixture *f, const char *name)
{
  ensure (f, name);
  await_store (f);
  return publish (f, name, 0)->log;
}

static void
test_expired_bus_outlasts_earlier_names (Fixture *f)
{
  f->options.storage = HW_STORAGE_DURABLE;
  f->options.expire_seconds = DAY_SECONDS;
  publish (f, "a", 1);
  close_many (f, 50);
  pass_days (f, 2);
  g_assert_null (find (f, "a"));
  hw_bus_close (publish (f, "later", 1));
  run (f);
  g_assert_cmpuint (create_implicitly (f, "a")->options.storage, ==, HW_STORAGE_DURABLE);
}

static void
test_expired_options_survive_a_failed_commit (Fixture *f)
{
  guint64 start_us = (guint64) g_get_real_time ();
  const HwLog *log;

  f->options.storage = HW_STORAGE_DURABLE;
  f->options.expire_seconds = DAY_SECONDS;
  converse (f, "ab");
  pass_days (f, 2);
  await_store (f);
  g_assert_cmpuint (hw_engine_count_buses (f->life.table), ==, 0);
  /* This is what a failed commit does to the folder. */
  g_assert_true (hw_folder_give_up_marks (f->life.store->folder));
  test_life_crash (&f->life);
  test_life_expect_warning ("*may lack the most recent event ids*");
  start (f);
  log = create_implicitly (f, "a");
  g_assert_cmpuint (log->options.storage, ==, HW_STORAGE_DURABLE);
  g_assert_cmpuint (log->last_id, >=, start_us);
  restart (f);
  log = create_implicitly (f, "b");
  g_assert_cmpuint (log->options.expire_seconds, ==, DAY_SECONDS);
  g_assert_cmpuint (log->last_id, >=, start_us);
}

/* --- Starts ---------------------------------------------------------------------------------- */

/* Like start(), but returns before the first commit has ended. */
static void
begin_start (Fixture *f, guint64 store_max_bytes)
{
  f->life.store = hw_state_store_open (test_life_folder (), 0, NULL);
  f->life.table = hw_engine_new (HW_STORE (f->life.store));
  f->life.table->limits.store_max_bytes = store_max_bytes;
  g_assert_true (hw_state_store_start (f->life.store, f->life.table, test_life_folder (), NULL));
}

static void
test_start_above_the_limit_drops_oldest_events (Fixture *f)
{
  g_autofree char *lock = test_life_path ("lock");

  f->options.storage = HW_STORAGE_DURABLE;
  /* The new epochs of these buses need new pages in the file. */
  create_numbered (f, 100);
  publish (f, "large", 600);
  publish (f, "small", 1);
  test_life_end (&f->life);
  g_assert_cmpint (g_unlink (lock), ==, 0);
  test_life_expect_warning ("*may lack the most recent event ids*");
  test_life_expect_warning ("the database is nearly full*");
  begin_start (f, 4 * MIB);
  await_store (f);
  g_assert_no_error (f->life.store->trouble);
  g_test_assert_expected_messages ();
  g_assert_cmpuint (f->life.store->durable.used_bytes, <=, 4 * MIB);
  g_assert_cmpuint (find (f, "large")->log->stored_bytes, >, 2 * MIB);
  g_assert_cmpuint (find (f, "small")->log->first_id, ==, 1);
  test_life_publish (&f->life, find (f, "small"), 1);
  hw_bus_close (find (f, "large"));
  run (f);
  await_store (f);
  g_assert_false (test_life_is_on_disk ("large"));
}

static void
test_start_writes_no_snapshot (Fixture *f)
{
  const char *text = "{\"is\":\"saved\"}";
  guint64 limit = f->life.table->limits.store_max_bytes;

  f->options.storage = HW_STORAGE_DURABLE;
  g_assert_true (hw_log_set_snapshot (publish (f, "a", 1)->log, text, strlen (text), MIB, NULL));
  for (guint i = 0; i < 2; i++)
    {
      test_life_end (&f->life);
      begin_start (f, limit);
      g_assert_cmpuint (find (f, "a")->log->snapshot_json.length, ==, strlen (text));
      g_assert_cmpint (g_tree_nnodes (f->life.store->writing), >, 0);
      for (HwRecordIter at = { f->life.store->writing, "" }; hw_record_iter_next (&at);)
        g_assert_cmpstr (at.text, !=, text);
      await_store (f);
    }
}

/* --- Idle buses ------------------------------------------------------------------------------ */

static void
test_idle_buses_rest_and_expire_in_slices (Fixture *f)
{
  create_numbered (f, 1100);
  pass_days (f, 1);
  g_assert_cmpuint (f->life.table->activity.awake.length, ==, 0);
  restart (f);
  g_assert_cmpuint (f->life.table->activity.awake.length, ==, 0);
  g_assert_cmpuint (find (f, "n1099")->log->granted_id, ==, 0);
  g_assert_cmpuint (publish (f, "n1099", 1)->log->last_id, ==, 1);
  g_assert_cmpuint (test_life_mark_on_disk ("n1099"), >=, TEST_ID_BLOCK);
  f->shift_us += 8 * G_TIME_SPAN_DAY;
  hw_engine_tick (f->life.table, get_now (f), 0);
  g_assert_cmpuint (f->life.table->work.length, ==, 256);
  run (f);
  pass_days (f, 0);
  g_assert_cmpuint (hw_engine_count_buses (f->life.table), ==, 0);
}

static void
test_statistics_and_sweeps_come_in_slices (Fixture *f)
{
  g_autoptr (HwSubscription) reader = NULL;

  f->options.storage = HW_STORAGE_DURABLE;
  create_numbered (f, 300);
  restart (f);
  await_store (f);
  g_assert_cmpint (test_life_count_commits (&f->life), ==, 3);
  hw_commits_review (f->life.store);
  g_assert_cmpuint (f->life.store->durable.active->len, ==, 0);
  reader = subscribe (f, "headway");
  f->shift_us += G_TIME_SPAN_SECOND;
  hw_engine_tick (f->life.table, get_now (f), 0);
  /* The bus of the reports is one of the 256 entries, and has no report. */
  g_assert_cmpuint (reader->log->last_id, ==, 255);
  f->shift_us++;
  g_object_unref (reader);
  reader = subscribe (f, "headway");
  run (f);
  g_assert_cmpuint (reader->log->last_id, ==, 301);
}

static void
test_events_of_a_resting_bus_expire (Fixture *f)
{
  f->options.keep_seconds = DAY_SECONDS;
  publish (f, "memory", 1);
  f->options.storage = HW_STORAGE_DURABLE;
  publish (f, "durable", 1);
  restart (f);
  hw_engine_collect (f->life.table);
  g_assert_cmpint (hw_metrics_get (f->life.table->metrics, HW_METRIC_RING_EVENTS), ==, 1);
  pass_days (f, 2);
  await_store (f);
  hw_engine_collect (f->life.table);
  g_assert_cmpint (hw_metrics_get (f->life.table->metrics, HW_METRIC_RING_EVENTS), ==, 0);
  g_assert_cmpuint (find (f, "durable")->log->stored_bytes, ==, 0);
  pass_days (f, 0);
  g_assert_cmpuint (f->life.table->activity.awake.length, ==, 0);
}

/* The tear-down of a GTest fixture would come after the folder has been deleted. */
static void
run_case (gconstpointer test)
{
  Fixture f = { .caller = { .uid = 1, .may_all = TRUE } };

  start (&f);
  f.options = f.life.table->limits.bus;
  ((void (*) (Fixture *)) test) (&f);
  test_life_end (&f.life);
}

static void
add (const char *path, void (*test) (Fixture *f))
{
  g_test_add_data_func (path, test, run_case);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  add ("/sessions/oldest-rings-are-emptied", test_oldest_rings_are_emptied);
  add ("/sessions/burst-of-sessions-leaves-no-tails", test_burst_of_sessions_leaves_no_tails);
  add ("/sessions/order-survives-a-restart", test_order_survives_a_restart);
  add ("/sessions/large-rings-pay-first", test_large_rings_pay_first);
  add ("/sessions/heaviest-account-pays", test_heaviest_account_pays);
  add ("/sessions/quiet-subscribers-make-room-too", test_quiet_subscribers_make_room_too);
  add ("/sessions/tiny-rings-do-not-pile-up", test_tiny_rings_do_not_pile_up);
  add ("/sessions/small-rings-pay-last", test_small_rings_pay_last);
  add ("/sessions/reserve-pays-as-small-ring", test_reserve_pays_as_small_ring);
  add ("/sessions/restart-is-no-use", test_restart_is_no_use);
  add ("/sessions/crash-hastens-no-expiry", test_crash_hastens_no_expiry);
  add ("/sessions/missing-damaged-or-old-record-is-a-use",
       test_missing_damaged_or_old_record_is_a_use);
  add ("/sessions/use-writes-nothing", test_use_writes_nothing);
  add ("/sessions/option-sets-the-expiry", test_option_sets_the_expiry);
  add ("/sessions/long-poll-is-a-use", test_long_poll_is_a_use);
  add ("/sessions/changes-reach-a-resting-bus", test_changes_reach_a_resting_bus);
  add ("/sessions/new-bus-claims-no-loss", test_new_bus_claims_no_loss);
  add ("/sessions/lost-bus-is-not-taken-for-new", test_lost_bus_is_not_taken_for_new);
  add ("/sessions/expired-options-last-as-long-as-the-name",
       test_expired_options_last_as_long_as_the_name);
  add ("/sessions/expired-bus-outlasts-earlier-names", test_expired_bus_outlasts_earlier_names);
  add ("/sessions/expired-options-survive-a-failed-commit",
       test_expired_options_survive_a_failed_commit);
  add ("/sessions/start-above-the-limit-drops-oldest-events",
       test_start_above_the_limit_drops_oldest_events);
  add ("/sessions/start-writes-no-snapshot", test_start_writes_no_snapshot);
  add ("/sessions/idle-buses-rest-and-expire-in-slices", test_idle_buses_rest_and_expire_in_slices);
  add ("/sessions/statistics-and-sweeps-come-in-slices", test_statistics_and_sweeps_come_in_slices);
  add ("/sessions/events-of-a-resting-bus-expire", test_events_of_a_resting_bus_expire);
  return g_test_run ();
}

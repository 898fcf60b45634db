/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-life.h"

#include "base/clock.h"
#include "base/error.h"
#include "store/marks.h"
#include "store/records.h"

#include <fcntl.h>
#include <glib/gstdio.h>
#include <string.h>
#include <unistd.h>

/* --- Blocks of ids -------------------------------------------------------------------------- */

static void
on_ready_check_disk (HwBus *bus, const GError *error, gpointer user_data)
{
  g_assert_no_error (error);
  g_assert_cmpuint (test_life_mark_on_disk ("alpha"), >=, TEST_ID_BLOCK);
  g_assert_true (test_life_is_on_disk ("alpha"));
  test_on_ready (bus, error, user_data);
}

static void
test_create_answers_when_block_is_on_disk (void)
{
  TestLife life = test_life_new ();
  g_auto (TestAnswer) answer = { 0 };

  hw_engine_create (life.table, &(HwCaller){ .uid = 0, .may_all = TRUE }, "alpha", NULL,
                    hw_clock_now (), on_ready_check_disk, &answer);
  g_assert_cmpuint (answer.n_calls, ==, 0);
  test_answer_await (&answer);
  g_assert_cmpuint (answer.bus->log->granted_id, ==, TEST_ID_BLOCK);
  g_assert_cmpuint (test_life_publish (&life, answer.bus, 1), ==, 1);
  test_life_end (&life);
}

static void
test_stalled_disk_fails_creates_after_five_seconds (void)
{
  TestLife life = test_life_new ();
  HwInstant later = hw_clock_now ();
  g_auto (TestAnswer) answer = { 0 };

  /* The answer of the disk comes only while the main loop runs. */
  test_life_begin_create (&life, "alpha", NULL, &answer);
  later.monotonic_us += 4000000;
  hw_engine_tick (life.table, later, 0);
  g_assert_cmpuint (answer.n_calls, ==, 0);
  later.monotonic_us += 2000000;
  hw_engine_tick (life.table, later, 0);
  test_answer_await (&answer);
  g_assert_error (answer.error, HW_ERROR, HW_ERROR_UNAVAILABLE);

  g_assert_cmpuint (test_life_publish (&life, test_life_create (&life, "alpha"), 1), ==, 1);
  test_life_end (&life);
}

static void
test_reservations_are_coalesced (void)
{
  TestLife life = test_life_new ();
  TestAnswer answers[100] = { 0 };
  gint64 commits = test_life_count_commits (&life);

  for (guint i = 0; i < G_N_ELEMENTS (answers); i++)
    {
      g_autofree char *name = g_strdup_printf ("bus%u", i);

      test_life_begin_create (&life, name, NULL, &answers[i]);
    }
  for (guint i = 0; i < G_N_ELEMENTS (answers); i++)
    {
      test_answer_await (&answers[i]);
      g_assert_no_error (answers[i].error);
      test_answer_clear (&answers[i]);
    }
  /* The first alone, and all that came meanwhile together. */
  g_assert_cmpuint (test_life_count_commits (&life) - commits, ==, 2);
  test_life_end (&life);
}

static void
test_next_block_comes_before_the_last_is_used_up (void)
{
  TestLife life = test_life_new ();
  HwBus *bus = test_life_create (&life, "alpha");

  test_life_publish (&life, bus, 4096);
  test_life_publish (&life, bus, TEST_ID_BLOCK / 2 - 4096);
  g_assert_cmpuint (bus->log->granted_id, ==, TEST_ID_BLOCK);
  test_life_publish (&life, bus, 1);
  while (bus->log->granted_id == TEST_ID_BLOCK)
    g_main_context_iteration (NULL, TRUE);
  /* Ten seconds at the present rate, which is high here. */
  g_assert_cmpuint (bus->log->granted_id, >, 2 * TEST_ID_BLOCK);
  g_assert_cmpuint (test_life_mark_on_disk ("alpha"), ==, bus->log->granted_id);
  test_life_end (&life);
}

static void
test_publishes_wait_for_ids_in_order (void)
{
  TestLife life = test_life_new ();
  HwBus *bus = test_life_create (&life, "alpha");
  TestResult results[3] = { 0 };

  /* Ids are granted only while the main loop runs. */
  test_life_publish_until_left (&life, bus, 1);
  test_life_begin_publish (bus, 2, &results[0]);
  test_life_begin_publish (bus, 1, &results[1]);
  test_life_begin_publish (bus, 5, &results[2]);
  g_assert_cmpuint (results[0].n_calls + results[1].n_calls + results[2].n_calls, ==, 0);
  g_assert_cmpint (hw_bus_get_waiting_since_us (bus), >, 0);
  while (results[2].n_calls == 0)
    g_main_context_iteration (NULL, TRUE);
  g_assert_cmpuint (results[0].first_id, ==, TEST_ID_BLOCK);
  g_assert_cmpuint (results[1].first_id, ==, TEST_ID_BLOCK + 2);
  g_assert_cmpuint (results[2].first_id, ==, TEST_ID_BLOCK + 3);
  test_life_end (&life);
}

/* --- Over the end --------------------------------------------------------------------------- */

static void
test_clean_end_keeps_the_exact_mark (void)
{
  TestLife life = test_life_new ();

  test_life_publish (&life, test_life_create (&life, "alpha"), 7);
  test_life_create (&life, "unused");
  test_life_end (&life);
  g_assert_cmpuint (test_life_mark_on_disk ("alpha"), ==, 7);

  life = test_life_new ();
  g_assert_cmpuint (test_life_mark_on_disk ("alpha"), ==, 7 + TEST_ID_BLOCK);
  g_assert_cmpuint (test_life_publish (&life, test_life_lookup (&life, "alpha"), 1), ==, 8);
  g_assert_cmpuint (test_life_publish (&life, test_life_lookup (&life, "unused"), 1), ==, 1);
  test_life_end (&life);
}

static void
test_crash_goes_on_behind_the_block (void)
{
  TestLife life = test_life_new ();

  test_life_publish (&life, test_life_create (&life, "alpha"), 7);
  test_life_crash (&life);
  life = test_life_new ();
  g_assert_cmpuint (test_life_publish (&life, test_life_lookup (&life, "alpha"), 1), ==,
                    TEST_ID_BLOCK + 1);
  test_life_crash (&life);
  /* A bus that used no ids still gives up those it was granted. */
  life = test_life_new ();
  test_life_crash (&life);
  life = test_life_new ();
  g_assert_cmpuint (test_life_publish (&life, test_life_lookup (&life, "alpha"), 1), ==,
                    3 * TEST_ID_BLOCK + 1);
  test_life_end (&life);
}

static void
test_restore_brings_everything (void)
{
  TestLife life = test_life_new ();
  g_auto (TestAnswer) answer = { 0 };
  g_autofree char *epoch = NULL;
  HwBusOptions options = {
    11, 22222, 33, 44444, 55, 66666, HW_EVICTION_OLDEST, HW_STORAGE_MEMORY, 32 << 20, 777
  };
  HwBus *bus;

  test_life_begin_create (&life, "a.b~c-d_e", &options, &answer);
  test_answer_await (&answer);
  epoch = g_strdup (answer.bus->log->epoch);
  test_answer_clear (&answer);
  test_life_end (&life);

  life = test_life_new ();
  bus = test_life_lookup (&life, "a.b~c-d_e");
  for (const HwField *spec = hw_bus_option_fields; spec->key != NULL; spec++)
    g_assert_cmpuint (hw_bus_options_get (&bus->log->options, spec), ==,
                      hw_bus_options_get (&options, spec));
  g_assert_cmpuint (bus->log->creator, ==, 1234);
  g_assert_cmpstr (bus->log->epoch, ==, epoch);
  test_life_end (&life);
}

static void
test_creator_is_read_without_its_flag (void)
{
  TestLife life = test_life_new ();
  g_autofree char *options = hw_bus_options_to_text (&life.table->limits.bus);
  g_autofree char *text = g_strdup_printf ("1 0 epoch %u 5 %s", 0x80000000u | 1234, options);
  HwBusRecord record = { 0 };

  g_assert_true (hw_bus_record_parse (&record, text));
  g_assert_cmpuint (record.creator, ==, 1234);
  test_life_end (&life);
}

static void
test_closed_bus_leaves_its_mark (void)
{
  TestLife life = test_life_new ();
  HwBus *bus = test_life_create (&life, "alpha");
  g_autofree char *epoch = g_strdup (bus->log->epoch);

  test_life_publish (&life, bus, 7);
  hw_bus_close (bus);
  while (hw_engine_run (life.table, hw_clock_now ()))
    ;
  bus = test_life_create (&life, "alpha");
  g_assert_cmpstr (bus->log->epoch, !=, epoch);
  g_assert_cmpuint (test_life_publish (&life, bus, 3), ==, 8);
  hw_bus_close (bus);
  test_life_end (&life);

  life = test_life_new ();
  g_assert_cmpuint (g_hash_table_size (life.table->entries), ==, 0);
  g_assert_false (test_life_is_on_disk ("alpha"));
  g_assert_cmpuint (test_life_publish (&life, test_life_create (&life, "alpha"), 1), ==, 11);
  g_assert_cmpuint (test_life_publish (&life, test_life_create (&life, "other"), 1), ==, 1);
  test_life_end (&life);
}

static void
test_close_is_on_disk_soon (void)
{
  TestLife life = test_life_new ();
  HwBus *bus = test_life_create (&life, "alpha");

  test_life_publish (&life, bus, 7);
  hw_bus_close (bus);
  while (test_life_is_on_disk ("alpha"))
    g_main_context_iteration (NULL, TRUE);
  g_assert_cmpuint (test_life_mark_on_disk ("alpha"), ==, 7);
  test_life_crash (&life);
}

static void
test_end_that_cannot_be_written_leaves_the_blocks (void)
{
  TestLife life = test_life_new ();
  g_autoptr (GError) error = NULL;

  test_life_publish (&life, test_life_create (&life, "alpha"), 7);
  test_life_block_writing ();
  hw_engine_shut_down (life.table);
  test_life_expect_warning ("cannot save the events of memory buses*");
  test_life_expect_warning ("*event ids cannot be stored*");
  g_assert_false (hw_state_store_close (life.store, 0, &error));
  g_assert_nonnull (error);
  test_life_crash (&life);
  test_life_unblock_writing ();

  life = test_life_new ();
  g_assert_cmpuint (test_life_publish (&life, test_life_lookup (&life, "alpha"), 1), ==,
                    TEST_ID_BLOCK + 1);
  test_life_end (&life);
}

/* --- Durable buses --------------------------------------------------------------------------- */

static void
close_bus (TestLife *life, HwBus *bus)
{
  hw_bus_close (bus);
  while (hw_engine_run (life->table, hw_clock_now ()))
    ;
}

static void
test_closed_durable_buses_stay_away (void)
{
  TestLife life = test_life_new ();
  HwBus *buses[3];

  for (guint i = 0; i < G_N_ELEMENTS (buses); i++)
    {
      const char name[] = { (char) ('a' + i), '\0' };

      buses[i] = test_life_create_durable (&life, name);
      test_life_publish (&life, buses[i], 2);
    }
  for (guint i = 0; i < G_N_ELEMENTS (buses); i++)
    close_bus (&life, buses[i]);
  test_life_end (&life);

  life = test_life_new ();
  g_assert_cmpuint (g_hash_table_size (life.table->entries), ==, 0);
  g_assert_cmpuint (test_life_publish (&life, test_life_create_durable (&life, "c"), 1), ==, 3);
  test_life_end (&life);
}

/* A reader waits for the bus, so the second try has the log of the first. */
static void
test_durable_bus_is_refused_and_tried_again (void)
{
  TestLife life = test_life_new ();
  HwStore *store = HW_STORE (life.store);
  HwBusOptions options = life.table->limits.bus;
  g_auto (TestResult) result = { 0 };
  TestBus t = { 0 };

  options.storage = HW_STORAGE_DURABLE;
  t.bus = hw_bus_new ("alpha", "e", 0, &options, life.table->principals);
  HW_STORE_GET_IFACE (store)->reserve (store, t.bus->log, HW_ID_MAX);
  hw_store_forget (store, t.bus->log);
  HW_STORE_GET_IFACE (store)->reserve (store, t.bus->log, HW_ID_MAX);
  hw_log_set_store (t.bus->log, store, HW_ID_MAX);
  test_life_begin_publish (t.bus, 1, &result);
  while (!hw_bus_run (t.bus, hw_clock_now ()) && result.n_calls == 0)
    g_main_context_iteration (NULL, TRUE);
  g_assert_no_error (result.error);
  g_assert_cmpuint (result.first_id, ==, 1);
  g_object_unref (t.bus);
  test_life_end (&life);

  life = test_life_new ();
  g_assert_cmpuint (test_life_publish (&life, test_life_lookup (&life, "alpha"), 1), ==, 2);
  test_life_end (&life);
}

/* The flood fills 17 transactions. */
static void
test_quiet_publisher_waits_for_two_commits (void)
{
  TestLife life = test_life_new ();
  HwBus *bus = test_life_create_durable (&life, "alpha");
  g_autoptr (HwPrincipal) flood = hw_principal_table_intern (life.table->principals, "flood", NULL);
  g_autofree char *data = test_string (300000);

  life.table->limits.store_max_bytes = 16 << 20;
  for (guint i = 0; i < 50; i++)
    {
      HwBatch *batch = hw_batch_new (1, NULL, NULL);

      hw_batch_add (batch, test_event (flood, data));
      hw_bus_publish (bus, batch, hw_clock_now ());
    }
  for (guint i = 0; i < 5; i++)
    {
      gint64 commits = test_life_count_commits (&life);

      test_life_publish (&life, bus, 1);
      g_assert_cmpint (test_life_count_commits (&life) - commits, <=, 2);
    }
  g_assert_cmpuint (bus->n_unstored, >, 0);
  test_life_end (&life);
}

static void
test_lowest_marks_become_the_floor (void)
{
  g_autoptr (HwRecords) changes = hw_records_new ();
  HwMarks marks;

  hw_marks_init (&marks, changes, changes);
  for (guint i = 1; i <= 4096 + 2; i++)
    {
      g_autofree char *name = g_strdup_printf ("bus%u", i);

      hw_marks_close (&marks, &(HwLog){ .name = name, .last_id = 10 * i });
    }
  g_assert_cmpuint (hw_marks_get (&marks, "bus1"), ==, 20);
  g_assert_cmpuint (hw_marks_get (&marks, "bus3"), ==, 30);
  g_assert_cmpuint (hw_records_get_number (changes, "floor"), ==, 20);
  g_assert_null (g_tree_lookup (changes, "closed/bus2"));
  hw_marks_clear (&marks);
}

/* Closes "bus@first" to "bus@last". */
static void
close_names (HwMarks *marks, guint first, guint last, guint64 last_id)
{
  for (guint i = first; i <= last; i++)
    {
      g_autofree char *name = g_strdup_printf ("bus%u", i);

      hw_marks_close (marks, &(HwLog){ .name = name, .last_id = last_id });
    }
}

/* Loads @marks from the records that it has saved, as a start does. */
static void
reload (HwMarks *marks)
{
  g_autoptr (HwRecords) stored = hw_records_new ();

  for (HwRecordIter at = { marks->changes, "" }; hw_record_iter_next (&at);)
    if (at.text != NULL)
      hw_records_put (stored, g_strdup (at.text), "%s", at.name);
  hw_marks_clear (marks);
  hw_marks_init (marks, stored, marks->changes);
}

static void
test_names_are_forgotten_in_order_of_closing (void)
{
  g_autoptr (HwRecords) changes = hw_records_new ();
  HwMarks marks;

  hw_marks_init (&marks, changes, changes);
  close_names (&marks, 1, 1, 90);
  close_names (&marks, 2, 2, 80);
  reload (&marks);
  close_names (&marks, 3, 4, 70);
  close_names (&marks, 5, 4096, 10);
  close_names (&marks, 3, 3, 71);
  /* The loaded names go first, by id, and "bus3" counts from its second close. */
  for (guint i = 0; i < 4; i++)
    {
      const char *name = (const char *[]){ "bus2", "bus1", "bus4", "bus5" }[i];

      g_assert_true (hw_marks_remembers (&marks, name));
      close_names (&marks, 5000 + i, 5000 + i, 5);
      g_assert_false (hw_marks_remembers (&marks, name));
      g_assert_cmpuint (hw_marks_get (&marks, name), ==, i == 0 ? 80 : 90);
    }
  g_assert_cmpuint (hw_marks_get (&marks, "bus3"), ==, 71);
  hw_marks_clear (&marks);
}

/* @is_reloaded: points to whether headwayd restarts halfway. */
static void
test_loss_is_reported_for_4096_closes (gconstpointer is_reloaded)
{
  g_autoptr (HwRecords) changes = hw_records_new ();
  HwMarks marks;

  for (guint i = 0; i < 100; i++)
    hw_records_put (changes, g_strdup ("7;storage=durable"), "closed/expired%u", i);
  hw_marks_init (&marks, changes, changes);
  hw_marks_raise (&marks, TRUE);
  g_assert_cmpint (g_tree_nnodes (marks.expired), ==, 100);
  close_names (&marks, 1, 2000, marks.floor + 1);
  if (*(const gboolean *) is_reloaded)
    reload (&marks);
  close_names (&marks, 2001, 4096, marks.floor + 1);
  g_assert_true (hw_marks_remembers (&marks, "new"));
  close_names (&marks, 4097, 4097, marks.floor + 1);
  g_assert_false (hw_marks_remembers (&marks, "new"));
  hw_marks_clear (&marks);
}

static void
on_copied (const GError *error, gpointer user_data)
{
  *(GError **) user_data = g_error_copy (error);
}

static void
test_end_waits_for_no_backup (void)
{
  TestLife life = test_life_new ();
  HwStore *store = HW_STORE (life.store);
  HwBus *bus = test_life_create_durable (&life, "alpha");
  g_autofree char *path = test_life_path ("copy");
  g_autoptr (GError) error = NULL;
  int fd = g_open (path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

  /* More than is copied at a time. */
  for (guint i = 0; i < 30; i++)
    test_life_publish (&life, bus, HW_BATCH_EVENTS_MAX);
  g_assert_true (HW_STORE_GET_IFACE (store)->back_up (store, fd, on_copied, &error, NULL));
  test_life_end (&life);
  g_assert_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  g_close (fd, NULL);
}

/* --- The lock ------------------------------------------------------------------------------- */

static void
test_second_instance_is_refused (void)
{
  TestLife life = test_life_new ();
  g_autoptr (GError) error = NULL;

  g_assert_null (hw_state_store_open (test_life_folder (), 0, &error));
  g_assert_error (error, G_IO_ERROR, G_IO_ERROR_BUSY);
  g_assert_nonnull (strstr (error->message, test_life_folder ()));
  g_clear_error (&error);
  g_assert_null (hw_state_store_open (test_life_folder (), 50000, &error));
  g_assert_error (error, G_IO_ERROR, G_IO_ERROR_BUSY);
  test_life_end (&life);
}

static gpointer
open_and_wait (gpointer data)
{
  gint *has_opened = data;
  HwStateStore *store = hw_state_store_open (test_life_folder (), 60 * G_USEC_PER_SEC, NULL);

  g_atomic_int_set (has_opened, TRUE);
  return store;
}

static gboolean
on_time (gpointer data)
{
  *(gboolean *) data = TRUE;
  return G_SOURCE_REMOVE;
}

static void
test_second_instance_waits_for_the_first (void)
{
  TestLife life = test_life_new ();
  gboolean is_time = FALSE;
  gint has_opened = FALSE;
  GThread *thread;

  test_life_publish (&life, test_life_create (&life, "alpha"), 7);
  thread = g_thread_new ("second", open_and_wait, &has_opened);
  g_timeout_add (100, on_time, &is_time);
  while (!is_time)
    g_main_context_iteration (NULL, TRUE);
  g_assert_false (g_atomic_int_get (&has_opened));
  test_life_end (&life);

  life.store = g_thread_join (thread);
  g_assert_nonnull (life.store);
  life.table = hw_engine_new (HW_STORE (life.store));
  g_assert_true (hw_state_store_start (life.store, life.table, test_life_folder (), NULL));
  g_assert_cmpuint (test_life_publish (&life, test_life_lookup (&life, "alpha"), 1), ==, 8);
  test_life_end (&life);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);

  g_test_add_func ("/state-store/create/answers-when-block-is-on-disk",
                   test_create_answers_when_block_is_on_disk);
  g_test_add_func ("/state-store/create/stalled-disk-fails-after-five-seconds",
                   test_stalled_disk_fails_creates_after_five_seconds);
  g_test_add_func ("/state-store/reserve/is-coalesced", test_reservations_are_coalesced);
  g_test_add_func ("/state-store/reserve/next-block-comes-before-the-last-is-used-up",
                   test_next_block_comes_before_the_last_is_used_up);
  g_test_add_func ("/state-store/reserve/publishes-wait-in-order",
                   test_publishes_wait_for_ids_in_order);
  g_test_add_func ("/state-store/end/keeps-the-exact-mark", test_clean_end_keeps_the_exact_mark);
  g_test_add_func ("/state-store/end/crash-goes-on-behind-the-block",
                   test_crash_goes_on_behind_the_block);
  g_test_add_func ("/state-store/end/that-cannot-be-written-leaves-the-blocks",
                   test_end_that_cannot_be_written_leaves_the_blocks);
  g_test_add_func ("/state-store/restore/brings-everything", test_restore_brings_everything);
  g_test_add_func ("/state-store/restore/creator-without-its-flag",
                   test_creator_is_read_without_its_flag);
  g_test_add_func ("/state-store/forget/leaves-the-mark", test_closed_bus_leaves_its_mark);
  g_test_add_func ("/state-store/forget/is-on-disk-soon", test_close_is_on_disk_soon);
  g_test_add_func ("/state-store/durable/closed-ones-stay-away",
                   test_closed_durable_buses_stay_away);
  g_test_add_func ("/state-store/durable/refused-bus-is-tried-again",
                   test_durable_bus_is_refused_and_tried_again);
  g_test_add_func ("/state-store/durable/end-waits-for-no-backup", test_end_waits_for_no_backup);
  g_test_add_func ("/state-store/durable/quiet-publisher-waits-for-two-commits",
                   test_quiet_publisher_waits_for_two_commits);
  g_test_add_func ("/state-store/forget/lowest-marks-become-the-floor",
                   test_lowest_marks_become_the_floor);
  g_test_add_func ("/state-store/forget/names-in-order-of-closing",
                   test_names_are_forgotten_in_order_of_closing);
  g_test_add_data_func ("/state-store/forget/loss-is-reported-for-4096-closes",
                        &(gboolean){ FALSE }, test_loss_is_reported_for_4096_closes);
  g_test_add_data_func ("/state-store/forget/loss-is-reported-across-a-restart",
                        &(gboolean){ TRUE }, test_loss_is_reported_for_4096_closes);
  g_test_add_func ("/state-store/lock/second-instance-is-refused", test_second_instance_is_refused);
  g_test_add_func ("/state-store/lock/second-instance-waits-for-the-first",
                   test_second_instance_waits_for_the_first);

  return g_test_run ();
}

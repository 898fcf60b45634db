/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-machine.h"

#include "base/error.h"

#include <string.h>

/* What a full bus, a restart and damage do to unfinished jobs. */

#define G          "g"
#define KEEP_BYTES 100000

static const HwBusOptions memory = { .keep_bytes = KEEP_BYTES };
static const HwBusOptions durable = { .ring_size = 16,
                                      .storage = HW_STORAGE_DURABLE,
                                      .keep_bytes = KEEP_BYTES };
static const HwBusOptions queue = { .ring_size = 16,
                                    .storage = HW_STORAGE_DURABLE,
                                    .keep_bytes = KEEP_BYTES,
                                    .when_full = HW_WHEN_FULL_REFUSE };

typedef struct
{
  guint64 all;
  guint64 quiet;
  guint64 lost;
} Work;

static Work
work_off (TestMachine *m, const char *group)
{
  Work work = { 0 };
  TestTake result;

  do
    {
      result = test_take (m, group, NULL, 64);
      work.all += result.n;
      work.lost += result.taken.lost;
      for (guint i = 0; i < result.n; i++)
        {
          work.quiet += g_str_equal (result.jobs[i].principal, "quiet");
          test_ack (m, group, &result.jobs[i]);
        }
    }
  while (result.n > 0);
  return work;
}

static void
flood (TestMachine *m, const char *principal, const char *topic, guint n)
{
  for (guint i = 0; i < n; i += 100)
    {
      g_assert_true (test_publish (m, principal, topic, 100));
      test_pass (m, 25);
    }
  test_settle (m);
}

static void
test_flood_loses_only_its_own (gconstpointer options)
{
  g_auto (TestMachine) m = { 0 };
  guint64 lost;
  Work work;

  test_machine_init (&m, *(const HwBusOptions *) options);
  test_group (&m, G, NULL);
  test_publish (&m, "quiet", "a", 1);
  flood (&m, "flood", "a", 5000);
  /* This one has to be held when the flood has used up the space for that. */
  test_publish (&m, "quiet", "a", 1);
  flood (&m, "flood", "a", 5000);
  g_assert_cmpuint (test_count_rows (&m), <, 1500);
  g_assert_cmpuint (m.n_warnings, ==, 1);
  test_restart (&m, TEST_STOP, G_MAXUINT);
  lost = test_count (&m, G).lost;
  work = work_off (&m, G);
  g_assert_cmpuint (work.quiet, ==, 2);
  g_assert_cmpuint (work.lost, ==, lost);
  g_assert_cmpuint (work.all + lost, ==, 10002);
  g_assert_cmpuint (lost, >, 8000);
  g_assert_false (test_count (&m, G).lost_unknown);
}

static void
test_topics_share_the_part_of_their_principal (void)
{
  g_auto (TestMachine) m = { 0 };
  TestTake result;

  test_machine_init (&m, durable);
  test_group (&m, G, "{'by': <'topic'>}");
  flood (&m, "shop", "loud", 2000);
  test_publish (&m, "shop", "calm", 1);
  flood (&m, "shop", "loud", 2000);
  result = test_take (&m, G, NULL, 2);
  g_assert_cmpuint (result.jobs[1].id, ==, 2001);
}

static void
test_refuses_the_flood_only (void)
{
  g_auto (TestMachine) m = { 0 };
  guint n = 0;

  test_machine_init (&m, queue);
  while (test_publish (&m, "flood", "a", 1))
    n++;
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_BUS_FULL);
  g_assert_cmpuint (m.bus->log->ring.bytes / 16 * n, >, KEEP_BYTES / 100 * 48);
  g_assert_cmpuint (m.bus->log->ring.bytes / 16 * n, <, KEEP_BYTES / 2);
  g_assert_true (test_publish (&m, "quiet", "a", 1));

  /* These publishes wait until the backlog has been counted again. */
  test_group (&m, G, NULL);
  test_restart (&m, TEST_STOP, 0);
  g_assert_false (test_publish (&m, "flood", "a", 1));
  g_assert_nonnull (strstr (m.refusal->message, "group \"g\""));
  g_assert_nonnull (strstr (m.refusal->message, "keep-bytes"));
  test_restart (&m, TEST_STOP, 0);
  g_assert_true (test_publish (&m, "quiet", "a", 1));

  /* An event stays backlog until the last group has finished it. */
  test_group (&m, "second", NULL);
  g_assert_cmpuint (work_off (&m, G).all, ==, n + 2);
  g_assert_false (test_publish (&m, "flood", "a", 1));
  g_assert_cmpint (test_delete (&m, "second"), ==, -1);
  g_assert_true (test_publish (&m, "flood", "a", 1));
}

static void
test_refuses_what_can_never_fit (void)
{
  g_auto (TestMachine) m = { 0 };
  HwBatch *batch;

  test_machine_init (&m, queue);
  hw_bus_publish (m.bus, test_batch (&m, "p", "a", 1, KEEP_BYTES), m.now);
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_TOO_LARGE);
  batch = test_batch (&m, "p", "a", 1, 1);
  batch->is_seed = TRUE;
  hw_bus_publish (m.bus, batch, m.now);
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_INVALID_OPTION);

  /* Events on their way to the disk count. */
  hw_bus_publish (m.bus, test_batch (&m, "p", "a", 1, KEEP_BYTES / 5 * 2), m.now);
  hw_bus_publish (m.bus, test_batch (&m, "p", "a", 1, KEEP_BYTES / 5 * 2), m.now);
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_BUS_FULL);
}

static void
test_stuck_jobs_do_not_hold_the_log (void)
{
  g_auto (TestMachine) m = { 0 };
  TestTake stuck;

  test_machine_init (&m, queue);
  test_group (&m, G, "{'topics': <['job']>}");
  test_publish (&m, "quiet", "job", 4);
  stuck = test_take (&m, G, NULL, 3);
  test_nack (&m, G, &stuck.jobs[0], (TestNack){ NULL, HW_UNSET, .is_final = TRUE });
  test_nack (&m, G, &stuck.jobs[1], (TestNack){ NULL, 50000 });
  /* Events that are no jobs are no backlog. The queue accepts them because a pattern matches. */
  test_group (&m, "idle", "{'topics': <['other']>, 'types': <['none']>}");
  flood (&m, "flood", "other", 5000);
  g_assert_cmpuint (test_count_rows (&m), <, 1500);
  test_restart (&m, TEST_CRASH, 0);
  test_resolve (&m, HW_OPERATION_RETRY_FAILED, G, NULL);
  test_pass (&m, HW_LEASE_MS_DEFAULT);
  test_pass (&m, HW_GROUP_RETRY_MS_DEFAULT);
  g_assert_cmpuint (work_off (&m, G).quiet, ==, 4);
}

static void
test_lower_keep_bytes_deletes_no_job (gconstpointer has_group)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, queue);
  if (has_group != NULL)
    test_group (&m, G, NULL);
  flood (&m, "quiet", "a", 300);
  m.bus->log->options.keep_bytes = 1000;
  hw_store_commit (m.bus->log->store, m.bus->log, NULL, NULL);
  for (guint i = 0; i < 3; i++)
    {
      test_settle (&m);
      test_pass (&m, 1000);
    }
  g_assert_cmpuint (hw_log_get_first_id (m.bus->log), >, 250);
  test_restart (&m, TEST_STOP, 0);
  g_assert_cmpuint (work_off (&m, G).quiet, ==, 300);
}

static void
test_short_restart_counts_exactly (void)
{
  g_auto (TestMachine) m = { 0 };
  Work work;

  test_machine_init (&m, memory);
  test_publish (&m, "p", "a", 100);
  test_take (&m, G, NULL, 5);
  test_restart (&m, TEST_STOP, 30);
  work = work_off (&m, G);
  /* The five jobs in flight are among those that were kept. */
  g_assert_cmpuint (work.all, ==, 25);
  g_assert_cmpuint (work.lost, ==, 70);
  g_assert_false (test_count (&m, G).lost_unknown);
}

static void
test_crash_in_memory_is_an_unknown_loss (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, memory);
  test_group (&m, G, NULL);
  test_publish (&m, "p", "a", 100);
  test_restart (&m, TEST_CRASH, 0);
  g_assert_true (test_take (&m, G, NULL, 1).taken.lost_unknown);
  g_assert_false (test_take (&m, G, NULL, 1).taken.lost_unknown);
  test_publish (&m, "p", "a", 1);
  g_assert_true (test_count (&m, G).lost_unknown);
  g_assert_cmpuint (test_count (&m, G).waiting, ==, 1);
}

static void
test_reboot_counts_exactly (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, memory);
  test_group (&m, "idle", "{'topics': <['other']>}");
  test_publish (&m, "p", "a", 10);
  test_take (&m, G, NULL, 3);
  test_restart (&m, TEST_REBOOT, 0);
  test_settle (&m);
  g_assert_cmpuint (test_count (&m, G).lost, ==, 10);
  g_assert_false (test_count (&m, G).lost_unknown);
  g_assert_false (test_count (&m, "idle").lost_unknown);

  /* What the stop has noted says nothing about a later crash. */
  test_restart (&m, TEST_REBOOT, 0);
  test_publish (&m, "p", "other", 1);
  test_restart (&m, TEST_CRASH, 0);
  g_assert_true (test_count (&m, "idle").lost_unknown);
}

static void
ignore_reply (const HwReply *reply, const GError *error, gpointer user_data)
{
}

static void
test_first_group_fails_to_commit (void)
{
  g_auto (TestMachine) m = { 0 };
  TestCall call;

  test_machine_init (&m, queue);
  flood (&m, "quiet", "a", 300);
  m.bus->log->options.keep_bytes = 1000;
  hw_store_commit (m.bus->log->store, m.bus->log, NULL, NULL);
  test_settle (&m);
  test_request (&m, HW_OPERATION_PUT_GROUP, G, g_variant_new_parsed ("{'from': <'now'>}"), &call,
                ignore_reply, NULL);
  test_pass (&m, 1000);
  test_fail_commit (&m, 0);
  test_pass (&m, 1000);
  test_settle (&m);
  g_assert_cmpuint (work_off (&m, G).quiet, ==, 300);
}

static void
test_damage_is_reported (gconstpointer restarts)
{
  g_auto (TestMachine) m = { 0 };
  Work work;

  test_machine_init (&m, queue);
  test_group (&m, G, NULL);
  flood (&m, "p", "a", 200);
  test_damage (&m, 20, 29);
  if (restarts != NULL)
    test_restart (&m, TEST_STOP, 0);
  work = work_off (&m, G);
  g_assert_cmpuint (work.all, ==, 190);
  g_assert_cmpuint (work.lost, ==, 10);
}

static void
test_memory_limit_sheds_held_jobs (void)
{
  g_auto (TestMachine) m = { 0 };
  HwGroupCounts counts;

  test_machine_init (&m, (HwBusOptions){ 0 });
  m.engine->limits.memory_max_bytes = (guint64) 1024 * 1024;
  test_group (&m, G, NULL);
  flood (&m, "p", "a", 20000);
  counts = test_count (&m, G);
  g_assert_cmpuint (m.engine->principals->event_bytes, <, m.engine->limits.memory_max_bytes * 2);
  g_assert_cmpuint (counts.lost, >, 0);
  g_assert_cmpuint (counts.lost + counts.waiting, ==, 20000);
}

static void
on_created (const HwReply *reply, const GError *error, gpointer user_data)
{
  g_assert_no_error (error);
}

static void
test_group_that_joins_a_scan_gets_all_jobs (void)
{
  for (guint n_reads = 0; n_reads < 4; n_reads++)
    {
      g_auto (TestMachine) m = { 0 };
      TestCall calls[2];

      test_machine_init (&m, (HwBusOptions){ .ring_size = 10,
                                             .storage = HW_STORAGE_DURABLE,
                                             .keep_bytes = 1000000 });
      test_publish (&m, "p", "a", 1000);
      test_request (&m, HW_OPERATION_PUT_GROUP, "first", g_variant_new ("a{sv}", NULL), &calls[0],
                    on_created, NULL);
      for (guint i = 0; i < n_reads; i++)
        {
          g_assert_true (test_read (&m));
          test_run (&m);
        }
      test_request (&m, HW_OPERATION_PUT_GROUP, "second", g_variant_new ("a{sv}", NULL), &calls[1],
                    on_created, NULL);
      test_settle (&m);
      g_assert_cmpuint (test_count (&m, "first").waiting, ==, 1000);
      g_assert_cmpuint (test_count (&m, "second").waiting, ==, 1000);
    }
}

static void
on_changed (const GError *error, gpointer is_answered)
{
  *(gboolean *) is_answered = TRUE;
}

static void
test_publishes_behind_a_change_are_charged (void)
{
  g_auto (TestMachine) m = { 0 };
  gboolean is_answered = FALSE;
  guint n = 0;

  test_machine_init (&m, durable);
  m.engine->limits.memory_max_bytes = (guint64) 1024 * 1024;
  /* The change waits for this publish, which the disk has not committed. */
  hw_engine_publish (m.engine, &m.caller, m.bus, test_batch (&m, "p", "a", 1, 1), m.now);
  hw_bus_change (m.bus, &m.bus->log->options, on_changed, &is_answered);
  for (; m.refusal == NULL && n < 1000; n++)
    hw_bus_publish (m.bus, test_batch (&m, "p", "a", 1, 10000), m.now);
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_RATE_LIMITED);
  g_assert_cmpuint (n, >, 10);
  g_assert_cmpuint (n, <, 100);
  hw_bus_close (m.bus);
  test_settle (&m);
  g_assert_true (is_answered);
  g_assert_cmpuint (m.engine->budget->memory->total, ==, 0);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_data_func ("/groups/drop/flood-loses-only-its-own-in-memory", &memory,
                        test_flood_loses_only_its_own);
  g_test_add_data_func ("/groups/drop/flood-loses-only-its-own-on-disk", &durable,
                        test_flood_loses_only_its_own);
  g_test_add_func ("/groups/drop/topics-share-the-part-of-their-principal",
                   test_topics_share_the_part_of_their_principal);
  g_test_add_func ("/groups/drop/memory-limit-sheds-held-jobs", test_memory_limit_sheds_held_jobs);
  g_test_add_func ("/groups/limits/publishes-behind-a-change",
                   test_publishes_behind_a_change_are_charged);
  g_test_add_func ("/groups/scan/group-that-joins-gets-all-jobs",
                   test_group_that_joins_a_scan_gets_all_jobs);
  g_test_add_func ("/groups/refuse/the-flood-only", test_refuses_the_flood_only);
  g_test_add_func ("/groups/refuse/what-can-never-fit", test_refuses_what_can_never_fit);
  g_test_add_func ("/groups/refuse/stuck-jobs-do-not-hold-the-log",
                   test_stuck_jobs_do_not_hold_the_log);
  g_test_add_data_func ("/groups/refuse/lower-keep-bytes-deletes-no-job", G,
                        test_lower_keep_bytes_deletes_no_job);
  g_test_add_data_func ("/groups/refuse/lower-keep-bytes-deletes-no-job-of-a-later-group", NULL,
                        test_lower_keep_bytes_deletes_no_job);
  g_test_add_func ("/groups/loss/short-restart-counts-exactly", test_short_restart_counts_exactly);
  g_test_add_func ("/groups/loss/reboot-counts-exactly", test_reboot_counts_exactly);
  g_test_add_func ("/groups/refuse/first-group-fails-to-commit", test_first_group_fails_to_commit);
  g_test_add_func ("/groups/loss/crash-in-memory-is-unknown",
                   test_crash_in_memory_is_an_unknown_loss);
  g_test_add_data_func ("/groups/loss/damage-is-reported", NULL, test_damage_is_reported);
  g_test_add_data_func ("/groups/loss/damage-is-reported-after-a-restart", G,
                        test_damage_is_reported);
  return g_test_run ();
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-machine.h"
#include "scale.h"

#include "base/error.h"

/* Taking and settling jobs: fairness, leases, retries and dead letters. */

#define G "g"

static const HwBusOptions durable = { .ring_size = 16, .storage = HW_STORAGE_DURABLE };
static const TestNack failure = { "broken", HW_UNSET };

static TestJob
take_one (TestMachine *m, const char *worker)
{
  TestTake result = test_take (m, G, worker, 1);

  g_assert_cmpuint (result.n, ==, 1);
  return result.jobs[0];
}

static void
assert_none_ready (TestMachine *m)
{
  g_assert_cmpuint (test_take (m, G, NULL, 1).n, ==, 0);
}

static void
test_new_principal_passes_backlog (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  test_publish (&m, "flood", "a", 4000);
  test_publish (&m, "urgent", "a", 1);
  for (guint round = 0; round < 2; round++)
    {
      TestTake result = test_take (&m, G, NULL, 2);

      g_assert_cmpuint (result.jobs[0].id, ==, 1);
      g_assert_cmpuint (result.jobs[1].id, ==, 4001);
      for (guint i = 0; i < 2; i++)
        test_nack (&m, G, &result.jobs[i], (TestNack){ NULL, HW_UNSET, .is_release = TRUE });
      test_restart (&m, TEST_STOP, 0);
    }
}

static void
test_slow_queue_gets_half_of_the_workers (gconstpointer by)
{
  g_auto (TestMachine) m = { 0 };
  gboolean is_by_topic = g_str_equal (by, "topic");
  guint n_slow = 0;

  test_machine_init (&m, durable);
  test_group (&m, G, is_by_topic ? "{'by': <'topic'>}" : NULL);
  test_publish (&m, "one", "slow", 100);
  test_publish (&m, is_by_topic ? "one" : "other", "fast", 100);
  /* Eight workers; the slow jobs never end. */
  for (guint round = 0; round < 10; round++)
    {
      TestTake result = test_take (&m, G, NULL, 8 - n_slow);

      for (guint i = 0; i < result.n; i++)
        if (result.jobs[i].id <= 100)
          n_slow++;
        else
          test_ack (&m, G, &result.jobs[i]);
    }
  g_assert_cmpuint (n_slow, ==, 4);
  g_assert_cmpuint (test_count (&m, G).done, ==, 40);
}

/* Queues whose events lie far apart on the disk must not cost a read for each job. */
static void
test_reads_are_shared (void)
{
  g_auto (TestMachine) m = { 0 };
  guint before;
  TestTake result;

  test_machine_init (&m, durable);
  for (guint i = 0; i < 20; i++)
    {
      g_autofree char *principal = g_strdup_printf ("p%u", i);

      test_publish (&m, principal, "a", 100);
    }
  test_group (&m, G, NULL);
  test_settle (&m);
  before = test_count_reads (&m);
  while ((result = test_take (&m, G, NULL, 64)).n > 0)
    for (guint i = 0; i < result.n; i++)
      test_ack (&m, G, &result.jobs[i]);
  g_assert_cmpuint (test_count (&m, G).done, ==, 2000);
  g_assert_cmpuint (test_count_reads (&m) - before, <, 200);
}

#define N_GROUPS 250
#define N_ROUNDS 4

/* Gives each group N_ROUNDS jobs of its own topic, which lie between those of the other groups.
 * Returns: (transfer full): the names of the groups, not in the order of their jobs. */
static char **
restart_with_many_groups (TestMachine *m)
{
  char **names = g_new0 (char *, N_GROUPS + 1);

  test_machine_init (m, durable);
  for (guint i = 0; i < N_GROUPS; i++)
    {
      g_autofree char *options = g_strdup_printf ("{'topics': <['g%u']>}", i);

      names[i * 77 % N_GROUPS] = g_strdup_printf ("g%u", i);
      test_group (m, names[i * 77 % N_GROUPS], options);
    }
  for (guint round = 0; round < N_ROUNDS; round++)
    {
      for (guint i = 0; i < N_GROUPS; i++)
        test_publish (m, "p", names[i * 77 % N_GROUPS], 1);
      test_pass (m, 1000);
    }
  test_restart (m, TEST_STOP, 0);
  test_settle (m);
  return names;
}

/* @is_at_once: all takes wait together. The disk reads 50 events at a time. */
static void
test_groups_share_reads (gconstpointer is_at_once)
{
  g_auto (TestMachine) m = { 0 };
  g_auto (GStrv) names = restart_with_many_groups (&m);
  g_autofree TestTake *takes = g_new0 (TestTake, N_GROUPS);
  guint n_reads = 0;

  for (guint i = 0; i < N_GROUPS; i++)
    {
      test_begin_take (&m, names[i], "{'max': <uint32 64>, 'wait-ms': <uint32 0>}", &takes[i]);
      if (is_at_once != NULL && i + 1 < N_GROUPS)
        continue;
      for (test_run (&m); test_read (&m); test_run (&m))
        n_reads++;
      test_settle (&m);
    }
  for (guint i = 0; i < N_GROUPS; i++)
    g_assert_cmpuint (takes[i].n, ==, N_ROUNDS);
  g_test_message ("%u reads", n_reads);
  g_assert_cmpuint (n_reads, <=, 2 * N_GROUPS * N_ROUNDS / 50);
}

static void
on_deleted (const HwReply *reply, const GError *error, gpointer user_data)
{
  g_assert_no_error (error);
}

static void
test_read_of_a_deleted_group_holds_up_no_other (void)
{
  g_auto (TestMachine) m = { 0 };
  TestTake first, second;
  TestCall call;

  test_machine_init (&m, durable);
  test_group (&m, "a", NULL);
  test_group (&m, "b", NULL);
  test_publish (&m, "p", "a", 100);
  test_restart (&m, TEST_STOP, 0);
  test_settle (&m);
  test_begin_take (&m, "a", "{'wait-ms': <uint32 0>}", &first);
  test_run (&m);
  test_begin_take (&m, "b", "{'wait-ms': <uint32 0>}", &second);
  test_run (&m);
  g_assert_false (second.is_answered);
  test_request (&m, HW_OPERATION_DELETE_GROUP, "a", g_variant_new ("a{sv}", NULL), &call,
                on_deleted, NULL);
  for (test_run (&m); test_commit (&m); test_run (&m))
    continue;
  test_settle (&m);
  g_assert_cmpuint (second.n, ==, 1);
}

static void
test_pauses_grow_until_dead_letter (void)
{
  static const gint64 pauses_ms[] = { 1000, 4000, 16000, 64000, 256000, 1024000, 3600000 };
  g_auto (TestMachine) m = { 0 };
  TestLetters letters;
  TestJob job;

  test_machine_init (&m, durable);
  test_publish (&m, "p", "a", 1);
  for (guint i = 0; i < G_N_ELEMENTS (pauses_ms); i++)
    {
      job = take_one (&m, NULL);
      g_assert_cmpuint (job.attempt, ==, i + 1);
      test_nack (&m, G, &job, failure);
      test_pass (&m, pauses_ms[i] - 1);
      test_restart (&m, TEST_STOP, 0);
      assert_none_ready (&m);
      test_pass (&m, 1);
    }
  job = take_one (&m, NULL);
  test_nack (&m, G, &job, (TestNack){ "line\nbreak \"ü\"", HW_UNSET });
  test_restart (&m, TEST_STOP, 0);
  letters = test_list_failed (&m, G, 0, 10);
  g_assert_cmpuint (letters.n, ==, 1);
  g_assert_false (letters.has_more);
  g_assert_cmpuint (letters.attempts, ==, 8);
  g_assert_cmpstr (letters.reason, ==, "line\nbreak \"ü\"");
  g_assert_cmpint (letters.failed_at_ms, ==, m.now.real_us / 1000);
  g_assert_cmpuint (test_resolve (&m, HW_OPERATION_RETRY_FAILED, G, NULL), ==, 1);
  g_assert_cmpuint (take_one (&m, NULL).attempt, ==, 1);
}

static void
test_dead_letters_by_page_and_id (void)
{
  g_auto (TestMachine) m = { 0 };
  TestLetters letters;
  TestTake result;

  test_machine_init (&m, durable);
  test_publish (&m, "p", "a", 4);
  result = test_take (&m, G, NULL, 4);
  for (guint i = 0; i < 4; i++)
    test_nack (&m, G, &result.jobs[i], (TestNack){ NULL, HW_UNSET, .is_final = TRUE });
  letters = test_list_failed (&m, G, 1, 2);
  g_assert_cmpuint (letters.n, ==, 2);
  g_assert_cmpuint (letters.last_id, ==, 3);
  g_assert_true (letters.has_more);
  g_assert_cmpuint (test_resolve (&m, HW_OPERATION_DISCARD_FAILED, G, "{'ids': <@at [2, 2, 99]>}"),
                    ==, 1);
  /* A late ack removes a dead letter too. */
  test_ack (&m, G, &result.jobs[0]);
  g_assert_cmpuint (test_count (&m, G).failed, ==, 2);
  g_assert_cmpuint (test_count (&m, G).done, ==, 1);
  g_assert_cmpuint (test_count (&m, G).cancelled, ==, 1);
}

static void
on_extended (const HwReply *reply, const GError *error, gpointer expired)
{
  *(char ***) expired = g_strdupv ((char **) reply->expired);
}

/* Returns: (transfer full): the receipts that have expired. */
static char **
extend (TestMachine *m, const char **receipts)
{
  const HwRequest request = { .receipts = receipts, .lease_ms = HW_UNSET };
  char **expired = NULL;

  g_assert_true (hw_group_extend (test_group (m, G, NULL),
                                  (HwGroupCall){ .caller = &m->caller,
                                                 .request = &request,
                                                 .done = on_extended,
                                                 .user_data = &expired },
                                  NULL, NULL));
  return expired;
}

static void
test_lease_runs_out (void)
{
  g_auto (TestMachine) m = { 0 };
  g_auto (GStrv) kept = NULL;
  g_auto (GStrv) expired = NULL;
  TestJob first, second;
  const char *receipts[] = { first.receipt, NULL };

  test_machine_init (&m, durable);
  test_publish (&m, "p", "a", 1);
  first = take_one (&m, NULL);
  test_pass (&m, 59000);
  kept = extend (&m, receipts);
  g_assert_null (kept[0]);
  test_pass (&m, 59000);
  test_restart (&m, TEST_STOP, 0);
  test_pass (&m, 59999);
  g_assert_cmpuint (test_count (&m, G).in_flight, ==, 1);
  test_pass (&m, 1);
  g_assert_cmpuint (test_count (&m, G).retrying, ==, 1);
  test_pass (&m, 1000);
  second = take_one (&m, NULL);
  g_assert_cmpuint (second.attempt, ==, 2);

  /* The old receipt can only acknowledge. */
  expired = extend (&m, receipts);
  g_assert_cmpstrv (expired, receipts);
  test_nack (&m, G, &first, failure);
  g_assert_cmpuint (test_count (&m, G).in_flight, ==, 1);
  test_ack (&m, G, &first);
  test_ack (&m, G, &second);
  g_assert_cmpuint (test_count (&m, G).done, ==, 1);
}

/* The worker dies once with a notice and once in silence, after a restart. */
static void
test_isolated_jobs_do_not_become_suspect (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  test_group (&m, G, "{'retry-ms': <@u 0>}");
  test_publish (&m, "p", "a", 3);
  for (guint attempt = 1; attempt <= 3; attempt++)
    {
      TestTake take = { 0 };
      const char *receipts[] = { take.jobs[0].receipt, take.jobs[1].receipt, take.jobs[2].receipt,
                                 NULL };

      test_pass (&m, 1);
      test_begin_take (&m, G, "{'max': <@u 3>, 'worker': <'w'>, 'isolated': <true>}", &take);
      test_settle (&m);
      g_assert_cmpuint (take.n, ==, 3);
      g_assert_cmpuint (take.jobs[2].attempt, ==, attempt);
      if (attempt == 1)
        {
          hw_group_abandon (test_group (&m, G, NULL), "w", TRUE, m.now);
          continue;
        }
      test_restart (&m, TEST_STOP, 0);
      test_try (&m, HW_OPERATION_HEARTBEAT, G,
                g_variant_new_parsed ("{'receipts': <%^as>, 'worker': <'w'>}", receipts));
      test_pass (&m, 60000);
    }
}

static void
test_killer_takes_no_other_job_with_it (void)
{
  g_auto (TestMachine) m = { 0 };
  TestTake result;

  test_machine_init (&m, durable);
  test_group (&m, G, "{'attempts': <@u 1>}");
  test_publish (&m, "p", "a", 5);
  g_assert_cmpuint (test_take (&m, G, "w", 3).n, ==, 3);
  hw_group_abandon (test_group (&m, G, NULL), "w", TRUE, m.now);
  g_assert_cmpuint (test_count (&m, G).waiting, ==, 5);
  for (guint64 id = 1; id <= 3; id++)
    {
      result = test_take (&m, G, "w", 3);
      g_assert_cmpuint (result.n, ==, 1);
      g_assert_cmpuint (result.jobs[0].id, ==, id);
      g_assert_cmpuint (result.jobs[0].attempt, ==, 1);
      g_assert_cmpuint (test_take (&m, G, "w", 3).n, ==, 0);
      if (id == 2)
        hw_group_abandon (test_group (&m, G, NULL), "w", TRUE, m.now);
      else
        test_ack (&m, G, &result.jobs[0]);
    }
  g_assert_cmpuint (test_count (&m, G).failed, ==, 1);
  g_assert_cmpuint (test_take (&m, G, "w", 3).n, ==, 2);
}

/* The worker "dead" has left @n suspect jobs of "a", and "b" has many jobs. */
static void
begin_with_suspects (TestMachine *m, guint n, const char *const *busy_workers)
{
  test_machine_init (m, durable);
  test_publish (m, "b", "a", g_strv_length ((char **) busy_workers));
  for (guint i = 0; busy_workers[i] != NULL; i++)
    take_one (m, busy_workers[i]);
  test_publish (m, "a", "a", n);
  g_assert_cmpuint (test_take (m, G, "dead", n).n, ==, n);
  test_publish (m, "b", "a", 100);
  hw_group_abandon (test_group (m, G, NULL), "dead", TRUE, m->now);
}

static guint
count_held_back (TestMachine *m, const char *const *workers)
{
  guint n = 0;

  for (guint round = 0; round < 3; round++)
    {
      n = 0;
      for (guint i = 0; workers[i] != NULL; i++)
        n += test_take (m, G, workers[i], 1).n == 0;
    }
  return n;
}

static void
test_suspects_hold_back_few_workers (void)
{
  const char *const workers[] = { "1", "2", "3", "4", NULL };

  for (guint n = 2; n <= 6; n += 4)
    {
      g_auto (TestMachine) m = { 0 };

      begin_with_suspects (&m, n, workers);
      g_assert_cmpuint (count_held_back (&m, workers), ==, MIN (n, 3));
    }
}

static void
test_only_worker_gets_suspect_in_the_end (void)
{
  const char *const workers[] = { "only", NULL };
  g_auto (TestMachine) m = { 0 };

  begin_with_suspects (&m, 2, workers);
  for (guint i = 0; i < 5; i++)
    g_assert_cmpuint (take_one (&m, "only").id, >, 3);
  test_pass (&m, 30000);
  g_assert_cmpuint (take_one (&m, "only").id, ==, 2);
  g_assert_cmpuint (test_take (&m, G, "only", 1).n, ==, 0);

  /* Only the job that was there the last time too pays an attempt. */
  hw_engine_abandon_jobs (m.engine, "only", m.now);
  g_assert_cmpuint (test_count (&m, G).retrying, ==, 1);
}

static void
test_death_with_jobs_of_two_groups (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  test_publish (&m, "p", "a", 1);
  take_one (&m, "w");
  g_assert_cmpuint (test_take (&m, "other", "w", 1).n, ==, 1);
  hw_engine_abandon_jobs (m.engine, "w", m.now);
  g_assert_cmpuint (take_one (&m, "w").attempt, ==, 1);
  g_assert_cmpuint (test_take (&m, "other", "v", 1).jobs[0].attempt, ==, 1);
}

static void
test_receipt_cannot_be_made_up (void)
{
  g_auto (TestMachine) m = { 0 };
  TestTake result;

  test_machine_init (&m, durable);
  test_publish (&m, "p", "a", 2);
  result = test_take (&m, G, NULL, 2);
  test_pass (&m, 100);
  test_settle (&m);
  test_restart (&m, TEST_CRASH, 0);
  for (char *at = result.jobs[0].receipt; *at != '\0'; at++)
    {
      TestJob forged = result.jobs[0];
      char *changed = forged.receipt + (at - result.jobs[0].receipt);

      if (!g_ascii_isxdigit (*at))
        continue;
      *changed = *at == '2' ? '1' : '2';
      test_ack (&m, G, &forged);
    }
  g_assert_cmpuint (test_count (&m, G).done, ==, 0);
  test_ack (&m, G, &result.jobs[0]);
  g_assert_cmpuint (test_count (&m, G).done, ==, 1);
}

/* Each run picks its tokens at random, so it takes many restarts to meet a close pair. */
#define TOKEN_ROUNDS 4000

static const TestNack final_failure = { "stale", HW_UNSET, .is_final = TRUE };

static void
test_forgotten_attempt_cannot_fail_the_next (void)
{
  for (guint round = 0; round < test_scale (TOKEN_ROUNDS); round++)
    {
      g_auto (TestMachine) m = { 0 };
      TestJob forgotten;

      test_machine_init (&m, durable);
      test_group (&m, G, NULL);
      test_publish (&m, "p", "a", 1);
      forgotten = take_one (&m, NULL);
      test_restart (&m, TEST_CRASH, 0);
      g_assert_cmpuint (take_one (&m, NULL).attempt, ==, 1);
      test_nack (&m, G, &forgotten, final_failure);
      test_settle (&m);
      g_assert_cmpuint (test_count (&m, G).in_flight, ==, 1);
    }
}

static void
test_repeated_nack_cannot_fail_a_later_attempt (void)
{
  for (guint round = 0; round < test_scale (TOKEN_ROUNDS); round++)
    {
      g_auto (TestMachine) m = { 0 };
      TestJob first;

      test_machine_init (&m, durable);
      test_group (&m, G, NULL);
      test_publish (&m, "p", "a", 1);
      first = take_one (&m, NULL);
      test_nack (&m, G, &first, (TestNack){ "broken", 0 });
      test_restart (&m, TEST_STOP, 0);
      test_pass (&m, 1);
      g_assert_cmpuint (take_one (&m, NULL).attempt, ==, 2);
      test_restart (&m, TEST_STOP, 0);
      test_nack (&m, G, &first, final_failure);
      test_settle (&m);
      g_assert_cmpuint (test_count (&m, G).in_flight, ==, 1);
    }
}

static void
note_code (const HwReply *reply, const GError *error, gpointer code)
{
  *(int *) code = error != NULL ? error->code : -1;
}

static void
test_failed_commit_undoes_changes (void)
{
  g_auto (TestMachine) m = { 0 };
  TestCall calls[4];
  int codes[4];

  test_machine_init (&m, durable);
  test_group (&m, G, "{'attempts': <@u 3>}");
  test_publish (&m, "p", "a", 1);
  for (guint i = 0; i < 3; i++)
    test_request (&m, HW_OPERATION_PUT_GROUP, i == 0 ? "new" : G,
                  g_variant_new_parsed ("{'attempts': <%u>}", 4 + i), &calls[i], note_code,
                  &codes[i]);
  test_request (&m, HW_OPERATION_DELETE_GROUP, G, g_variant_new ("a{sv}", NULL), &calls[3],
                note_code, &codes[3]);
  test_fail_commit (&m, 0);
  for (guint i = 0; i < G_N_ELEMENTS (codes); i++)
    g_assert_cmpint (codes[i], ==, HW_ERROR_UNAVAILABLE);
  for (guint round = 0; round < 2; round++)
    {
      test_settle (&m);
      g_assert_null (hw_groups_find (m.bus->groups, "new"));
      g_assert_cmpuint (hw_group_get_options (hw_groups_find (m.bus->groups, G))->attempts, ==, 3);
      g_assert_cmpuint (test_count (&m, G).waiting, ==, 1);
      test_restart (&m, TEST_CRASH, 0);
    }
}

/* Each slice waits for the commit of the last one, so a test without commits sees one slice. */
static void
test_many_jobs_take_several_turns (void)
{
  const guint n = 10000;
  g_auto (TestMachine) m = { 0 };
  TestTake result;
  TestCall call;
  int code = 0;

  test_machine_init (&m, durable);
  for (guint i = 0; i < n; i += 1000)
    test_publish (&m, "p", "a", 1000);
  while ((result = test_take (&m, G, NULL, 64)).n > 0)
    for (guint i = 0; i < result.n; i++)
      test_nack (&m, G, &result.jobs[i], (TestNack){ NULL, HW_UNSET, .is_final = TRUE });
  test_request (&m, HW_OPERATION_RETRY_FAILED, G, g_variant_new_parsed ("{'all': <true>}"), &call,
                note_code, &code);
  test_run (&m);
  g_assert_cmpuint (test_count (&m, G).waiting, <, n / 4);
  test_settle (&m);
  g_assert_cmpint (code, ==, -1);
  g_assert_cmpuint (test_count (&m, G).waiting, ==, n);

  /* A crash in the middle of a deletion leaves nothing for the next group of that name. */
  test_pass (&m, 100);
  test_settle (&m);
  test_request (&m, HW_OPERATION_DELETE_GROUP, G, g_variant_new ("a{sv}", NULL), &call, note_code,
                &code);
  for (guint i = 0; i < 2; i++)
    {
      test_commit (&m);
      test_run (&m);
    }
  g_assert_cmpuint (test_count_records (&m), >, n / 2);
  test_restart (&m, TEST_CRASH, 0);
  g_assert_cmpint (test_try (&m, HW_OPERATION_PUT_GROUP, G,
                             g_variant_new_parsed ("{'from': <'now'>}")),
                   ==, -1);
  test_restart (&m, TEST_STOP, 0);
  g_assert_cmpuint (test_count (&m, G).waiting, ==, 0);
  g_assert_cmpuint (test_count_records (&m), ==, 4);
}

/* With fewer than three attempts, a second expiry would leave none in which to run alone. */
static void
test_expired_batch_is_split (void)
{
  const guint limits[] = { 2, 3, 8, HW_GROUP_ATTEMPTS_MAX };

  for (gsize i = 0; i < G_N_ELEMENTS (limits); i++)
    {
      g_autofree char *options = g_strdup_printf ("{'attempts': <@u %u>}", limits[i]);
      g_auto (TestMachine) m = { 0 };

      test_machine_init (&m, durable);
      test_group (&m, G, options);
      test_publish (&m, "p", "a", 3);
      for (guint n_expiries = limits[i] < 3 ? 1 : 2; n_expiries > 0; n_expiries--)
        {
          g_assert_cmpuint (test_take (&m, G, NULL, 3).n, ==, 3);
          test_pass (&m, HW_LEASE_MS_DEFAULT);
          test_pass (&m, (gint64) 4 * HW_GROUP_RETRY_MS_DEFAULT);
        }
      g_assert_cmpuint (test_take (&m, G, NULL, 3).n, ==, 1);
    }
}

/* Job 2 kills every worker that gets it, and headwayd sees only that the leases expire. */
static void
test_silent_killer_fails_alone (void)
{
  g_auto (TestMachine) m = { 0 };
  TestTake take;

  test_machine_init (&m, durable);
  test_group (&m, G, "{'attempts': <@u 3>, 'retry-ms': <@u 0>}");
  test_publish (&m, "p", "a", 10);
  while ((take = test_take (&m, G, "w", 4)).n > 0)
    {
      gboolean is_killed = FALSE;

      for (guint i = 0; i < take.n; i++)
        is_killed |= take.jobs[i].id == 2;
      for (guint i = 0; i < take.n && !is_killed; i++)
        test_ack (&m, G, &take.jobs[i]);
      test_pass (&m, HW_LEASE_MS_DEFAULT);
      test_pass (&m, 1);
    }
  g_assert_cmpuint (test_count (&m, G).done, ==, 9);
  g_assert_cmpuint (test_list_failed (&m, G, 0, 10).last_id, ==, 2);
}

static void
on_changed (const HwReply *reply, const GError *error, gpointer n_changed)
{
  g_assert_no_error (error);
  *(guint64 *) n_changed += reply->count;
}

/* Requests @operation for each of the ids 1 to 100, in separate turns of the main loop, while the
 * disk is busy. Returns: the number of commits until all are answered. */
static guint
count_commits (TestMachine *m, HwOperationId operation)
{
  gboolean is_of_bus =
    operation == HW_OPERATION_RETRY_JOBS || operation == HW_OPERATION_CANCEL_JOBS;
  TestCall calls[100];
  guint64 n_changed = 0;
  guint n_commits = 0;

  for (guint64 id = G_N_ELEMENTS (calls); id > 0; id--)
    {
      test_request (m, operation, is_of_bus ? NULL : G,
                    g_variant_new_parsed ("{'ids': <[%t]>}", id), &calls[id - 1], on_changed,
                    &n_changed);
      do
        test_run (m);
      while (test_read (m));
    }
  g_assert_cmpuint (n_changed, ==, 0);
  while (n_changed < G_N_ELEMENTS (calls))
    {
      g_assert_true (test_commit (m));
      n_commits++;
      do
        test_run (m);
      while (test_read (m));
    }
  return n_commits;
}

static void
test_small_requests_share_a_commit (void)
{
  const HwOperationId operations[] = { HW_OPERATION_RETRY_JOBS, HW_OPERATION_RETRY_FAILED,
                                       HW_OPERATION_CANCEL_JOBS, HW_OPERATION_DISCARD_FAILED };

  for (gsize i = 0; i < G_N_ELEMENTS (operations); i++)
    {
      g_auto (TestMachine) m = { 0 };
      TestTake take;

      test_machine_init (&m, durable);
      test_group (&m, G, "{'attempts': <@u 1>}");
      test_publish (&m, "p", "a", 100);
      while (operations[i] != HW_OPERATION_CANCEL_JOBS && (take = test_take (&m, G, NULL, 1)).n > 0)
        test_nack (&m, G, &take.jobs[0], failure);
      test_restart (&m, TEST_STOP, 0);
      test_settle (&m);
      g_assert_cmpuint (count_commits (&m, operations[i]), ==, 1);
      test_restart (&m, TEST_CRASH, 0);
      test_settle (&m);
      g_assert_cmpuint (test_count (&m, G).failed, ==, 0);
      g_assert_cmpuint (test_count (&m, G).waiting, ==, i < 2 ? 100 : 0);
    }
}

static void
test_ordered (void)
{
  g_auto (TestMachine) m = { 0 };
  TestJob first, second;
  TestTake result;

  test_machine_init (&m, durable);
  test_group (&m, G, "{'ordered': <true>}");
  test_publish (&m, "p", "a", 3);
  first = take_one (&m, NULL);
  /* The lease was committed before the answer. */
  test_restart (&m, TEST_CRASH, 0);
  assert_none_ready (&m);
  test_pass (&m, HW_LEASE_MS_DEFAULT);
  assert_none_ready (&m);
  test_publish (&m, "other", "a", 1);
  g_assert_cmpuint (take_one (&m, NULL).id, ==, 4);
  test_pass (&m, HW_GROUP_RETRY_MS_DEFAULT);
  second = take_one (&m, NULL);
  g_assert_cmpuint (second.id, ==, 1);

  /* The first attempt succeeds late, while the second one still runs. */
  test_ack (&m, G, &first);
  g_assert_cmpuint (test_count (&m, G).done, ==, 1);
  assert_none_ready (&m);
  test_nack (&m, G, &second, failure);
  test_begin_take (&m, G, "{}", &result);
  test_run (&m);
  g_assert_false (result.is_answered);
  test_settle (&m);
  g_assert_cmpuint (result.jobs[0].id, ==, 2);
}

static void
test_take_waits (void)
{
  g_auto (TestMachine) m = { 0 };
  TestTake results[4];

  test_machine_init (&m, durable);
  test_begin_take (&m, G, "{}", &results[0]);
  test_begin_take (&m, G, "{}", &results[1]);
  test_begin_take (&m, G, "{}", &results[2]);
  test_settle (&m);
  g_assert_true (hw_reply_to_cancel (&results[0].call.reply_to, m.now));
  test_publish (&m, "p", "a", 1);
  g_assert_false (results[0].is_answered);
  g_assert_cmpuint (results[1].n, ==, 1);
  g_assert_false (results[2].is_answered);
  test_pass (&m, HW_TAKE_WAIT_MS_MAX);
  g_assert_true (results[2].is_answered);
  g_assert_false (results[2].taken.is_empty);

  test_begin_take (&m, G, "{'wait-ms': <@u 1000>, 'until-empty': <true>}", &results[3]);
  test_settle (&m);
  g_assert_false (results[3].is_answered);
  test_ack (&m, G, &results[1].jobs[0]);
  test_run (&m);
  g_assert_true (results[3].taken.is_empty);
}

static void
test_take_ends (void)
{
  g_auto (TestMachine) m = { 0 };
  TestTake result;
  TestJob old;

  test_machine_init (&m, durable);
  test_publish (&m, "p", "a", 1);
  old = take_one (&m, NULL);
  test_begin_take (&m, G, "{}", &result);
  m.bus->log->store_state = HW_STORE_DISK_FULL;
  g_assert_cmpint (test_delete (&m, G), ==, HW_ERROR_UNAVAILABLE);
  m.bus->log->store_state = HW_STORE_OK;
  g_assert_cmpint (test_delete (&m, G), ==, -1);
  test_settle (&m);
  g_assert_cmpint (result.error, ==, HW_ERROR_NO_SUCH_GROUP);
  g_assert_cmpuint (test_count_records (&m), ==, 0);

  /* A receipt of the deleted group means nothing to its successor. */
  take_one (&m, NULL);
  test_ack (&m, G, &old);
  g_assert_cmpuint (test_count (&m, G).done, ==, 0);

  test_begin_take (&m, G, "{}", &result);
  test_restart (&m, TEST_STOP, 0);
  g_assert_cmpint (result.error, ==, HW_ERROR_UNAVAILABLE);

  /* The disk does not answer the scan. */
  test_begin_take (&m, G, "{}", &result);
  test_pass (&m, HW_TAKE_WAIT_MS_MAX);
  g_assert_false (result.is_answered);
  test_pass (&m, 5000);
  g_assert_cmpint (result.error, ==, HW_ERROR_UNAVAILABLE);
}

static void
assert_put_fails (TestMachine *m, const char *name, const char *options, HwError code)
{
  g_assert_cmpint (test_try (m, HW_OPERATION_PUT_GROUP, name, g_variant_new_parsed (options)), ==,
                   code);
}

static void
test_options (void)
{
  const char *const topics[] = { "a", "b", NULL };
  const char *const bad[] = { "j1-2", NULL };
  g_autofree char *long_name = g_strnfill (HW_GROUP_NAME_MAX + 1, 'g');
  g_auto (TestMachine) m = { 0 };
  HwGroupOptions stored;

  test_machine_init (&m, durable);
  test_publish (&m, "p", "a", 2);
  test_group (&m, G,
              "{'topics': <['a', 'b']>, 'from': <'now'>, 'by': <'topic'>, 'ordered': <true>, "
              "'attempts': <@u 3>, 'retry-ms': <@u 5>}");
  test_group (&m, G, "{'topics': <['b', 'a']>, 'from': <'oldest'>, 'attempts': <@u 4>}");
  test_restart (&m, TEST_STOP, 0);
  stored = *hw_group_get_options (test_group (&m, G, NULL));
  g_assert_true (g_strv_equal (stored.topics, topics));
  g_assert_cmpuint (stored.from, ==, HW_FROM_NOW);
  g_assert_cmpuint (stored.by, ==, HW_BY_TOPIC);
  g_assert_cmpint (stored.attempts, ==, 4);
  g_assert_cmpint (stored.retry_ms, ==, 5);
  assert_none_ready (&m);

  assert_put_fails (&m, G, "{'topics': <@as []>, 'attempts': <@u 9>}", HW_ERROR_GROUP_EXISTS);
  assert_put_fails (&m, G, "{'ordered': <false>}", HW_ERROR_GROUP_EXISTS);
  assert_put_fails (&m, G, "{'by': <'principal'>}", HW_ERROR_GROUP_EXISTS);
  g_assert_cmpuint (hw_group_get_options (test_group (&m, G, NULL))->attempts, ==, 4);
  assert_put_fails (&m, "h", "{'attempts': <@u 0>}", HW_ERROR_INVALID_OPTION);
  assert_put_fails (&m, "h", "{'attempts': <@u 1001>}", HW_ERROR_INVALID_OPTION);
  assert_put_fails (&m, "h", "{'by': <'x'>}", HW_ERROR_INVALID_OPTION);
  assert_put_fails (&m, long_name, "@a{sv} {}", HW_ERROR_INVALID_NAME);
  g_assert_false (hw_group_ack (test_group (&m, G, NULL), &(HwRequest){ .receipts = bad }, NULL));
  for (guint i = 1; i < HW_GROUPS_MAX; i++)
    {
      g_autofree char *name = g_strdup_printf ("g%u", i);

      test_group (&m, name, NULL);
    }
  assert_put_fails (&m, "h", "@a{sv} {}", HW_ERROR_QUOTA_EXCEEDED);
}

/* More topics than a group has queues, with a restart in the middle of the work. */
static void
test_shared_queues (void)
{
  const guint n_topics = test_scale (68000);
  g_autofree guint8 *seen = g_malloc0 (n_topics + 1);
  g_auto (TestMachine) m = { 0 };
  TestTake result;

  test_machine_init (&m, durable);
  /* Fewer topics share queues for lack of quota. */
  m.memory_max_bytes = n_topics < 68000 ? 8 * 1024 * 1024 : 0;
  test_restart (&m, TEST_STOP, 0);
  test_group (&m, G, "{'by': <'topic'>}");
  for (guint i = 0; i < n_topics; i++)
    {
      g_autofree char *topic = g_strdup_printf ("t%u", i);

      test_publish (&m, "p", topic, 1);
    }
  g_assert_cmpuint (hw_group_describe (test_group (&m, G, NULL), m.now).n_shared_queues, >, 0);
  for (guint round = 0; (result = test_take (&m, G, NULL, 64)).n > 0; round++)
    {
      for (guint i = 0; i < result.n; i++)
        {
          g_assert_cmpuint (seen[result.jobs[i].id]++, ==, 0);
          test_ack (&m, G, &result.jobs[i]);
        }
      if (round == n_topics / 64 * 98 / 100)
        test_restart (&m, TEST_STOP, 0);
    }
  g_assert_cmpuint (test_count (&m, G).done, ==, n_topics);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/groups/fair/new-principal-passes-backlog", test_new_principal_passes_backlog);
  g_test_add_data_func ("/groups/fair/slow-principal-gets-half-of-the-workers", "principal",
                        test_slow_queue_gets_half_of_the_workers);
  g_test_add_data_func ("/groups/fair/slow-topic-gets-half-of-the-workers", "topic",
                        test_slow_queue_gets_half_of_the_workers);
  g_test_add_func ("/groups/fair/reads-are-shared", test_reads_are_shared);
  g_test_add_data_func ("/groups/reads/shared-by-groups-in-turn", NULL, test_groups_share_reads);
  g_test_add_data_func ("/groups/reads/shared-by-groups-at-once", G, test_groups_share_reads);
  g_test_add_func ("/groups/reads/of-a-deleted-group-hold-up-no-other",
                   test_read_of_a_deleted_group_holds_up_no_other);
  g_test_add_func ("/groups/fair/shared-queues-survive-a-restart", test_shared_queues);
  g_test_add_func ("/groups/retry/pauses-grow-until-dead-letter",
                   test_pauses_grow_until_dead_letter);
  g_test_add_func ("/groups/retry/dead-letters-by-page-and-id", test_dead_letters_by_page_and_id);
  g_test_add_func ("/groups/lease/runs-out", test_lease_runs_out);
  g_test_add_func ("/groups/suspect/isolated-jobs", test_isolated_jobs_do_not_become_suspect);
  g_test_add_func ("/groups/lease/killer-takes-no-other-job-with-it",
                   test_killer_takes_no_other_job_with_it);
  g_test_add_func ("/groups/suspect/holds-back-few-workers", test_suspects_hold_back_few_workers);
  g_test_add_func ("/groups/suspect/reaches-the-only-worker",
                   test_only_worker_gets_suspect_in_the_end);
  g_test_add_func ("/groups/suspect/death-with-jobs-of-two-groups",
                   test_death_with_jobs_of_two_groups);
  g_test_add_func ("/groups/lease/receipt-cannot-be-made-up", test_receipt_cannot_be_made_up);
  g_test_add_func ("/groups/lease/forgotten-attempt-cannot-fail-the-next",
                   test_forgotten_attempt_cannot_fail_the_next);
  g_test_add_func ("/groups/lease/repeated-nack-cannot-fail-a-later-attempt",
                   test_repeated_nack_cannot_fail_a_later_attempt);
  g_test_add_func ("/groups/options/failed-commit-undoes-changes",
                   test_failed_commit_undoes_changes);
  g_test_add_func ("/groups/slices/many-jobs-take-several-turns",
                   test_many_jobs_take_several_turns);
  g_test_add_func ("/groups/slices/small-requests-share-a-commit",
                   test_small_requests_share_a_commit);
  g_test_add_func ("/groups/lease/expired-batch-is-split", test_expired_batch_is_split);
  g_test_add_func ("/groups/lease/silent-killer-fails-alone", test_silent_killer_fails_alone);
  g_test_add_func ("/groups/ordered/one-job-of-a-queue-at-a-time", test_ordered);
  g_test_add_func ("/groups/take/waits", test_take_waits);
  g_test_add_func ("/groups/take/ends", test_take_ends);
  g_test_add_func ("/groups/options/are-stored-and-checked", test_options);
  return g_test_run ();
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-machine.h"

#include "base/error.h"

/* The options that limit a group, and the share of a topic in a queue. */

#define G "g"

static const HwBusOptions durable = { .ring_size = 16, .storage = HW_STORAGE_DURABLE };

static void
assert_blocked (TestMachine *m, const char *cause)
{
  g_assert_cmpuint (test_take (m, G, "spare", 1).n, ==, 0);
  g_assert_cmpstr (hw_group_describe (test_group (m, G, NULL), m->now).blocked, ==, cause);
}

static void
test_pause (void)
{
  g_auto (TestMachine) m = { 0 };
  TestTake waiting = { 0 };

  test_machine_init (&m, durable);
  test_group (&m, G, "{'paused': <true>}");
  test_publish (&m, "p", "a", 2);
  test_restart (&m, TEST_CRASH, 0);
  test_group (&m, G, "{'attempts': <@u 3>}");
  assert_blocked (&m, "paused");
  test_begin_take (&m, G, "@a{sv} {}", &waiting);
  test_settle (&m);
  g_assert_false (waiting.is_answered);
  test_group (&m, G, "{'paused': <false>}");
  test_settle (&m);
  g_assert_cmpuint (waiting.n, ==, 1);
  test_ack (&m, G, &waiting.jobs[0]);
  test_pass (&m, 2000);
  g_assert_cmpstr (hw_group_describe (test_group (&m, G, NULL), m.now).blocked, ==, "no-worker");
}

static void
test_max_running (void)
{
  g_auto (TestMachine) m = { 0 };
  TestTake result;

  test_machine_init (&m, durable);
  test_group (&m, G, "{'max-running': <@u 3>, 'max-running-per-queue': <@u 2>}");
  test_publish (&m, "flood", "a", 10);
  result = test_take (&m, G, NULL, 8);
  g_assert_cmpuint (result.n, ==, 2);
  assert_blocked (&m, "max-running-per-queue");
  test_publish (&m, "other", "a", 10);
  g_assert_cmpuint (test_take (&m, G, NULL, 8).n, ==, 1);
  test_restart (&m, TEST_STOP, 0);
  assert_blocked (&m, "max-running");
  test_ack (&m, G, &result.jobs[0]);
  g_assert_cmpuint (test_take (&m, G, NULL, 8).n, ==, 1);
}

/* Workers are always ready, and the engine wakes them by itself. */
static void
test_rate_is_even_and_fair (void)
{
  g_auto (TestMachine) m = { 0 };
  gint64 starts_ms[20];
  gint64 ms = 0;

  test_machine_init (&m, durable);
  test_group (&m, G, "{'rate': <'5/s'>}");
  test_publish (&m, "first", "a", 100);
  test_publish (&m, "second", "a", 100);
  for (guint i = 0; i < G_N_ELEMENTS (starts_ms); i++)
    {
      TestTake result = { 0 };

      test_begin_take (&m, G, "{'max': <@u 8>}", &result);
      for (test_settle (&m); !result.is_answered; test_settle (&m), ms++)
        test_pass (&m, 1);
      starts_ms[i] = ms;
      g_assert_cmpuint (result.n, ==, 1);
      g_assert_cmpstr (result.jobs[0].principal, ==, i % 2 == 0 ? "first" : "second");
      test_ack (&m, G, &result.jobs[0]);
      g_assert_true (i < 5 || (ms - starts_ms[i - 5] > 1000 && ms - starts_ms[i - 5] < 1030));
    }
}

/* The first answer waits for the disk, so the second one would follow it too closely. */
static void
test_rate_keeps_a_started_job (void)
{
  g_auto (TestMachine) m = { 0 };
  TestTake takes[2];

  test_machine_init (&m, durable);
  test_group (&m, G, "{'rate': <'10/s'>, 'ordered': <true>}");
  test_publish (&m, "first", "a", 1);
  test_publish (&m, "second", "a", 1);
  for (guint i = 0; i < G_N_ELEMENTS (takes); i++)
    {
      test_begin_take (&m, G, "{'wait-ms': <@u 0>}", &takes[i]);
      test_run (&m);
      test_pass (&m, 30 * (1 - i));
      test_settle (&m);
      test_pass (&m, 80);
    }
  g_assert_cmpuint (takes[0].n + takes[1].n, ==, 2);
  g_assert_cmpint (takes[1].answered_ms - takes[0].answered_ms, >=, 100);
}

static void
on_closed (const GError *error, gpointer code)
{
  *(int *) code = error != NULL ? error->code : -1;
}

/* Cancels all but one of @n jobs. The other bus then accepts a report every second, so the reports
 * are never stuck. */
static void
init_with_slow_reports (TestMachine *m, guint n)
{
  test_machine_init (m, durable);
  test_add_bus (m, "other");
  test_group (m, G, "{'report-to': <'other'>, 'newest-only': <true>}");
  test_publish (m, "p", "a", n);
  m->engine->limits.uid_events_per_second = 1;
}

static void
test_close_gives_up_on_slow_reports (void)
{
  g_auto (TestMachine) m = { 0 };
  int code = HW_N_ERRORS;
  guint seconds = 0;

  init_with_slow_reports (&m, 1000);
  hw_engine_request_close (m.engine, &m.caller, m.bus, m.now, on_closed, &code);
  for (; code == HW_N_ERRORS && seconds < 60; seconds++, test_settle (&m))
    test_pass (&m, 1000);
  g_assert_cmpint (code, ==, HW_ERROR_UNAVAILABLE);
  g_assert_cmpuint (seconds, ==, 20);
  g_assert_false (m.bus->is_closing);
}

static void
allow_all (
  gconstpointer rules, const char *const *names, HwVerb verb, const char *bus, HwReach *reach)
{
  reach->is_all = TRUE;
}

static void
test_waiting_closes_are_limited (void)
{
  g_autoptr (HwStanding) standing = hw_standing_new (g_strsplit ("token:t", " ", 1));
  const HwCaller user = { 1000, .standing = standing };
  int code = HW_N_ERRORS;
  g_auto (TestMachine) m = { 0 };

  init_with_slow_reports (&m, 1000);
  m.engine->rights.decide = allow_all;
  for (guint i = 0; i < 2; i++)
    {
      guint n = 0;

      for (code = HW_N_ERRORS; code == HW_N_ERRORS && n < 5000; n++)
        hw_engine_request_close (m.engine, i == 0 ? &user : &m.caller, m.bus, m.now, on_closed,
                                 &code);
      g_assert_cmpuint (n, ==, 4096 / 2 + 1);
      g_assert_cmpint (code, ==, HW_ERROR_BUSY);
    }
  g_assert_cmpint (test_delete (&m, G), ==, HW_ERROR_BUSY);
}

static void
test_close_checks_permission_after_wait (void)
{
  g_auto (TestMachine) m = { 0 };
  g_autoptr (HwStanding) standing = hw_standing_new (g_strsplit ("token:t", " ", 1));
  int code = HW_N_ERRORS;

  init_with_slow_reports (&m, 1000);
  m.engine->rights.decide = allow_all;
  standing->proof = HW_PROOF_TOKEN;
  hw_engine_request_close (m.engine,
                           &(HwCaller){ .uid = 1000,
                                        .principal = NULL,
                                        .standing = standing,
                                        .may_all = TRUE },
                           m.bus, m.now, on_closed, &code);
  g_assert_cmpint (code, ==, HW_N_ERRORS);
  standing->validity = HW_REVOKED;
  test_group (&m, G, "{'report-to': <''>}");
  test_pass (&m, 1000);
  test_settle (&m);
  g_assert_cmpint (code, ==, HW_ERROR_NOT_AUTHORIZED);
  g_assert_false (m.bus->is_closing);
}

/* The jobs that found no room for their reports are cancelled when a take reaches them. */
static void
test_replaced_jobs_go_in_slices (void)
{
  g_auto (TestMachine) m = { 0 };
  TestTake take = { 0 };
  guint64 most = 0;

  init_with_slow_reports (&m, 10000);
  test_group (&m, G, "{'report-to': <''>}");
  test_pass (&m, 1000);
  test_settle (&m);
  test_begin_take (&m, G, "@a{sv} {}", &take);
  for (guint i = 0; i < 10; i++)
    {
      guint64 before = test_count (&m, G).cancelled;

      m.now.monotonic_us++;
      hw_engine_run (m.engine, m.now);
      most = MAX (most, test_count (&m, G).cancelled - before);
    }
  test_settle (&m);
  g_assert_cmpuint (most, ==, 2048);
  g_assert_cmpuint (take.jobs[0].id, ==, 10000);
}

static void
test_rate_survives_a_restart (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  test_group (&m, G, "{'rate': <'1/10s'>}");
  test_publish (&m, "p", "a", 2);
  g_assert_cmpuint (test_take (&m, G, NULL, 2).n, ==, 1);
  test_pass (&m, 9000);
  test_restart (&m, TEST_STOP, 0);
  assert_blocked (&m, "rate");
  test_pass (&m, 1300);
  g_assert_cmpuint (test_take (&m, G, NULL, 2).n, ==, 1);
}

static void
test_rates_are_checked (void)
{
  static const char *const good[] = { "", "0", "5/s", "100/min", "1/10s", " 2 / 1.5 h ", "1/ms" };
  static const char *const bad[] = { "5",    "/s",  "5/",    "-1/s",  "0.5/s",
                                     "1/0s", "1/M", "1/2/s", "1/400d" };
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  for (gsize i = 0; i < G_N_ELEMENTS (good); i++)
    g_assert_cmpint (test_try (&m, HW_OPERATION_PUT_GROUP, G,
                               g_variant_new_parsed ("{'rate': <%s>}", good[i])),
                     ==, -1);
  for (gsize i = 0; i < G_N_ELEMENTS (bad); i++)
    g_assert_cmpint (test_try (&m, HW_OPERATION_PUT_GROUP, G,
                               g_variant_new_parsed ("{'rate': <%s>}", bad[i])),
                     ==, HW_ERROR_INVALID_OPTION);
}

static void
extend (TestMachine *m, const TestJob *job)
{
  g_assert_cmpint (test_try (m, HW_OPERATION_EXTEND, G,
                             g_variant_new_parsed ("{'receipts': <[%s]>}", job->receipt)),
                   ==, -1);
}

static void
test_timeout (void)
{
  g_auto (TestMachine) m = { 0 };
  TestJob job;

  test_machine_init (&m, durable);
  test_group (&m, G, "{'timeout-ms': <@u 100000>, 'attempts': <@u 1>}");
  test_publish (&m, "p", "a", 1);
  job = test_take (&m, G, NULL, 1).jobs[0];
  test_pass (&m, 50000);
  test_restart (&m, TEST_STOP, 0);
  test_pass (&m, 49999);
  test_settle (&m);
  extend (&m, &job);
  g_assert_cmpuint (test_count (&m, G).in_flight, ==, 1);
  test_pass (&m, 1);
  g_assert_cmpstr (test_list_failed (&m, G, 0, 1).reason, ==, "timeout");
  test_ack (&m, G, &job);
  g_assert_cmpuint (test_count (&m, G).done, ==, 1);
}

/* The heartbeat is read before or after the timer that was due meanwhile. */
static void
test_heartbeat_after_a_stall (gconstpointer is_timer_first)
{
  g_auto (TestMachine) m = { 0 };
  TestTake taken;

  test_machine_init (&m, durable);
  m.engine->tasks.stall_us = 25000;
  test_group (&m, G, "{'timeout-ms': <@u 1000>, 'attempts': <@u 1>}");
  test_publish (&m, "p", "a", 2);
  taken = test_take (&m, G, NULL, 2);
  m.now.monotonic_us += 5 * G_TIME_SPAN_SECOND;
  if (is_timer_first != NULL)
    test_run (&m);
  extend (&m, &taken.jobs[0]);
  extend (&m, &taken.jobs[1]);
  test_pass (&m, 10);
  g_assert_cmpuint (test_count (&m, G).in_flight, ==, 2);
  test_ack (&m, G, &taken.jobs[0]);

  /* A further stall gives the other job no more time. */
  m.now.monotonic_us += 5 * G_TIME_SPAN_SECOND;
  extend (&m, &taken.jobs[1]);
  test_pass (&m, 10);
  g_assert_cmpuint (test_count (&m, G).failed, ==, 1);
}

static void
test_extending_writes_nothing (void)
{
  g_auto (TestMachine) m = { 0 };
  TestJob job;

  test_machine_init (&m, durable);
  test_publish (&m, "p", "a", 1);
  job = test_take (&m, G, NULL, 1).jobs[0];
  test_pass (&m, 1000);
  test_settle (&m);
  extend (&m, &job);
  test_pass (&m, 1000);
  g_assert_false (test_commit (&m));
}

static void
test_long_reason_keeps_both_ends (void)
{
  g_autoptr (GString) reason = g_string_new ("Traceback");
  g_auto (TestMachine) m = { 0 };
  TestLetters letters;
  TestJob job;

  while (reason->len < 10000)
    g_string_append (reason, "€");
  g_string_append (reason, "KeyError");
  test_machine_init (&m, durable);
  test_publish (&m, "p", "a", 1);
  job = test_take (&m, G, NULL, 1).jobs[0];
  test_nack (&m, G, &job, (TestNack){ reason->str, HW_UNSET, .is_final = TRUE });
  letters = test_list_failed (&m, G, 0, 1);
  g_assert_cmpuint (strlen (letters.reason), >, HW_REASON_MAX - 8);
  g_assert_true (g_regex_match_simple ("^Traceback€+ \\[…\\] €+KeyError$", letters.reason, 0, 0));
}

static void
test_flood_of_one_topic (gconstpointer by)
{
  g_auto (TestMachine) m = { 0 };
  gboolean is_by_topic = g_str_equal (by, "topic");
  guint n = 0;

  test_machine_init (&m, (HwBusOptions){ .storage = HW_STORAGE_DURABLE,
                                         .when_full = HW_WHEN_FULL_REFUSE,
                                         .keep_bytes = 1 << 20 });
  test_group (&m, G, is_by_topic ? "{'by': <'topic'>}" : NULL);
  while (test_publish (&m, "shop", "flood", 10))
    continue;
  test_restart (&m, TEST_STOP, 0);
  g_assert_false (test_publish (&m, "shop", "flood", 10));
  for (gboolean is_accepted = TRUE; is_accepted; n += is_accepted)
    {
      g_autofree char *topic = g_strdup_printf ("customer.%u", n);

      is_accepted = test_publish (&m, "shop", topic, 10);
    }
  g_assert_cmpint (n > 10, ==, is_by_topic);
  g_assert_true (test_publish (&m, "other", "flood", 10));
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/groups/throttle/pause", test_pause);
  g_test_add_func ("/groups/throttle/max-running", test_max_running);
  g_test_add_func ("/groups/throttle/rate-is-even-and-fair", test_rate_is_even_and_fair);
  g_test_add_func ("/groups/throttle/rate-survives-a-restart", test_rate_survives_a_restart);
  g_test_add_func ("/groups/throttle/rate-keeps-a-started-job", test_rate_keeps_a_started_job);
  g_test_add_func ("/groups/reports/close-gives-up", test_close_gives_up_on_slow_reports);
  g_test_add_func ("/groups/reports/closes-are-limited", test_waiting_closes_are_limited);
  g_test_add_func ("/groups/reports/close-checks-again", test_close_checks_permission_after_wait);
  g_test_add_func ("/groups/reports/replaced-jobs-go-in-slices", test_replaced_jobs_go_in_slices);
  g_test_add_func ("/groups/throttle/rates-are-checked", test_rates_are_checked);
  g_test_add_func ("/groups/lease/timeout", test_timeout);
  g_test_add_data_func ("/groups/lease/stall-then-heartbeat", NULL, test_heartbeat_after_a_stall);
  g_test_add_data_func ("/groups/lease/stall-then-timer", "", test_heartbeat_after_a_stall);
  g_test_add_func ("/groups/lease/extending-writes-nothing", test_extending_writes_nothing);
  g_test_add_func ("/groups/retry/long-reason-keeps-both-ends", test_long_reason_keeps_both_ends);
  g_test_add_data_func ("/groups/capacity/flood-by-topic", "topic", test_flood_of_one_topic);
  g_test_add_data_func ("/groups/capacity/flood-by-principal", "principal",
                        test_flood_of_one_topic);
  return g_test_run ();
}

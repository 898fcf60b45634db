/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-machine.h"

#include "base/error.h"
#include "engine/engine.h"
#include "engine/timed/timed.h"

#include <string.h>

/* Values that expire and scheduled events, on a clock that the test moves. */

#define HOUR_MS ((gint64) 60 * 60 * 1000)

static const HwBusOptions memory = { 0 };
static const HwBusOptions durable = { .storage = HW_STORAGE_DURABLE };
static const HwBusOptions queue = { .storage = HW_STORAGE_DURABLE,
                                    .keep_bytes = 100000,
                                    .when_full = HW_WHEN_FULL_REFUSE };

static HwBatch *
new_value_of (
  TestMachine *m, const char *name, const char *topic, gint64 ttl_ms, HwPresence *presence)
{
  g_autoptr (HwPrincipal) who = hw_principal_table_intern (m->engine->principals, name, NULL);
  const HwPublication publication = { .topic = topic,
                                      .type = NULL,
                                      .principal = who,
                                      .client = NULL,
                                      .data = "1",
                                      .data_length = 1,
                                      .is_retained = TRUE,
                                      .is_transient = presence != NULL,
                                      .ttl_ms = ttl_ms };
  HwBatch *batch = test_empty_batch (m);

  hw_batch_add (batch, hw_event_new (&publication, HW_EVENT_CEILING, m->now, NULL));
  batch->presence = presence != NULL ? hw_presence_ref (presence) : NULL;
  return batch;
}

static HwBatch *
new_value (TestMachine *m, const char *topic, gint64 ttl_ms, HwPresence *presence)
{
  return new_value_of (m, "p", topic, ttl_ms, presence);
}

static void
publish (TestMachine *m, HwBatch *batch)
{
  hw_engine_publish (m->engine, &m->caller, m->bus, batch, m->now);
  test_settle (m);
}

static void
pass (TestMachine *m, gint64 ms)
{
  test_pass (m, ms);
  test_settle (m);
}

/* A suspend, or somebody sets the clock. */
static void
jump (TestMachine *m, gint64 ms)
{
  m->now.real_us += ms * 1000;
  pass (m, 0);
}

static gboolean
has_value (const TestMachine *m)
{
  return hw_values_next (m->bus->log->values, 0) != NULL;
}

static HwEvent *
get_last (const TestMachine *m)
{
  return hw_log_lookup (m->bus->log, m->bus->log->last_id);
}

static void
assert_removed (const TestMachine *m, const char *meta)
{
  gsize length;
  const char *text = hw_event_get_meta (get_last (m), &length);

  g_assert_false (has_value (m));
  g_assert_cmpstr (get_last (m)->principal->name, ==, "p");
  g_assert_nonnull (g_strstr_len (text, (gssize) length, meta));
}

/* --- Values ---------------------------------------------------------------------------------- */

static void
test_ttl (gconstpointer options)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, *(const HwBusOptions *) options);
  publish (&m, new_value (&m, "a", 1000, NULL));
  pass (&m, 600);
  publish (&m, new_value (&m, "a", 1000, NULL));
  pass (&m, 999);
  g_assert_true (has_value (&m));
  pass (&m, 1);
  assert_removed (&m, "\"expired\":\"ttl\"");

  publish (&m, new_value (&m, "a", HOUR_MS, NULL));
  jump (&m, HOUR_MS);
  assert_removed (&m, "\"expired\":\"ttl\"");

  publish (&m, new_value (&m, "a", 1000, NULL));
  publish (&m, new_value (&m, "a", 0, NULL));
  pass (&m, 2000);
  g_assert_true (has_value (&m));
}

static void
test_removal_spares_a_value_on_its_way (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  publish (&m, new_value (&m, "a", 1000, NULL));
  hw_engine_publish (m.engine, &m.caller, m.bus, new_value (&m, "a", 0, NULL), m.now);
  pass (&m, 1000);
  pass (&m, 1000);
  g_assert_true (has_value (&m));
}

static void
test_removal_spares_a_value_that_overtakes_it (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  publish (&m, new_value (&m, "a", 1000, NULL));
  test_pass (&m, 1000);
  hw_engine_publish (m.engine, &m.caller, m.bus, new_value (&m, "a", 0, NULL), m.now);
  test_overtake (&m);
  pass (&m, 1000);
  g_assert_true (has_value (&m));
  g_assert_cmpuint (m.bus->log->last_id, ==, 2);
}

static void
test_value_on_its_way_keeps_out_of_the_cluster (void)
{
  const HwBusOptions cluster = { .storage = HW_STORAGE_CLUSTER };
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  hw_engine_publish (m.engine, &m.caller, m.bus, new_value (&m, "a", 1000, NULL), m.now);
  g_assert_false (hw_timed_check_move (m.bus->hooks.data, &cluster, NULL));
  test_settle (&m);
  pass (&m, 1000);
  g_assert_true (hw_timed_check_move (m.bus->hooks.data, &cluster, NULL));
}

static void
test_transient (void)
{
  g_auto (TestMachine) m = { 0 };
  HwPresence *first, *second;
  HwBatch *batch;

  test_machine_init (&m, queue);
  first = hw_presence_new (&m.caller);
  second = hw_presence_new (&m.caller);
  publish (&m, new_value (&m, "a", 0, first));
  publish (&m, new_value (&m, "a", 0, second));
  hw_presence_end (first);
  pass (&m, 1000);
  g_assert_true (has_value (&m));

  /* A full bus takes the removal all the same. */
  while (test_publish (&m, "p", "other", 1))
    continue;
  hw_presence_end (second);
  test_settle (&m);
  assert_removed (&m, "\"expired\":\"disconnected\"");

  batch = new_value (&m, "a", 0, first = hw_presence_new (&m.caller));
  g_clear_pointer (&batch->presence, hw_presence_unref);
  hw_presence_end (first);
  publish (&m, batch);
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_INVALID_OPTION);
}

static void
test_connection_ends_before_the_commit (void)
{
  g_auto (TestMachine) m = { 0 };
  HwPresence *presence;

  test_machine_init (&m, durable);
  presence = hw_presence_new (&m.caller);
  hw_engine_publish (m.engine, &m.caller, m.bus, new_value (&m, "a", 0, presence), m.now);
  hw_presence_end (presence);
  test_settle (&m);
  assert_removed (&m, "disconnected");
}

/* A value that is loaded at the start has no presence. */
static void
add_stored_value (TestMachine *m, HwBatch *batch)
{
  g_clear_pointer (&batch->presence, hw_presence_unref);
  hw_bus_publish (m->bus, batch, m->now);
}

/* Its publisher takes longer than the wait to publish them all again. */
static void
test_values_wait_while_their_principal_restores_others (void)
{
  static const char *const topics[] = { "a", "b", "c", "d", "e", "f", "g", "h", "new", "gone" };
  g_auto (TestMachine) m = { 0 };
  HwPresence *presence;

  test_machine_init (&m, memory);
  presence = hw_presence_new (&m.caller);
  m.engine->reconnect_until_us = m.now.monotonic_us + 5 * G_TIME_SPAN_SECOND;
  for (guint i = 0; i < G_N_ELEMENTS (topics); i++)
    add_stored_value (&m, new_value (&m, topics[i], 0, presence));
  add_stored_value (&m, new_value_of (&m, "q", "other", 0, presence));

  for (guint i = 0; i + 2 < G_N_ELEMENTS (topics); i++)
    {
      HwBatch *batch;

      pass (&m, 1000);
      g_assert_nonnull (hw_values_get (m.bus->log->values, topics[i]));
      batch = new_value (&m, topics[i], 0, presence);
      batch->restores = TRUE;
      publish (&m, batch);
    }
  g_assert_null (hw_values_get (m.bus->log->values, "other"));
  /* A new process of that principal does not prolong the wait. */
  pass (&m, 1000);
  publish (&m, new_value (&m, "new", 0, presence));
  g_assert_nonnull (hw_values_get (m.bus->log->values, "gone"));
  pass (&m, 1000);
  g_assert_null (hw_values_get (m.bus->log->values, "gone"));
  hw_presence_end (presence);
}

static void
allow_everything (
  gconstpointer rules, const char *const *names, HwVerb verb, const char *bus, HwReach *reach)
{
  reach->is_all = verb == HW_VERB_PUBLISH;
}

static HwCaller
new_user (TestMachine *m, guint32 uid)
{
  hw_engine_set_rules (m->engine, allow_everything, NULL);
  return (HwCaller){ .uid = uid, .standing = hw_standing_new (g_strsplit ("uid:1", " ", -1)) };
}

static void
test_transient_ends_with_the_permission (void)
{
  g_auto (TestMachine) m = { 0 };
  HwPresence *presence;

  test_machine_init (&m, memory);
  m.caller = new_user (&m, 1);
  presence = hw_presence_new (&m.caller);
  publish (&m, new_value (&m, "a", 0, presence));
  hw_engine_review_rights (m.engine, m.now);
  test_settle (&m);
  /* An idle bus is reviewed too. */
  pass (&m, 3000);
  hw_engine_tick (m.engine, m.now, 0);
  g_assert_true (has_value (&m));
  hw_engine_set_rules (m.engine, NULL, NULL);
  hw_engine_review_rights (m.engine, m.now);
  test_settle (&m);
  assert_removed (&m, "disconnected");
  hw_presence_end (presence);
  hw_standing_unref (m.caller.standing);
}

/* --- Scheduled events ------------------------------------------------------------------------ */

static void
schedule (
  TestMachine *m, const char *principal, gint64 delay_ms, const char *key, gboolean replaces)
{
  HwBatch *batch = test_batch (m, principal, "a", 1, 1);

  batch->schedule.at_ms = m->now.real_us / 1000 + delay_ms;
  batch->key = g_strdup (key);
  batch->schedule.replaces = replaces;
  publish (m, batch);
}

static void
on_counted (const HwReply *reply, const GError *error, gpointer count)
{
  g_assert_no_error (error);
  *(guint *) count = reply->items != NULL ? reply->items->len : reply->n_cancelled;
}

static guint
count_listed (TestMachine *m)
{
  guint count = G_MAXUINT;
  TestCall call;

  test_request (m, HW_OPERATION_LIST_SCHEDULED, NULL, g_variant_new ("a{sv}", NULL), &call,
                on_counted, &count);
  return count;
}

static void
test_arrives_once (gconstpointer options)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, *(const HwBusOptions *) options);
  schedule (&m, "p", 2 * HOUR_MS, NULL, FALSE);
  g_assert_no_error (m.refusal);
  test_restart (&m, TEST_STOP, G_MAXUINT);
  jump (&m, -HOUR_MS);
  pass (&m, 3 * HOUR_MS - 1);
  g_assert_cmpuint (m.bus->log->last_id, ==, 0);
  pass (&m, 1);
  g_assert_cmpuint (m.bus->log->last_id, ==, 1);
  g_assert_cmpint (hw_event_get_timestamp (get_last (&m)), ==, m.now.real_us);
  jump (&m, -HOUR_MS);
  test_restart (&m, TEST_STOP, G_MAXUINT);
  pass (&m, 2 * HOUR_MS);
  g_assert_cmpuint (m.bus->log->last_id, ==, 1);
}

static void
test_crash_neither_loses_nor_repeats (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  schedule (&m, "p", 1000, NULL, FALSE);
  test_restart (&m, TEST_CRASH, 0);
  test_pass (&m, 1000);
  test_restart (&m, TEST_CRASH, 0);
  test_run (&m);
  test_commit (&m);
  test_restart (&m, TEST_CRASH, 0);
  pass (&m, 1000);
  g_assert_cmpuint (m.bus->log->last_id, ==, 1);
  g_assert_cmpuint (test_count_records (&m), ==, 0);
}

static void
test_overdue_events_keep_their_order (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  for (guint i = 1000; i > 0; i--)
    {
      g_autofree char *topic = g_strdup_printf ("t%u", i);
      HwBatch *batch = test_batch (&m, i < 700 || i % 2 == 0 ? "p" : "q", topic, 1, 1);

      batch->schedule.at_ms = m.now.real_us / 1000 + i;
      publish (&m, batch);
    }
  jump (&m, HOUR_MS);
  g_assert_cmpuint (m.bus->log->last_id, ==, 1000);
  for (guint i = 1; i <= 1000; i++)
    g_assert_cmpuint (g_ascii_strtoull (hw_event_get_topic (hw_log_lookup (m.bus->log, i)) + 1,
                                        NULL, 10),
                      ==, i);
}

static void
test_refusal_recalls_later_events (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  schedule (&m, "1", 1, NULL, FALSE);
  schedule (&m, "2", 2, "key", FALSE);
  schedule (&m, "3", 500, NULL, FALSE);
  test_pass (&m, 2);
  test_fail_commit (&m, 1);
  test_pass (&m, 1000);
  pass (&m, 1000);
  g_assert_cmpuint (m.bus->log->last_id, ==, 3);
  for (guint64 id = 1; id <= 3; id++)
    g_assert_cmpuint (g_ascii_strtoull (hw_log_lookup (m.bus->log, id)->principal->name, NULL, 10),
                      ==, id);
}

static void
test_failed_commit_undoes_replacements (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  schedule (&m, "first", 1000, "k", TRUE);
  for (guint i = 0; i < 2; i++)
    {
      HwBatch *batch = test_batch (&m, "later", "a", 1, 1);

      batch->schedule.at_ms = 1;
      batch->key = g_strdup ("k");
      batch->schedule.replaces = TRUE;
      hw_engine_publish (m.engine, &m.caller, m.bus, batch, m.now);
    }
  test_run (&m);
  test_fail_commit (&m, 0);
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_UNAVAILABLE);
  test_settle (&m);
  test_restart (&m, TEST_CRASH, 0);
  pass (&m, 1000);
  g_assert_cmpuint (m.bus->log->last_id, ==, 1);
  g_assert_cmpstr (get_last (&m)->principal->name, ==, "first");
}

static guint
cancel (TestMachine *m, const char *key)
{
  guint count = G_MAXUINT;
  TestCall call;

  test_request (m, HW_OPERATION_CANCEL_SCHEDULED, NULL,
                key != NULL ? g_variant_new_parsed ("{'key': <%s>}", key)
                            : g_variant_new_parsed ("{'all': <true>}"),
                &call, on_counted, &count);
  test_settle (m);
  return count;
}

static void
test_keys (void)
{
  g_auto (TestMachine) m = { 0 };
  HwCaller owner, user;
  gint64 at_ms;

  test_machine_init (&m, durable);
  owner = m.caller;
  schedule (&m, "p", 1000, "once", FALSE);
  at_ms = m.at_ms;
  schedule (&m, "p", 5000, "once", FALSE);
  g_assert_cmpint (m.at_ms, ==, at_ms);
  schedule (&m, "p", 1000, "switch", TRUE);
  schedule (&m, "another-program", 3000, "switch", TRUE);
  test_restart (&m, TEST_CRASH, 0);
  g_assert_cmpuint (count_listed (&m), ==, 2);
  pass (&m, 2000);
  g_assert_cmpuint (m.bus->log->last_id, ==, 1);

  /* Another user has keys of its own, and sees only its own events. */
  m.caller = user = new_user (&m, 7);
  g_assert_cmpuint (cancel (&m, "switch"), ==, 0);
  schedule (&m, "p", 1000, "switch", TRUE);
  g_assert_cmpuint (count_listed (&m), ==, 1);
  m.caller = owner;
  g_assert_cmpuint (cancel (&m, "switch"), ==, 2);
  test_restart (&m, TEST_CRASH, 0);
  pass (&m, HOUR_MS);
  g_assert_cmpuint (m.bus->log->last_id, ==, 1);
  hw_standing_unref (user.standing);
}

typedef struct
{
  TestCall call;
  gint64 count; /* -1 after an error, and -2 before the answer */
} Advance;

static void
on_advanced (const HwReply *reply, const GError *error, gpointer advance)
{
  ((Advance *) advance)->count = reply != NULL ? (gint64) reply->count : -1;
}

static void
begin_advance (TestMachine *m, const char *key, Advance *advance)
{
  advance->count = -2;
  test_request (m, HW_OPERATION_ADVANCE_SCHEDULED, NULL,
                g_variant_new_parsed ("{'key': <%s>}", key), &advance->call, on_advanced, advance);
}

static gint64
advance (TestMachine *m, const char *key)
{
  Advance request;

  begin_advance (m, key, &request);
  test_settle (m);
  return request.count;
}

static void
test_advance (gconstpointer options)
{
  g_auto (TestMachine) m = { 0 };
  HwCaller manager, user;

  test_machine_init (&m, *(const HwBusOptions *) options);
  manager = m.caller;
  schedule (&m, "p", HOUR_MS, "k", FALSE);
  m.caller = user = new_user (&m, 7);
  g_assert_cmpint (advance (&m, "k"), ==, 0);
  schedule (&m, "p", HOUR_MS, "k", TRUE);
  schedule (&m, "p", HOUR_MS, "own", TRUE);
  g_assert_cmpint (advance (&m, "own"), ==, 1);
  g_assert_cmpuint (m.bus->log->last_id, ==, 1);
  m.caller = manager;
  g_assert_cmpint (advance (&m, "k"), ==, 2);
  g_assert_cmpuint (m.bus->log->last_id, ==, 3);
  g_assert_cmpint (advance (&m, "k"), ==, 0);
  g_assert_cmpuint (count_listed (&m), ==, 0);
  hw_standing_unref (user.standing);
}

static void
test_advance_survives_a_crash (void)
{
  g_auto (TestMachine) m = { 0 };
  Advance request;

  test_machine_init (&m, durable);
  schedule (&m, "p", HOUR_MS, "k", TRUE);
  /* Finding nothing takes no commit. */
  begin_advance (&m, "other", &request);
  g_assert_cmpint (request.count, ==, 0);
  begin_advance (&m, "k", &request);
  g_assert_cmpint (request.count, ==, -2);
  test_commit (&m);
  g_assert_cmpint (request.count, ==, 1);
  g_assert_cmpuint (m.bus->log->last_id, ==, 0);
  test_restart (&m, TEST_CRASH, 0);
  pass (&m, 1);
  g_assert_cmpuint (m.bus->log->last_id, ==, 1);
  g_assert_cmpuint (test_count_records (&m), ==, 0);
}

static void
test_failed_commit_undoes_advances (void)
{
  g_auto (TestMachine) m = { 0 };
  Advance requests[3];
  HwBatch *batch;

  test_machine_init (&m, durable);
  schedule (&m, "first", HOUR_MS, "k", TRUE);
  begin_advance (&m, "k", &requests[0]);
  begin_advance (&m, "k", &requests[1]);
  batch = test_batch (&m, "later", "a", 1, 1);
  batch->schedule.at_ms = m.now.real_us / 1000 + 1000;
  batch->key = g_strdup ("k");
  batch->schedule.replaces = TRUE;
  hw_engine_publish (m.engine, &m.caller, m.bus, batch, m.now);
  begin_advance (&m, "k", &requests[2]);
  test_run (&m);
  test_fail_commit (&m, 0);
  for (guint i = 0; i < G_N_ELEMENTS (requests); i++)
    g_assert_cmpint (requests[i].count, ==, -1);
  test_settle (&m);
  test_restart (&m, TEST_CRASH, 0);
  pass (&m, HOUR_MS / 2);
  g_assert_cmpuint (m.bus->log->last_id, ==, 0);
  pass (&m, HOUR_MS);
  g_assert_cmpuint (m.bus->log->last_id, ==, 1);
  g_assert_cmpstr (get_last (&m)->principal->name, ==, "first");
}

static void
test_advanced_event_can_be_cancelled (void)
{
  g_auto (TestMachine) m = { 0 };
  Advance request;

  test_machine_init (&m, durable);
  schedule (&m, "p", HOUR_MS, "k", TRUE);
  begin_advance (&m, "k", &request);
  g_assert_cmpuint (cancel (&m, "k"), ==, 1);
  test_restart (&m, TEST_CRASH, 0);
  pass (&m, HOUR_MS);
  g_assert_cmpuint (m.bus->log->last_id, ==, 0);
}

static void
test_permission_is_checked_again (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  m.caller = new_user (&m, 7);
  schedule (&m, "p", 1000, NULL, FALSE);
  schedule (&m, "p", 2000, NULL, FALSE);
  pass (&m, 1000);
  /* The new engine has no rules. */
  test_restart (&m, TEST_STOP, 0);
  pass (&m, 1000);
  g_assert_cmpuint (m.bus->log->last_id, ==, 1);
  g_assert_cmpint (m.engine->metrics->values[HW_METRIC_SCHEDULED_REFUSED], ==, 1);
  g_assert_cmpuint (m.n_warnings, ==, 1);

  /* It is set aside for seven days, and does not come back with the permission. */
  test_restart (&m, TEST_CRASH, 0);
  hw_engine_set_rules (m.engine, allow_everything, NULL);
  pass (&m, HOUR_MS * 24 * 7 - 1);
  g_assert_cmpuint (m.bus->log->last_id, ==, 1);
  g_assert_cmpuint (hw_engine_count_scheduled (m.engine, NULL), ==, 0);
  g_assert_cmpuint (test_count_records (&m), ==, 1);
  pass (&m, 1);
  g_assert_cmpuint (test_count_records (&m), ==, 0);
  hw_standing_unref (m.caller.standing);
}

static void
test_full_bus_holds_back_one_principal (void)
{
  g_auto (TestMachine) m = { 0 };
  guint64 last_id;
  TestTake result;

  test_machine_init (&m, queue);
  while (test_publish (&m, "flood", "a", 1))
    continue;
  last_id = m.bus->log->last_id;
  schedule (&m, "flood", 1000, NULL, FALSE);
  schedule (&m, "quiet", 2000, NULL, FALSE);
  pass (&m, 3000);
  g_assert_cmpuint (m.bus->log->last_id, ==, last_id + 1);
  g_assert_cmpstr (get_last (&m)->principal->name, ==, "quiet");
  result = test_take (&m, "g", NULL, 10);
  for (guint i = 0; i < result.n; i++)
    test_ack (&m, "g", &result.jobs[i]);
  pass (&m, 200);
  g_assert_cmpuint (m.bus->log->last_id, ==, last_id + 2);
  /* Both have become jobs. */
  g_assert_cmpuint (test_count (&m, "g").waiting, ==, last_id + 2 - result.n);
}

static void
test_limits (void)
{
  g_auto (TestMachine) m = { 0 };
  gsize bytes = 0;

  test_machine_init (&m, queue);
  schedule (&m, "p", HW_SCHEDULE_MS_MAX + 1, NULL, FALSE);
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_INVALID_OPTION);
  schedule (&m, "p", 1000, NULL, TRUE);
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_INVALID_OPTION);
  schedule (&m, "p", HW_SCHEDULE_MS_MAX, "k", TRUE);
  while (m.refusal == NULL)
    {
      g_autoptr (HwBatch) sample = test_batch (&m, "p", "a", 1, 1);

      bytes += hw_event_get_size (sample->events->pdata[0]);
      schedule (&m, "p", 1000, NULL, FALSE);
    }
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED);
  g_assert_cmpuint (bytes, >, queue.keep_bytes / 8 - 200);
  g_assert_cmpuint (bytes, <=, queue.keep_bytes / 8);
  schedule (&m, "p", 1000, "k", TRUE);
  g_assert_no_error (m.refusal);
  schedule (&m, "q", 1000, NULL, FALSE);
  g_assert_no_error (m.refusal);
}

static void
test_cancels_all_in_slices (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  for (guint i = 0; i < 3000; i++)
    schedule (&m, "p", 1000, NULL, FALSE);
  g_assert_cmpuint (cancel (&m, NULL), ==, 3000);
  g_assert_cmpuint (test_count_records (&m), ==, 0);
}

static void
test_keeps_its_bus (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, memory);
  schedule (&m, "p", HOUR_MS * 24 * 30, NULL, FALSE);
  pass (&m, HOUR_MS * 24 * 29);
  g_assert_nonnull (hw_engine_lookup (m.engine, NULL, "jobs", NULL));
}

/* --- Recurring events ------------------------------------------------------------------------ */

/* Does not wait for the answer. */
static void
declare (TestMachine *m, const char *key, const char *topic, gint64 every_ms)
{
  HwBatch *batch = test_batch (m, key != NULL ? key : "p", topic, 1, 1);

  batch->schedule.at_ms = m->now.real_us / 1000 + every_ms;
  batch->schedule.every_ms = every_ms;
  batch->key = g_strdup (key);
  batch->schedule.replaces = TRUE;
  hw_engine_publish (m->engine, &m->caller, m->bus, batch, m->now);
}

static void
init_recurring (TestMachine *m, const HwBusOptions *options)
{
  test_machine_init (m, *options);
  declare (m, "k", "a", 1000);
  test_settle (m);
  g_assert_no_error (m->refusal);
}

static void
assert_after (TestMachine *m, gint64 ms, guint64 last_id)
{
  pass (m, ms);
  g_assert_cmpuint (m->bus->log->last_id, ==, last_id);
}

static void
test_recurs (gconstpointer options)
{
  g_auto (TestMachine) m = { 0 };

  init_recurring (&m, options);
  assert_after (&m, 999, 0);
  assert_after (&m, 1, 1);
  assert_after (&m, 1300, 2);
  assert_after (&m, 700, 3);
  test_restart (&m, TEST_STOP, G_MAXUINT);
  assert_after (&m, HOUR_MS + 500, 4);
  assert_after (&m, 499, 4);
  assert_after (&m, 1, 5);
  g_assert_cmpuint (cancel (&m, "k"), ==, 1);
  assert_after (&m, HOUR_MS, 5);
}

static void
test_recurrence_survives_crashes (void)
{
  for (guint n_commits = 0; n_commits < 3; n_commits++)
    {
      g_auto (TestMachine) m = { 0 };

      init_recurring (&m, &durable);
      test_pass (&m, 1000);
      for (guint i = 0; i < n_commits; i++, test_run (&m))
        test_commit (&m);
      test_restart (&m, TEST_CRASH, 0);
      assert_after (&m, 999, 1);
      assert_after (&m, 1, 2);
      g_assert_cmpuint (test_count_records (&m), ==, 1);
    }
}

static void
test_outage_gives_one_event (void)
{
  for (guint n_refused = 0; n_refused < 2; n_refused++)
    {
      g_auto (TestMachine) m = { 0 };

      init_recurring (&m, &durable);
      for (guint i = 0; i < 5; i++)
        {
          test_pass (&m, 1000);
          test_fail_commit (&m, n_refused);
        }
      assert_after (&m, 500, 1);
      assert_after (&m, 500, 2);
    }
}

static void
test_declaring_again_keeps_the_time (void)
{
  g_auto (TestMachine) m = { 0 };

  init_recurring (&m, &durable);
  pass (&m, 600);
  declare (&m, "k", "a", 1000);
  assert_after (&m, 400, 1);
  test_pass (&m, 1000);
  declare (&m, "k", "a", 1000);
  assert_after (&m, 600, 2);
  declare (&m, "k", "other", 1000);
  assert_after (&m, 999, 2);
  declare (&m, "k", "other", 2000);
  assert_after (&m, 1999, 2);
  assert_after (&m, 1, 3);
  g_assert_cmpuint (count_listed (&m), ==, 1);
}

static void
test_ends_during_an_occurrence (void)
{
  for (guint i = 0; i < 6; i++)
    {
      g_auto (TestMachine) m = { 0 };
      gboolean is_committed = i >= 3;

      init_recurring (&m, &durable);
      test_pass (&m, 1000);
      if (is_committed)
        test_commit (&m);
      g_assert_cmpuint (count_listed (&m), ==, 1);
      if (i % 3 == 0)
        schedule (&m, "p", 2 * HOUR_MS, "k", TRUE);
      else
        g_assert_cmpuint (cancel (&m, i % 3 == 1 ? "k" : NULL), ==, 1);
      assert_after (&m, 5000, is_committed);
      test_restart (&m, TEST_CRASH, 0);
      assert_after (&m, HOUR_MS, is_committed);
      g_assert_cmpuint (count_listed (&m), ==, i % 3 == 0);
    }
}

static void
test_failed_replacement_keeps_the_recurrence (void)
{
  for (guint n_commits = 0; n_commits < 2; n_commits++)
    {
      g_auto (TestMachine) m = { 0 };

      init_recurring (&m, &durable);
      test_pass (&m, 1000);
      if (n_commits > 0)
        test_commit (&m);
      declare (&m, "k", "other", HOUR_MS);
      test_fail_commit (&m, 0);
      g_assert_error (m.refusal, HW_ERROR, HW_ERROR_UNAVAILABLE);
      test_commit (&m);
      test_restart (&m, TEST_CRASH, 0);
      assert_after (&m, 999, 1);
      assert_after (&m, 1, 2);
    }
}

static void
test_refusal_ends_the_recurrence (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  m.caller = new_user (&m, 7);
  declare (&m, "k", "a", 1000);
  assert_after (&m, 0, 0);
  hw_engine_set_rules (m.engine, NULL, NULL);
  assert_after (&m, 1000, 0);
  test_restart (&m, TEST_CRASH, 0);
  hw_engine_set_rules (m.engine, allow_everything, NULL);
  assert_after (&m, HOUR_MS, 0);
  g_assert_cmpuint (count_listed (&m), ==, 0);
  g_assert_cmpuint (test_count_records (&m), ==, 1);
  hw_standing_unref (m.caller.standing);
}

static void
test_occurrences_pay_their_rate (void)
{
  g_auto (TestMachine) m = { 0 };
  guint64 last_id;

  init_recurring (&m, &durable);
  schedule (&m, "other", 1001, NULL, FALSE);
  m.engine->limits.principal_events_per_second = 1;
  pass (&m, 999);
  while (test_publish (&m, "k", "a", 1))
    continue;
  last_id = m.bus->log->last_id;
  assert_after (&m, 2, last_id + 1);
  g_assert_cmpstr (get_last (&m)->principal->name, ==, "other");
  assert_after (&m, 5000, last_id + 2);
}

static void
test_period_limits (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, memory);
  declare (&m, "k", "a", 999);
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_INVALID_OPTION);
  declare (&m, "k", "a", HW_SCHEDULE_MS_MAX);
  g_assert_no_error (m.refusal);
  declare (&m, "k", "a", HW_SCHEDULE_MS_MAX + 1);
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_INVALID_OPTION);
  declare (&m, NULL, "a", 1000);
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_INVALID_OPTION);
}

/* --- Shortages ------------------------------------------------------------------------------- */

/* A value of topic `t`@number. Its key, (nullable), is a name if it recurs. */
static void
schedule_value (TestMachine *m, guint number, gsize size, const char *key, gint64 every_ms)
{
  g_autoptr (HwPrincipal) who = hw_principal_table_intern (m->engine->principals, "p", NULL);
  g_autofree char *topic = g_strdup_printf ("t%u", number);
  g_autofree char *data = g_strnfill (size, '1');
  const HwPublication publication = { .topic = topic,
                                      .type = NULL,
                                      .principal = who,
                                      .client = NULL,
                                      .data = data,
                                      .data_length = size,
                                      .is_retained = TRUE };
  HwBatch *batch = test_empty_batch (m);

  hw_batch_add (batch, hw_event_new (&publication, HW_EVENT_CEILING, m->now, NULL));
  batch->schedule.at_ms = m->now.real_us / 1000 + 1000;
  batch->key = g_strdup (key);
  batch->schedule.every_ms = every_ms;
  batch->schedule.replaces = every_ms > 0;
  publish (m, batch);
}

static void
schedule_keyed_value (TestMachine *m, guint number, gsize size)
{
  g_autofree char *key = g_strdup_printf ("%0100u", number);

  schedule_value (m, number, size, key, 0);
}

static void
check_counted_once (const HwBusOptions *options, gsize size, gboolean is_disk_short)
{
  g_auto (TestMachine) m = { 0 };
  guint64 peak;
  guint n = 0;

  test_machine_init (&m, *options);
  m.caller = new_user (&m, 7);
  *(is_disk_short ? &m.engine->limits.store_max_bytes : &m.engine->limits.memory_max_bytes) =
    4 * 1024 * 1024;
  for (schedule_keyed_value (&m, n, size); m.refusal == NULL; schedule_keyed_value (&m, n, size))
    n++;
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED);
  g_assert_true (hw_error_get_details (m.refusal)->is_capacity);
  peak = m.engine->budget->memory->total + m.engine->budget->overdraft->total;
  assert_after (&m, 1000, n);
  g_assert_cmpuint (m.engine->budget->memory->total + m.engine->budget->overdraft->total, <=, peak);

  /* Each event has also kept its key. */
  for (guint i = 0; i < n; i++)
    {
      schedule_keyed_value (&m, i, size);
      g_assert_no_error (m.refusal);
      g_assert_cmpint (m.at_ms, ==, m.now.real_us / 1000);
    }
  hw_standing_unref (m.caller.standing);
}

static void
test_value_is_counted_once (gconstpointer size)
{
  const HwBusOptions unreserved = { .storage = HW_STORAGE_DURABLE, .is_unreserved = TRUE };

  check_counted_once (&memory, GPOINTER_TO_UINT (size), FALSE);
  check_counted_once (&durable, GPOINTER_TO_UINT (size), FALSE);
  check_counted_once (&unreserved, GPOINTER_TO_UINT (size), TRUE);
}

static void
test_lowered_quota_takes_what_it_has_accepted (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  for (guint i = 0; i < 20; i++)
    schedule_keyed_value (&m, i, 50000);
  m.engine->limits.memory_max_bytes = 1024 * 1024;
  assert_after (&m, 1000, 20);
}

static void
schedule_on (TestMachine *m, const char *topic, const char *data, gboolean is_retained)
{
  g_autoptr (HwPrincipal) who = hw_principal_table_intern (m->engine->principals, "p", NULL);
  const HwPublication publication = { .topic = topic,
                                      .type = NULL,
                                      .principal = who,
                                      .client = NULL,
                                      .data = data,
                                      .data_length = strlen (data),
                                      .is_retained = is_retained };
  HwBatch *batch = test_empty_batch (m);

  hw_batch_add (batch, hw_event_new (&publication, HW_EVENT_CEILING, m->now, NULL));
  batch->schedule.at_ms = m->now.real_us / 1000 + 1000;
  publish (m, batch);
  g_assert_no_error (m->refusal);
}

static void
test_shortage_delays_one_topic (gconstpointer options)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, *(const HwBusOptions *) options);
  m.engine->limits.values_max = 2;
  schedule_value (&m, 1, 1, NULL, 0);
  schedule_value (&m, 2, 1, NULL, 0);
  schedule_on (&m, "t2", "2", FALSE);
  schedule (&m, "p", 1001, NULL, FALSE);
  schedule (&m, "other", 1002, NULL, FALSE);
  assert_after (&m, 2000, 3);
  g_assert_cmpstr (get_last (&m)->principal->name, ==, "other");
  for (guint i = 0; i < 10; i++)
    assert_after (&m, 1000, 3);
  g_assert_cmpuint (count_listed (&m), ==, 2);
  g_assert_cmpuint (m.n_warnings, ==, 1);

  schedule_on (&m, "t1", "null", TRUE);
  pass (&m, 1000);
  assert_after (&m, 1000, 6);
  g_assert_true (hw_event_is_retained (hw_log_lookup (m.bus->log, 5)));
  g_assert_cmpstr (hw_event_get_topic (hw_log_lookup (m.bus->log, 5)), ==, "t2");
  g_assert_false (hw_event_is_retained (get_last (&m)));
}

static void
test_shortage_of_many_topics (gconstpointer options)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, *(const HwBusOptions *) options);
  m.engine->limits.values_max = 2;
  for (guint i = 0; i < 300; i++)
    schedule_keyed_value (&m, i, i == 299 ? 1 : 200);
  schedule_value (&m, 300, 200, "gone", 0);
  schedule (&m, "p", 1001, NULL, FALSE);
  for (guint i = 0; i < 20; i++)
    pass (&m, 100);
  g_assert_cmpuint (m.bus->log->last_id, ==, 2);
  g_assert_cmpuint (cancel (&m, "gone"), ==, 1);

  /* Only the last one fits. */
  m.engine->limits.values_max = 1000;
  m.engine->limits.values_max_bytes = 2 * (hw_event_get_cost (hw_log_lookup (m.bus->log, 1)) + 50);
  for (guint i = 0; i < 50; i++)
    pass (&m, 100);
  g_assert_cmpuint (m.bus->log->last_id, ==, 3);
  g_assert_cmpstr (hw_event_get_topic (get_last (&m)), ==, "t299");

  m.engine->limits.values_max_bytes = 1000000;
  for (guint i = 0; i < 5; i++)
    pass (&m, 100);
  g_assert_cmpuint (m.bus->log->last_id, ==, 301);
}

static void
test_shortage_delays_a_recurrence (void)
{
  g_auto (TestMachine) m = { 0 };
  guint64 max;

  test_machine_init (&m, durable);
  max = m.engine->limits.memory_max_bytes;
  schedule_value (&m, 1, 100000, "k", 1000);
  m.engine->limits.memory_max_bytes = (guint64) 300 * 1000;
  assert_after (&m, 5000, 0);
  m.engine->limits.memory_max_bytes = max;
  assert_after (&m, 500, 1);
  assert_after (&m, 500, 2);
}

static void
test_recurrence_does_not_overtake_after_a_shortage (void)
{
  g_auto (TestMachine) m = { 0 };
  HwBatch *large;

  test_machine_init (&m, (HwBusOptions){ .storage = HW_STORAGE_DURABLE,
                                         .when_full = HW_WHEN_FULL_REFUSE,
                                         .keep_bytes = 1 << 20 });
  m.engine->limits.values_max = 2;
  schedule_value (&m, 1, 1, NULL, 0);
  schedule_value (&m, 2, 1, "k", 5000);
  assert_after (&m, 1000, 1);
  m.engine->limits.values_max = 4;
  assert_after (&m, 1000, 2);

  /* The queue has no room for this event, which holds back the later ones of its principal. */
  large = test_batch (&m, "p", "a", 1, 120000);
  large->schedule.at_ms = m.now.real_us / 1000 + 500;
  publish (&m, large);
  schedule_on (&m, "t2", "2", TRUE);
  publish (&m, test_batch (&m, "p", "a", 4, 120000));
  g_assert_no_error (m.refusal);
  for (guint i = 0; i < 10; i++)
    assert_after (&m, 1000, 6);
}

static void
test_value_that_can_never_fit_is_set_aside (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  schedule_value (&m, 1, 1000, NULL, 0);
  schedule (&m, "p", 1001, NULL, FALSE);
  m.engine->limits.values_max_bytes = 1000;
  assert_after (&m, 2000, 1);
  g_assert_cmpint (m.engine->metrics->values[HW_METRIC_SCHEDULED_REFUSED], ==, 1);
}

/* --- Times and keys -------------------------------------------------------------------------- */

static void
test_time_in_seconds_is_refused (void)
{
  static const struct
  {
    gint64 at_ms;
    gboolean is_refused;
  } cases[] = {
    { 999999999, FALSE }, { 1000000000, TRUE }, { 9999999999, TRUE }, { 10000000000, FALSE }
  };
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, memory);
  for (gsize i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      schedule (&m, "p", cases[i].at_ms - m.now.real_us / 1000, NULL, FALSE);
      g_assert_cmpint (m.refusal != NULL, ==, cases[i].is_refused);
      if (cases[i].is_refused)
        g_assert_nonnull (strstr (m.refusal->message, "milliseconds"));
    }
}

static void
test_key_that_expires_first_is_no_duplicate (gconstpointer options)
{
  g_auto (TestMachine) m = { 0 };
  gint64 key_ms;

  test_machine_init (&m, *(const HwBusOptions *) options);
  key_ms = m.engine->limits.key_seconds * (gint64) 1000;
  schedule (&m, "p", 1000, "tick", FALSE);
  assert_after (&m, 1000, 1);
  schedule (&m, "p", key_ms, "tick", FALSE);
  g_assert_cmpuint (count_listed (&m), ==, 0);
  schedule (&m, "p", key_ms + 1, "tick", FALSE);
  assert_after (&m, key_ms + 1, 2);

  /* The same holds for another event under that key. */
  schedule_value (&m, 1, 1, "tick", 0);
  g_assert_error (m.refusal, HW_ERROR, HW_ERROR_KEY_REUSED);
  pass (&m, key_ms - 500);
  schedule_value (&m, 1, 1, "tick", 0);
  assert_after (&m, 1000, 3);
}

static void
test_next_run_while_the_last_is_published (void)
{
  g_auto (TestMachine) m = { 0 };

  test_machine_init (&m, durable);
  schedule (&m, "p", 1000, "tick", FALSE);
  test_pass (&m, 1000);
  schedule (&m, "p", HOUR_MS, "tick", FALSE);
  assert_after (&m, 0, 1);
  schedule (&m, "p", 1000, "retried", FALSE);
  test_pass (&m, 1000);
  schedule (&m, "p", 1000, "retried", FALSE);
  g_assert_cmpuint (count_listed (&m), ==, 1);
  assert_after (&m, HOUR_MS, 3);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_data_func ("/timed/ttl/in-memory", &memory, test_ttl);
  g_test_add_data_func ("/timed/ttl/on-disk", &durable, test_ttl);
  g_test_add_func ("/timed/ttl/spares-a-value-on-its-way", test_removal_spares_a_value_on_its_way);
  g_test_add_func ("/timed/ttl/value-on-its-way-keeps-out-of-the-cluster",
                   test_value_on_its_way_keeps_out_of_the_cluster);
  g_test_add_func ("/timed/transient/ends-with-its-connection", test_transient);
  g_test_add_func ("/timed/transient/ends-before-the-commit",
                   test_connection_ends_before_the_commit);
  g_test_add_func ("/timed/transient/waits-while-its-principal-restores-others",
                   test_values_wait_while_their_principal_restores_others);
  g_test_add_func ("/timed/transient/ends-with-the-permission",
                   test_transient_ends_with_the_permission);
  g_test_add_data_func ("/timed/schedule/arrives-once-in-memory", &memory, test_arrives_once);
  g_test_add_data_func ("/timed/schedule/arrives-once-on-disk", &durable, test_arrives_once);
  g_test_add_func ("/timed/schedule/crash-neither-loses-nor-repeats",
                   test_crash_neither_loses_nor_repeats);
  g_test_add_func ("/timed/schedule/overdue-events-keep-their-order",
                   test_overdue_events_keep_their_order);
  g_test_add_func ("/timed/schedule/keys-repeat-replace-and-cancel", test_keys);
  g_test_add_func ("/timed/schedule/permission-is-checked-again", test_permission_is_checked_again);
  g_test_add_func ("/timed/schedule/full-bus-holds-back-one-principal",
                   test_full_bus_holds_back_one_principal);
  g_test_add_func ("/timed/ttl/spares-a-value-that-overtakes-it",
                   test_removal_spares_a_value_that_overtakes_it);
  g_test_add_func ("/timed/schedule/refusal-recalls-later-events",
                   test_refusal_recalls_later_events);
  g_test_add_func ("/timed/schedule/failed-commit-undoes-replacements",
                   test_failed_commit_undoes_replacements);
  g_test_add_func ("/timed/schedule/cancels-all-in-slices", test_cancels_all_in_slices);
  g_test_add_func ("/timed/schedule/limits", test_limits);
  g_test_add_func ("/timed/schedule/keeps-its-bus", test_keeps_its_bus);
  g_test_add_data_func ("/timed/every/recurs-in-memory", &memory, test_recurs);
  g_test_add_data_func ("/timed/every/recurs-on-disk", &durable, test_recurs);
  g_test_add_func ("/timed/every/recurrence-survives-crashes", test_recurrence_survives_crashes);
  g_test_add_func ("/timed/every/outage-gives-one-event", test_outage_gives_one_event);
  g_test_add_func ("/timed/every/declaring-again-keeps-the-time",
                   test_declaring_again_keeps_the_time);
  g_test_add_func ("/timed/every/ends-during-an-occurrence", test_ends_during_an_occurrence);
  g_test_add_func ("/timed/every/failed-replacement-keeps-the-recurrence",
                   test_failed_replacement_keeps_the_recurrence);
  g_test_add_func ("/timed/every/refusal-ends-the-recurrence", test_refusal_ends_the_recurrence);
  g_test_add_func ("/timed/every/occurrences-pay-their-rate", test_occurrences_pay_their_rate);
  g_test_add_func ("/timed/every/period-limits", test_period_limits);
  g_test_add_data_func ("/timed/shortage/small-values-are-counted-once", GUINT_TO_POINTER (1),
                        test_value_is_counted_once);
  g_test_add_data_func ("/timed/shortage/large-values-are-counted-once", GUINT_TO_POINTER (50000),
                        test_value_is_counted_once);
  g_test_add_func ("/timed/shortage/lowered-quota-takes-what-it-has-accepted",
                   test_lowered_quota_takes_what_it_has_accepted);
  g_test_add_data_func ("/timed/shortage/delays-one-topic-in-memory", &memory,
                        test_shortage_delays_one_topic);
  g_test_add_data_func ("/timed/shortage/delays-one-topic-on-disk", &durable,
                        test_shortage_delays_one_topic);
  g_test_add_data_func ("/timed/shortage/many-topics-in-memory", &memory,
                        test_shortage_of_many_topics);
  g_test_add_data_func ("/timed/shortage/many-topics-on-disk", &durable,
                        test_shortage_of_many_topics);
  g_test_add_func ("/timed/shortage/delays-a-recurrence", test_shortage_delays_a_recurrence);
  g_test_add_func ("/timed/shortage/recurrence-does-not-overtake",
                   test_recurrence_does_not_overtake_after_a_shortage);
  g_test_add_func ("/timed/shortage/value-that-can-never-fit-is-set-aside",
                   test_value_that_can_never_fit_is_set_aside);
  g_test_add_func ("/timed/schedule/time-in-seconds-is-refused", test_time_in_seconds_is_refused);
  g_test_add_data_func ("/timed/keys/expired-key-is-no-duplicate-in-memory", &memory,
                        test_key_that_expires_first_is_no_duplicate);
  g_test_add_data_func ("/timed/keys/expired-key-is-no-duplicate-on-disk", &durable,
                        test_key_that_expires_first_is_no_duplicate);
  g_test_add_func ("/timed/keys/next-run-while-the-last-is-published",
                   test_next_run_while_the_last_is_published);
  g_test_add_data_func ("/timed/advance/has-the-rights-of-cancelling-in-memory", &memory,
                        test_advance);
  g_test_add_data_func ("/timed/advance/has-the-rights-of-cancelling-on-disk", &durable,
                        test_advance);
  g_test_add_func ("/timed/advance/survives-a-crash", test_advance_survives_a_crash);
  g_test_add_func ("/timed/advance/is-undone-by-a-failed-commit",
                   test_failed_commit_undoes_advances);
  g_test_add_func ("/timed/advance/can-be-cancelled", test_advanced_event_can_be_cancelled);
  return g_test_run ();
}

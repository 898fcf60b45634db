/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-history.h"

#define ALL G_MAXUINT
#define U64 "<uint64 %" G_GUINT64_FORMAT ">"
#define END " closed{reason:end}"

static guint64
second (gint64 n)
{
  return (guint64) test_instant (n * G_USEC_PER_SEC).real_us;
}

/* One event for each letter of @topics. Event N is published at second N. */
static void
publish (TestHistory *h, const char *topics)
{
  for (; *topics != '\0'; topics++)
    {
      h->t.now = test_instant ((gint64) (h->t.bus->log->last_id + 1) * G_USEC_PER_SEC);
      test_history_publish (h, "ann", (char[]){ *topics, '\0' }, NULL);
    }
}

static void
test_last_then_live (void)
{
  g_auto (TestHistory) h = test_history_new (2, TRUE);
  g_autoptr (HwSubscription) reader = NULL;

  publish (&h, "abababbb");
  reader = test_history_subscribe (&h, "{'last': <uint64 2>, 'patterns': <['a']>}");
  publish (&h, "a");
  assert_history (&h, reader, ALL,
                  "#3 #5 replay_complete{lastReplayedEventId:5,lastEventId:5,replayedCount:2,"
                  "filtered:true}@8 #9");
}

static void
test_last_zero (void)
{
  g_auto (TestHistory) h = test_history_new (2, FALSE);
  g_autoptr (HwSubscription) reader = NULL;

  publish (&h, "aaa");
  reader = test_history_subscribe (&h, "{'last': <uint64 0>}");
  publish (&h, "a");
  assert_history (&h, reader, ALL, "replay_complete{replayedCount:0}@3 #4");
}

static void
test_no_follow_ends (void)
{
  g_auto (TestHistory) h = test_history_new (10, FALSE);
  g_autoptr (HwSubscription) reader = NULL;

  h.t.bus->log->options.replay_budget_bytes = 1;
  publish (&h, "aa");
  reader = test_history_subscribe (&h, "{'follow': <false>}");
  publish (&h, "a");
  assert_history (&h, reader, ALL,
                  "#1 #2 replay_complete{lastReplayedEventId:2,lastEventId:2,replayedCount:2}@2" END
                  "@2");
  g_assert_true (hw_subscription_is_finished (reader));
  g_assert_cmpuint (h.t.bus->n_subscribers, ==, 0);
}

static void
test_until_resumes_at_the_first_later_event (void)
{
  g_auto (TestHistory) h = test_history_new (10, FALSE);
  g_autoptr (HwSubscription) reader = NULL;

  publish (&h, "aaaaa");
  reader =
    test_history_subscribe (&h, "{'since': " U64 ", 'until': " U64 "}", second (2), second (4));
  assert_history (&h, reader, ALL,
                  "#2 #3 replay_complete{lastReplayedEventId:3,lastEventId:3,replayedCount:2}@3" END
                  "@3");
}

static gboolean
has_notice (TestHistory *h, const char *options, const char *text)
{
  g_autoptr (HwSubscription) reader = test_history_subscribe (h, "%s", options);
  g_autofree char *all = test_history_read (h, reader, ALL);

  return g_strrstr (all, text) != NULL;
}

static void
test_truncated (void)
{
  g_auto (TestHistory) h = test_history_new (3, FALSE);
  g_autofree char *early = g_strdup_printf ("{'since': " U64 "}", second (1));
  g_autofree char *late = g_strdup_printf ("{'since': " U64 "}", second (2) + 1);

  publish (&h, "aaa");
  g_assert_false (has_notice (&h, "{'last-event-id': <uint64 0>}", "truncated"));
  g_assert_false (has_notice (&h, "{'last': <uint64 9>}", "truncated"));
  publish (&h, "a");
  g_assert_true (has_notice (&h, "{'last-event-id': <uint64 0>}", "truncated:true"));
  g_assert_false (has_notice (&h, "{'last-event-id': <uint64 0>}", "gap"));
  g_assert_true (has_notice (&h, "{'last': <uint64 4>}", "truncated:true"));
  g_assert_false (has_notice (&h, "{'last': <uint64 3>}", "truncated"));
  g_assert_true (has_notice (&h, early, "truncated:true"));
  g_assert_false (has_notice (&h, late, "truncated"));
  g_assert_false (has_notice (&h, "{'last-event-id': <uint64 1>}", "truncated"));
  g_assert_false (
    has_notice (&h, "{'last-event-id': <uint64 0>, 'max-queued': <uint32 9>}", "truncated"));
  test_history_skip (&h, 10000);
  g_assert_true (
    has_notice (&h, "{'last-event-id': <uint64 0>}", "{replayedCount:0,truncated:true}"));
}

static void
test_gap_only_if_the_range_reaches_it (void)
{
  g_auto (TestHistory) h = test_history_new (3, FALSE);

  publish (&h, "aaaaaa");
  g_assert_false (
    has_notice (&h, "{'last-event-id': <uint64 1>, 'last': <uint64 3>, 'before': <uint64 100>}",
                "gap"));
  g_assert_true (
    has_notice (&h, "{'last-event-id': <uint64 1>, 'last': <uint64 4>, 'before': <uint64 100>}",
                "gap{reason:ring,count:2,firstId:2,lastId:3}@3 #4"));
  g_assert_true (
    has_notice (&h, "{'last-event-id': <uint64 99>, 'last': <uint64 1>, 'before': <uint64 100>}",
                "gap{reason:unknown_position}@3 #6"));
}

/* Returns: the number of events of a history-only @reader, (transfer full). */
static guint
count_events (TestHistory *h, HwSubscription *reader)
{
  HwDelivery delivery;
  guint n = 0;

  while (test_history_next (h, reader, &delivery))
    {
      n += delivery.event->id > 0 ? 1 : 0;
      hw_event_unref (delivery.event);
    }
  g_object_unref (reader);
  return n;
}

static void
test_reads_are_few (void)
{
  g_auto (TestHistory) h = test_history_new (1, TRUE);

  for (guint i = 0; i < 50000; i++)
    publish (&h, "a");
  h.disk->piece_events = 100;
  g_assert_cmpuint (count_events (&h, test_history_subscribe (&h, "{'last': <uint64 20>}")), ==,
                    20);
  g_assert_cmpuint (h.disk->n_answered, <=, 2);
  h.disk->n_answered = 0;
  g_assert_cmpuint (count_events (&h,
                                  test_history_subscribe (&h,
                                                          "{'since': " U64 ", 'until': " U64 "}",
                                                          second (777), second (780))),
                    ==, 3);
  g_assert_cmpuint (h.disk->n_answered, <=, 40);
  /* More matches than a window of the search remembers, on the far side of a large hole. */
  test_history_skip (&h, 100000000);
  publish (&h, "a");
  h.disk->n_answered = 0;
  g_assert_cmpuint (count_events (&h, test_history_subscribe (&h, "{'last': <uint64 40000>}")), ==,
                    40000);
  g_assert_cmpuint (h.disk->n_answered, <=, 1500);
}

static void
test_search_yields (void)
{
  g_auto (TestHistory) h = test_history_new (5000, FALSE);
  g_autoptr (HwSubscription) reader = NULL;
  HwDelivery delivery;
  guint n_calls = 0;

  publish (&h, "b");
  for (guint i = 0; i < 4000; i++)
    publish (&h, "a");
  reader = test_history_subscribe (&h, "{'last': <uint64 1>, 'patterns': <['b']>}");
  for (; hw_subscription_take (reader, h.t.now, 1, G_MAXSIZE, G_MAXUINT64, &delivery) == 0;
       n_calls++)
    g_assert_true (hw_subscription_is_ready (reader));
  g_assert_cmpuint (delivery.event->id, ==, 1);
  g_assert_cmpuint (n_calls, >=, 4);
  hw_event_unref (delivery.event);
}

static guint
count_turns (TestHistory *h, const char *options)
{
  g_autoptr (HwSubscription) reader = test_history_subscribe (h, "%s", options);
  HwDelivery delivery;
  guint n = 0;

  while (hw_subscription_take (reader, h->t.now, 1, G_MAXSIZE, G_MAXUINT64, &delivery) == 0)
    n++;
  g_assert_cmpstr (hw_event_get_topic (delivery.event), ==, "b");
  hw_event_unref (delivery.event);
  return n;
}

static void
test_ring_is_skipped (void)
{
  g_auto (TestHistory) h = test_history_new (50000, FALSE);

  for (guint i = 0; i < 50000; i++)
    publish (&h, i == 25000 ? "b" : "a");
  /* The first reader of each part of the ring indexes it, in a turn of its own. */
  g_assert_cmpuint (count_turns (&h, "{'last': <uint64 2>, 'patterns': <['b']>}"), >, 40);
  g_assert_cmpuint (count_turns (&h, "{'last': <uint64 2>, 'patterns': <['b']>}"), <, 8);
  g_assert_cmpuint (count_turns (&h, "{'last-event-id': <uint64 0>, 'patterns': <['b', 'c.*']>}"),
                    <, 8);
  g_assert_cmpuint (h.t.bus->log->ring.segment_bytes, >, 0);
  while (hw_log_drop_oldest (h.t.bus->log))
    continue;
  g_assert_cmpuint (h.t.bus->log->ring.segment_bytes, ==, 0);
}

static void
test_closing_event_is_not_skipped (void)
{
  g_auto (TestHistory) h = test_history_new (2000, FALSE);
  g_autoptr (HwSubscription) reader = NULL;
  HwDelivery delivery;

  /* It completes a segment of the ring. */
  for (guint i = 1; i < 1023; i++)
    publish (&h, "a");
  test_history_add (&h, hw_event_new_session_closed ("b", h.t.bus->log->system, h.t.now));
  reader = test_history_subscribe (&h, "{'last-event-id': <uint64 0>, 'patterns': <['b']>}");
  g_assert_true (test_history_next (&h, reader, &delivery));
  g_assert_cmpuint (delivery.event->id, ==, 1023);
  hw_event_unref (delivery.event);
}

/* --- Against a plain scan -------------------------------------------------------------------- */

static void
check_random_range (TestHistory *h, GRand *rand, gint32 span_ms)
{
  const GPtrArray *events = h->disk->events;
  const HwEvent *some =
    g_ptr_array_index (events, g_rand_int_range (rand, 0, (gint32) events->len));
  guint64 after = g_rand_int_range (rand, 0, 4) == 0 ? some->id : 0;
  guint64 before = g_rand_int_range (rand, 0, 4) == 0 ? some->id + 50 : HW_ID_MAX;
  guint64 last = g_rand_boolean (rand) ? (guint64) g_rand_int_range (rand, 0, 40) : HW_ID_MAX;
  gint64 since = test_instant (1000L * g_rand_int_range (rand, -span_ms, span_ms)).real_us;
  gint64 until = test_instant (1000L * g_rand_int_range (rand, 0, 2 * span_ms)).real_us;
  const char *topic = g_rand_boolean (rand) ? "rare" : "common";
  g_autoptr (GPtrArray) expected = g_ptr_array_new ();
  g_autoptr (HwSubscription) reader =
    test_history_subscribe (h,
                            "{'last-event-id': " U64 ", 'before': " U64 ", 'last': " U64
                            ", 'since': " U64 ", 'until': " U64 ", 'patterns': <['%s']>}",
                            after, before, last, (guint64) since, (guint64) until, topic);
  HwDelivery delivery;

  for (guint i = events->len; i-- > 0 && expected->len < last;)
    {
      HwEvent *event = g_ptr_array_index (events, i);

      if (event->id > after && event->id < before && hw_event_get_timestamp (event) >= since &&
          hw_event_get_timestamp (event) < until && g_str_equal (hw_event_get_topic (event), topic))
        g_ptr_array_add (expected, event);
    }
  while (test_history_next (h, reader, &delivery))
    {
      g_autoptr (HwEvent) event = delivery.event;

      if (event->id == 0)
        continue;
      g_assert_cmpuint (expected->len, >, 0);
      g_assert_true (event == g_ptr_array_steal_index (expected, expected->len - 1));
    }
  g_assert_cmpuint (expected->len, ==, 0);
  g_assert_true (hw_subscription_is_finished (reader));
}

/* The ids have holes, and the timestamps are up to 200 ms out of order. */
static void
test_ranges_match_a_scan (void)
{
  g_autoptr (GRand) rand = g_rand_new_with_seed (g_test_rand_int ());

  for (guint round = 0; round < 40; round++)
    {
      g_auto (TestHistory) h = test_history_new ((guint) g_rand_int_range (rand, 1, 200), TRUE);
      gint32 n = g_rand_int_range (rand, 1, 600);

      h.disk->piece_events = (guint) g_rand_int_range (rand, 1, 50);
      for (gint32 i = 0; i < n; i++)
        {
          h.t.now = test_instant (1000L * (20 * i - g_rand_int_range (rand, 0, 200)));
          test_history_publish (&h, "ann", g_rand_int_range (rand, 0, 20) == 0 ? "rare" : "common",
                                NULL);
          if (g_rand_int_range (rand, 0, 150) == 0)
            test_history_skip (&h, (guint64) g_rand_int_range (rand, 1, 100000));
        }
      for (guint i = 0; i < 50; i++)
        check_random_range (&h, rand, 20 * n);
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/history/last/counts-matches-then-goes-live", test_last_then_live);
  g_test_add_func ("/history/last/zero-replays-nothing", test_last_zero);
  g_test_add_func ("/history/no-follow/ends-at-the-newest-event", test_no_follow_ends);
  g_test_add_func ("/history/until/resumes-at-the-first-later-event",
                   test_until_resumes_at_the_first_later_event);
  g_test_add_func ("/history/truncated/only-if-the-range-reaches-dropped-events", test_truncated);
  g_test_add_func ("/history/gap/only-if-the-range-reaches-it",
                   test_gap_only_if_the_range_reaches_it);
  g_test_add_func ("/history/search/needs-few-reads", test_reads_are_few);
  g_test_add_func ("/history/search/yields-to-the-main-loop", test_search_yields);
  g_test_add_func ("/history/search/skips-other-topics-in-the-ring", test_ring_is_skipped);
  g_test_add_func ("/history/search/finds-the-closing-event", test_closing_event_is_not_skipped);
  g_test_add_func ("/history/search/matches-a-plain-scan", test_ranges_match_a_scan);
  return g_test_run ();
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-history.h"
#include "fixture-route.h"
#include "scale.h"

#include <string.h>

#define ALL        G_MAXUINT
#define FAIR       "'fair': <true>"
#define FROM_START FAIR ", 'last-event-id': <uint64 0>"

/* One event of @cost for each letter of @principals. A capital letter makes it `final`. */
static void
publish (TestHistory *h, const char *principals, gsize cost)
{
  for (; *principals != '\0'; principals++)
    test_history_add (h, test_event_of (&h->t, (char[]){ g_ascii_tolower (*principals), '\0' },
                                        cost, g_ascii_isupper (*principals)));
}

static void
set_budget (TestHistory *h, guint64 bytes)
{
  h->limits.route_budget_bytes = h->limits.event_max_bytes = bytes;
}

/* Reads everything. Returns: the number of events before the one with @urgent_id. */
static guint
assert_complete (TestHistory *h, HwSubscription *reader, guint n, guint64 urgent_id)
{
  HwDelivery delivery;
  guint n_read = 0, ahead = 0;

  while (test_history_next (h, reader, &delivery))
    {
      g_autoptr (HwEvent) event = delivery.event;

      g_assert_cmpstr (hw_event_get_type (event), !=, "gap");
      if (event->id == urgent_id)
        ahead = n_read;
      n_read += event->id > 0 ? 1 : 0;
    }
  g_assert_cmpuint (n_read, ==, n);
  g_assert_cmpuint (reader->last_delivered_id, ==, n);
  return ahead;
}

static void
test_flood (gconstpointer is_replay)
{
  g_auto (TestHistory) h = test_history_new (100, TRUE);
  g_autoptr (HwSubscription) reader = is_replay ? NULL : test_history_subscribe (&h, "{" FAIR "}");

  for (guint i = 0; i < 20000; i++)
    publish (&h, "a", 100);
  publish (&h, "b", 100);
  if (reader == NULL)
    reader = test_history_subscribe (&h, "{" FROM_START "}");
  g_assert_cmpuint (hw_subscription_get_stats (reader).queued_bytes, <=,
                    h.limits.route_budget_bytes);
  g_assert_cmpuint (assert_complete (&h, reader, 20001, 20001), <=, HW_FAIR_AHEAD);
  g_assert_cmpuint (h.disk->n_answered, <=, 60);
}

static void
test_interleaved_principals_share_reads (void)
{
  g_auto (TestHistory) h = test_history_new (1, TRUE);
  g_autoptr (HwSubscription) reader = NULL;

  for (guint i = 0; i < 20000; i++)
    {
      g_autofree char *name = g_strdup_printf ("p%u", i % 200);

      test_history_publish (&h, name, "t", NULL);
    }
  reader = test_history_subscribe (&h, "{" FROM_START "}");
  assert_complete (&h, reader, 20000, 0);
  g_assert_cmpuint (h.disk->n_answered, <=, 100);
}

static void
test_replay_precedes_live_events (void)
{
  g_auto (TestHistory) h = test_history_new (1, TRUE);
  g_autoptr (HwSubscription) reader = NULL;

  publish (&h, "aaab", 4096);
  reader = test_history_subscribe (&h, "{" FROM_START "}");
  publish (&h, "c", 10);
  assert_history (&h, reader, 2, "#1 #4@1");
  g_assert_cmpuint (hw_subscription_get_stats (reader).index_bytes, >, 0);
  assert_history (
    &h, reader, ALL,
    "#2 #3@4 replay_complete{lastReplayedEventId:4,lastEventId:4,replayedCount:4}@4 #5");
}

static void
test_retention_overtakes_the_replay (void)
{
  g_auto (TestHistory) h = test_history_new (4, FALSE);
  g_autoptr (HwSubscription) reader = NULL;

  publish (&h, "aaaa", 10);
  reader = test_history_subscribe (&h, "{" FROM_START "}");
  assert_history (&h, reader, 1, "#1");
  publish (&h, "bbb", 10);
  assert_history (&h, reader, 3,
                  "gap{reason:ring,principal:a,count:2,bytes:20,firstId:2,lastId:3}@3 #4 "
                  "replay_complete{lastReplayedEventId:4,lastEventId:4,replayedCount:2}@4");
}

/* The ring has only the flood's last three events, and the budget has room for four. */
static void
test_lost_only_if_both_have_dropped_it (void)
{
  g_auto (TestHistory) h = test_history_new (3, FALSE);
  g_autoptr (HwSubscription) reader = NULL;

  set_budget (&h, 80);
  reader = test_history_subscribe (&h, "{" FAIR "}");
  publish (&h, "bA", 10);
  publish (&h, "aaaaa", 30);
  assert_books (reader);
  assert_history (
    &h, reader, ALL,
    "#1 gap{reason:budget,principal:a,count:2,bytes:60,firstId:3,lastId:4}@1 #2@4 #5 #6 #7");
  g_assert_cmpuint (reader->dropped, ==, 2);
}

static void
test_own_budget_drops (void)
{
  g_auto (TestHistory) h = test_history_new (9, FALSE);
  g_autoptr (HwSubscription) reader =
    test_history_subscribe (&h, "{" FAIR ", 'budget-bytes': <uint64 10>}");

  publish (&h, "aa", 10);
  assert_history (&h, reader, ALL,
                  "gap{reason:budget,principal:a,count:1,bytes:10,firstId:1,lastId:1}@1 #2");
}

static void
test_stalled_reader_is_bounded (void)
{
  g_auto (TestHistory) h = test_history_new (200, FALSE);
  g_autoptr (HwSubscription) reader = NULL;

  set_budget (&h, 100);
  reader = test_history_subscribe (&h, "{" FAIR "}");
  for (const char *name = "abcdefghij"; *name != '\0'; name++)
    for (guint i = 0; i < 1000; i++)
      publish (&h, (char[]){ *name, '\0' }, 10);
  g_assert_cmpuint (hw_subscription_get_stats (reader).queued, <=, 210);
  assert_books (reader);
}

static void
test_close_comes_last (void)
{
  g_auto (TestHistory) h = test_history_new (9, FALSE);
  g_autoptr (HwSubscription) reader = test_history_subscribe (&h, "{" FAIR "}");

  publish (&h, "aab", 4096);
  hw_bus_start_closing (h.t.bus, h.t.now);
  assert_history (&h, reader, ALL, "#1 #3@1 #2@3 #4 closed{reason:bus}@4");
}

/* --- Random traffic -------------------------------------------------------------------------- */

#define N_EVENTS 3000

typedef struct
{
  gboolean is_delivered[N_EVENTS + 1];
  gboolean is_in_gap[N_EVENTS + 1];
  guint64 last_of[128]; /* by the letter of the principal */
  guint64 resume_id;
  guint64 n_accounted;
} Ledger;

static guint64
get_number (const HwEvent *gap, const char *name)
{
  gsize length;
  const char *data = hw_event_get_data (gap, &length);
  g_autofree char *text = test_member (data, length, name);

  return g_ascii_strtoull (text, NULL, 10);
}

static void
enter (Ledger *self, HwDelivery delivery, gboolean may_lose)
{
  g_autoptr (HwEvent) event = delivery.event;

  if (event->id > 0)
    {
      guint64 *last = &self->last_of[(guchar) event->principal->name[0]];

      g_assert_cmpuint (event->id, >, *last);
      *last = event->id;
      self->is_delivered[event->id] = TRUE;
      self->n_accounted++;
    }
  else if (g_str_equal (hw_event_get_type (event), "gap"))
    {
      g_assert_true (may_lose);
      self->n_accounted += get_number (event, "count");
      for (guint64 id = get_number (event, "firstId"); id <= get_number (event, "lastId"); id++)
        self->is_in_gap[id] = TRUE;
    }
  g_assert_cmpuint (delivery.resume_id, >=, self->resume_id);
  for (guint64 id = self->resume_id + 1; id <= delivery.resume_id; id++)
    g_assert_true (self->is_delivered[id] || self->is_in_gap[id]);
  self->resume_id = delivery.resume_id;
}

static void
run_random (GRand *rand, gboolean is_durable)
{
  static const char principals[] = "aaaaaaAbbBcdefg";
  g_auto (TestHistory) h = test_history_new ((guint) g_rand_int_range (rand, 20, 100), is_durable);
  g_autofree Ledger *ledger = g_new0 (Ledger, 1);
  g_autoptr (HwSubscription) reader = NULL;
  HwDelivery delivery;

  set_budget (&h, (guint64) g_rand_int_range (rand, 500, 20000));
  h.limits.route_principals = (guint) g_rand_int_range (rand, 1, 9);
  h.limits.route_messages = (guint) g_rand_int_range (rand, 1, 60);
  h.limits.route_principal_messages = (guint) g_rand_int_range (rand, 1, 40);
  for (guint id = 1; id <= N_EVENTS; id++)
    {
      publish (&h, (char[]){ principals[g_rand_int_range (rand, 0, sizeof principals - 1)], '\0' },
               (gsize) g_rand_int_range (rand, TEST_COST_MIN, 1000));
      if (id == 20)
        reader = test_history_subscribe (&h, "{" FROM_START "}");
      if (reader == NULL || g_rand_int_range (rand, 0, 50) > 0)
        continue;
      for (gint n = g_rand_int_range (rand, 0, 80);
           n > 0 && test_history_next (&h, reader, &delivery); n--)
        enter (ledger, delivery, !is_durable);
      assert_books (reader);
    }
  while (test_history_next (&h, reader, &delivery))
    enter (ledger, delivery, !is_durable);
  g_assert_cmpuint (ledger->n_accounted, ==, N_EVENTS);
  g_assert_cmpuint (ledger->resume_id, ==, N_EVENTS);
  g_assert_cmpuint (hw_subscription_get_stats (reader).index_bytes, ==, 0);
}

static void
test_random (void)
{
  g_autoptr (GRand) rand = g_rand_new_with_seed (g_test_rand_int ());

  for (guint round = 0; round < test_scale (30); round++)
    run_random (rand, round % 2 == 0);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_data_func ("/fair/live/flood-loses-nothing-and-delays-nobody", NULL, test_flood);
  g_test_add_data_func ("/fair/replay/flood-loses-nothing-and-delays-nobody", "", test_flood);
  g_test_add_func ("/fair/replay/interleaved-principals-share-reads",
                   test_interleaved_principals_share_reads);
  g_test_add_func ("/fair/replay/precedes-live-events", test_replay_precedes_live_events);
  g_test_add_func ("/fair/replay/retention-overtakes-it", test_retention_overtakes_the_replay);
  g_test_add_func ("/fair/lost-only-if-budget-and-bus-have-dropped-it",
                   test_lost_only_if_both_have_dropped_it);
  g_test_add_func ("/fair/own-budget-drops", test_own_budget_drops);
  g_test_add_func ("/fair/stalled-reader-is-bounded", test_stalled_reader_is_bounded);
  g_test_add_func ("/fair/close-comes-last", test_close_comes_last);
  g_test_add_func ("/fair/random-traffic-adds-up", test_random);
  return g_test_run ();
}

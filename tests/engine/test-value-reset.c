/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-history.h"

#include <string.h>

#define ALL      G_MAXUINT
#define N_TOPICS 6

static void
test_after_a_live_gap (void)
{
  g_auto (TestHistory) h = test_history_new (1, FALSE);
  g_autoptr (HwSubscription) reader = NULL;

  test_history_publish (&h, "ann", "same", "1");
  test_history_publish (&h, "ann", "removed", "1");
  reader = test_history_subscribe (&h, "{'values': <true>}");
  assert_history (&h, reader, 3,
                  "#1 #2 replay_complete{lastReplayedEventId:2,lastEventId:2,replayedCount:2}@2");
  test_history_publish (&h, "ann", "removed", "null");
  test_history_publish (&h, "ann", "lost", "1");
  test_history_publish (&h, "ann", "kept", "1");
  assert_history (&h, reader, ALL,
                  "gap{reason:ring,count:2,firstId:3,lastId:4,valuesReset:true} #1 #4 #5 "
                  "position{valuesComplete:true}@5");
}

static void
test_after_a_reconnect (void)
{
  g_auto (TestHistory) h = test_history_new (1, FALSE);
  g_autoptr (HwSubscription) reader = NULL;

  test_history_publish (&h, "ann", "a", "1");
  test_history_publish (&h, "ann", "b", "1");
  test_history_publish (&h, "ann", "c", NULL);
  reader = test_history_subscribe (&h, "{'values': <true>, 'last-event-id': <uint64 1>}");
  assert_history (&h, reader, 5,
                  "gap{reason:ring,count:1,firstId:2,lastId:2,valuesReset:true} #1 #2 #3 "
                  "position{valuesComplete:true}@3");
}

/* A client that keeps the id of each topic's value; 0: none. */
typedef struct
{
  guint64 held[N_TOPICS];
  gboolean has_come[N_TOPICS];
  guint n_resets;
} Client;

static guint
topic_of (const HwEvent *event)
{
  return (guint) (hw_event_get_topic (event)[0] - 'a');
}

static void
apply (Client *self, const HwEvent *event, const guint64 *current)
{
  if (test_notice_has (event, "valuesReset"))
    memset (self->has_come, 0, sizeof self->has_come);
  else if (test_notice_has (event, "valuesComplete"))
    {
      self->n_resets++;
      for (guint i = 0; i < N_TOPICS; i++)
        if (!self->has_come[i])
          {
            /* Only a topic whose removal the client has missed may lose its value. */
            g_assert_true (self->held[i] == 0 || self->held[i] < current[N_TOPICS + i]);
            self->held[i] = 0;
          }
    }
  else if (event->id > 0)
    {
      self->has_come[topic_of (event)] = TRUE;
      self->held[topic_of (event)] = hw_value_is_removal (event) ? 0 : event->id;
    }
}

static void
test_state_ends_right (gconstpointer options)
{
  g_autoptr (GRand) rand = g_rand_new_with_seed (g_test_rand_int ());
  g_auto (TestHistory) h = test_history_new (4, FALSE);
  g_autoptr (HwSubscription) reader = NULL;
  guint64 current[2 * N_TOPICS] = { 0 }; /* the value of each topic, then its last removal */
  Client client = { 0 };
  HwDelivery delivery;

  h.limits.route_messages = 4;
  reader = test_history_subscribe (&h, "%s", (const char *) options);
  for (guint round = 0; round < 5000; round++)
    {
      guint n_reads = round % 4 == 3 ? ALL : (guint) g_rand_int_range (rand, 0, 8);

      for (gint n = g_rand_int_range (rand, 0, 10); n > 0; n--)
        {
          guint topic =
            (guint) g_rand_int_range (rand, 0, g_rand_int_range (rand, 1, N_TOPICS + 1));
          gboolean is_removal = g_rand_int_range (rand, 0, 5) == 0;
          const HwEvent *event = test_history_publish (&h, topic % 2 == 0 ? "ann" : "bob",
                                                       (char[]){ (char) ('a' + topic), '\0' },
                                                       is_removal ? "null" : "1");

          current[topic] = is_removal ? 0 : event->id;
          if (is_removal)
            current[N_TOPICS + topic] = event->id;
        }
      for (guint i = 0; i < n_reads && test_history_next (&h, reader, &delivery); i++)
        {
          apply (&client, delivery.event, current);
          hw_event_unref (delivery.event);
        }
      if (n_reads == ALL)
        g_assert_cmpmem (client.held, sizeof client.held, current, sizeof client.held);
    }
  g_assert_cmpuint (client.n_resets, >, 500);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/value-reset/after-a-live-gap", test_after_a_live_gap);
  g_test_add_func ("/value-reset/after-a-reconnect", test_after_a_reconnect);
  g_test_add_data_func ("/value-reset/state-ends-right/stream", "{'values': <true>}",
                        test_state_ends_right);
  g_test_add_data_func ("/value-reset/state-ends-right/broadcast",
                        "{'values': <true>, 'mode': <'broadcast'>}", test_state_ends_right);
  g_test_add_data_func ("/value-reset/state-ends-right/routed",
                        "{'values': <true>, 'mode': <'routed'>}", test_state_ends_right);
  g_test_add_data_func ("/value-reset/state-ends-right/fair", "{'values': <true>, 'fair': <true>}",
                        test_state_ends_right);
  return g_test_run ();
}

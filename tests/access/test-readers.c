/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/caller.h"
#include "access/rules.h"
#include "engine/engine.h"
#include "engine/event/topic.h"

#include <string.h>

/* Random rules meet a real engine. In each way of reading, a caller is refused, or gets exactly the
 * topics that match both his pattern and a rule. */

/* All topics of 1 to 3 segments `a`, `b` and `c`. A set of them is a bit mask. */
#define N_TOPICS   (3 + 9 + 27)
#define ALL_TOPICS ((G_GUINT64_CONSTANT (1) << N_TOPICS) - 1)

static const HwCaller owner = { .may_all = TRUE };
static const HwInstant now = { 1, 1 };
static char topics[N_TOPICS][8];

/* Writes the @number th name, counted from 0 and the short ones first. */
static void
spell (char *text, guint number, const char *letters)
{
  for (number++; number > 0; number = (number - 1) / strlen (letters))
    {
      *text++ = letters[(number - 1) % strlen (letters)];
      *text++ = '.';
    }
  text[-1] = '\0';
}

/* Writes a pattern, or sometimes "". Returns: the topics that it stands for. */
static guint64
choose_pattern (char *pattern)
{
  guint64 set = 0;

  *pattern = '\0';
  if (g_test_rand_int_range (0, 5) == 0)
    return ALL_TOPICS;
  spell (pattern, g_test_rand_int_range (0, g_test_rand_bit () ? 4 + 16 : 4 + 16 + 64), "abc*");
  for (guint i = 0; i < N_TOPICS; i++)
    set |= (guint64) hw_topic_matches (pattern, topics[i]) << i;
  return set;
}

/* Returns: the topics that the new rule lets user 7 read. Half of the rules just miss him. */
static guint64
add_rule (HwRules *rules)
{
  static const char *const heads[] = { "uid:7 subscribe plant", "everyone publish,subscribe pl*",
                                       "group:g subscribe *",   "uid:70 subscribe plant",
                                       "uid:7 publish plant",   "uid:7 subscribe plan" };
  gint32 head = g_test_rand_int_range (0, G_N_ELEMENTS (heads));
  char pattern[8];
  guint64 set = choose_pattern (pattern);
  g_autofree char *line = g_strconcat (heads[head], " ", pattern, NULL);

  g_assert_true (hw_rules_add (rules, "test", line, NULL));
  return head < 3 ? set : 0;
}

static guint64
as_set (const HwEvent *event)
{
  return event->id > 0 ? G_GUINT64_CONSTANT (1) << (event->id - 1) : 0;
}

static void
publish_all (HwEngine *engine, HwBus *bus)
{
  for (guint i = 0; i < N_TOPICS; i++)
    {
      const HwPublication publication = { .topic = topics[i],
                                          .principal = engine->principals->system,
                                          .data = "1",
                                          .data_length = 1,
                                          .is_retained = TRUE };
      HwBatch *batch = hw_batch_new (1, NULL, NULL);

      hw_batch_add (batch, hw_event_new (&publication, G_MAXUINT64, now, NULL));
      hw_engine_publish (engine, &owner, bus, batch, now);
    }
}

/* @subscription: (transfer full) (nullable). */
static guint64
read_all (HwSubscription *subscription)
{
  HwDelivery delivery;
  guint64 set = 0;

  while (subscription != NULL && hw_subscription_is_ready (subscription))
    if (hw_subscription_take (subscription, now, 1, G_MAXSIZE, G_MAXUINT64, &delivery) > 0)
      {
        set |= as_set (delivery.event);
        hw_event_unref (delivery.event);
      }
  g_clear_object (&subscription);
  return set;
}

static void
on_call (HwHandler *handler, HwHandlerCall *call, gpointer set)
{
  *(guint64 *) set |= as_set (call->event);
  hw_handler_call_finish (call, "continue", "", 0, now);
}

/* Returns: the topics that a handler gets. A reader gets the same: live, replayed and as values. */
static guint64
read_in_all_ways (const HwRules *rules, const char *const *patterns)
{
  static const HwHandlerTransport transport = { on_call };
  g_autoptr (HwEngine) engine = hw_engine_new (NULL);
  g_auto (HwCaller) caller = { 7, NULL, hw_standing_new (g_strsplit ("uid:7 group:g", " ", -1)) };
  g_autoptr (HwFilter) filter = hw_filter_new (patterns, NULL, NULL);
  [[maybe_unused]] g_autoptr (HwHandler) handler = NULL;
  HwHandlerOptions handling;
  HwSubscribeOptions reading;
  HwSubscription *live;
  guint64 handled = 0;
  HwBus *bus;

  hw_engine_set_rules (engine, hw_rules_decide, rules);
  hw_engine_create (engine, &owner, "plant", NULL, now, NULL, NULL);
  bus = hw_engine_lookup (engine, NULL, "plant", NULL);
  hw_handler_options_init (&handling);
  handling.patterns = patterns;
  handler = hw_engine_register (engine, &caller, bus, &handling, &transport, &handled, now, NULL);
  hw_subscribe_options_init (&reading);
  reading.filter = filter;
  reading.mode = g_test_rand_int_range (0, HW_N_MODES);
  live = hw_engine_subscribe (engine, &caller, bus, &reading, now, NULL);
  publish_all (engine, bus);

  g_assert_cmphex (read_all (live), ==, handled);
  reading.cursor = (HwCursor){ .is_set = TRUE };
  g_assert_cmphex (read_all (hw_engine_subscribe (engine, &caller, bus, &reading, now, NULL)), ==,
                   handled);
  reading.cursor = (HwCursor){ .wants_values = TRUE };
  g_assert_cmphex (read_all (hw_engine_subscribe (engine, &caller, bus, &reading, now, NULL)), ==,
                   handled);
  return handled;
}

static void
test_random (void)
{
  guint rounds = (g_test_slow () ? 1000000 : 30000) / N_TOPICS + 1;
  guint n_served = 0;

  for (guint i = 0; i < N_TOPICS; i++)
    spell (topics[i], i, "abc");
  for (guint round = 0; round < rounds; round++)
    {
      g_autoptr (HwRules) rules = hw_rules_new (0);
      guint64 allowed = add_rule (rules) | add_rule (rules) | add_rule (rules);
      char pattern[8];
      guint64 wanted = choose_pattern (pattern);
      guint64 got =
        read_in_all_ways (rules, (const char *[]){ *pattern != '\0' ? pattern : NULL, NULL });

      if (got != 0 || *pattern == '\0')
        g_assert_cmphex (got, ==, allowed & wanted);
      n_served += got != 0 ? 1 : 0;
    }
  g_assert_cmpuint (n_served, >, rounds / 5);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/readers/get-what-the-rules-allow-and-no-more", test_random);
  return g_test_run ();
}

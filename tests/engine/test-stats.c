/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-table.h"

#include <string.h>

/* The bus `headway` (decision 185). */

typedef struct
{
  TestTable t;
  HwBus *bus;              /* borrowed: "my.news" */
  HwSubscription *watcher; /* owned, nullable: reads the bus `headway` */
  GPtrArray *readers;      /* HwSubscription (owned) */
  GString *round;          /* owned: a line of topic and data for each event of the last round */
  gsize largest;           /* size of the largest event so far */
} Fixture;

static const HwCaller root = { .may_all = TRUE };
static const HwHandlerTransport never_called = { 0 };

#define assert_has(f, text) g_assert_cmpstr (find ((f), (text)), ==, (text))

/* Returns: @text if the last round has it, with ' for each "; else the whole round. */
static const char *
find (Fixture *f, const char *text)
{
  return strstr (f->round->str, text) != NULL ? text : f->round->str;
}

static void
watch (Fixture *f, gboolean wants_values)
{
  HwBus *bus = hw_engine_await (f->t.table, &root, "headway", HW_RIGHT_SUBSCRIBE, f->t.now, NULL);
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.cursor.wants_values = wants_values;
  f->watcher = hw_engine_subscribe (f->t.table, &root, bus, &options, f->t.now, NULL);
  test_table_run (&f->t);
}

static void
set_up (Fixture *f, gconstpointer data)
{
  test_table_set_up (&f->t, FALSE);
  f->t.table->limits.bus.ring_size = 100;
  f->t.table->limits.bus.max_subscribers = 5000;
  f->bus = test_table_must_create (&f->t, "my.news");
  f->readers = g_ptr_array_new_with_free_func (g_object_unref);
  f->round = g_string_new (NULL);
  watch (f, FALSE);
}

static void
tear_down (Fixture *f, gconstpointer data)
{
  g_ptr_array_unref (f->readers);
  g_clear_object (&f->watcher);
  g_string_free (f->round, TRUE);
  test_table_clear (&f->t);
}

static void
read_round (Fixture *f)
{
  HwDelivery delivery;

  g_string_truncate (f->round, 0);
  while (hw_subscription_take (f->watcher, f->t.now, 1, G_MAXSIZE, G_MAXUINT64, &delivery) > 0)
    {
      g_autoptr (HwEvent) event = delivery.event;
      gsize length;
      const char *data = hw_event_get_data (event, &length);

      g_string_append_printf (f->round, "%s %.*s\n", hw_event_get_topic (event), (int) length,
                              data);
      f->largest = MAX (f->largest, hw_event_get_size (event));
    }
  g_strdelimit (f->round->str, "\"", '\'');
}

static void
pass_ms (Fixture *f, gint64 ms)
{
  f->t.now.monotonic_us += ms * 1000;
  f->t.now.real_us += ms * 1000;
  hw_engine_tick (f->t.table, f->t.now, TEST_DRAIN_US);
  read_round (f);
}

/* Each event costs 2 bytes. */
static void
publish (Fixture *f, const char *name, guint n)
{
  g_autoptr (HwPrincipal) principal =
    hw_principal_table_intern (f->t.table->principals, name, NULL);
  const HwPublication one = { .topic = "a", .principal = principal, .data = "1", .data_length = 1 };

  for (guint i = 0; i < n; i++)
    {
      HwBatch *batch = hw_batch_new (1, NULL, NULL);

      hw_batch_add (batch, hw_event_new (&one, 100, f->t.now, NULL));
      hw_engine_publish (f->t.table, &root, f->bus, batch, f->t.now);
    }
}

/* Adds a reader that never reads. A routed one has room for 10 events. */
static void
add_reader (Fixture *f, const char *name, HwMode mode, guint max_queued)
{
  g_autoptr (HwPrincipal) principal =
    hw_principal_table_intern (f->t.table->principals, name, NULL);
  const HwCaller caller = { .may_all = TRUE, .principal = principal };
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  hw_route_options_init (&options.route, &f->t.table->limits);
  options.route.budget_bytes = 20;
  options.mode = mode;
  options.max_queued = max_queued;
  options.subscriber = HW_SUBSCRIBER_SSE;
  g_ptr_array_add (f->readers,
                   hw_engine_subscribe (f->t.table, &caller, f->bus, &options, f->t.now, NULL));
}

static void
test_round (Fixture *f, gconstpointer data)
{
  pass_ms (f, 499);
  g_assert_cmpstr (f->round->str, ==, "");
  pass_ms (f, 1);
  assert_has (f, "stats.my_2enews {'bus':'my.news','storage':'memory','lastId':0,'ringBytes':0,"
                 "'principals':[],'readers':[],'departed':[],'handlers':[],"
                 "'events':0,'bytes':0,'subscribers':0,'behind':0,'lost':0}\n"
                 "totals {'buses':1,'events':0,'bytes':0,'subscribers':0,'behind':0,'lost':0,"
                 "'memoryBytes':");
  g_assert_true (g_str_has_prefix (f->round->str, "stats.my_2enews "));
  g_assert_true (g_str_has_suffix (f->round->str, ",'memoryMaxBytes':536870912}\n"));
}

static void
test_flood (Fixture *f, gconstpointer data)
{
  publish (f, "calm", 198);
  publish (f, "wild", 200);
  pass_ms (f, 2000);
  assert_has (f, "'wild','events':100,'bytes':200,'queued':0,'limited':false,'floods':true},"
                 "{'principal':'calm','events':99,'bytes':198,'queued':0,'limited':false,"
                 "'floods':false}]");
}

static void
test_limited (Fixture *f, gconstpointer data)
{
  f->t.table->limits.principal_events_per_second = 5;
  publish (f, "wild", 9);
  pass_ms (f, 1000);
  assert_has (f, "'wild','events':5,'bytes':10,'queued':0,'limited':true");
  pass_ms (f, 1000);
  assert_has (f, "'wild','events':0,'bytes':0,'queued':0,'limited':false");
}

static void
test_quiet_publisher (Fixture *f, gconstpointer data)
{
  publish (f, "once", 1);
  for (guint i = 0; i <= 60; i++)
    pass_ms (f, 1000);
  assert_has (f, "'once'");
  pass_ms (f, 1000);
  assert_has (f, "'principals':[]");
}

static void
test_slow (Fixture *f, gconstpointer data)
{
  add_reader (f, "panel", HW_MODE_STREAM, 0);
  publish (f, "a", 7);
  pass_ms (f, 1000);
  assert_has (f, "{'principal':'panel','number':2,'way':'sse','state':'live','lag':7,'lost':0}");
  pass_ms (f, 1000);
  assert_has (f, "'state':'slow','lag':7");
  assert_has (f, "'behind':1");
}

static void
test_loss (Fixture *f, gconstpointer data)
{
  HwDelivery all[200];
  guint n;

  add_reader (f, "panel", HW_MODE_STREAM, 0);
  publish (f, "a", 140);
  pass_ms (f, 1000);
  assert_has (f, "'state':'loses','lag':140,'lost':40,'reason':'ring','lostAt':");
  n = hw_subscription_take (g_ptr_array_index (f->readers, 0), f->t.now, G_N_ELEMENTS (all),
                            G_MAXSIZE, G_MAXUINT64, all);
  for (guint i = 0; i < n; i++)
    hw_event_unref (all[i].event);
  pass_ms (f, 1000);
  pass_ms (f, 1000);
  assert_has (f, "'state':'live','lag':0,'lost':40,'reason':'ring'");
}

static void
test_routed (Fixture *f, gconstpointer data)
{
  add_reader (f, "panel", HW_MODE_ROUTED, 0);
  publish (f, "a", 13);
  pass_ms (f, 1000);
  assert_has (f, "'queued':10");
  assert_has (f, "'lost':3,'reason':'budget'");
}

static void
test_fair (Fixture *f, gconstpointer data)
{
  const char *const losses = "'fair':true,'lostFrom':[{'principal':'noisy','lost':40}]}";
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  hw_subscribe_options_be_fair (&options);
  options.uses_log = TRUE;
  options.route.budget_bytes = 20;
  g_ptr_array_add (f->readers,
                   hw_engine_subscribe (f->t.table, &root, f->bus, &options, f->t.now, NULL));
  publish (f, "quiet", 2);
  pass_ms (f, 1000);
  assert_has (f, "'lost':0,'fair':true}");
  publish (f, "noisy", 140);
  pass_ms (f, 1000);
  assert_has (f, "'lost':40,'reason'");
  assert_has (f, losses);
  g_ptr_array_set_size (f->readers, 0);
  pass_ms (f, 1000);
  assert_has (f, "'readers':[]");
  assert_has (f, losses);
}

static void
test_largest_losses (Fixture *f, gconstpointer data)
{
  add_reader (f, "panel", HW_MODE_ROUTED, 0);
  publish (f, "a", 2);
  publish (f, "b", 1);
  publish (f, "c", 3);
  publish (f, "d", 15);
  pass_ms (f, 1000);
  assert_has (f, "'lost':11,");
  assert_has (f, "'lostFrom':[{'principal':'d','lost':5},{'principal':'c','lost':3},"
                 "{'principal':'a','lost':2}]");
  for (guint i = 0; i < 100; i++)
    publish (f, i % 2 == 0 ? "x" : "y", 1);
  pass_ms (f, 1000);
  assert_has (f, "{'principal':'x','lost':4");
  assert_has (f, "{'principal':'y','lost':4");
}

static void
test_departed (Fixture *f, gconstpointer data)
{
  for (guint i = 0; i < 6; i++)
    add_reader (f, "panel", HW_MODE_STREAM, 2);
  publish (f, "a", 3);
  pass_ms (f, 1000);
  assert_has (f, "'readers':[],'departed':[{'principal':'panel'");
  assert_has (f, "'state':'evicted'");
  assert_has (f, "'subscribers':0,'behind':0,'lost':6}");
}

static void
test_handler (Fixture *f, gconstpointer data)
{
  g_autoptr (HwHandler) handler = NULL;
  HwHandlerOptions options;

  hw_handler_options_init (&options);
  handler =
    hw_engine_register (f->t.table, &root, f->bus, &options, &never_called, NULL, f->t.now, NULL);
  hw_handler_set_room (handler, FALSE, f->t.now);
  publish (f, "a", 70);
  pass_ms (f, 1000);
  assert_has (f, "'phase':'post','state':'ready','bus':'my.news','queued':64,'missed':6}");
  assert_has (f, "'behind':0,'lost':6}");
}

static void
test_rest (Fixture *f, gconstpointer data)
{
  for (guint i = 0; i < 103; i++)
    add_reader (f, "panel", HW_MODE_STREAM, 0);
  for (guint i = 0; i < 102; i++)
    {
      g_autofree char *name = g_strdup_printf ("p%u", i);

      publish (f, name, 1);
    }
  pass_ms (f, 1000);
  assert_has (f, "{'more':2,'principal':'','events':2,'bytes':4,");
  assert_has (f, "{'more':3,'principal':'','number':0,'way':'','state':'','lag':306,'lost':6}]");
}

static void
test_size (Fixture *f, gconstpointer data)
{
  g_autofree char *handler_name = g_strnfill (255, '\001');
  HwHandlerOptions options;

  for (guint i = 0; i < 5000; i++)
    {
      g_autofree char *name = g_strdup_printf ("p%0127u", i);

      add_reader (f, name, HW_MODE_STREAM, i < 10 ? 1 : 0);
      if (i >= 4800)
        publish (f, name, 1);
    }
  hw_handler_options_init (&options);
  options.name = handler_name;
  for (guint i = 0; i < 200; i++)
    g_object_unref (hw_engine_register (f->t.table, &root, f->bus, &options, &never_called, NULL,
                                        f->t.now, NULL));
  pass_ms (f, 1000);
  g_test_message ("%" G_GSIZE_FORMAT " bytes", f->largest);
  g_assert_cmpuint (f->largest, >, 48 * 1024);
  g_assert_cmpuint (f->largest, <, 64 * 1024);
}

static void
test_long_name (Fixture *f, gconstpointer data)
{
  g_autofree char *name = g_strnfill (255, '-');

  test_table_must_create (&f->t, name);
  pass_ms (f, 1000);
  assert_has (f, name);
}

static void
test_closed (Fixture *f, gconstpointer data)
{
  pass_ms (f, 1000);
  hw_engine_close (f->t.table, &root, f->bus, f->t.now, NULL);
  pass_ms (f, 1000);
  assert_has (f, "stats.my_2enews null\ntotals {'buses':0,");
}

static void
test_retained (Fixture *f, gconstpointer data)
{
  g_autoptr (HwSubscription) first = NULL;

  f->t.table->limits.values_max_bytes = 1;
  pass_ms (f, 1000);
  first = g_steal_pointer (&f->watcher);
  watch (f, TRUE);
  read_round (f);
  assert_has (f, "stats.my_2enews {");
}

static void
test_unread (Fixture *f, gconstpointer data)
{
  publish (f, "before", 1);
  g_clear_object (&f->watcher);
  test_table_run (&f->t);
  g_assert_null (f->t.table->stats);
  publish (f, "meanwhile", 1);
  watch (f, FALSE);
  pass_ms (f, 1000);
  assert_has (f, "'principals':[]");
}

static void
test_reserved (Fixture *f, gconstpointer data)
{
  g_auto (TestAnswer) answer = { 0 };
  g_autoptr (GPtrArray) buses = NULL;

  test_table_ensure (&f->t, "headway", &answer);
  g_assert_error (answer.error, HW_ERROR, HW_ERROR_INVALID_NAME);
  test_table_lookup_fails (&f->t, "headway", HW_ERROR_INVALID_NAME);
  hw_engine_shut_down (f->t.table);
  buses = hw_engine_list_all (f->t.table);
  g_assert_cmpuint (buses->len, ==, 1);
}

static void
await_bus (Fixture *f, const char *name, const char *program)
{
  f->bus = hw_engine_await (f->t.table, &root, name, HW_RIGHT_SUBSCRIBE, f->t.now, NULL);
  add_reader (f, program, HW_MODE_STREAM, 0);
}

static void
test_awaited (Fixture *f, gconstpointer data)
{
  for (const char *program = "aabcd"; *program != '\0'; program++)
    await_bus (f, "nwes", (char[]){ *program, '\0' });
  await_bus (f, "hw_0123456789012345678901234567890123456789", "a");
  pass_ms (f, 1000);
  assert_has (f, "totals {'buses':1,");
  assert_has (f, "'awaited':[{'name':'nwes','subscribers':5,'principals':['a','b','c']},{'more':1,'"
                 "subscribers':1}]}");
  g_assert_null (strstr (f->round->str, "stats.nwes"));
  for (guint i = 0; i < f->readers->len; i++)
    hw_subscription_abort (f->readers->pdata[i]);
  pass_ms (f, 1000);
  g_assert_null (strstr (f->round->str, "awaited"));
}

static void
test_many_awaited (Fixture *f, gconstpointer data)
{
  /* The first program waits for 23 names, nine others for ten each, and the last for one. */
  for (guint i = 0; i < 114; i++)
    {
      g_autofree char *name = g_strdup_printf ("b%03u", i);

      await_bus (f, name, (char[]){ (char) (i < 23 ? 'a' : 'b' + (i - 23) / 10), '\0' });
    }
  pass_ms (f, 1000);
  assert_has (f, "{'name':'b009','subscribers':1,'principals':['a']},{'name':'b023',");
  assert_has (f,
              "{'name':'b112','subscribers':1,'principals':['j']},{'more':14,'subscribers':14}]}");
}

static void
add (const char *path, void (*test) (Fixture *f, gconstpointer data))
{
  g_test_add (path, Fixture, NULL, set_up, test, tear_down);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  add ("/stats/a-round-has-each-bus-and-the-totals", test_round);
  add ("/stats/a-flood-begins-at-100-events-a-second", test_flood);
  add ("/stats/a-publisher-over-its-rate-is-limited", test_limited);
  add ("/stats/a-quiet-publisher-stays-for-a-minute", test_quiet_publisher);
  add ("/stats/a-reader-is-slow-once-it-lags-for-a-round", test_slow);
  add ("/stats/a-loss-counts-once-before-and-after-the-reader-hears-of-it", test_loss);
  add ("/stats/a-routed-reader-tells-whose-events-wait", test_routed);
  add ("/stats/a-fair-reader-tells-whose-events-it-lost", test_fair);
  add ("/stats/the-three-largest-losses-are-named", test_largest_losses);
  add ("/stats/a-loss-outlives-its-reader", test_departed);
  add ("/stats/the-loss-of-a-handler-counts-too", test_handler);
  add ("/stats/one-row-sums-up-all-beyond-100", test_rest);
  add ("/stats/5000-readers-stay-under-64-kib", test_size);
  add ("/stats/the-longest-name-has-a-topic", test_long_name);
  add ("/stats/a-closed-bus-loses-its-report", test_closed);
  add ("/stats/a-second-reader-gets-the-last-round-at-once", test_retained);
  add ("/stats/nothing-is-counted-while-nobody-reads", test_unread);
  add ("/stats/the-bus-is-neither-written-to-nor-stored", test_reserved);
  add ("/stats/the-totals-name-awaited-buses-and-their-programs", test_awaited);
  add ("/stats/one-row-counts-the-awaited-buses-beyond-100", test_many_awaited);
  return g_test_run ();
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-dispatch.h"

#include "base/error.h"

#include <string.h>

/* How handlers come and go. */

static const char *const foo[] = { "foo.*", NULL };

#define AT(priority_) ((HwHandlerOptions){ .patterns = foo, .priority = (priority_) })
#define PRE(...)      ((HwHandlerOptions){ .patterns = foo, .phase = HW_PHASE_PRE, __VA_ARGS__ })

static void
test_a_new_generation_gets_no_old_work (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *old, *new;

  old = test_handler (&f, "old", AT (0));
  for (guint i = 1; i <= 3; i++)
    test_dispatch_pub_number (&f, "alice", "foo.a", i);
  hw_handler_drop (old->handler, f.now);
  assert_dispatch (&f, "old.alice.1 ~old.alice.1 /old");
  g_assert_cmpuint (hw_handler_get_info (old->handler).dropped, ==, 2);
  g_assert_cmpint (test_dispatch_metric (&f,
                                         HW_METRIC_DISPATCH_DROPS + HW_DISPATCH_DROP_UNREGISTERED),
                   ==, 2);
  new = test_handler (&f, "new", AT (0));
  g_assert_cmpuint (hw_handler_get_info (new->handler).number, >,
                    hw_handler_get_info (old->handler).number);
  test_dispatch_pub (&f, "alice", "foo.a", "4");
  assert_dispatch (&f, "new.alice.4");
  /* The answer of the old one changes nothing. */
  test_continue (old);
  hw_handler_drop (old->handler, f.now);
  assert_dispatch (&f, "");
  g_assert_cmpuint (old->n_ended, ==, 1);
}

static void
on_security_report (HwEngine *table, const HwSecurityReport *report, guint *n_lost)
{
  if (report->kind == HW_SECURITY_EVENTS_LOST)
    *n_lost += report->count;
}

static void
test_what_waits_for_who_leaves_is_logged_as_lost (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  guint n_lost = 0;
  TestHandler *a;

  g_signal_connect (f.table, "security-report", G_CALLBACK (on_security_report), &n_lost);
  a = test_handler (&f, "a", AT (0));
  test_dispatch_pub (&f, "alice", "foo.a", "1");
  g_assert_cmpuint (n_lost, ==, 0);
  test_dispatch_pub (&f, "alice", "foo.a", "2");
  hw_handler_drop (a->handler, f.now);
  assert_dispatch (&f, "a.alice.1 ~a.alice.1 /a");
  g_assert_cmpuint (n_lost, ==, 1);
  g_signal_handlers_disconnect_by_data (f.table, &n_lost);
}

static void
test_unregister_drains_first (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *a = test_handler (&f, "a", AT (0));

  test_dispatch_pub (&f, "alice", "foo.a", "1");
  test_dispatch_pub (&f, "alice", "foo.a", "2");
  hw_handler_unregister (a->handler, f.now);
  g_assert_cmpint (hw_handler_get_info (a->handler).state, ==, HW_HANDLER_DRAINING);
  test_dispatch_pub (&f, "alice", "foo.a", "3");
  g_assert_cmpuint (hw_dispatcher_get_handlers (f.dispatcher, f.bus)->len, ==, 1);
  assert_dispatch (&f, "a.alice.1");
  test_continue (a);
  assert_dispatch (&f, "a.alice.2");
  test_continue (a);
  assert_dispatch (&f, "/a");
  g_assert_cmpuint (hw_dispatcher_get_handlers (f.dispatcher, f.bus)->len, ==, 0);
}

static void
test_unregister_decides_what_waits_first (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *guard, *next;

  test_show_events (&f);
  guard = test_handler (&f, "guard", PRE (0));
  test_dispatch_pub (&f, "alice", "foo.a", "1");
  test_dispatch_pub (&f, "alice", "foo.a", "2");
  test_dispatch_pub_many (&f, "alice/bar.a/3 bob/foo.a/4 alice/foo.a/5");
  hw_handler_unregister (guard->handler, f.now);
  g_assert_cmpint (hw_handler_get_info (guard->handler).state, ==, HW_HANDLER_DRAINING);
  next = test_handler (&f, "next", PRE (.priority = 200));
  test_dispatch_pub (&f, "alice", "foo.a", "6");
  test_dispatch_pub (&f, "carol", "foo.a", "7");
  assert_dispatch (&f, "guard.alice.1 guard.bob.4 next.carol.7");
  test_continue (guard);
  test_answer_call (next, "deny", "no");
  test_continue_for (guard, "bob");
  assert_dispatch (&f, "=1 +1 guard.alice.2 -7:no");
  test_answer_call (guard, "deny", "two");
  assert_dispatch (&f, "-2:two guard.alice.5");
  g_assert_cmpuint (hw_dispatcher_get_handlers (f.dispatcher, f.bus)->len, ==, 2);
  test_continue (guard);
  assert_dispatch (&f, "next.alice.5");
  test_continue (next);
  assert_dispatch (&f, "=3 =4 =5 +many next.alice.6 /guard");
  test_continue (next);
  assert_dispatch (&f, "=6 +6");
}

/* The publish that it waited for fails, or its owner leaves. */
static void
test_a_drain_ends_with_what_it_waits_for (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *guard, *gone;

  test_show_events (&f);
  guard = test_handler (&f, "guard", PRE (0));
  gone = test_handler (&f, "gone", PRE (0));
  test_dispatch_pub_many (&f, "alice/foo.a/1 alice/foo.a/2");
  hw_handler_unregister (guard->handler, f.now);
  hw_handler_unregister (gone->handler, f.now);
  hw_handler_drop (gone->handler, f.now);
  assert_dispatch (&f, "gone.alice.1 ~gone.alice.1 guard.alice.1 /gone");
  test_answer_call (guard, "deny", "no");
  assert_dispatch (&f, "-many:event 0: no /guard");
  g_assert_false (hw_engine_has_pre (f.table, f.bus));
}

static void
test_unregister_with_nothing_left_ends_at_once (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *a = test_handler (&f, "a", AT (0));

  hw_handler_unregister (a->handler, f.now);
  hw_handler_unregister (a->handler, f.now);
  assert_dispatch (&f, "/a");
}

static void
test_drop_while_it_drains (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *a = test_handler (&f, "a", AT (0));

  test_dispatch_pub (&f, "alice", "foo.a", "1");
  test_dispatch_pub (&f, "alice", "foo.a", "2");
  hw_handler_unregister (a->handler, f.now);
  hw_handler_drop (a->handler, f.now);
  assert_dispatch (&f, "a.alice.1 ~a.alice.1 /a");
}

/* The first, the middle and the last of a chain leave, while it is called and before. */
static void
test_who_leaves_a_chain_is_an_error_of_it (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *a, *b, *c;

  a = test_handler (&f, "a", AT (10));
  b = test_handler (&f, "b", AT (20));
  c = test_handler (&f, "c", AT (30));
  test_dispatch_pub (&f, "alice", "foo.a", "1");
  test_dispatch_pub (&f, "alice", "foo.a", "2");
  hw_handler_drop (b->handler, f.now);
  assert_dispatch (&f, "a.alice.1 /b");
  g_assert_cmpuint (hw_handler_get_info (b->handler).dropped, ==, 2);
  test_continue (a);
  assert_dispatch (&f, "c.alice.1");
  hw_handler_drop (a->handler, f.now);
  assert_dispatch (&f, "/a");
  test_continue (c);
  /* Of the second chain only c is left. */
  assert_dispatch (&f, "c.alice.2");
  hw_handler_drop (c->handler, f.now);
  assert_dispatch (&f, "~c.alice.2 /c");
}

static void
test_who_leaves_with_on_error_deny_ends_the_chain (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *a = test_handler (&f, "a",
                                 (HwHandlerOptions){
                                   .patterns = foo, .priority = 10, .on_error = HW_ON_ERROR_DENY });

  test_handler (&f, "b", AT (20));
  for (guint i = 1; i <= 3; i++)
    test_dispatch_pub_number (&f, "alice", "foo.a", i);
  hw_handler_drop (a->handler, f.now);
  assert_dispatch (&f, "a.alice.1 ~a.alice.1 /a");
  test_dispatch_pub (&f, "alice", "foo.a", "4");
  assert_dispatch (&f, "b.alice.4");
}

static void
drop_self (TestHandler *self, HwHandlerCall *call)
{
  hw_handler_drop (self->handler, self->f->now);
  hw_handler_call_finish (call, "continue", "", 0, self->f->now);
}

/* Also the sanitizers' test: everything from within the call. */
static void
test_a_handler_that_leaves_from_within_its_call (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();

  test_handler (&f, "a", AT (10))->on_call = drop_self;
  test_handler (&f, "b", AT (20))->on_call = drop_self;
  test_dispatch_pub (&f, "alice", "foo.a", "1");
  assert_dispatch (&f, "a.alice.1 b.alice.1 /a /b");
}

static void
test_a_bad_handler_is_refused (void)
{
  static const char *const bad[] = { "a..b", NULL };
  static const HwHandlerTransport transport = { NULL, NULL, NULL };
  g_auto (TestDispatch) f = test_dispatch_new ();
  HwHandlerOptions options;
  const struct
  {
    const char *const *patterns;
    guint timeout_ms;
    HwError code;
  } cases[] = {
    { bad, 1, HW_ERROR_INVALID_PATTERN },
    { foo, 0, HW_ERROR_INVALID_OPTION },
    { foo, 60001, HW_ERROR_INVALID_OPTION },
  };

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_autoptr (GError) error = NULL;

      hw_handler_options_init (&options);
      options.patterns = cases[i].patterns;
      options.timeout_ms = cases[i].timeout_ms;
      g_assert_null (
        hw_handler_new (f.dispatcher, f.bus, &options, &transport, NULL, f.now, &error));
      g_assert_error (error, HW_ERROR, (int) cases[i].code);
    }
  g_assert_null (hw_dispatcher_get_handlers (f.dispatcher, f.bus));
  test_handler (&f, "a", (HwHandlerOptions){ .patterns = foo, .timeout_ms = 1 });
  test_handler (&f, "b", (HwHandlerOptions){ .patterns = foo, .timeout_ms = 60000 });
}

static void
test_a_bus_has_1024_handlers (void)
{
  static const HwHandlerTransport transport = { NULL, NULL, NULL };
  g_auto (TestDispatch) f = test_dispatch_new ();
  g_autoptr (GError) error = NULL;
  HwHandlerOptions options;

  hw_handler_options_init (&options);
  for (guint i = 0; i < HW_HANDLERS_PER_BUS_MAX; i++)
    {
      g_autoptr (HwHandler) handler =
        hw_handler_new (f.dispatcher, f.bus, &options, &transport, NULL, f.now, &error);

      g_assert_no_error (error);
    }
  g_assert_null (hw_handler_new (f.dispatcher, f.bus, &options, &transport, NULL, f.now, &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED);
  g_assert_cmpint (hw_error_get_details (error)->limit, ==, HW_HANDLERS_PER_BUS_MAX);
}

static void
test_a_closed_bus_lets_its_handlers_drain (void)
{
  static const HwHandlerTransport transport = { NULL, NULL, NULL };
  g_auto (TestDispatch) f = test_dispatch_new ();
  g_autoptr (GError) error = NULL;
  HwHandlerOptions options;
  TestHandler *a = test_handler (&f, "a", AT (0));

  test_handler (&f, "idle", AT (0));
  test_dispatch_pub (&f, "alice", "foo.a", "1");
  test_dispatch_pub (&f, "alice", "foo.a", "2");
  test_continue (g_ptr_array_index (f.handlers, 1));
  test_continue (g_ptr_array_index (f.handlers, 1));
  assert_dispatch (&f, "a.alice.1 idle.alice.1 idle.alice.2");
  hw_bus_close (f.bus);
  assert_dispatch (&f, "/idle");
  hw_handler_options_init (&options);
  g_assert_null (hw_handler_new (f.dispatcher, f.bus, &options, &transport, NULL, f.now, &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_CLOSED);
  hw_engine_run (f.table, f.now);
  g_assert_cmpuint (g_hash_table_size (f.table->entries), ==, 1);
  test_continue (a);
  test_continue (a);
  assert_dispatch (&f, "a.alice.2 /a");
  hw_engine_tick (f.table, f.now, 1000000);
  g_assert_cmpuint (g_hash_table_size (f.table->entries), ==, 0);
}

static void
test_the_drain_window_ends_it (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();

  test_handler (&f, "a", AT (0));
  test_dispatch_pub (&f, "alice", "foo.a", "1");
  hw_bus_close (f.bus);
  assert_dispatch (&f, "a.alice.1");
  f.now.monotonic_us += 1000000;
  hw_engine_tick (f.table, f.now, 1000000);
  assert_dispatch (&f, "~a.alice.1 /a");
  g_assert_cmpuint (g_hash_table_size (f.table->entries), ==, 0);
}

static void
test_the_table_goes_with_calls_under_way (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *a = test_handler (&f, "a", AT (10));

  test_handler (&f, "b", AT (20));
  for (guint i = 1; i <= 3; i++)
    test_dispatch_pub_number (&f, "alice", "foo.a", i);
  g_clear_object (&f.bus);
  g_clear_object (&f.table);
  {
    g_autofree char *log = test_dispatch_take_log (&f);
    g_assert_cmpstr (log, ==, "a.alice.1 ~a.alice.1 /a /b");
  }
  /* Late, and after everything. */
  test_continue (a);
}

static void
test_a_bus_with_handlers_is_in_use (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *a;

  f.table->limits.bus_expire_seconds = 10;
  a = test_handler (&f, "a", AT (0));
  g_assert_cmpuint (f.bus->n_subscribers, ==, 0);
  g_assert_cmpint (test_dispatch_metric (&f, HW_METRIC_HANDLERS + HW_PHASE_POST), ==, 1);
  f.now.monotonic_us += 20 * G_USEC_PER_SEC;
  hw_engine_tick (f.table, f.now, 0);
  g_assert_false (f.bus->is_closed);
  hw_handler_unregister (a->handler, f.now);
  f.now.monotonic_us += 10 * G_USEC_PER_SEC - 1;
  hw_engine_tick (f.table, f.now, 0);
  g_assert_false (f.bus->is_closed);
  f.now.monotonic_us += 1;
  hw_engine_tick (f.table, f.now, 0);
  g_assert_true (f.bus->is_closed);
}

static void
on_deadline (HwDispatcher *dispatcher, guint *n)
{
  (*n)++;
}

static void
test_an_earlier_deadline_is_said (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  guint n = 0;

  g_signal_connect (f.dispatcher, "deadline-changed", G_CALLBACK (on_deadline), &n);
  test_handler (&f, "slow", (HwHandlerOptions){ .patterns = foo, .timeout_ms = 1000 });
  test_dispatch_pub (&f, "alice", "foo.a", "1");
  g_assert_cmpuint (n, ==, 1);
  test_dispatch_pub (&f, "bob", "foo.a", "1");
  g_assert_cmpuint (n, ==, 1);
  test_handler (&f, "quick", (HwHandlerOptions){ .patterns = foo, .timeout_ms = 10 });
  test_dispatch_pub (&f, "carol", "foo.a", "1");
  g_assert_cmpuint (n, ==, 2);
  g_assert_cmpint (hw_dispatcher_get_next_deadline_us (f.dispatcher), ==,
                   f.now.monotonic_us + 10000);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/dispatcher/life/a-new-generation-gets-no-old-work",
                   test_a_new_generation_gets_no_old_work);
  g_test_add_func ("/dispatcher/life/what-waits-for-who-leaves-is-logged-as-lost",
                   test_what_waits_for_who_leaves_is_logged_as_lost);
  g_test_add_func ("/dispatcher/life/unregister-drains-first", test_unregister_drains_first);
  g_test_add_func ("/dispatcher/life/unregister-decides-what-waits-first",
                   test_unregister_decides_what_waits_first);
  g_test_add_func ("/dispatcher/life/a-drain-ends-with-what-it-waits-for",
                   test_a_drain_ends_with_what_it_waits_for);
  g_test_add_func ("/dispatcher/life/unregister-with-nothing-left-ends-at-once",
                   test_unregister_with_nothing_left_ends_at_once);
  g_test_add_func ("/dispatcher/life/drop-while-it-drains", test_drop_while_it_drains);
  g_test_add_func ("/dispatcher/life/who-leaves-a-chain-is-an-error-of-it",
                   test_who_leaves_a_chain_is_an_error_of_it);
  g_test_add_func ("/dispatcher/life/who-leaves-with-on-error-deny-ends-the-chain",
                   test_who_leaves_with_on_error_deny_ends_the_chain);
  g_test_add_func ("/dispatcher/life/a-handler-that-leaves-from-within-its-call",
                   test_a_handler_that_leaves_from_within_its_call);
  g_test_add_func ("/dispatcher/life/a-bad-handler-is-refused", test_a_bad_handler_is_refused);
  g_test_add_func ("/dispatcher/life/a-bus-has-1024-handlers", test_a_bus_has_1024_handlers);
  g_test_add_func ("/dispatcher/life/a-closed-bus-lets-its-handlers-drain",
                   test_a_closed_bus_lets_its_handlers_drain);
  g_test_add_func ("/dispatcher/life/the-drain-window-ends-it", test_the_drain_window_ends_it);
  g_test_add_func ("/dispatcher/life/the-table-goes-with-calls-under-way",
                   test_the_table_goes_with_calls_under_way);
  g_test_add_func ("/dispatcher/life/a-bus-with-handlers-is-in-use",
                   test_a_bus_with_handlers_is_in_use);
  g_test_add_func ("/dispatcher/life/an-earlier-deadline-is-said",
                   test_an_earlier_deadline_is_said);
  return g_test_run ();
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `post` handlers of managers and of readers with different accounts. */
#include "config.h"

#include "fixture-dispatch.h"

#define MANAGER(number, ...) ((HwHandlerOptions){ .priority = (number), __VA_ARGS__ })

/* The first letter of @name is its account. The engine has no rules, so it may manage nothing. */
static TestHandler *
reader (TestDispatch *f, const char *name, guint priority)
{
  g_autoptr (HwStanding) standing = hw_standing_new (g_strsplit (name, " ", 1));

  return test_handler (f, name,
                       (HwHandlerOptions){
                         .priority = priority, .account = (guchar) *name, .standing = standing });
}

static void
publish (TestDispatch *f, guint first, guint last)
{
  for (guint i = first; i <= last; i++)
    test_dispatch_pub_number (f, "p", "t", i);
}

static guint64
count_dropped (TestHandler *handler)
{
  return hw_handler_get_info (handler->handler).dropped;
}

static void
test_the_verdict_of_a_reader_holds_only_for_its_account (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *first = reader (&f, "a1", 10);

  reader (&f, "a2", 20)->on_call = test_answer_at_once;
  reader (&f, "b", 30)->on_call = test_answer_at_once;
  test_handler (&f, "m", MANAGER (40))->on_call = test_answer_at_once;
  publish (&f, 1, 3);
  assert_dispatch (&f, "m.p.1 a1.p.1 b.p.1 m.p.2 b.p.2 m.p.3 b.p.3");
  test_answer_call (first, "deny", NULL);
  test_answer_call (first, "final", NULL);
  test_answer_call (first, "continue", "9");
  assert_dispatch (&f, "a1.p.2 a1.p.3 a2.p.9");
}

static void
test_nobody_shares_the_losses_of_a_reader (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *stalled, *others[3];

  f.table->limits.handler_queue = 2;
  others[0] = test_handler (&f, "m1", MANAGER (10));
  stalled = reader (&f, "a", 20);
  others[1] = test_handler (&f, "m2", MANAGER (30));
  others[2] = reader (&f, "b", 40);
  for (guint i = 0; i < G_N_ELEMENTS (others); i++)
    others[i]->on_call = test_answer_at_once;
  publish (&f, 1, 10);
  g_assert_cmpuint (count_dropped (stalled), ==, 7);
  for (guint i = 0; i < G_N_ELEMENTS (others); i++)
    g_assert_cmpuint (others[i]->n_calls, ==, 10);
}

static void
test_a_reader_gets_what_earlier_managers_have_left (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *early = test_handler (&f, "m1", MANAGER (20));
  TestHandler *late = test_handler (&f, "m2", MANAGER (30));

  reader (&f, "a1", 10)->on_call = test_answer_at_once;
  reader (&f, "a2", 30)->on_call = test_answer_at_once;
  reader (&f, "b", 40)->on_call = test_answer_at_once;
  publish (&f, 1, 1);
  assert_dispatch (&f, "m1.p.1 a1.p.1");
  test_answer_call (early, "continue", "7");
  assert_dispatch (&f, "m2.p.7 a2.p.7");
  test_answer_call (late, "continue", "8");
  assert_dispatch (&f, "b.p.8");
  publish (&f, 2, 3);
  test_answer_call (early, "deny", NULL);
  test_answer_call (early, "final", NULL);
  assert_dispatch (&f, "m1.p.2 a1.p.2 m1.p.3 a1.p.3");
  g_assert_cmpint (test_dispatch_metric (&f, HW_METRIC_HANDLER_QUEUED), ==, 0);
}

static void
test_a_reader_does_not_make_managers_wait_for_each_other (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *first = test_handler (&f, "m1", MANAGER (10));
  TestHandler *second = test_handler (&f, "m2", MANAGER (10));

  reader (&f, "a", 20);
  publish (&f, 1, 1);
  test_answer_call (second, "continue", "7");
  assert_dispatch (&f, "m1.p.1 m2.p.1");
  test_continue (first);
  assert_dispatch (&f, "a.p.7");
}

static void
test_an_event_that_no_manager_matches_does_not_overtake (void)
{
  static const char *const patterns[] = { "t", NULL };
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *manager = test_handler (&f, "m", MANAGER (10, .patterns = patterns));

  reader (&f, "a", 20)->on_call = test_answer_at_once;
  publish (&f, 1, 1);
  test_dispatch_pub (&f, "p", "other", "2");
  test_continue (manager);
  assert_dispatch (&f, "m.p.1 a.p.1 a.p.2");
}

static void
test_a_reader_is_told_of_what_a_manager_has_lost (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *manager;

  reader (&f, "a", 20)->on_call = test_answer_at_once;
  f.table->limits.handler_queue = 1;
  manager = test_handler (&f, "m", MANAGER (10));
  manager->is_quiet = TRUE;
  publish (&f, 1, 3);
  manager->on_call = test_answer_at_once;
  test_continue (manager);
  publish (&f, 4, 4);
  assert_dispatch (&f, "a.p.1 a.p.2 a.p.4!1");
}

static void
test_a_manager_that_leaves_counts_as_an_error (void)
{
  for (HwOnError on_error = HW_ON_ERROR_CONTINUE; on_error <= HW_ON_ERROR_DENY; on_error++)
    {
      g_auto (TestDispatch) f = test_dispatch_new ();
      TestHandler *manager = test_handler (&f, "m", MANAGER (10, .on_error = on_error));
      TestHandler *follower = reader (&f, "a", 20);

      follower->on_call = test_answer_at_once;
      publish (&f, 1, 3);
      hw_handler_drop (manager->handler, f.now);
      g_assert_cmpuint (follower->n_calls, ==, on_error == HW_ON_ERROR_DENY ? 0 : 3);
      g_assert_cmpuint (hw_handler_get_info (follower->handler).handled, ==, 3);
    }
}

static void
test_a_suspended_manager_keeps_its_events_and_holds_up_no_reader (void)
{
  for (guint n_principals = 1; n_principals <= 3; n_principals += 2)
    {
      g_auto (TestDispatch) f = test_dispatch_new ();
      TestHandler *manager = test_handler (&f, "m", MANAGER (10, .timeout_ms = 100));
      TestHandler *follower = reader (&f, "a", 20);

      follower->on_call = test_answer_at_once;
      for (guint i = 0; i < 9; i++)
        test_dispatch_pub (&f, &"ppp"[2 - i % n_principals], "t", "1");
      for (guint i = 0; i < 3; i++)
        test_dispatch_pass (&f, 100);
      publish (&f, 1, 1);
      g_assert_cmpuint (follower->n_calls, ==, 10);
      g_assert_cmpuint (hw_handler_get_info (manager->handler).pending, ==, 7);
      hw_handler_drop (manager->handler, f.now);
    }
}

static void
test_a_reader_pays_for_the_new_data_that_waits_for_it (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *manager = test_handler (&f, "m", MANAGER (10));
  TestHandler *stalled = reader (&f, "a", 20);
  g_autofree char *large = g_strdup_printf ("\"%300000s\"", "");

  publish (&f, 1, 10);
  for (guint i = 0; i < 10; i++)
    test_answer_call (manager, "continue", large);
  g_assert_cmpuint (hw_handler_get_info (stalled->handler).pending, ==, 3);
  g_assert_cmpuint (hw_handler_get_info (stalled->handler).pending_bytes, >, 900000);
  g_assert_cmpuint (count_dropped (stalled), ==, 6);
  g_assert_cmpuint (count_dropped (manager), ==, 0);
}

static void
allow_one (
  gconstpointer name, const char *const *names, HwVerb verb, const char *bus, HwReach *reach)
{
  reach->is_all = g_str_equal (names[0], name);
}

static void
test_the_chains_follow_the_rules (void)
{
  g_auto (TestDispatch) f = test_dispatch_new ();
  TestHandler *first = reader (&f, "a", 10);

  first->on_call = reader (&f, "b", 20)->on_call = test_answer_at_once;
  first->verdict = "deny";
  hw_engine_set_rules (f.table, allow_one, "a");
  publish (&f, 1, 1);
  hw_engine_set_rules (f.table, allow_one, "nobody");
  publish (&f, 2, 2);
  assert_dispatch (&f, "a.p.1 a.p.2 b.p.2");
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/accounts/the-verdict-of-a-reader-holds-only-for-its-account",
                   test_the_verdict_of_a_reader_holds_only_for_its_account);
  g_test_add_func ("/accounts/nobody-shares-the-losses-of-a-reader",
                   test_nobody_shares_the_losses_of_a_reader);
  g_test_add_func ("/accounts/a-reader-gets-what-earlier-managers-have-left",
                   test_a_reader_gets_what_earlier_managers_have_left);
  g_test_add_func ("/accounts/a-reader-does-not-make-managers-wait-for-each-other",
                   test_a_reader_does_not_make_managers_wait_for_each_other);
  g_test_add_func ("/accounts/an-event-that-no-manager-matches-does-not-overtake",
                   test_an_event_that_no_manager_matches_does_not_overtake);
  g_test_add_func ("/accounts/a-reader-is-told-of-what-a-manager-has-lost",
                   test_a_reader_is_told_of_what_a_manager_has_lost);
  g_test_add_func ("/accounts/a-manager-that-leaves-counts-as-an-error",
                   test_a_manager_that_leaves_counts_as_an_error);
  g_test_add_func ("/accounts/a-suspended-manager-keeps-its-events-and-holds-up-no-reader",
                   test_a_suspended_manager_keeps_its_events_and_holds_up_no_reader);
  g_test_add_func ("/accounts/a-reader-pays-for-the-new-data-that-waits-for-it",
                   test_a_reader_pays_for_the_new_data_that_waits_for_it);
  g_test_add_func ("/accounts/the-chains-follow-the-rules", test_the_chains_follow_the_rules);
  return g_test_run ();
}

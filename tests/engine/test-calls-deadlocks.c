/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Publishes that wait for a handler of their own connection (decision 225). */
#include "config.h"

#include "fixture-dispatch.h"

static int own, foreign;

static TestHandler *
set_up (TestDispatch *f, HwExempt exempt)
{
  test_dispatch_set_up (f);
  test_show_events (f);
  f->is_independent = TRUE;
  return test_handler (f, "g",
                       (HwHandlerOptions){
                         .phase = HW_PHASE_PRE, .origin = &own, .exempt = exempt });
}

static void
pass (TestDispatch *f, guint ms)
{
  for (guint i = 0; i < ms; i += 10)
    test_dispatch_pass (f, 10);
}

static void
publish_during_a_request (TestDispatch *f)
{
  g_free (test_dispatch_take_log (f));
  test_dispatch_pub_from (f, &foreign, "alice", "t", "1");
  test_dispatch_pub_from (f, &own, "log", "t", "2");
}

/* Both requests are answered after @ms. */
static void
answer_after (TestDispatch *f, TestHandler *guard, guint ms)
{
  publish_during_a_request (f);
  assert_dispatch (f, "g.alice.1 g.log.2");
  pass (f, ms);
  test_continue (guard);
  test_continue (guard);
}

static void
test_a_publish_skips_at_half_the_time_and_its_request_stays_open (void)
{
  g_auto (TestDispatch) f;
  TestHandler *guard = set_up (&f, HW_EXEMPT_DEPENDENT);

  publish_during_a_request (&f);
  pass (&f, 2490);
  assert_dispatch (&f, "g.alice.1 g.log.2");
  pass (&f, 10);
  assert_dispatch (&f, "=2 +2");
  test_answer_call (guard, "deny", "no");
  test_dispatch_pub_from (&f, &own, "log", "t", "3");
  test_dispatch_pub_from (&f, &foreign, "log", "t", "4");
  assert_dispatch (&f, "-1:no =3 +3");
  test_answer_call (guard, "deny", "too late");
  assert_dispatch (&f, "g.log.4");
}

static void
test_a_skipped_request_ends_at_its_deadline_or_with_its_handler (void)
{
  g_auto (TestDispatch) f;
  TestHandler *guard = set_up (&f, HW_EXEMPT_DEPENDENT);

  publish_during_a_request (&f);
  pass (&f, 4000);
  test_continue (guard);
  pass (&f, 1000);
  assert_dispatch (&f, "g.alice.1 g.log.2 =2 +2 =1 +1 ~g.log.2");
  publish_during_a_request (&f);
  pass (&f, 2500);
  test_continue_for (guard, "alice");
  hw_handler_drop (guard->handler, f.now);
  assert_dispatch (&f, "g.alice.1 g.log.2 =2 +2 =1 +1 ~g.log.2 /g");
}

static void
test_only_an_earlier_request_that_is_still_open_counts (void)
{
  g_auto (TestDispatch) f;
  TestHandler *guard = set_up (&f, HW_EXEMPT_DEPENDENT);

  publish_during_a_request (&f);
  test_dispatch_pub_from (&f, &foreign, "bob", "t", "3");
  test_continue (guard);
  pass (&f, 4990);
  test_answer_call (guard, "deny", "no");
  assert_dispatch (&f, "g.alice.1 g.log.2 g.bob.3 =1 +1 -2:no");
}

static void
test_strict_and_foreign_handlers_are_not_skipped (void)
{
  g_auto (TestDispatch) f;

  set_up (&f, HW_EXEMPT_NAMED);
  test_handler (&f, "h",
                (HwHandlerOptions){
                  .phase = HW_PHASE_PRE, .origin = &foreign, .exempt = HW_EXEMPT_DEPENDENT });
  publish_during_a_request (&f);
  pass (&f, 4990);
  g_assert_cmpuint (f.dispatcher->in_flight, ==, 4);
  g_assert_cmpint (test_dispatch_metric (&f, hw_metric_verdicts (HW_PHASE_PRE, HW_VERDICT_SKIP)),
                   ==, 0);
}

static void
test_a_free_handler_checks_a_publish_late_in_a_request (void)
{
  g_auto (TestDispatch) f;
  TestHandler *guard = set_up (&f, HW_EXEMPT_DEPENDENT);

  test_dispatch_pub_from (&f, &foreign, "alice", "t", "1");
  pass (&f, 4000);
  test_dispatch_pub_from (&f, &own, "log", "t", "2");
  pass (&f, 200);
  assert_dispatch (&f, "g.alice.1 g.log.2");
  test_continue_for (guard, "log");
  pass (&f, 700);
  test_dispatch_pub_from (&f, &own, "log", "t", "3");
  pass (&f, 50);
  assert_dispatch (&f, "=2 +2 g.log.3 =3 +3");
}

static void
test_two_prompt_answers_in_a_row_exempt_the_connection (void)
{
  g_auto (TestDispatch) f;
  TestHandler *guard = set_up (&f, HW_EXEMPT_DEPENDENT);

  answer_after (&f, guard, 2510);
  answer_after (&f, guard, 4000);
  answer_after (&f, guard, 2510);
  answer_after (&f, guard, 3010);
  publish_during_a_request (&f);
  assert_dispatch (&f, "g.alice.1 =2 +2");
}

static void
test_a_guard_that_is_merely_slow_goes_on_checking (void)
{
  for (guint ms = 2400; ms <= 5200; ms += 50)
    {
      g_auto (TestDispatch) f;
      TestHandler *guard = set_up (&f, HW_EXEMPT_DEPENDENT);

      for (guint i = 0; i < 3; i++)
        answer_after (&f, guard, ms);
      g_assert_cmpint (hw_handler_get_info (guard->handler).exempt, ==, HW_EXEMPT_DEPENDENT);
    }
}

static void
test_a_guard_with_a_backlog_goes_on_checking (void)
{
  for (guint ms = 100; ms <= 1500; ms += 100)
    {
      g_auto (TestDispatch) f;
      TestHandler *guard = set_up (&f, HW_EXEMPT_DEPENDENT);

      for (guint i = 0; i < 200; i++)
        {
          g_autofree char *principal = g_strdup_printf ("p%u", i);

          if (i * ms >= 3000)
            test_continue (guard);
          test_dispatch_pub_from (&f, i % 5 == 4 ? &own : &foreign, principal, "t", "1");
          pass (&f, ms);
          g_assert_cmpint (hw_handler_get_info (guard->handler).exempt, ==, HW_EXEMPT_DEPENDENT);
        }
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/deadlocks/a-publish-skips-at-half-the-time-and-its-request-stays-open",
                   test_a_publish_skips_at_half_the_time_and_its_request_stays_open);
  g_test_add_func ("/deadlocks/a-skipped-request-ends-at-its-deadline-or-with-its-handler",
                   test_a_skipped_request_ends_at_its_deadline_or_with_its_handler);
  g_test_add_func ("/deadlocks/only-an-earlier-request-that-is-still-open-counts",
                   test_only_an_earlier_request_that_is_still_open_counts);
  g_test_add_func ("/deadlocks/strict-and-foreign-handlers-are-not-skipped",
                   test_strict_and_foreign_handlers_are_not_skipped);
  g_test_add_func ("/deadlocks/a-free-handler-checks-a-publish-late-in-a-request",
                   test_a_free_handler_checks_a_publish_late_in_a_request);
  g_test_add_func ("/deadlocks/two-prompt-answers-in-a-row-exempt-the-connection",
                   test_two_prompt_answers_in_a_row_exempt_the_connection);
  g_test_add_func ("/deadlocks/a-guard-that-is-merely-slow-goes-on-checking",
                   test_a_guard_that_is_merely_slow_goes_on_checking);
  g_test_add_func ("/deadlocks/a-guard-with-a-backlog-goes-on-checking",
                   test_a_guard_with_a_backlog_goes_on_checking);
  return g_test_run ();
}

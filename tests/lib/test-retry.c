/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The delays and deadlines of HwRetry. Time is an argument, so no test waits. */
#include "config.h"

#include "lib/error.h"
#include "lib/retry.h"

#define RETRY_MS 5000
#define GIVES_UP (-1)

#define UNAVAILABLE  503, "{}"
#define PROXY_LIMIT  429, "{}"
#define RATE_LIMITED 429, "{\"code\":\"rate_limited\"}"

static const HwRetry listener = { .backoff_max_ms = HW_RETRY_LISTENER_MS };
static const HwRetry publisher = { .backoff_max_ms = HW_RETRY_SENDER_MS, .has_deadline = TRUE };

/* @asked_ms: the `Retry-After` of the answer, or 0. */
static gint64
fail_at (HwRetry *retry, gint64 now_ms, guint status, const char *body, gint64 asked_ms)
{
  g_autoptr (GError) error = hw_failure_add_retry (hw_failure_from_json (status, body), asked_ms);

  return hw_retry_choose_delay (retry, error, RETRY_MS, G_USEC_PER_SEC + now_ms * 1000);
}

static void
assert_jittered (gint64 delay_ms, gint64 least_ms)
{
  g_assert_cmpint (delay_ms, >=, least_ms);
  g_assert_cmpint (delay_ms, <=, least_ms + least_ms / 10);
}

static void
test_backoff_doubles_up_to_its_cap (void)
{
  const gint64 delays_ms[] = { 100, 200, 400, 800, 1600, 3000, 3000 };
  HwRetry retry = listener;

  for (gsize i = 0; i < G_N_ELEMENTS (delays_ms); i++)
    assert_jittered (fail_at (&retry, (gint64) i * 3600000, UNAVAILABLE, 0), delays_ms[i]);
}

static void
test_jitter_spreads_clients (void)
{
  gint64 least_ms = G_MAXINT64, most_ms = 0;

  for (guint i = 0; i < 100; i++)
    {
      HwRetry retry = listener;
      gint64 delay_ms = fail_at (&retry, 0, UNAVAILABLE, 10000);

      assert_jittered (delay_ms, 10000);
      least_ms = MIN (least_ms, delay_ms);
      most_ms = MAX (most_ms, delay_ms);
    }
  g_assert_cmpint (most_ms - least_ms, >, 500);
}

static void
test_retry_after_replaces_the_backoff (void)
{
  HwRetry retry = listener;

  assert_jittered (fail_at (&retry, 0, UNAVAILABLE, 60000), 60000);
  assert_jittered (fail_at (&retry, 0, RATE_LIMITED, 20), 20);
}

static void
test_last_attempt_is_at_the_deadline (void)
{
  HwRetry retry = publisher;

  assert_jittered (fail_at (&retry, 0, UNAVAILABLE, 0), 100);
  g_assert_cmpint (fail_at (&retry, RETRY_MS - 1, UNAVAILABLE, 0), ==, 1);
  g_assert_cmpint (fail_at (&retry, RETRY_MS, UNAVAILABLE, 0), ==, GIVES_UP);
  g_assert_cmpint (fail_at (&retry, RETRY_MS + 1, UNAVAILABLE, 0), ==, GIVES_UP);
}

static void
test_retry_after_beyond_the_deadline_gives_up (void)
{
  HwRetry retry = publisher;

  g_assert_cmpint (fail_at (&retry, 0, UNAVAILABLE, RETRY_MS), ==, RETRY_MS);
  g_assert_cmpint (fail_at (&retry, 0, UNAVAILABLE, RETRY_MS + 1), ==, GIVES_UP);
}

static void
test_retry_ms_0_never_retries (void)
{
  g_autoptr (GError) error = hw_failure_new_not_running ();
  HwRetry retry = publisher;

  g_assert_cmpint (hw_retry_choose_delay (&retry, error, 0, G_USEC_PER_SEC), ==, GIVES_UP);
}

static void
test_reset_restarts_backoff_and_deadline (void)
{
  HwRetry retry = publisher;

  fail_at (&retry, 0, UNAVAILABLE, 0);
  hw_retry_reset (&retry);
  assert_jittered (fail_at (&retry, RETRY_MS, UNAVAILABLE, 0), 100);
}

static void
test_rate_limit_of_headwayd_has_no_deadline (void)
{
  HwRetry retry = publisher;

  fail_at (&retry, 0, UNAVAILABLE, 0);
  assert_jittered (fail_at (&retry, 1, RATE_LIMITED, 3600000), 3600000);
  g_assert_cmpint (fail_at (&retry, 3600000, UNAVAILABLE, 0), >, 0);
}

static void
test_rate_limit_of_a_proxy_ends_after_five_minutes (void)
{
  HwRetry retry = publisher;

  assert_jittered (fail_at (&retry, 0, PROXY_LIMIT, 60000), 60000);
  g_assert_cmpint (fail_at (&retry, 60000, UNAVAILABLE, 0), >, 0);
  g_assert_cmpint (fail_at (&retry, 240000, PROXY_LIMIT, 60000), ==, 60000);
  g_assert_cmpint (fail_at (&retry, 240001, PROXY_LIMIT, 60000), ==, GIVES_UP);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/lib/retry/backoff-doubles-up-to-its-cap", test_backoff_doubles_up_to_its_cap);
  g_test_add_func ("/lib/retry/jitter-spreads-clients", test_jitter_spreads_clients);
  g_test_add_func ("/lib/retry/retry-after-replaces-the-backoff",
                   test_retry_after_replaces_the_backoff);
  g_test_add_func ("/lib/retry/last-attempt-is-at-the-deadline",
                   test_last_attempt_is_at_the_deadline);
  g_test_add_func ("/lib/retry/retry-after-beyond-the-deadline-gives-up",
                   test_retry_after_beyond_the_deadline_gives_up);
  g_test_add_func ("/lib/retry/retry-ms-0-never-retries", test_retry_ms_0_never_retries);
  g_test_add_func ("/lib/retry/reset-restarts-backoff-and-deadline",
                   test_reset_restarts_backoff_and_deadline);
  g_test_add_func ("/lib/retry/rate-limit-of-headwayd-has-no-deadline",
                   test_rate_limit_of_headwayd_has_no_deadline);
  g_test_add_func ("/lib/retry/rate-limit-of-a-proxy-ends-after-five-minutes",
                   test_rate_limit_of_a_proxy_ends_after_five_minutes);
  return g_test_run ();
}

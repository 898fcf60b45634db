/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "engine/limits/rates.h"

#include <string.h>

/* Rates of publishers, on both sides of each limit (decision 44). Batches and random runs are in
 * test-rates-batch.c, refusals for other reasons in test-publish-limits.c. */

#define MIB     (1024 * 1024)
#define UID     1000
#define REFUSED (-1) /* for good */

/* The charges of one principal. */
#define ONE(principal, bytes, events)                                                              \
  ((HwCharges){ &(HwCharge){ (principal), (bytes), (events) }, 1 })

typedef struct
{
  HwRateLimiter *limiter;       /* owned */
  HwPrincipalTable *principals; /* owned */
  HwPrincipal *alice;           /* owned */
  HwPrincipal *bob;             /* owned */
  HwLimits limits;
} Fixture;

static const char bus_a[] = "a";
static const char bus_b[] = "b";

/* Everything is unlimited but for what a test sets. */
static void
fixture_init (Fixture *self)
{
  self->limiter = hw_rate_limiter_new ();
  self->principals = hw_principal_table_new ();
  self->alice = hw_principal_table_intern (self->principals, "alice", NULL);
  self->bob = hw_principal_table_intern (self->principals, "bob", NULL);
  hw_limits_init (&self->limits);
  self->limits.principal_bytes_per_second = 0;
  self->limits.principal_events_per_second = 0;
  self->limits.uid_bytes_per_second = 0;
  self->limits.uid_events_per_second = 0;
}

static void
fixture_clear (Fixture *self)
{
  hw_rate_limiter_free (self->limiter);
  hw_principal_unref (self->alice);
  hw_principal_unref (self->bob);
  hw_principal_table_unref (self->principals);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (Fixture, fixture_clear)

static HwInstant
at (double seconds)
{
  return (HwInstant){ .monotonic_us = (gint64) (seconds * 1e6 + 0.5) };
}

/* Charges one event; returns 0, the milliseconds to retry after, or REFUSED. The waiting query
 * agrees. */
static gint64
charge_at (Fixture *self,
           const char *bus,
           HwPrincipal *principal,
           guint64 bytes,
           guint events,
           HwInstant now)
{
  gint64 wait_us = hw_rate_limiter_wait_us (self->limiter, &self->limits, bus, UID,
                                            ONE (principal, bytes, events), now);
  g_autoptr (GError) error = NULL;

  if (hw_rate_limiter_charge (self->limiter, &self->limits, bus, UID,
                              ONE (principal, bytes, events), now, &error))
    {
      g_assert_no_error (error);
      g_assert_cmpint (wait_us, ==, 0);
      return 0;
    }
  if (!g_error_matches (error, HW_ERROR, HW_ERROR_RATE_LIMITED))
    {
      g_assert_cmpint (wait_us, ==, HW_RATE_NEVER);
      return REFUSED;
    }
  g_assert_cmpint (wait_us, >, 0);
  g_assert_cmpint ((wait_us + 999) / 1000, ==, hw_error_get_details (error)->retry_after_ms);
  return hw_error_get_details (error)->retry_after_ms;
}

static gint64
send (Fixture *self, double seconds, guint64 bytes)
{
  return charge_at (self, bus_a, self->alice, bytes, 1, at (seconds));
}

static HwPrincipal *
intern (Fixture *self, guint number)
{
  char name[16];

  g_snprintf (name, sizeof name, "p%u", number);
  return hw_principal_table_intern (self->principals, name, NULL);
}

static void
test_at_the_ceiling (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  g_assert_cmpint (send (&self, 0, 5242880), ==, 0);
  /* No limit, no key. */
  g_assert_cmpuint (hw_rate_limiter_size (self.limiter), ==, 0);
  self.limits.principal_bytes_per_second = G_GUINT64_CONSTANT (1) << 40;
  g_assert_cmpint (send (&self, 0, 5242880), ==, 0);
  g_assert_cmpuint (hw_rate_limiter_size (self.limiter), ==, 1);
}

static void
test_one_byte_more (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = MIB;
  g_assert_cmpint (send (&self, 0, MIB), ==, 0);
  /* 954 ns, in whole microseconds and milliseconds; test-gcra.c has the nanoseconds. */
  g_assert_cmpint (hw_rate_limiter_wait_us (self.limiter, &self.limits, bus_a, UID,
                                            ONE (self.alice, 1, 1), at (0)),
                   ==, 1);
  g_assert_cmpint (send (&self, 0, 1), ==, 1);
  g_assert_cmpint (send (&self, 0.000001, 1), ==, 0);
}

static void
test_another_principal (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = MIB;
  g_assert_cmpint (send (&self, 0, MIB), ==, 0);
  self.limits.principal_bytes_per_second = 10 * MIB;
  g_assert_cmpint (charge_at (&self, bus_a, self.bob, MIB, 1, at (0)), ==, 0);
  g_assert_cmpint (charge_at (&self, bus_a, self.bob, MIB, 1, at (0)), ==, 0);
  self.limits.principal_bytes_per_second = MIB;
  g_assert_cmpint (send (&self, 0, 1), >, 0);
}

static void
test_another_bus (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = MIB;
  g_assert_cmpint (send (&self, 0, MIB), ==, 0);
  g_assert_cmpint (send (&self, 0, 1), >, 0);
  g_assert_cmpint (charge_at (&self, bus_b, self.alice, MIB, 1, at (0)), ==, 0);
}

static void
test_full_again_after_a_second (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 100;
  g_assert_cmpint (send (&self, 0, 100), ==, 0);
  g_assert_cmpint (send (&self, 0, 1), ==, 10);
  g_assert_cmpint (send (&self, 1.1, 100), ==, 0);
}

static void
test_refills_as_time_goes (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 100;
  g_assert_cmpint (send (&self, 0, 100), ==, 0);
  g_assert_cmpint (send (&self, 0.5, 50), ==, 0);
  g_assert_cmpint (send (&self, 0.5, 1), ==, 10);
  g_assert_cmpint (send (&self, 1.1, 61), ==, 10);
  g_assert_cmpint (send (&self, 1.1, 60), ==, 0);
  g_assert_cmpint (send (&self, 2.2, 100), ==, 0);
}

static void
test_no_burst_at_an_edge (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 1000;
  g_assert_cmpint (send (&self, 0, 1), ==, 0);
  g_assert_cmpint (send (&self, 0.990, 999), ==, 0);
  g_assert_cmpint (send (&self, 1.003, 1000), ==, 986);
  g_assert_cmpint (send (&self, 1.003, 15), ==, 1);
  g_assert_cmpint (send (&self, 1.003, 14), ==, 0);
  g_assert_cmpint (send (&self, 1.003, 1), ==, 1);
}

static void
test_refusals_cost_nothing (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 100;
  g_assert_cmpint (send (&self, 0, 60), ==, 0);
  g_assert_cmpint (send (&self, 0, 50), ==, 100);
  g_assert_cmpint (send (&self, 0, 40), ==, 0);
  g_assert_cmpint (send (&self, 0, 1), ==, 10);
}

static void
test_over_the_burst_never_fits (void)
{
  g_auto (Fixture) self = { 0 };
  g_autoptr (GError) error = NULL;

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 100;
  g_assert_false (hw_rate_limiter_charge (self.limiter, &self.limits, bus_a, UID,
                                          ONE (self.alice, 101, 1), at (0), &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED);
  g_assert_cmpint (hw_error_get_details (error)->limit, ==, 100);
  g_assert_cmpint (hw_error_get_details (error)->retry_after_ms, ==, -1);
  g_assert_cmpstr (error->message, ==,
                   "principal \"alice\" may publish on this bus 100 bytes per second "
                   "(principal-bytes-per-second), "
                   "so 101 in one call can never be accepted");
  g_assert_cmpuint (hw_rate_limiter_size (self.limiter), ==, 0);
  g_assert_cmpint (send (&self, 0, 100), ==, 0);
  /* For good is said even while it would have to wait as well. */
  g_assert_cmpint (send (&self, 0, 101), ==, REFUSED);
}

static void
test_no_bytes_pass_the_byte_limit (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 100;
  self.limits.principal_events_per_second = 2;
  g_assert_cmpint (send (&self, 0, 100), ==, 0);
  g_assert_cmpint (send (&self, 0, 0), ==, 0);
  g_assert_cmpint (send (&self, 0, 0), ==, 500);
  self.limits.principal_events_per_second = 0;
  g_assert_cmpint (send (&self, 0, 0), ==, 0);
}

static void
test_events_have_a_rate (void)
{
  g_auto (Fixture) self = { 0 };

  /* Burst is a second of rate here; test-gcra.c has the case with a burst of 1. */
  fixture_init (&self);
  self.limits.principal_events_per_second = 3;
  for (guint i = 0; i < 3; i++)
    g_assert_cmpint (send (&self, 0, 1), ==, 0);
  g_assert_cmpint (send (&self, 0, 1), ==, 334);
  g_assert_cmpint (send (&self, 0.333333, 1), ==, 1);
  g_assert_cmpint (send (&self, 0.333334, 1), ==, 0);
  g_assert_cmpint (charge_at (&self, bus_a, self.alice, 4, 4, at (9)), ==, REFUSED);
  g_assert_cmpint (charge_at (&self, bus_a, self.alice, 3, 3, at (9)), ==, 0);
}

static void
test_idle_keys_go (void)
{
  g_auto (Fixture) self = { 0 };
  HwPrincipal *principal;

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 1000;
  self.limits.uid_bytes_per_second = 1000000;
  for (guint i = 0; i < 50000; i++)
    {
      principal = intern (&self, i);
      g_assert_cmpint (charge_at (&self, bus_a, principal, 1, 1, at (0)), ==, 0);
      hw_principal_unref (principal);
    }
  g_assert_cmpuint (hw_rate_limiter_size (self.limiter), ==, 50000);
  g_assert_cmpuint (g_hash_table_size (self.principals->principals), ==, 50002);
  for (guint i = 0; i < 30000; i++)
    g_assert_cmpint (send (&self, 2 + i * 0.001, 1), ==, 0);
  g_assert_cmpuint (hw_rate_limiter_size (self.limiter), ==, 1);
  g_assert_cmpuint (hw_rate_limiter_n_uids (self.limiter), ==, 1);
  g_assert_cmpuint (g_hash_table_size (self.principals->principals), ==, 2);
}

static void
test_beyond_the_last_key (void)
{
  g_auto (Fixture) self = { 0 };
  HwPrincipal *others[3];
  gint64 before_us[3];

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 10;
  for (guint i = 0; i < HW_RATE_KEYS_MAX; i++)
    {
      HwPrincipal *principal = intern (&self, i);

      g_assert_cmpint (charge_at (&self, bus_a, principal, 10, 1, at (0)), ==, 0);
      hw_principal_unref (principal);
    }
  g_assert_cmpuint (hw_rate_limiter_size (self.limiter), ==, 65536);
  for (guint i = 0; i < 3; i++)
    {
      others[i] = intern (&self, i * 20000);
      before_us[i] = hw_rate_limiter_wait_us (self.limiter, &self.limits, bus_a, UID,
                                              ONE (others[i], 10, 1), at (0));
      g_assert_cmpint (before_us[i], ==, 1000000);
    }

  /* Alice and bob share what is left. */
  g_assert_cmpint (send (&self, 0, 6), ==, 0);
  g_assert_cmpint (charge_at (&self, bus_a, self.bob, 5, 1, at (0)), ==, 100);
  g_assert_cmpint (charge_at (&self, bus_a, self.bob, 4, 1, at (0)), ==, 0);
  g_assert_cmpint (charge_at (&self, bus_b, self.alice, 1, 1, at (0)), ==, 100);
  g_assert_cmpuint (hw_rate_limiter_size (self.limiter), ==, 65536);
  for (guint i = 0; i < 3; i++)
    {
      g_assert_cmpint (hw_rate_limiter_wait_us (self.limiter, &self.limits, bus_a, UID,
                                                ONE (others[i], 10, 1), at (0)),
                       ==, before_us[i]);
      hw_principal_unref (others[i]);
    }
  /* Once others are idle there are keys again. */
  g_assert_cmpint (send (&self, 1, 10), ==, 0);
  g_assert_cmpint (charge_at (&self, bus_a, self.bob, 10, 1, at (1)), ==, 0);
}

static void
test_clock_goes_backwards (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 100;
  g_assert_cmpint (send (&self, 1000, 60), ==, 0);
  g_assert_cmpint (send (&self, 1, 41), ==, 10);
  g_assert_cmpint (send (&self, 0, 40), ==, 0);
  g_assert_cmpint (charge_at (&self, bus_a, self.alice, 1, 1,
                              (HwInstant){ .monotonic_us = G_MININT64 }),
                   ==, 10);
  g_assert_cmpint (send (&self, 1000.01, 1), ==, 0);
  g_assert_cmpint (charge_at (&self, bus_a, self.alice, 100, 1,
                              (HwInstant){ .monotonic_us = G_MAXINT64 }),
                   ==, 0);
  g_assert_cmpint (charge_at (&self, bus_a, self.alice, 1, 1,
                              (HwInstant){ .monotonic_us = G_MAXINT64 }),
                   ==, 10);
}

static void
test_rates_change (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 1000;
  g_assert_cmpint (send (&self, 0, 500), ==, 0);
  self.limits.principal_bytes_per_second = 10;
  g_assert_cmpint (send (&self, 0, 11), ==, REFUSED);
  g_assert_cmpint (send (&self, 0, 10), ==, 500);
  g_assert_cmpint (send (&self, 0, 5), ==, 0);
  g_assert_cmpint (send (&self, 0, 1), ==, 100);
  self.limits.principal_bytes_per_second = 0;
  g_assert_cmpint (send (&self, 0, MIB), ==, 0);
  self.limits.principal_bytes_per_second = 10;
  g_assert_cmpint (send (&self, 0, 1), ==, 100);
}

static void
test_parent_has_none_left (void)
{
  g_auto (Fixture) self = { 0 };
  g_autoptr (GError) error = NULL;

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 100;
  self.limits.uid_bytes_per_second = 150;
  g_assert_cmpint (send (&self, 0, 100), ==, 0);
  g_assert_false (hw_rate_limiter_charge (self.limiter, &self.limits, bus_a, UID,
                                          ONE (self.bob, 60, 1), at (0), &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_RATE_LIMITED);
  g_assert_cmpint (hw_error_get_details (error)->retry_after_ms, ==, 67);
  g_assert_cmpint (hw_error_get_details (error)->limit, ==, 150);
  g_assert_cmpstr (error->message, ==,
                   "user 1000 may publish 150 bytes per second (uid-bytes-per-second), and 60 more "
                   "would exceed that, "
                   "retry-after-ms=67");
  /* Bob has no key, and another user has the whole of bob's quota. */
  g_assert_cmpuint (hw_rate_limiter_size (self.limiter), ==, 1);
  g_assert_true (hw_rate_limiter_charge (self.limiter, &self.limits, bus_a, UID + 1,
                                         ONE (self.bob, 100, 1), at (0), NULL));
}

/* --- All or none ---------------------------------------------------------------------------- */

static void
test_each_resource_is_charged_or_none (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 100;
  self.limits.principal_events_per_second = 1;
  g_assert_cmpint (send (&self, 0, 50), ==, 0);
  /* Refused for the event: the bytes are still there when the event is. */
  g_assert_cmpint (send (&self, 0, 50), ==, 1000);
  self.limits.principal_events_per_second = 0;
  g_assert_cmpint (send (&self, 0, 50), ==, 0);
}

static void
test_longest_wait_is_told (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 1000;
  self.limits.principal_events_per_second = 10;
  self.limits.uid_events_per_second = 20;
  for (guint i = 0; i < 10; i++)
    g_assert_cmpint (send (&self, 0, 100), ==, 0);
  g_assert_cmpint (send (&self, 0, 1), ==, 100);
  g_assert_cmpint (send (&self, 0, 300), ==, 300);
  g_assert_cmpint (send (&self, 0.3, 300), ==, 0);
}

static void
test_each_rate_has_two_sides (void)
{
  static const gsize rates[] = {
    G_STRUCT_OFFSET (HwLimits, principal_bytes_per_second),
    G_STRUCT_OFFSET (HwLimits, uid_bytes_per_second),
    G_STRUCT_OFFSET (HwLimits, principal_events_per_second),
    G_STRUCT_OFFSET (HwLimits, uid_events_per_second),
  };

  for (guint i = 0; i < G_N_ELEMENTS (rates); i++)
    {
      g_auto (Fixture) self = { 0 };
      guint n = i < 2 ? 1 : 100;

      fixture_init (&self);
      G_STRUCT_MEMBER (guint64, &self.limits, rates[i]) = 100;
      g_assert_cmpint (charge_at (&self, bus_a, self.alice, 101, i < 2 ? 1 : 101, at (0)), ==,
                       REFUSED);
      g_assert_cmpint (charge_at (&self, bus_a, self.alice, 100, n, at (0)), ==, 0);
      g_assert_cmpint (charge_at (&self, bus_a, self.alice, 100, n, at (0.999999)), ==, 1);
      g_assert_cmpint (charge_at (&self, bus_a, self.alice, 100, n, at (1)), ==, 0);
    }
}

static void
test_largest_rates (void)
{
  g_auto (Fixture) self = { 0 };
  const guint64 rate = G_GUINT64_CONSTANT (1) << 40;

  fixture_init (&self);
  self.limits.principal_bytes_per_second = self.limits.uid_bytes_per_second = rate;
  self.limits.principal_events_per_second = self.limits.uid_events_per_second = rate;
  for (guint i = 0; i < (1u << 18); i++)
    g_assert_true (hw_rate_limiter_charge (self.limiter, &self.limits, bus_a, UID,
                                           ONE (self.alice, 4 * MIB, 1), at (0), NULL));
  g_assert_cmpint (send (&self, 0, 1), ==, 1);
  self.limits.principal_bytes_per_second = G_MAXUINT64;
  g_assert_cmpint (send (&self, 1, 5 * MIB), ==, 0);
}

static void
test_forget_bus (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 100;
  g_assert_cmpint (send (&self, 0, 100), ==, 0);
  g_assert_cmpint (charge_at (&self, bus_b, self.alice, 100, 1, at (0)), ==, 0);
  hw_rate_limiter_forget_bus (self.limiter, bus_a);
  g_assert_cmpuint (hw_rate_limiter_size (self.limiter), ==, 1);
  g_assert_cmpint (charge_at (&self, bus_b, self.alice, 1, 1, at (0)), ==, 10);
  g_assert_cmpint (send (&self, 0, 100), ==, 0);
}

static void
test_reclaim_while_nobody_publishes (void)
{
  g_auto (Fixture) self = { 0 };

  fixture_init (&self);
  self.limits.principal_bytes_per_second = 100;
  self.limits.uid_bytes_per_second = 100;
  g_assert_cmpint (send (&self, 0, 50), ==, 0);
  hw_rate_limiter_reclaim (self.limiter, 100, at (0.499999));
  g_assert_cmpuint (hw_rate_limiter_size (self.limiter), ==, 1);
  hw_rate_limiter_reclaim (self.limiter, 100, at (0.5));
  g_assert_cmpuint (hw_rate_limiter_size (self.limiter), ==, 0);
  g_assert_cmpuint (hw_rate_limiter_n_uids (self.limiter), ==, 0);
}

static void
test_system_principal_has_a_quota (void)
{
  g_auto (Fixture) self = { 0 };
  g_autoptr (GError) error = NULL;
  HwPrincipal *system;

  fixture_init (&self);
  system = self.principals->system;
  self.limits.principal_bytes_per_second = 100;
  g_assert_cmpint (charge_at (&self, bus_a, system, 100, 1, at (0)), ==, 0);
  g_assert_false (hw_rate_limiter_charge (self.limiter, &self.limits, bus_a, UID,
                                          ONE (system, 1, 1), at (0), &error));
  g_assert_cmpstr (error->message, ==,
                   "the system principal may publish on this bus 100 bytes per second "
                   "(principal-bytes-per-second), "
                   "and 1 more would exceed that, retry-after-ms=10");
}

#define ADD(name, func) g_test_add_func ("/rate-limiter/" name, func)

/* Sends @n events as a stream of lines does, unless it has to yield. Returns: whether it has. */
static gboolean
stream_at (Fixture *self, guint64 *stream_ns, guint n, double seconds)
{
  g_autoptr (GPtrArray) events = g_ptr_array_new ();
  const HwBatch batch = { .events = events, .cost = n };

  g_ptr_array_set_size (events, (int) n);
  return hw_rate_limiter_yield_us (self->limiter, &self->limits, UID, &batch, stream_ns,
                                   at (seconds)) == 0 &&
         hw_rate_limiter_charge (self->limiter, &self->limits, bus_a, UID, ONE (self->bob, n, n),
                                 at (seconds), NULL);
}

static void
test_only_busy_streams_yield (void)
{
  for (guint by_bytes = 0; by_bytes < 2; by_bytes++)
    {
      g_auto (Fixture) self;
      guint64 streams[9] = { 0 };

      fixture_init (&self);
      *(by_bytes ? &self.limits.uid_bytes_per_second : &self.limits.uid_events_per_second) = 3200;
      for (guint second = 1; second < 3; second++)
        {
          /* Calls use more than half of the burst. */
          g_assert_true (hw_rate_limiter_charge (self.limiter, &self.limits, bus_a, UID,
                                                 ONE (self.alice, 2000, 2000), at (second), NULL));
          for (guint i = 0; i < 8; i++)
            {
              g_assert_true (stream_at (&self, &streams[i], 99, second));
              g_assert_true (stream_at (&self, &streams[i], 1, second));
              g_assert_false (stream_at (&self, &streams[i], 1, second));
            }
          g_assert_false (stream_at (&self, &streams[8], 1, second));
        }
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);

  ADD ("at-the-ceiling", test_at_the_ceiling);
  ADD ("one-byte-more", test_one_byte_more);
  ADD ("another-principal", test_another_principal);
  ADD ("another-bus", test_another_bus);
  ADD ("full-again-after-a-second", test_full_again_after_a_second);
  ADD ("refills-as-time-goes", test_refills_as_time_goes);
  ADD ("no-burst-at-an-edge", test_no_burst_at_an_edge);
  ADD ("refusals-cost-nothing", test_refusals_cost_nothing);
  ADD ("over-the-burst-never-fits", test_over_the_burst_never_fits);
  ADD ("no-bytes-pass-the-byte-limit", test_no_bytes_pass_the_byte_limit);
  ADD ("events-have-a-rate", test_events_have_a_rate);
  ADD ("only-busy-streams-yield", test_only_busy_streams_yield);
  ADD ("idle-keys-go", test_idle_keys_go);
  ADD ("beyond-the-last-key", test_beyond_the_last_key);
  ADD ("clock-goes-backwards", test_clock_goes_backwards);
  ADD ("rates-change", test_rates_change);
  ADD ("parent-has-none-left", test_parent_has_none_left);
  ADD ("all-or-none/each-resource", test_each_resource_is_charged_or_none);
  ADD ("refusal/longest-wait-is-told", test_longest_wait_is_told);
  ADD ("limits/each-rate-has-two-sides", test_each_rate_has_two_sides);
  ADD ("limits/largest-rates", test_largest_rates);
  ADD ("keys/forget-bus", test_forget_bus);
  ADD ("keys/reclaim-while-nobody-publishes", test_reclaim_while_nobody_publishes);
  ADD ("keys/system-principal-has-a-quota", test_system_principal_has_a_quota);

  return g_test_run ();
}

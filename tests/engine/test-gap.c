/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

/* Tests functions that only route.c knows, so this includes that file. */
#include "engine/fairness/route.c"

#include "fixture-route.h"

#include <string.h>

/* The record of a loss, how two become one, and the event that tells of it. */

static HwEvent *
event_with_id (TestBus *t, const char *principal, gsize cost, guint64 id)
{
  HwEvent *event = test_event_of (t, principal, cost, FALSE);

  hw_event_set_id (event, id);
  return event;
}

static void
assert_told (TestBus *t, const HwGap *gap, const char *expected)
{
  g_autoptr (HwEvent) event = hw_gap_to_event (gap, t->bus->log->system, t->now);
  gsize length;
  const char *data = hw_event_get_data (event, &length);
  g_autofree char *text = g_strndup (data, length);

  g_assert_cmpstr (hw_event_get_type (event), ==, "gap");
  g_assert_true (hw_event_is_synthetic (event));
  g_assert_cmpuint (event->id, ==, 0);
  g_assert_cmpuint (hw_event_get_cost (event), ==, length);
  g_assert_cmpuint (hw_event_get_size (event), <=, HW_NOTICE_SIZE_MAX);
  g_assert_cmpstr (text, ==, expected);
}

static void
test_one (void)
{
  g_auto (TestBus) t = TEST_BUS ();
  g_autoptr (HwEvent) event = event_with_id (&t, "alice", 100, 7);
  g_autoptr (HwGap) gap = hw_gap_new (HW_GAP_BUDGET, event, 9);

  assert_told (&t, gap,
               "{\"reason\":\"budget\",\"principal\":\"alice\",\"count\":1,\"bytes\":100,"
               "\"firstId\":7,\"lastId\":7}");
}

static void
test_add (void)
{
  g_auto (TestBus) t = TEST_BUS ();
  g_autoptr (HwEvent) first = event_with_id (&t, "alice", 100, 7);
  g_autoptr (HwEvent) second = event_with_id (&t, "alice", 50, 9);
  g_autoptr (HwEvent) third = event_with_id (&t, "bob", 50, 8);
  g_autoptr (HwGap) gap = hw_gap_new (HW_GAP_COUNT_CAP, first, 9);

  hw_gap_add (gap, second);
  assert_told (&t, gap,
               "{\"reason\":\"count_cap\",\"principal\":\"alice\",\"count\":2,\"bytes\":150,"
               "\"firstId\":7,\"lastId\":9}");
  hw_gap_add (gap, third);
  assert_told (&t, gap,
               "{\"reason\":\"count_cap\",\"count\":3,\"bytes\":200,\"firstId\":7,\"lastId\":9}");
}

static void
test_system_has_no_name (void)
{
  g_auto (TestBus) t = TEST_BUS ();
  g_autoptr (HwEvent) event = event_with_id (&t, NULL, 100, 7);
  g_autoptr (HwGap) gap = hw_gap_new (HW_GAP_OVERSIZE, event, 7);

  assert_told (&t, gap,
               "{\"reason\":\"oversize\",\"count\":1,\"bytes\":100,\"firstId\":7,\"lastId\":7}");
}

static void
test_absorb (void)
{
  g_auto (TestBus) t = TEST_BUS ();
  g_autoptr (HwEvent) first = event_with_id (&t, "alice", 100, 7);
  g_autoptr (HwEvent) second = event_with_id (&t, "alice", 50, 9);
  g_autoptr (HwGap) younger = hw_gap_new (HW_GAP_BUDGET, first, 20);
  g_autoptr (HwGap) older = hw_gap_new (HW_GAP_OVERSIZE, second, 9);
  g_autoptr (HwGap) same = hw_gap_new (HW_GAP_COUNT_CAP, second, 9);

  hw_gap_absorb (younger, older);
  assert_told (&t, younger,
               "{\"reason\":\"oversize\",\"principal\":\"alice\",\"count\":2,\"bytes\":150,"
               "\"firstId\":7,\"lastId\":9}");
  hw_gap_absorb (younger, same);
  g_assert_cmpint (younger->reason, ==, HW_GAP_OVERSIZE);
  g_assert_cmpuint (younger->count, ==, 3);
}

static void
test_longest (void)
{
  g_auto (TestBus) t = TEST_BUS ();
  char name[HW_PRINCIPAL_MAX + 1] = { 0 };
  g_autoptr (HwEvent) event = NULL;
  g_autoptr (HwGap) gap = NULL;
  g_autoptr (HwEvent) told = NULL;

  memset (name, 'p', HW_PRINCIPAL_MAX);
  event = event_with_id (&t, name, 100, HW_ID_MAX);
  gap = hw_gap_new (HW_GAP_COUNT_CAP, event, 1);
  gap->count = gap->bytes = G_MAXUINT64;
  gap->is_filtered = TRUE;
  told = hw_gap_to_event (gap, t.bus->log->system, t.now);
  g_assert_cmpuint (hw_event_get_size (told), <=, HW_NOTICE_SIZE_MAX);
}

static void
test_reasons (void)
{
  static const char *const names[] = { "budget", "count_cap", "oversize", "lagged",
                                       "ring",   "full",      "restart",  "damaged" };
  g_auto (TestBus) t = TEST_BUS ();
  g_autoptr (HwEvent) event = event_with_id (&t, NULL, 100, 7);

  for (guint i = 0; i < G_N_ELEMENTS (names); i++)
    {
      g_autoptr (HwGap) gap = hw_gap_new (i, event, 7);
      g_autofree char *expected =
        g_strdup_printf ("{\"reason\":\"%s\",\"count\":1,\"bytes\":100,\"firstId\":7,\"lastId\":7}",
                         names[i]);

      assert_told (&t, gap, expected);
    }
}

static void
test_unknown_position (void)
{
  g_auto (TestBus) t = TEST_BUS ();
  HwGap gap = { .reason = HW_GAP_UNKNOWN_POSITION, .is_brief = TRUE };

  assert_told (&t, &gap, "{\"reason\":\"unknown_position\"}");
}

/* The places behind the resume id stay in order whatever is lost. */
static void
test_low_water (void)
{
  HwRoute route = { 0 };
  HwPlace events[3], gap;

  g_assert_cmpuint (hw_route_get_resume_id (&route, 41), ==, 41);
  for (guint i = 0; i < 3; i++)
    low_water_append (&route.low_water, &events[i], 10 * (i + 1));
  g_assert_cmpuint (hw_route_get_resume_id (&route, 41), ==, 9);
  low_water_remove (&route.low_water, &events[0]);
  g_assert_cmpuint (hw_route_get_resume_id (&route, 41), ==, 19);
  low_water_replace (&route.low_water, &events[1], &gap);
  g_assert_cmpuint (gap.id, ==, 20);
  g_assert_cmpuint (hw_route_get_resume_id (&route, 41), ==, 19);
  low_water_remove (&route.low_water, &gap);
  g_assert_cmpuint (hw_route_get_resume_id (&route, 41), ==, 29);
  low_water_remove (&route.low_water, &events[2]);
  g_assert_cmpuint (hw_route_get_resume_id (&route, 41), ==, 41);
}

int
main (int argc, char *argv[])
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/gap/one-loss", test_one);
  g_test_add_func ("/gap/counts-and-names", test_add);
  g_test_add_func ("/gap/system-has-no-name", test_system_has_no_name);
  g_test_add_func ("/gap/two-become-one", test_absorb);
  g_test_add_func ("/gap/longest-fits-a-notice", test_longest);
  g_test_add_func ("/gap/reasons-are-a-closed-set", test_reasons);
  g_test_add_func ("/gap/unknown-position-has-no-ids", test_unknown_position);
  g_test_add_func ("/gap/low-water-mark", test_low_water);
  return g_test_run ();
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

/* Watches the queues that only fair-queues.c knows, so this includes that file. */
#include "engine/fairness/fair-queues.c"

#include "fixture-route.h"

#define N_MANY (HW_QUEUE_POOL_MAX + 10)

/* A route or fair queues, and the queue objects that it has made. */
typedef struct
{
  TestBus bus;
  HwRoute route;
  HwFairQueues *fair; /* owned, nullable: NULL if the route is tested */
  guint64 last_id;
  guint n_created;
  guint n_alive;
} Fixture;

static void
set_up (Fixture *f, gconstpointer is_fair)
{
  HwRouteOptions options = test_route_options (0).route;

  f->bus = TEST_BUS ();
  hw_route_init (&f->route, &options);
  f->fair = is_fair != NULL ? hw_fair_queues_new (&options, HW_GAP_BUDGET) : NULL;
}

static void
tear_down (Fixture *f, gconstpointer is_fair)
{
  hw_route_clear (&f->route);
  g_clear_pointer (&f->fair, hw_fair_queues_free);
  g_assert_cmpuint (f->n_alive, ==, 0);
  test_bus_clear (&f->bus);
}

static void
on_queue_freed (gpointer data)
{
  ((Fixture *) data)->n_alive--;
}

/* Adds an event of @cost from principal @number. */
static void
add_event (Fixture *f, guint number, gsize cost)
{
  g_autofree char *name = g_strdup_printf ("p%u", number);
  g_autoptr (HwEvent) event = test_event_of (&f->bus, name, cost, FALSE);
  const HwScheduler *scheduler = f->fair != NULL ? &f->fair->scheduler : &f->route.scheduler;
  guint n_evicted = 0;
  GObject *queue;

  hw_event_set_id (event, ++f->last_id);
  if (f->fair != NULL)
    hw_fair_queues_push (f->fair, event, &(HwFairLog){ .first_id = 1 });
  else
    hw_route_offer (&f->route, event, &n_evicted);
  queue = scheduler->ring.tail->data;
  if (g_object_get_data (queue, "fixture") != NULL)
    return;
  g_object_set_data_full (queue, "fixture", f, on_queue_freed);
  f->n_created++;
  f->n_alive++;
}

/* Adds one event from each of @n further principals. */
static void
add_principals (Fixture *f, guint n)
{
  for (guint i = 0; i < n; i++)
    add_event (f, (guint) f->last_id, 10);
}

static void
take_events (Fixture *f, guint n)
{
  HwSchedulerCall call = { .quantum = 4096, .budget = G_MAXUINT64 };

  for (guint i = 0; i < n; i++)
    if (f->fair != NULL)
      {
        g_assert_nonnull (hw_fair_queues_next (f->fair, &call).event);
        hw_fair_queues_pop_event (f->fair, &call);
      }
    else
      {
        g_assert_nonnull (hw_route_next (&f->route, &call).event);
        hw_event_unref (hw_route_pop_event (&f->route, &call));
      }
}

static void
test_pool_is_bounded (Fixture *f, gconstpointer is_fair)
{
  add_principals (f, N_MANY);
  take_events (f, HW_QUEUE_POOL_MAX);
  g_assert_cmpuint (f->n_alive, ==, N_MANY);
  take_events (f, N_MANY - HW_QUEUE_POOL_MAX - 1);
  g_assert_cmpuint (f->n_alive, ==, HW_QUEUE_POOL_MAX + 1);

  add_principals (f, HW_QUEUE_POOL_MAX);
  g_assert_cmpuint (f->n_created, ==, N_MANY);
  add_principals (f, 1);
  g_assert_cmpuint (f->n_created, ==, N_MANY + 1);
}

static void
test_reused_queue_starts_anew (Fixture *f, gconstpointer is_fair)
{
  g_autoptr (GArray) stats = g_array_new (FALSE, FALSE, sizeof (HwPrincipalStat));
  const HwPrincipalStat *stat;

  add_event (f, 1, 100);
  /* This is above the budget, so a route counts it as lost, and fair queues keep only the ids. */
  add_event (f, 1, f->route.options.budget_bytes + 1);
  if (f->fair != NULL)
    for (guint i = 0; i < 2; i++)
      {
        HwSchedulerCall call = hw_fair_queues_begin (f->fair, G_MAXUINT64, 0, FALSE);

        hw_fair_queues_next (f->fair, &call);
        hw_fair_queues_lose_event (f->fair, &call);
      }
  else
    take_events (f, 1);
  add_event (f, 2, 30);
  g_assert_cmpuint (f->n_created, ==, 1);

  if (f->fair != NULL)
    hw_fair_queues_list_principals (f->fair, stats);
  else
    hw_route_list_principals (&f->route, stats);
  g_assert_cmpuint (stats->len, ==, 2);
  stat = &g_array_index (stats, HwPrincipalStat, 0);
  g_assert_cmpstr (stat[0].principal->name, ==, "p2");
  g_assert_cmpuint (stat[0].events, ==, 1);
  g_assert_cmpuint (stat[0].bytes, ==, 30);
  g_assert_cmpuint (stat[0].lost, ==, 0);
  g_assert_cmpuint (stat[0].oldest_id, ==, 3);
  /* The first principal stays listed, although it has no queue any more. */
  g_assert_cmpstr (stat[1].principal->name, ==, "p1");
  g_assert_cmpuint (stat[1].events, ==, 0);
  g_assert_cmpuint (stat[1].lost, ==, f->fair != NULL ? 2 : 1);
  hw_principal_unref (stat[0].principal);
  hw_principal_unref (stat[1].principal);
}

static void
test_pool_is_counted (Fixture *f, gconstpointer is_fair)
{
  add_principals (f, N_MANY);
  take_events (f, N_MANY - 1);
  g_assert_cmpuint (hw_fair_queues_get_stats (f->fair).index_bytes, ==,
                    f->n_alive * sizeof (HwFairQueue));
  take_events (f, 1);
  g_assert_cmpuint (f->n_alive, ==, IDLE_POOL_MAX);
  g_assert_cmpuint (hw_fair_queues_get_stats (f->fair).index_bytes, ==, 0);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add ("/principal-queue/route/pool-is-bounded", Fixture, NULL, set_up, test_pool_is_bounded,
              tear_down);
  g_test_add ("/principal-queue/fair/pool-is-bounded", Fixture, "", set_up, test_pool_is_bounded,
              tear_down);
  g_test_add ("/principal-queue/route/reused-queue-starts-anew", Fixture, NULL, set_up,
              test_reused_queue_starts_anew, tear_down);
  g_test_add ("/principal-queue/fair/reused-queue-starts-anew", Fixture, "", set_up,
              test_reused_queue_starts_anew, tear_down);
  g_test_add ("/principal-queue/fair/pool-is-counted-and-shrinks-when-idle", Fixture, "", set_up,
              test_pool_is_counted, tear_down);
  return g_test_run ();
}

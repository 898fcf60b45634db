/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "scale.h"

/* Tests functions that only route.c knows, so this includes that file. */
#include "engine/fairness/route.c"

#include "fixture-model.h"
#include "fixture-route.h"

#include <string.h>

/* Random operations, each done by a route and by naive lists: everything that comes out is
 * compared, and after each step the books of the route balance. Sanitizers see a tenth of them. */

#if defined(__SANITIZE_ADDRESS__)
#define OPERATIONS test_scale (100000)
#else
#define OPERATIONS 1000000
#endif

#define PRINCIPALS 8
#define ITEMS      32

typedef struct
{
  TestBus bus;
  HwSubscription *reader; /* its books count what is taken */
  HwPrincipal *principals[PRINCIPALS];
  HwRoute route;
  Model model;
  GRand *random;
  guint64 last_id;
  guint64 resume_id;
  guint64 admitted;
  guint64 delivered;
  guint64 told;
  guint64 cost_max;
  guint64 quantum_max;
  guint64 last_of[PRINCIPALS];
} Run;

static int
number_of (Run *run, const HwPrincipal *principal)
{
  for (int i = 0; i < PRINCIPALS; i++)
    if (run->principals[i] == principal)
      return i;
  return -1;
}

/* --- Invariants ----------------------------------------------------------------------------- */

static guint64
gap_count (const HwGap *gap)
{
  return gap != NULL ? gap->count : 0;
}

static HwRouteQueue *
find_queue (const HwRoute *route, const HwPrincipal *principal)
{
  if (route->overflow != NULL && g_hash_table_contains (route->overflowed, principal))
    return route->overflow;
  return map_lookup (&route->queues, principal);
}

static void
check_queue (Run *run, HwRouteQueue *queue, guint64 *untold)
{
  HwRoute *route = &run->route;
  guint64 bytes = 0, spared = 0, lost = gap_count (queue->gap), last = 0;
  GList *ordinary = NULL;

  g_assert_cmpuint (queue->fifo.length, >, 0);
  g_assert_true ((queue == route->overflow) == (queue->principal == NULL));
  for (GList *link = queue->fifo.head; link != NULL; link = link->next)
    {
      HwQueueNode *node = link->data;

      g_assert_true (node->queue == queue);
      g_assert_true (find_queue (route, node->event->principal) == queue);
      g_assert_cmpuint (node->cost, ==, hw_event_get_cost (node->event));
      g_assert_cmpuint (node->event->id, >, last);
      last = node->event->id;
      bytes += node->cost;
      spared += node->is_spared ? node->cost : 0;
      lost += gap_count (node->gap);
      if (!node->is_spared && ordinary == NULL)
        ordinary = link;
    }
  g_assert_cmpuint (queue->weight.bytes, ==, bytes);
  g_assert_cmpuint (queue->weight.spared_bytes, ==, spared);
  g_assert_true (queue->ordinary == ordinary);
  g_assert_cmpuint (queue->untold, ==, lost);
  g_assert_cmpuint (queue->parent_instance.deficit, <, run->cost_max + run->quantum_max);
  *untold += lost;
}

static void
check_lists (Run *run)
{
  HwRoute *route = &run->route;
  const GQueue *lists[] = { &route->ordinary, &route->spared };
  guint64 last = 0;

  g_assert_cmpuint (route->ordinary.length + route->spared.length, ==, route->count);
  for (guint i = 0; i < G_N_ELEMENTS (lists); i++, last = 0)
    for (GList *link = lists[i]->head; link != NULL; link = link->next)
      {
        HwQueueNode *node = link->data;

        g_assert_cmpint (node->is_spared, ==, i == 1);
        g_assert_cmpuint (node->place.id, >, last);
        last = node->place.id;
      }
  for (GList *link = route->low_water.places.head; link != NULL; link = link->next)
    {
      g_assert_cmpuint (((HwPlace *) link->data)->id, >, last);
      last = ((HwPlace *) link->data)->id;
    }
}

static void
check_route (Run *run)
{
  HwRoute *route = &run->route;
  guint64 bytes = 0, untold = gap_count (route->gap);
  guint count = 0;

  for (GList *link = route->scheduler.ring.head; link != NULL; link = link->next)
    {
      HwRouteQueue *queue = link->data;

      check_queue (run, queue, &untold);
      bytes += queue->weight.bytes;
      count += queue->fifo.length;
    }
  g_assert_cmpuint (route->queues.length + (route->overflow != NULL ? 1 : 0), ==,
                    route->scheduler.ring.length);
  g_assert_cmpuint (route->bytes, ==, bytes);
  g_assert_cmpuint (route->bytes, <=, route->options.budget_bytes);
  g_assert_cmpuint (route->count, ==, count);
  g_assert_cmpint (route->bytes == 0, ==, route->scheduler.ring.length == 0);
  g_assert_cmpuint (run->admitted, ==, run->delivered + run->told + untold + route->count);
  g_assert_cmpuint (route->lost, ==, run->told + untold);
  check_lists (run);
}

static void
check_model (Run *run)
{
  g_assert_cmpuint (run->route.bytes, ==, model_bytes (&run->model));
  g_assert_cmpuint (run->route.lost, ==, run->model.lost);
  g_assert_cmpuint (hw_route_get_resume_id (&run->route, run->last_id), ==,
                    model_low_water (&run->model, run->last_id));
  g_assert_cmpuint (run->route.scheduler.ring.length, ==, run->model.ring->len);
  for (guint i = 0; i < run->model.ring->len; i++)
    {
      const ModelQueue *expected = g_ptr_array_index (run->model.ring, i);
      HwRouteQueue *queue = g_list_nth_data (run->route.scheduler.ring.head, i);

      g_assert_cmpint (number_of (run, queue->principal), ==, expected->principal);
      g_assert_cmpuint (queue->parent_instance.deficit, ==, expected->deficit);
      g_assert_cmpint (queue->parent_instance.is_in_turn, ==, expected->is_in_turn);
    }
}

/* --- Operations ----------------------------------------------------------------------------- */

static gsize
random_cost (Run *run)
{
  switch (g_rand_int_range (run->random, 0, 12))
    {
    case 0:
      return g_rand_int_range (run->random, 4,
                               (gint) MIN (run->route.options.budget_bytes * 5 / 4, 20000));
    case 1:
    case 2:
      return g_rand_int_range (run->random, 4, 1000);
    default:
      return g_rand_int_range (run->random, 4, 120);
    }
}

static void
offer (Run *run)
{
  static char digits[20001];
  int principal = MIN (g_rand_int_range (run->random, 0, PRINCIPALS),
                       g_rand_int_range (run->random, 0, PRINCIPALS));
  gsize cost = random_cost (run);
  HwPublication publication = {
    .topic = "t.x",
    .type = "message",
    .principal = run->principals[principal],
    .data = digits,
    .data_length = cost - 3,
    .is_final = g_rand_int_range (run->random, 0, 15) == 0,
    .is_valid_json = TRUE,
  };
  g_autoptr (HwEvent) event = NULL;
  gboolean is_admitted;
  guint n_evicted = 0;
  ModelOffer expected;

  if (digits[0] == '\0')
    memset (digits, '1', sizeof digits - 1);
  event = hw_event_new (&publication, HW_EVENT_CEILING, run->bus.now, NULL);
  hw_event_set_id (event, ++run->last_id);
  run->admitted++;
  run->cost_max = MAX (run->cost_max, cost);
  is_admitted = hw_route_offer (&run->route, event, &n_evicted);
  expected = model_offer (&run->model, run->last_id, principal, cost, publication.is_final);
  g_assert_cmpint (is_admitted, ==, expected.is_admitted);
  g_assert_cmpuint (n_evicted, ==, expected.evicted);
}

static void
compare_gap (Run *run, HwEvent *told, const ModelGap *gap)
{
  HwGap expected = {
    .place.id = gap->first,
    .last_id = gap->last,
    .count = gap->count,
    .bytes = gap->bytes,
    .principal = gap->principal >= 0 ? run->principals[gap->principal] : NULL,
    .reason = gap->reason,
  };
  g_autoptr (HwEvent) event = hw_gap_to_event (&expected, run->bus.bus->log->system, run->bus.now);
  gsize length, expected_length;
  const char *data = hw_event_get_data (told, &length);
  const char *expected_data = hw_event_get_data (event, &expected_length);

  g_assert_cmpmem (data, length, expected_data, expected_length);
  run->told += gap->count;
}

static void
compare_event (Run *run, const HwDelivery *delivery, const ModelItem *item)
{
  int principal = number_of (run, delivery->event->principal);

  g_assert_cmpuint (delivery->event->id, ==, item->id);
  g_assert_cmpuint (delivery->resume_id, ==, item->resume_id);
  g_assert_cmpuint (delivery->resume_id, >=, run->resume_id);
  g_assert_cmpuint (item->id, >, run->last_of[principal]);
  run->resume_id = delivery->resume_id;
  run->last_of[principal] = item->id;
  run->delivered++;
}

static void
take (Run *run)
{
  HwDelivery deliveries[ITEMS];
  guint64 budget =
    g_rand_boolean (run->random) ? G_MAXUINT64 : (guint64) g_rand_int_range (run->random, 1, 3000);
  HwTake call = {
    .subscription = run->reader,
    .now = run->bus.now,
    .deliveries = deliveries,
    .max_events = g_rand_int_range (run->random, 1, g_rand_boolean (run->random) ? 4 : ITEMS),
    .max_bytes = G_MAXSIZE,
    .max_cost = budget,
  };
  g_autoptr (GArray) items = g_array_new (FALSE, FALSE, sizeof (ModelItem));

  if (budget < G_MAXUINT64)
    run->quantum_max = MAX (run->quantum_max, budget);
  hw_take_from_route (&call, &run->route, run->last_id);
  model_take (&run->model, budget, call.max_events, run->last_id, items);
  g_assert_cmpuint (call.n, ==, items->len);
  for (guint i = 0; i < call.n; i++)
    {
      const ModelItem *item = &g_array_index (items, ModelItem, i);

      g_assert_cmpint (hw_event_is_synthetic (deliveries[i].event), ==, item->gap.count > 0);
      if (item->gap.count > 0)
        compare_gap (run, deliveries[i].event, &item->gap);
      else
        compare_event (run, &deliveries[i], item);
      hw_event_unref (deliveries[i].event);
    }
}

static void
run_init (Run *run, const HwRouteOptions *options)
{
  *run = (Run){ .bus = TEST_BUS (),
                .random = g_rand_new_with_seed (g_test_rand_int ()),
                .quantum_max = options->quantum_bytes };
  run->reader = test_route (&run->bus, 0);
  for (guint i = 0; i < PRINCIPALS; i++)
    {
      g_autofree char *name = g_strdup_printf ("%sp%u", i % 3 == 0 ? "agent." : "", i);
      run->principals[i] = test_principal (&run->bus, i == 5 ? NULL : name);
    }
  hw_route_init (&run->route, options);
  model_init (&run->model, options);
}

static void
run_clear (Run *run)
{
  hw_route_clear (&run->route);
  model_clear (&run->model);
  g_rand_free (run->random);
  g_object_unref (run->reader);
  test_bus_clear (&run->bus);
}

/* Phases of more offers than takes and the other way round, so that it is now full, now empty. */
static void
go (const HwRouteOptions *options, guint operations)
{
  Run run;
  guint share = 50;

  run_init (&run, options);
  for (guint i = 0; i < operations; i++)
    {
      if (i % 500 == 0)
        share = (guint) g_rand_int_range (run.random, 30, 98);
      if ((guint) g_rand_int_range (run.random, 0, 100) < share)
        offer (&run);
      else
        take (&run);
      check_model (&run);
      if (i % 16 == 0)
        check_route (&run);
    }
  check_route (&run);
  run_clear (&run);
}

static HwRouteOptions
small (HwEviction eviction)
{
  return (HwRouteOptions){
    .eviction = eviction,
    .budget_bytes = 3000,
    .quantum_bytes = 256,
    .principal_messages = 1000,
    .messages = 1000,
    .principals = 100,
  };
}

static void
test_oldest (void)
{
  HwRouteOptions options = small (HW_EVICTION_OLDEST);

  go (&options, OPERATIONS);
}

static void
test_fair (void)
{
  HwRouteOptions options = small (HW_EVICTION_FAIR);

  go (&options, OPERATIONS / 2);
}

static void
test_caps (void)
{
  for (guint round = 3; round < 9; round++)
    {
      HwRouteOptions options = small (round % 2 == 0 ? HW_EVICTION_FAIR : HW_EVICTION_OLDEST);

      options.principal_messages = round % 3 == 0 ? 1 : 5;
      options.messages = round == 8 ? 1 : 18;
      options.principals = round % 4 + 1;
      go (&options, OPERATIONS / 12);
    }
}

static void
test_tight_budget (void)
{
  HwRouteOptions options = small (HW_EVICTION_FAIR);

  options.budget_bytes = 60;
  options.quantum_bytes = 1;
  go (&options, OPERATIONS / 10);
}

int
main (int argc, char *argv[])
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/routed/model/091-116-oldest", test_oldest);
  g_test_add_func ("/routed/model/fair", test_fair);
  g_test_add_func ("/routed/model/caps-and-overflow", test_caps);
  g_test_add_func ("/routed/model/tight-budget", test_tight_budget);
  return g_test_run ();
}

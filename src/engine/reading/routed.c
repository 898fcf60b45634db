/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/reading/modes.h"

#include <string.h>

/* Mode `routed` leaves its queues to HwRoute, which decides whose event is next and which one goes.
 * This file connects the route with its reader. */
typedef struct
{
  HwSubscription parent_instance;

  HwRoute route;
  HwEvent *last;        /* owned, nullable: `session_closed` takes no turn, but comes last */
  HwRouteStats counted; /* in the metrics already */
} HwRouted;

typedef HwSubscriptionClass HwRoutedClass;

static GType hw_routed_get_type (void);
G_DEFINE_FINAL_TYPE (HwRouted, hw_routed, HW_TYPE_SUBSCRIPTION)

/* Returns: the resume id once nothing waits in the route. */
static guint64
id_behind_route (const HwRouted *self)
{
  const HwSubscription *subscription = &self->parent_instance;

  return self->last != NULL ? self->last->id - 1
                            : MIN (subscription->end_id, subscription->log->last_id);
}

/* --- Metrics -------------------------------------------------------------------------------- */

static void
count_drops (
  HwSubscription *self, HwPrincipalClass class, HwDropReason reason, guint64 all, guint64 *counted)
{
  if (all == *counted)
    return;
  hw_subscription_count (self, hw_metric_route_drops (self->subscriber, class, reason),
                         all - *counted);
  *counted = all;
}

/* The route has counters of its own. The metrics get what has been added since the last call. */
static void
count_losses (HwRouted *self)
{
  HwSubscription *subscription = &self->parent_instance;
  const HwRoute *route = &self->route;
  HwRouteStats *counted = &self->counted;

  for (guint i = 0; i < HW_N_PRINCIPAL_CLASSES; i++)
    {
      guint64 by_count = route->losses[HW_GAP_COUNT_CAP][i] - route->shared_losses[i];

      count_drops (subscription, i, HW_DROP_OVERSIZE, route->losses[HW_GAP_OVERSIZE][i],
                   &counted->losses[HW_GAP_OVERSIZE][i]);
      count_drops (subscription, i, HW_DROP_BUDGET, route->losses[HW_GAP_BUDGET][i],
                   &counted->losses[HW_GAP_BUDGET][i]);
      count_drops (subscription, i, HW_DROP_COUNT_CAP, by_count,
                   &counted->losses[HW_GAP_COUNT_CAP][i]);
      count_drops (subscription, i, HW_DROP_BUCKET_CAP, route->shared_losses[i],
                   &counted->shared_losses[i]);
    }
}

static void
count_starved (HwRouted *self)
{
  HwSubscription *subscription = &self->parent_instance;
  const guint64 *starved = self->route.scheduler.starved;

  for (guint i = 0; i < HW_N_PRINCIPAL_CLASSES; i++)
    {
      hw_subscription_count (subscription, hw_metric_route_starved (subscription->subscriber, i),
                             starved[i] - self->counted.starved[i]);
      self->counted.starved[i] = starved[i];
    }
}

/* --- Offers and takes ----------------------------------------------------------------------- */

static HwOffer
routed_offer (HwSubscription *subscription, HwEvent *event, HwInstant now)
{
  HwRouted *self = (HwRouted *) subscription;
  guint64 lost = self->route.lost;
  HwOffer offer = { 0 };

  /* The sink gets the event at once only while nothing else waits. Then the event overtakes nobody,
   * no deficit is owed, and the order is the one that the scheduler would choose. */
  if (hw_route_is_idle (&self->route) &&
      hw_event_get_cost (event) <= self->route.options.budget_bytes &&
      hw_subscription_put (subscription, event))
    return (HwOffer){ .is_admitted = TRUE };
  if (hw_event_ignores_filters (event))
    {
      self->last = hw_event_ref (event);
      hw_subscription_wake (subscription);
      return (HwOffer){ .is_admitted = TRUE };
    }

  offer.is_admitted = hw_route_offer (&self->route, event, &offer.n_evicted);
  offer.is_refused = !offer.is_admitted;
  if (self->route.lost != lost)
    {
      count_losses (self);
      hw_subscription_lose (subscription, self->route.lost - lost, self->route.lost_reason, event,
                            now);
    }
  /* A lost event leaves a gap, which the reader gets too. */
  hw_subscription_wake (subscription);
  return offer;
}

static void
routed_take (HwSubscription *subscription, HwTake *take)
{
  HwRouted *self = (HwRouted *) subscription;

  hw_take_from_route (take, &self->route, id_behind_route (self));
  count_starved (self);
  if (self->last == NULL || !hw_route_is_idle (&self->route) || !hw_take_fits (take, self->last))
    return;
  hw_take_add (take, self->last, self->last->id, FALSE);
  g_clear_pointer (&self->last, hw_event_unref);
}

static gboolean
routed_is_ready (HwSubscription *subscription)
{
  const HwRouted *self = (HwRouted *) subscription;

  return !hw_route_is_idle (&self->route) || self->last != NULL;
}

static void
routed_drop (HwSubscription *subscription)
{
  HwRouted *self = (HwRouted *) subscription;

  hw_route_drop (&self->route);
  g_clear_pointer (&self->last, hw_event_unref);
}

static void
routed_get_stats (HwSubscription *subscription, HwSubscriptionStats *stats)
{
  const HwRouted *self = (HwRouted *) subscription;
  const HwRoute *route = &self->route;
  guint n_last = self->last != NULL ? 1 : 0;
  guint64 last_id = id_behind_route (self);

  stats->queued = route->count + n_last;
  stats->queued_bytes = route->bytes;
  stats->lag = last_id + n_last - hw_route_get_resume_id (route, last_id);
  stats->lost_from = &route->lost_from;
  stats->route =
    (HwRouteStats){ .active_principals = route->scheduler.ring.length, .bytes = route->bytes };
  memcpy (stats->route.starved, route->scheduler.starved, sizeof stats->route.starved);
  memcpy (stats->route.losses, route->losses, sizeof stats->route.losses);
  memcpy (stats->route.shared_losses, route->shared_losses, sizeof stats->route.shared_losses);
}

static void
routed_list_principals (HwSubscription *subscription, GArray *stats)
{
  hw_route_list_principals (&((HwRouted *) subscription)->route, stats);
}

/* --- Construction --------------------------------------------------------------------------- */

static void
hw_routed_finalize (GObject *object)
{
  HwRouted *self = (HwRouted *) object;

  hw_route_clear (&self->route);
  g_clear_pointer (&self->last, hw_event_unref);
  G_OBJECT_CLASS (hw_routed_parent_class)->finalize (object);
}

static void
hw_routed_class_init (HwRoutedClass *klass)
{
  G_OBJECT_CLASS (klass)->finalize = hw_routed_finalize;
  klass->offer = routed_offer;
  klass->take = routed_take;
  klass->is_ready = routed_is_ready;
  klass->drop = routed_drop;
  klass->get_stats = routed_get_stats;
  klass->list_principals = routed_list_principals;
}

static void
hw_routed_init (HwRouted *self)
{
}

HwSubscription *
hw_routed_new (const HwSubscriptionHost *host, const HwSubscribeOptions *options)
{
  HwRouted *self = g_object_new (hw_routed_get_type (), NULL);

  hw_subscription_setup (&self->parent_instance, host, options);
  hw_route_init (&self->route, &options->route);
  return &self->parent_instance;
}

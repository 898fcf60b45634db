/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/reading/fair.h"

/* One take handles at most this many events that are missing from the log, which bounds its
 * work. */
#define LOSSES_PER_TAKE 1024

typedef struct
{
  HwSubscription parent_instance;

  HwFairQueues *queues; /* owned, nullable: NULL once the subscriber has left */
  HwEvent *last;        /* owned, nullable: `session_closed` takes no turn, but comes last */
  HwFairStats counted;  /* the statistics as they were last added to the metrics */
} HwFair;

typedef HwSubscriptionClass HwFairClass;

static GType hw_fair_get_type (void);
G_DEFINE_FINAL_TYPE (HwFair, hw_fair, HW_TYPE_SUBSCRIPTION)

/* Returns: the state with which the scheduler serves @queues within the remaining budget of @take.
 * hw_fair_queues_lose_event() invalidates that state, because it may remove the current queue. */
static HwSchedulerCall
begin_call (const HwTake *take, const HwFairQueues *queues)
{
  return hw_fair_queues_begin (queues, take->max_cost, take->cost, take->n_events > 0);
}

void
hw_take_from_fair_queues (HwTake *self, HwFairQueues *queues, guint64 last_id, gboolean is_replay)
{
  HwLogCache *cache = self->subscription->cache;
  guint n_queues = hw_fair_queues_get_stats (queues).n_queues;
  HwSchedulerCall call = begin_call (self, queues);

  for (guint n_lost = 0; self->n < self->max_events && n_lost < LOSSES_PER_TAKE;)
    {
      HwFairNext next = hw_fair_queues_next (queues, &call);
      gboolean is_lost = FALSE;

      /* The event is looked up before the gap is sent, so that one gap reports a run of losses. */
      if (next.id > 0 && next.event == NULL)
        next.event = hw_log_cache_get (cache, next.id, n_queues, &is_lost);
      /* An outdated retained value counts as lost if its replacement may be lost, because the
       * subscriber would take it for the current value. */
      if (is_lost ||
          (next.event != NULL && hw_log_reader_is_stale (&self->subscription->reader, next.event)))
        {
          hw_fair_queues_lose_event (queues, &call);
          call = begin_call (self, queues);
          n_lost++;
        }
      else if (next.has_gap && hw_take_fits_notice (self))
        {
          g_autoptr (HwGap) gap = hw_fair_queues_pop_gap (queues, &call);

          hw_take_add_gap (self, gap, hw_fair_queues_get_resume_id (queues, last_id));
        }
      else if (!next.has_gap && next.event != NULL && hw_take_has_room (self, next.event))
        {
          g_autoptr (HwEvent) event = hw_event_ref (next.event);
          guint64 resume_id;

          hw_fair_queues_pop_event (queues, &call);
          resume_id = hw_fair_queues_get_resume_id (queues, last_id);
          hw_take_add (self, event, resume_id, is_replay);
          /* The position is 0 as long as event 1 still waits. A resume id of 0 normally means
           * "no position", but this one must be sent. A reader that reconnected without a position
           * would start anew, and skip the events that are still waiting. */
          if (is_replay && resume_id == 0)
            self->deliveries[self->n - 1].is_at_start = self->subscription->tells_position;
        }
      else
        break;
    }
  if (hw_fair_queues_is_idle (queues))
    hw_log_cache_clear (cache);
}

/* --- The mode -------------------------------------------------------------------------------- */

/* Returns: the position once nothing waits in the queues. */
static guint64
get_end_id (const HwFair *self)
{
  const HwSubscription *subscription = &self->parent_instance;

  return self->last != NULL ? self->last->id - 1
                            : MIN (subscription->end_id, subscription->log->last_id);
}

/* Brings the metrics up to date, and reports new losses to the security monitor. @event:
 * (nullable): the event that is being published, whose principal the report names. Returns: the
 * number of events that were lost since the last call. */
static guint
count (HwFair *self, HwEvent *event, HwInstant now)
{
  HwSubscription *subscription = &self->parent_instance;
  HwFairStats stats = hw_fair_queues_get_stats (self->queues);
  guint64 all = 0;

  for (guint i = 0; i < HW_N_PRINCIPAL_CLASSES; i++)
    {
      guint64 lost = stats.lost[i] - self->counted.lost[i];

      hw_subscription_count (subscription,
                             hw_metric_route_drops (subscription->subscriber, i, HW_DROP_BUDGET),
                             lost);
      hw_subscription_count (subscription, hw_metric_route_starved (subscription->subscriber, i),
                             stats.starved[i] - self->counted.starved[i]);
      all += lost;
    }
  self->counted = stats;
  if (all > 0)
    hw_subscription_lose (subscription, all, HW_GAP_BUDGET, event, now);
  return (guint) all;
}

/* Whether the event @id, which has left the history, should still be delivered from the reserve.
 * @n_waiting: the number of ids in its queue.
 *
 * hw_fair_queues_push() removes the ids of lost events from the front of a queue, and stops at a
 * reserved event. Principals beyond the setting route-principals share queues, so the lost ids of a
 * flood could pile up without bound behind the reserved event of a quiet principal. That event is
 * therefore given up once more ids are waiting than the history and the reserve have events. */
static gboolean
is_reserved (guint64 id, guint64 n_waiting, gconstpointer user_data)
{
  const HwSubscription *subscription = user_data;
  const HwLog *log = subscription->log;
  guint64 n_events = log->last_id + 1 - hw_log_get_start (log);

  return subscription->reader.accepts_holes && hw_reserve_lookup (log->reserve, id) != NULL &&
         n_waiting <= n_events + hw_reserve_get_stats (log->reserve).length;
}

static HwOffer
fair_offer (HwSubscription *subscription, HwEvent *event, HwInstant now)
{
  HwFair *self = (HwFair *) subscription;
  HwOffer offer = { .is_admitted = TRUE };

  if (hw_fair_queues_is_idle (self->queues) && hw_subscription_put (subscription, event))
    return offer;
  /* The only published event that ignores filters is `session_closed`, the last event of a bus. It
   * waits outside the queues, because it could otherwise overtake the events of other principals.
   */
  if (hw_event_ignores_filters (event))
    self->last = hw_event_ref (event);
  else
    {
      hw_fair_queues_push (self->queues, event,
                           &(HwFairLog){ hw_log_get_first_id (subscription->log), is_reserved,
                                         subscription });
      offer.n_evicted = count (self, event, now);
    }
  hw_subscription_wake (subscription);
  return offer;
}

static void
fair_take (HwSubscription *subscription, HwTake *take)
{
  HwFair *self = (HwFair *) subscription;

  if (self->queues == NULL)
    return;
  hw_take_from_fair_queues (take, self->queues, get_end_id (self), FALSE);
  count (self, NULL, take->now);
  if (self->last != NULL && hw_fair_queues_is_idle (self->queues) &&
      hw_take_fits (take, self->last))
    {
      g_autoptr (HwEvent) last = g_steal_pointer (&self->last);

      hw_take_add (take, last, last->id, FALSE);
    }
}

static gboolean
fair_is_ready (HwSubscription *subscription)
{
  const HwFair *self = (HwFair *) subscription;

  return self->last != NULL || (self->queues != NULL && !hw_fair_queues_is_idle (self->queues));
}

static void
fair_drop (HwSubscription *subscription)
{
  HwFair *self = (HwFair *) subscription;

  g_clear_pointer (&self->queues, hw_fair_queues_free);
  g_clear_pointer (&self->last, hw_event_unref);
}

static void
fair_get_stats (HwSubscription *subscription, HwSubscriptionStats *stats)
{
  const HwFair *self = (HwFair *) subscription;
  guint n_last = self->last != NULL ? 1 : 0;
  guint64 end_id = get_end_id (self);
  HwFairStats own;

  if (self->queues == NULL)
    return;
  own = hw_fair_queues_get_stats (self->queues);
  stats->queued = (guint) MIN (own.count + n_last, G_MAXUINT);
  stats->queued_in_log = stats->queued - n_last - (guint) own.held;
  stats->queued_bytes = own.held_bytes;
  stats->index_bytes = own.index_bytes;
  stats->lag = end_id + n_last - hw_fair_queues_get_resume_id (self->queues, end_id);
  stats->lost_from = hw_fair_queues_get_loss_tally (self->queues);
  stats->route = (HwRouteStats){ .active_principals = own.n_queues, .bytes = own.held_bytes };
  for (guint i = 0; i < HW_N_PRINCIPAL_CLASSES; i++)
    {
      stats->route.starved[i] = own.starved[i];
      stats->route.losses[HW_GAP_BUDGET][i] = own.lost[i];
    }
}

static void
fair_list_principals (HwSubscription *subscription, GArray *stats)
{
  const HwFair *self = (HwFair *) subscription;

  if (self->queues != NULL)
    hw_fair_queues_list_principals (self->queues, stats);
}

static void
hw_fair_class_init (HwFairClass *klass)
{
  klass->offer = fair_offer;
  klass->take = fair_take;
  klass->is_ready = fair_is_ready;
  klass->drop = fair_drop;
  klass->get_stats = fair_get_stats;
  klass->list_principals = fair_list_principals;
}

static void
hw_fair_init (HwFair *self)
{
}

HwSubscription *
hw_fair_new (const HwSubscriptionHost *host, const HwSubscribeOptions *options)
{
  HwFair *self = g_object_new (hw_fair_get_type (), NULL);

  hw_subscription_setup (&self->parent_instance, host, options);
  self->queues = hw_fair_queues_new (&options->route, HW_GAP_BUDGET);
  return &self->parent_instance;
}

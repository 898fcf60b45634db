/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/reading/modes.h"

/* The default reader has no queue, but a place in the log. That place runs over raw ids, but only
 * up to the last event that was offered: an offer has passed gate and filter, so there is nothing
 * to look for behind it. `next_id` counts only while events wait: the first one that has to wait
 * sets it. So a reader that keeps up neither looks at what does not match nor lags on it.
 *
 * After a gap, the reader continues with the oldest event, although faster publishers will soon
 * overtake it again. Skipping ahead would cause fewer gaps, but would lose events that the log
 * still has. */
typedef struct
{
  HwSubscription parent_instance;

  guint64 next_id; /* to look at */
  guint64 last_id; /* of the last event that had to wait; under `next_id`: nothing waits */
  guint64 window;  /* ids of the bus that it may fall behind */
  HwGapReason reason;
} HwPosition;

typedef HwSubscriptionClass HwPositionClass;

static GType hw_position_get_type (void);
G_DEFINE_FINAL_TYPE (HwPosition, hw_position, HW_TYPE_SUBSCRIPTION)

static gboolean
is_caught_up (const HwPosition *self)
{
  return self->next_id > self->last_id;
}

static HwOffer
position_offer (HwSubscription *subscription, HwEvent *event, HwInstant now)
{
  HwPosition *self = (HwPosition *) subscription;

  if (is_caught_up (self))
    {
      if (hw_subscription_put (subscription, event))
        return (HwOffer){ .is_admitted = TRUE };
      self->next_id = event->id;
    }
  self->last_id = event->id;
  hw_subscription_wake (subscription);
  return (HwOffer){ .is_admitted = TRUE };
}

static void
position_skip (HwSubscription *subscription, guint64 first_id, guint64 last_id)
{
  HwPosition *self = (HwPosition *) subscription;

  if (is_caught_up (self))
    self->next_id = first_id;
  self->last_id = last_id;
  hw_subscription_wake (subscription);
}

/* The first id of the window, in which nothing is lost. */
static guint64
first_of_window (HwPosition *self)
{
  const HwLog *log = self->parent_instance.log;
  guint64 first_kept = hw_log_reader_skip_losses (&self->parent_instance.reader, self->next_id);

  first_kept = MAX (first_kept, self->parent_instance.reader.first_id);
  return MAX (first_kept, log->last_id >= self->window ? log->last_id - self->window + 1 : 1);
}

/* FALSE: events are lost, and there is no room to say so. */
static gboolean
take_gap (HwPosition *self, HwTake *take)
{
  HwSubscription *subscription = take->subscription;
  guint64 first = first_of_window (self);
  HwGap gap = { .reason = self->reason };

  if (is_caught_up (self) || self->next_id >= first)
    return TRUE;
  if (!hw_take_fits_notice (take))
    return FALSE;
  gap.last_id = MIN (first - 1, self->last_id);
  gap.place.id = self->next_id;
  gap.count = gap.last_id - self->next_id + 1;
  gap.is_filtered = !hw_filter_is_empty (subscription->filter);
  gap.is_brief = !subscription->is_session;
  hw_take_add_gap (take, &gap, gap.last_id);
  hw_subscription_count (subscription, HW_METRIC_RECEIVER_LAGGED + (guint) subscription->subscriber,
                         gap.count);
  hw_subscription_lose (subscription, gap.count, gap.reason, NULL, take->now);
  self->next_id = gap.last_id + 1;
  return TRUE;
}

static void
position_take (HwSubscription *subscription, HwTake *take)
{
  HwPosition *self = (HwPosition *) subscription;
  guint looks = HW_DISPATCH_EVENTS;

  if (!take_gap (self, take))
    return;
  for (; !is_caught_up (self) && looks > 0; self->next_id++)
    {
      HwEvent *event;

      /* The event `last_id` matches and is above the floor, so no hole reaches beyond it. */
      self->next_id = hw_log_reader_skip_hole (&subscription->reader, self->next_id);
      event = hw_log_reader_get (&subscription->reader, self->next_id);
      /* The event is still on the disk, and not yet in memory. */
      if (event == NULL)
        return;
      if (!hw_filter_matches (subscription->filter, event))
        {
          looks--;
          continue;
        }
      if (!hw_take_fits (take, event))
        return;
      hw_take_add (take, event, self->next_id, FALSE);
    }
}

static gboolean
position_is_ready (HwSubscription *subscription)
{
  return !is_caught_up ((HwPosition *) subscription);
}

static void
position_drop (HwSubscription *subscription)
{
  HwPosition *self = (HwPosition *) subscription;

  self->next_id = self->last_id + 1;
}

/* A position holds no bytes, because the log holds the events. The counters tell how many events
 * wait, only roughly once a reader with a filter has lost some. */
static void
position_get_stats (HwSubscription *subscription, HwSubscriptionStats *stats)
{
  HwPosition *self = (HwPosition *) subscription;
  guint64 accounted = subscription->delivered + subscription->dropped;
  guint64 ids = self->last_id - self->next_id + 1;
  const HwEvent *newest = hw_log_lookup (subscription->log, subscription->log->last_id);
  guint64 first = first_of_window (self);

  if (is_caught_up (self))
    return;
  stats->queued = (guint) CLAMP (subscription->admitted - MIN (accounted, subscription->admitted),
                                 1, MIN (ids, G_MAXUINT));
  stats->lag = subscription->log->last_id - self->next_id + 1;
  if (self->next_id >= first)
    return;
  /* Each new event pushes an old one out, so the newest tells when that happened last. */
  stats->overrun = MIN (first - self->next_id, stats->queued);
  if (newest != NULL)
    stats->loss = (HwLoss){ newest->timestamp_us, self->reason };
}

static void
hw_position_class_init (HwPositionClass *klass)
{
  klass->offer = position_offer;
  klass->skip = position_skip;
  klass->take = position_take;
  klass->is_ready = position_is_ready;
  klass->drop = position_drop;
  klass->get_stats = position_get_stats;
}

static void
hw_position_init (HwPosition *self)
{
  self->next_id = 1;
}

HwSubscription *
hw_position_new (const HwSubscriptionHost *host, const HwSubscribeOptions *options)
{
  HwPosition *self = g_object_new (hw_position_get_type (), NULL);
  gboolean is_broadcast = options->mode == HW_MODE_BROADCAST;

  hw_subscription_setup (&self->parent_instance, host, options);
  self->window = is_broadcast ? host->log->options.channel_capacity : G_MAXUINT64;
  self->reason = is_broadcast ? HW_GAP_LAGGED : HW_GAP_RING;
  return &self->parent_instance;
}

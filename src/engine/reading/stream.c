/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/reading/modes.h"

/* Mode `stream` with `max-queued` queues events up to two caps, and evicts a reader whose queue is
 * full. An entry is an event or a warning. Warnings count for neither cap. */
typedef struct
{
  HwEvent *event;   /* owned, nullable */
  HwNotice *notice; /* owned, nullable */
} Entry;

typedef struct
{
  HwSubscription parent_instance;

  /* Each offer looks at these two, so they come first. */
  guint length;
  gboolean is_warned;

  /* `entries` is circular, and `capacity` a power of two. An empty queue has no memory, so an idle
   * reader is cheap. */
  guint capacity;
  guint head;
  Entry *entries;

  guint max_queued;
  guint live_count;
  guint64 max_queued_bytes;
  guint64 live_bytes;
} HwStream;

typedef HwSubscriptionClass HwStreamClass;

static GType hw_stream_get_type (void);
G_DEFINE_FINAL_TYPE (HwStream, hw_stream, HW_TYPE_SUBSCRIPTION)

/* --- The queue ------------------------------------------------------------------------------ */

static void
queue_append (HwStream *self, HwEvent *event, const HwNotice *notice)
{
  Entry *entry;

  if (self->length == self->capacity)
    {
      guint capacity = self->capacity > 0 ? self->capacity * 2 : 8;
      Entry *entries = g_new (Entry, capacity);

      for (guint i = 0; i < self->length; i++)
        entries[i] = self->entries[(self->head + i) & (self->capacity - 1)];
      g_free (self->entries);
      self->entries = entries;
      self->capacity = capacity;
      self->head = 0;
    }
  entry = &self->entries[(self->head + self->length++) & (self->capacity - 1)];
  entry->event = event != NULL ? hw_event_ref (event) : NULL;
  entry->notice = notice != NULL ? g_memdup2 (notice, sizeof *notice) : NULL;
}

static void
queue_remove_head (HwStream *self)
{
  Entry *entry = &self->entries[self->head];

  if (entry->event != NULL)
    {
      self->live_count--;
      self->live_bytes -= hw_event_get_size (entry->event);
    }
  g_clear_pointer (&entry->event, hw_event_unref);
  g_clear_pointer (&entry->notice, g_free);
  self->head = (self->head + 1) & (self->capacity - 1);
  if (--self->length > 0)
    return;
  g_clear_pointer (&self->entries, g_free);
  self->capacity = self->head = 0;
}

static HwQueueLevels
queue_levels (const HwStream *self)
{
  return (HwQueueLevels){
    .queued = self->live_count,
    .max_queued = self->max_queued,
    .queued_bytes = self->live_bytes,
    .max_queued_bytes = self->max_queued_bytes,
  };
}

/* --- Offers --------------------------------------------------------------------------------- */

/* A reader can be warned again at or under 37.5 % of both caps. */
static void
rearm_warning (HwStream *self)
{
  if (self->live_count * G_GUINT64_CONSTANT (8) <= self->max_queued * G_GUINT64_CONSTANT (3) &&
      self->live_bytes * 8 <= self->max_queued_bytes * 3)
    self->is_warned = FALSE;
}

/* A reader is warned at or over 75 % of one cap. */
static void
warn_if_slow (HwStream *self, HwEvent *event)
{
  HwSubscription *subscription = &self->parent_instance;
  HwNotice notice = {
    .kind = HW_NOTICE_SLOW_CLIENT_WARNING,
    .warning = {
      .levels = queue_levels (self),
      .last_event_id = event->id,
      .is_over_frames =
        self->live_count * G_GUINT64_CONSTANT (4) >= self->max_queued * G_GUINT64_CONSTANT (3),
      .is_over_bytes = self->live_bytes * 4 >= self->max_queued_bytes * 3,
    },
  };

  if (!notice.warning.is_over_frames && !notice.warning.is_over_bytes)
    return;
  self->is_warned = TRUE;
  hw_subscription_count (subscription, HW_METRIC_STREAM_WARNINGS + (guint) subscription->subscriber,
                         1);
  queue_append (self, NULL, &notice);
}

static HwOffer
evict (HwStream *self, HwEvent *event, gboolean is_over_bytes, HwInstant now)
{
  HwSubscription *subscription = &self->parent_instance;
  HwEvictionReason reason =
    is_over_bytes ? HW_EVICTION_QUEUE_BYTES_OVERFLOW : HW_EVICTION_QUEUE_OVERFLOW;
  HwNotice notice = {
    .kind = HW_NOTICE_EVICTED_OVERFLOW,
    .overflow = {
      .levels = queue_levels (self),
      .dropped_id = event->id,
      .is_over_bytes = is_over_bytes,
      .event_bytes = hw_event_get_size (event),
    },
  };

  hw_subscription_count (subscription,
                         hw_metric_stream_evictions (subscription->subscriber, reason), 1);
  hw_subscription_lose (subscription, 1, HW_GAP_FULL, event, now);
  hw_subscription_evict (subscription, &notice);
  return (HwOffer){ .is_refused = TRUE };
}

/* Offers an event first to the reader itself, then to the queue. */
static HwOffer
stream_offer (HwSubscription *subscription, HwEvent *event, HwInstant now)
{
  HwStream *self = (HwStream *) subscription;
  gsize size;

  if (self->length == 0 && hw_subscription_put (subscription, event))
    {
      if (self->is_warned)
        rearm_warning (self);
      return (HwOffer){ .is_admitted = TRUE };
    }
  size = hw_event_get_size (event);
  if (self->live_count >= self->max_queued)
    return evict (self, event, FALSE, now);
  if (self->live_count > 0 && self->live_bytes + size > self->max_queued_bytes)
    return evict (self, event, TRUE, now);

  queue_append (self, event, NULL);
  self->live_count++;
  self->live_bytes += size;
  if (self->is_warned)
    rearm_warning (self);
  if (!self->is_warned)
    warn_if_slow (self, event);
  hw_subscription_wake (subscription);
  return (HwOffer){ .is_admitted = TRUE };
}

/* --- Takes ---------------------------------------------------------------------------------- */

static void
stream_take (HwSubscription *subscription, HwTake *take)
{
  HwStream *self = (HwStream *) subscription;

  while (self->length > 0 && take->cost < take->max_cost)
    {
      const Entry *entry = &self->entries[self->head];

      if (entry->event != NULL ? !hw_take_fits (take, entry->event) : !hw_take_fits_notice (take))
        return;
      if (entry->event != NULL)
        hw_take_add (take, entry->event, entry->event->id, FALSE);
      else
        hw_take_add_notice (take, entry->notice, 0);
      queue_remove_head (self);
    }
}

static gboolean
stream_is_ready (HwSubscription *subscription)
{
  return ((HwStream *) subscription)->length > 0;
}

static void
stream_drop (HwSubscription *subscription)
{
  HwStream *self = (HwStream *) subscription;

  while (self->length > 0)
    queue_remove_head (self);
}

static void
stream_get_stats (HwSubscription *subscription, HwSubscriptionStats *stats)
{
  HwStream *self = (HwStream *) subscription;
  guint64 last_id = subscription->log->last_id;
  guint64 read_id = subscription->last_delivered_id;

  stats->queued = self->live_count;
  stats->queued_bytes = self->live_bytes;
  if (self->live_count == 0)
    return;
  /* The lag of a reader that has read nothing yet begins where it joined. A cursor from another
   * life of the bus counts as nothing read. */
  stats->lag = last_id - (read_id <= last_id ? MAX (read_id, subscription->joined_id)
                                             : subscription->joined_id);
}

/* --- Construction --------------------------------------------------------------------------- */

static void
hw_stream_class_init (HwStreamClass *klass)
{
  klass->offer = stream_offer;
  klass->take = stream_take;
  klass->is_ready = stream_is_ready;
  klass->drop = stream_drop;
  klass->get_stats = stream_get_stats;
}

static void
hw_stream_init (HwStream *self)
{
}

HwSubscription *
hw_stream_new (const HwSubscriptionHost *host, const HwSubscribeOptions *options)
{
  HwStream *self = g_object_new (hw_stream_get_type (), NULL);

  hw_subscription_setup (&self->parent_instance, host, options);
  self->max_queued = options->max_queued;
  self->max_queued_bytes = host->log->options.max_queued_bytes;
  return &self->parent_instance;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/reading/subscription.h"

#include "base/error.h"
#include "engine/reading/catch-up.h"
#include "engine/reading/value-reset.h"

#include <string.h>

G_DEFINE_ABSTRACT_TYPE (HwSubscription, hw_subscription, G_TYPE_OBJECT)

/* --- Construction --------------------------------------------------------------------------- */

static void
hw_subscription_dispose (GObject *object)
{
  HwSubscription *self = HW_SUBSCRIPTION (object);

  if (self->bus != NULL)
    hw_subscription_abort (self);
  g_clear_object (&self->bus);
  G_OBJECT_CLASS (hw_subscription_parent_class)->dispose (object);
}

static void
hw_subscription_finalize (GObject *object)
{
  HwSubscription *self = HW_SUBSCRIPTION (object);

  g_free (self->cache);
  g_clear_pointer (&self->log, hw_log_unref);
  g_clear_pointer (&self->metrics, hw_metrics_unref);
  g_clear_pointer (&self->security, hw_security_monitor_unref);
  g_clear_pointer (&self->filter, hw_filter_unref);
  g_clear_pointer (&self->gate, hw_gate_unref);
  g_clear_pointer (&self->scope.principal, hw_principal_unref);
  g_clear_pointer (&self->program, hw_principal_unref);
  g_free (self->owner);
  G_OBJECT_CLASS (hw_subscription_parent_class)->finalize (object);
}

static void
hw_subscription_class_init (HwSubscriptionClass *klass)
{
  GObjectClass *object_class = G_OBJECT_CLASS (klass);

  object_class->dispose = hw_subscription_dispose;
  object_class->finalize = hw_subscription_finalize;
}

static void
hw_subscription_init (HwSubscription *self)
{
  self->end_id = G_MAXUINT64;
  self->strict_max = G_MAXSIZE;
}

void
hw_subscribe_options_init (HwSubscribeOptions *options)
{
  HwLimits limits;

  *options = (HwSubscribeOptions){
    .mode = HW_MODE_STREAM,
    .uid = G_MAXUINT32,
    .subscriber = HW_SUBSCRIBER_OTHER,
  };
  hw_limits_init (&limits);
  hw_route_options_init (&options->route, &limits);
}

void
hw_subscribe_options_be_fair (HwSubscribeOptions *options)
{
  options->mode = HW_MODE_ROUTED;
  options->route.eviction = HW_EVICTION_FAIR;
  /* A reader needs time for each event, however small that is. */
  options->route.least_charge = options->route.quantum_bytes / HW_FAIR_AHEAD;
  options->is_fair = TRUE;
}

static void
clear_opening (HwSubscription *self)
{
  g_clear_pointer (&self->opening, hw_catch_up_free);
  self->has_opening = FALSE;
}

static void
on_events_read (gpointer user_data)
{
  hw_subscription_wake (user_data);
}

/* The other readers stay within the history. Retained values, for one, must not be followed by
 * older events of their topics. */
static void
admit_to_reserve (HwSubscription *self)
{
  if (self->is_session || self->mode == HW_MODE_BROADCAST || self->wants_values)
    return;
  self->reader.patterns = self->filter->patterns;
  self->reader.accepts_holes = self->is_fair;
  if (self->cache != NULL)
    self->cache->reader.accepts_holes = TRUE;
}

void
hw_subscription_setup (HwSubscription *self,
                       const HwSubscriptionHost *host,
                       const HwSubscribeOptions *options)
{
  self->bus = g_object_ref (host->bus);
  self->ended = host->ended;
  self->log = hw_log_ref (host->log);
  hw_log_expire (self->log, host->now);
  hw_log_reader_init (&self->reader, self->log, on_events_read, self);
  if (options->uses_log)
    {
      self->cache = g_new (HwLogCache, 1);
      hw_log_cache_init (self->cache, self->log, on_events_read, self);
    }
  self->metrics = host->metrics != NULL ? hw_metrics_ref (host->metrics) : NULL;
  self->security = host->security != NULL ? hw_security_monitor_ref (host->security) : NULL;
  self->number = host->number;
  self->offer = HW_SUBSCRIPTION_GET_CLASS (self)->offer;
  self->mode = options->mode;
  self->is_fair = options->is_fair;
  self->is_session =
    options->is_session || (options->mode == HW_MODE_STREAM && options->max_queued > 0);
  self->tells_position = options->tells_position || !self->is_session;
  self->owner = g_strdup (options->owner != NULL ? options->owner : "");
  self->uid = options->uid;
  self->program = options->program != NULL ? hw_principal_ref (options->program) : NULL;
  self->subscriber = options->subscriber;
  self->filter =
    options->filter != NULL ? hw_filter_ref (options->filter) : hw_filter_new (NULL, NULL, NULL);
  self->gate = options->gate != NULL ? hw_gate_ref (options->gate) : NULL;
  self->scope = options->scope;
  if (self->scope.principal != NULL)
    hw_principal_ref (self->scope.principal);
  self->has_missed_bus = !options->is_history_only && !options->is_fetch &&
                         hw_replay_has_missed_bus (self->log, &options->cursor);
  self->is_history_only = options->is_history_only || self->has_missed_bus ||
                          (options->is_fetch && options->cursor.wants_values);
  self->wants_values = options->cursor.wants_values && !self->is_session;
  self->is_selective = self->is_history_only || self->gate != NULL ||
                       self->scope.kind != HW_SCOPE_ALL || self->filter->types[0] != NULL;
  /* The replay has the event that is just being published, so the bus must not offer it too. */
  self->stamp = hw_replay_find_end (self->log, &options->cursor);
  self->joined_id =
    options->cursor.is_set ? MIN (options->cursor.last_event_id, self->stamp) : self->stamp;
  if (!self->is_session)
    self->last_delivered_id = self->joined_id;
  else if (options->cursor.is_set)
    self->last_delivered_id = options->cursor.last_event_id;
  admit_to_reserve (self);
  self->opening = hw_catch_up_new (self, options, host->now);
  self->has_opening = self->opening != NULL;
}

/* --- Offers --------------------------------------------------------------------------------- */

/* Decides before cost, budget and wake-up, so that an event that is not admitted takes nothing from
 * anybody (decision 42). */
static gboolean
is_selected (HwSubscription *self, HwEvent *event)
{
  if (self->is_history_only || (self->gate != NULL && self->gate->state != HW_GATE_OPEN))
    return FALSE;
  return hw_scope_admits (&self->scope, event) && hw_filter_matches_type (self->filter, event);
}

HwOffer
hw_subscription_offer (HwSubscription *self, HwEvent *event, HwInstant now)
{
  guint64 id = event->id;

  if (self->is_ended || self->stamp >= id)
    return (HwOffer){ 0 };
  self->stamp = id;
  if (self->is_selective && !is_selected (self, event))
    return (HwOffer){ 0 };
  self->admitted++;
  return self->offer (self, event, now);
}

void
hw_subscription_skip (HwSubscription *self, guint64 last_id)
{
  HwSubscriptionClass *klass = HW_SUBSCRIPTION_GET_CLASS (self);

  if (self->stamp >= last_id || self->is_history_only ||
      (self->gate != NULL && self->gate->state != HW_GATE_OPEN))
    return;
  if (klass->skip != NULL)
    klass->skip (self, MAX (self->stamp, self->log->last_id) + 1, last_id);
  else
    hw_subscription_end_with_bus (self, HW_CLOSED_STOP);
}

static void
enter_delivery (HwSubscription *self, guint64 resume_id)
{
  self->delivered++;
  self->last_delivered_id = resume_id;
  hw_subscription_count (self, HW_METRIC_EVENTS_DELIVERED + (guint) self->subscriber, 1);
}

gboolean
hw_subscription_put (HwSubscription *self, HwEvent *event)
{
  guint64 id = event->id;

  if (self->sink == NULL || self->has_opening || self->is_resetting ||
      !self->sink->klass->put (self->sink, event, id))
    return FALSE;
  enter_delivery (self, id);
  return TRUE;
}

void
hw_subscription_wake (HwSubscription *self)
{
  if (self->sink != NULL)
    self->sink->klass->wake (self->sink);
}

/* --- Takes ---------------------------------------------------------------------------------- */

/* Whether an event of @size is within the bound of hw_subscription_take_within(). */
static gboolean
fits_strictly (const HwTake *self, gsize size)
{
  if (size <= self->subscription->strict_max &&
      self->bytes <= self->subscription->strict_max - size)
    return TRUE;
  if (self->n == 0)
    self->subscription->too_large = size;
  return FALSE;
}

gboolean
hw_take_fits_synthetic (const HwTake *self, gsize size)
{
  return self->n < self->max_events && (self->n == 0 || self->bytes + size <= self->max_bytes) &&
         fits_strictly (self, size);
}

gboolean
hw_take_fits_notice (const HwTake *self)
{
  return hw_take_fits_synthetic (self, HW_NOTICE_SIZE_MAX);
}

gboolean
hw_take_has_room (const HwTake *self, const HwEvent *event)
{
  return self->n < self->max_events &&
         (self->n_events == 0 || self->bytes + hw_event_get_size (event) <= self->max_bytes) &&
         fits_strictly (self, hw_event_get_size (event));
}

gboolean
hw_take_fits (const HwTake *self, const HwEvent *event)
{
  return hw_take_has_room (self, event) &&
         (self->n_events == 0 || self->cost + hw_event_get_cost (event) <= self->max_cost);
}

void
hw_take_add (HwTake *self, HwEvent *event, guint64 resume_id, gboolean is_replayed)
{
  self->subscription->admitted += is_replayed ? 1 : 0;
  enter_delivery (self->subscription, resume_id);
  self->deliveries[self->n++] = (HwDelivery){ hw_event_ref (event), resume_id };
  self->n_events++;
  self->bytes += hw_event_get_size (event);
  self->cost += hw_event_get_cost (event);
}

void
hw_take_add_synthetic (HwTake *self, HwEvent *event, guint64 resume_id)
{
  HwSubscription *subscription = self->subscription;

  if (subscription->is_session)
    resume_id = 0;
  if (resume_id > 0)
    subscription->last_delivered_id = resume_id;
  self->deliveries[self->n++] = (HwDelivery){ event, resume_id };
  self->bytes += hw_event_get_size (event);
}

void
hw_take_add_notice (HwTake *self, const HwNotice *notice, guint64 resume_id)
{
  HwSubscription *subscription = self->subscription;

  hw_take_add_synthetic (self,
                         hw_notice_to_event (notice, subscription->last_delivered_id,
                                             subscription->log->system, self->now),
                         resume_id);
}

/* Makes @resume_id the position of the last notice, even if it is 0. */
static void
confirm_position (HwTake *self, guint64 resume_id)
{
  HwDelivery *delivery = &self->deliveries[self->n - 1];

  if (!self->subscription->tells_position)
    return;
  delivery->resume_id = resume_id;
  delivery->is_at_start = resume_id == 0;
}

void
hw_take_add_position (HwTake *self, const HwNotice *notice, guint64 resume_id)
{
  hw_take_add_notice (self, notice, resume_id);
  confirm_position (self, resume_id);
}

/* Returns: why @log lacks event @id. */
static HwGapReason
explain_loss (const HwLog *log, guint64 id)
{
  if (log->first_id == 0)
    return id <= log->expired_id ? HW_GAP_RETENTION : HW_GAP_RING;
  return id < log->first_id ? HW_GAP_RETENTION : HW_GAP_DAMAGED;
}

void
hw_take_add_gap (HwTake *self, const HwGap *gap, guint64 resume_id)
{
  HwSubscription *subscription = self->subscription;
  HwGap told = *gap;
  guint64 told_id;
  gboolean starts_over = gap->reason == HW_GAP_UNKNOWN_POSITION;

  if (starts_over && !subscription->is_session)
    subscription->last_delivered_id = 0;
  if (told.reason == HW_GAP_RING &&
      (told.last_id == subscription->log->start_id ||
       (told.last_id < subscription->log->start_id &&
        explain_loss (subscription->log, told.place.id) == HW_GAP_DAMAGED)))
    {
      told.reason = HW_GAP_RESTART;
      told.count = 0;
    }
  else if (told.reason == HW_GAP_RING)
    told.reason = explain_loss (subscription->log, told.place.id);
  subscription->gaps_told++;
  hw_subscription_count (subscription, HW_METRIC_GAPS_DELIVERED + (guint) subscription->subscriber,
                         1);
  told.resets_values = subscription->wants_values;
  /* A subscriber that loses its connection before the values arrive must not resume after the gap.
   */
  hw_take_add_synthetic (self, hw_gap_to_event (&told, subscription->log->system, self->now),
                         told.resets_values ? 0 : resume_id);
  if (starts_over && !told.resets_values)
    confirm_position (self, resume_id);
  if (!told.resets_values)
    return;
  told_id = subscription->last_delivered_id;
  subscription->last_delivered_id = resume_id;
  /* A route may have delivered any later event before the gap. */
  hw_value_reset_begin (subscription,
                        subscription->mode == HW_MODE_ROUTED ? subscription->log->last_id
                                                             : gap->last_id,
                        told_id);
  self->max_events = self->n;
}

void
hw_take_from_route (HwTake *self, HwRoute *route, guint64 last_id)
{
  HwSchedulerCall call = hw_route_begin (route, self->max_cost, self->cost, self->n_events > 0);

  /* A full reply does not ask the route again, because that would begin the next turn. */
  while (self->n < self->max_events)
    {
      HwRouteNext next = hw_route_next (route, &call);

      if (next.event != NULL && hw_take_has_room (self, next.event))
        {
          g_autoptr (HwEvent) event = hw_route_pop_event (route, &call);

          hw_take_add (self, event, hw_route_get_resume_id (route, last_id), FALSE);
        }
      else if (next.gap != NULL && hw_take_fits_notice (self))
        {
          g_autoptr (HwGap) gap = hw_route_pop_gap (route, &call);

          hw_take_add_gap (self, gap, hw_route_get_resume_id (route, last_id));
        }
      else
        return;
    }
}

/* Returns: whether live events come next. */
static gboolean
take_catch_up (HwSubscription *self, HwTake *take)
{
  if (self->opening == NULL)
    return TRUE;
  if (!hw_catch_up_take (self->opening, take))
    return FALSE;
  if (self->is_history_only)
    {
      /* A fetch has no number, and ends with its call. */
      if (self->number > 0)
        hw_subscription_end_with_bus (self, self->has_missed_bus ? HW_CLOSED_BUS : HW_CLOSED_END);
      self->end_id = hw_catch_up_get_end_id (self->opening);
    }
  clear_opening (self);
  return TRUE;
}

static gboolean
is_idle (HwSubscription *self)
{
  return self->opening == NULL && !HW_SUBSCRIPTION_GET_CLASS (self)->is_ready (self);
}

/* A reader that nothing comes for would keep an old id. After a break nobody could tell whether it
 * has missed something (decision 81). */
static gboolean
is_position_due (HwSubscription *self)
{
  guint64 due_id = self->is_session ? self->due_id : MAX (self->log->old_id, self->due_id);

  return self->last_delivered_id < due_id && self->tells_position && !self->is_ended &&
         !self->is_history_only;
}

void
hw_subscription_refresh_position (HwSubscription *self)
{
  if (self->is_resetting || !is_idle (self))
    return;
  self->due_id = hw_log_get_position (self->log, self->log->last_id);
  if (is_position_due (self))
    hw_subscription_wake (self);
}

/* A reader that comes from another machine of a cluster can be ahead of the log. */
static guint64
get_last_offered_id (const HwSubscription *self)
{
  return MAX (self->log->last_id, self->joined_id);
}

static void
take_last_words (HwSubscription *self, HwTake *take)
{
  static const HwNotice position = { .kind = HW_NOTICE_POSITION };
  guint64 last_id = MIN (self->end_id, get_last_offered_id (self));

  if (is_position_due (self) && hw_take_fits_notice (take))
    {
      hw_take_add_position (take, &position, last_id);
      self->last_delivered_id = last_id;
    }
  if (self->has_closing && hw_take_fits_notice (take))
    {
      hw_take_add_notice (take, &self->closing, hw_log_get_position (self->log, last_id));
      self->has_closing = FALSE;
    }
}

guint
hw_subscription_take (HwSubscription *self,
                      HwInstant now,
                      guint max_events,
                      gsize max_bytes,
                      guint64 max_cost,
                      HwDelivery *deliveries)
{
  HwSubscriptionClass *klass = HW_SUBSCRIPTION_GET_CLASS (self);
  HwTake take = {
    .subscription = self,
    .now = now,
    .deliveries = deliveries,
    .max_events = max_events,
    .max_bytes = max_bytes,
    .max_cost = max_cost,
  };

  g_return_val_if_fail (max_events > 0 && max_cost > 0, 0);

  if ((self->is_resetting && !hw_value_reset_take (&take, is_idle (self))) ||
      !take_catch_up (self, &take))
    return take.n;
  klass->take (self, &take);
  if ((self->has_closing || is_position_due (self)) && !self->is_resetting && is_idle (self))
    take_last_words (self, &take);
  return take.n;
}

guint
hw_subscription_take_within (HwSubscription *self,
                             HwInstant now,
                             guint max_events,
                             gsize max_bytes,
                             guint64 max_cost,
                             HwDelivery *deliveries,
                             gsize *too_large)
{
  guint n;

  self->strict_max = max_bytes;
  self->too_large = 0;
  n = hw_subscription_take (self, now, max_events, max_bytes, max_cost, deliveries);
  self->strict_max = G_MAXSIZE;
  *too_large = self->too_large;
  return n;
}

/* Whether the next event is being read from the store. */
static gboolean
is_waiting (const HwSubscription *self)
{
  return hw_log_reader_is_waiting (&self->reader) ||
         (self->cache != NULL && hw_log_reader_is_waiting (&self->cache->reader));
}

gboolean
hw_subscription_has_events (HwSubscription *self)
{
  return !is_waiting (self) && (self->is_resetting || !is_idle (self));
}

gboolean
hw_subscription_is_ready (HwSubscription *self)
{
  return !is_waiting (self) &&
         (self->has_closing || hw_subscription_has_events (self) || is_position_due (self));
}

gboolean
hw_subscription_is_finished (HwSubscription *self)
{
  return self->is_ended && !hw_subscription_is_ready (self) && !is_waiting (self);
}

/* --- The reader ----------------------------------------------------------------------------- */

gboolean
hw_subscription_attach (HwSubscription *self, HwSink *sink, GError **error)
{
  if (self->sink != NULL)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_BUSY,
                   "subscription %u is already being read; only one reader at a time is allowed",
                   self->number);
      return FALSE;
    }
  self->sink = sink;
  return TRUE;
}

void
hw_subscription_detach (HwSubscription *self, HwSink *sink)
{
  if (self->sink == sink)
    self->sink = NULL;
}

void
hw_subscription_set_subscriber (HwSubscription *self, HwSubscriberClass subscriber)
{
  self->subscriber = subscriber;
}

/* --- The end -------------------------------------------------------------------------------- */

void
hw_subscription_end (HwSubscription *self, gboolean is_evicted)
{
  if (self->is_ended)
    return;
  self->is_ended = TRUE;
  self->is_evicted = is_evicted;
  self->end_id = get_last_offered_id (self);
  self->ended (self->bus, self);
  hw_subscription_wake (self);
}

void
hw_subscription_abort (HwSubscription *self)
{
  /* The sink needs no wake-up, because the reader itself leaves. */
  self->sink = NULL;
  hw_subscription_end (self, FALSE);
  /* Events that the reader leaves behind count as dropped. */
  self->dropped += hw_subscription_get_stats (self).queued;
  HW_SUBSCRIPTION_GET_CLASS (self)->drop (self);
  clear_opening (self);
  hw_log_reader_clear (&self->reader);
  if (self->cache != NULL)
    hw_log_cache_clear (self->cache);
  self->has_closing = FALSE;
  self->is_resetting = FALSE;
}

static void
end_with (HwSubscription *self, const HwNotice *closing, gboolean is_evicted)
{
  self->closing = *closing;
  self->has_closing = TRUE;
  hw_subscription_end (self, is_evicted);
}

void
hw_subscription_end_with_bus (HwSubscription *self, HwClosedReason reason)
{
  if (self->is_session || self->is_ended)
    hw_subscription_end (self, FALSE);
  else
    end_with (self, &(HwNotice){ .kind = HW_NOTICE_CLOSED, .closed = reason }, FALSE);
}

void
hw_subscription_end_with_epoch (HwSubscription *self)
{
  hw_subscription_end_with_bus (self, HW_CLOSED_STOP);
  /* The id would appear with the next epoch, and so skip the events of that epoch up to it. */
  if (self->admitted == 0)
    self->end_id = 0;
}

void
hw_subscription_revoke (HwSubscription *self, HwClosedReason reason)
{
  HwSink *sink = self->sink;
  /* Any position would take such a reader past a gap or values that it has not received. */
  gboolean has_no_position = self->is_resetting || (self->has_opening && self->delivered == 0);

  hw_subscription_abort (self);
  self->sink = sink;
  /* The waiting events are dropped, so `closed` leaves the reader where it is. */
  self->end_id = has_no_position ? 0 : MIN (self->end_id, self->last_delivered_id);
  end_with (self, &(HwNotice){ .kind = HW_NOTICE_CLOSED, .closed = reason }, FALSE);
  hw_subscription_wake (self);
}

HwStall
hw_subscription_get_stall (HwSubscription *self)
{
  if (self->sink == NULL || self->sink->klass->get_stall == NULL)
    return HW_STALL_NONE;
  return self->sink->klass->get_stall (self->sink);
}

void
hw_subscription_evict (HwSubscription *self, const HwNotice *closing)
{
  static const char *const details[] = {
    [HW_STALL_NEVER_READ] = "never read; call StartSignals, Receive or OpenStream",
    [HW_STALL_NOT_ACKNOWLEDGED] = "not acknowledged; call Acknowledge for its signals",
  };
  HwStall stall = hw_subscription_get_stall (self);

  /* Such a reader does not see @closing. The monitor has the time of the last tick. */
  if (stall != HW_STALL_NONE && self->security != NULL)
    hw_security_monitor_add_limit (self->security, HW_SECURITY_SUBSCRIBER_STALLED, self->uid,
                                   self->program != NULL ? self->program->name : NULL,
                                   self->log->name, details[stall], (HwInstant){ 0 });
  end_with (self, closing, TRUE);
}

void
hw_subscription_evict_idle (HwSubscription *self, gint64 idle_ms, gint64 timeout_ms)
{
  const HwNotice for_session = {
    .kind = HW_NOTICE_EVICTED_IDLE_WRITER,
    .idle_writer = { .idle_ms = idle_ms, .timeout_ms = timeout_ms },
  };
  const HwNotice closed = { .kind = HW_NOTICE_CLOSED, .closed = HW_CLOSED_DEAD };

  if (self->is_ended)
    return;
  hw_subscription_count (self,
                         hw_metric_stream_evictions (self->subscriber,
                                                     HW_EVICTION_WRITER_IDLE_TIMEOUT),
                         1);
  hw_subscription_evict (self, self->is_session ? &for_session : &closed);
}

/* --- Numbers -------------------------------------------------------------------------------- */

void
hw_subscription_count (HwSubscription *self, guint series, guint64 amount)
{
  if (self->metrics != NULL)
    hw_metrics_add (self->metrics, series, (gint64) amount);
}

void
hw_subscription_lose (
  HwSubscription *self, guint64 n, HwGapReason reason, HwEvent *event, HwInstant now)
{
  self->dropped += n;
  self->loss = (HwLoss){ now.real_us, reason };
  if (self->security != NULL)
    {
      const HwSecurityReport loss = {
        .kind = HW_SECURITY_EVENTS_LOST,
        .count = 1,
        .uid = self->uid,
        .principal = event != NULL ? event->principal->name : NULL,
        .bus = self->log->name,
        .detail = hw_gap_reason_names[reason],
        .lost = n,
        .reader = "subscriber",
      };

      hw_security_monitor_add_event (self->security, &loss, now);
    }
}

static HwState
get_state (HwSubscription *self)
{
  if (self->is_ended)
    return self->is_evicted ? HW_STATE_EVICTED : HW_STATE_ENDED;
  return self->opening != NULL ? HW_STATE_REPLAYING : HW_STATE_LIVE;
}

HwSubscriptionStats
hw_subscription_get_stats (HwSubscription *self)
{
  HwSubscriptionStats stats = { .state = get_state (self), .loss = self->loss };

  HW_SUBSCRIPTION_GET_CLASS (self)->get_stats (self, &stats);
  if (self->opening != NULL)
    stats.index_bytes += hw_catch_up_get_index_bytes (self->opening);
  return stats;
}

static int
compare_stats (gconstpointer a, gconstpointer b)
{
  const HwPrincipalStat *first = a;
  const HwPrincipalStat *second = b;

  if (first->bytes != second->bytes)
    return first->bytes > second->bytes ? -1 : 1;
  return strcmp (first->principal->name, second->principal->name);
}

static void
clear_stat (gpointer data)
{
  hw_principal_unref (((HwPrincipalStat *) data)->principal);
}

static GArray *
collect_principals (HwSubscription *self)
{
  HwSubscriptionClass *klass = HW_SUBSCRIPTION_GET_CLASS (self);
  GArray *stats = g_array_new (FALSE, FALSE, sizeof (HwPrincipalStat));

  g_array_set_clear_func (stats, clear_stat);
  if (klass->list_principals != NULL)
    klass->list_principals (self, stats);
  return stats;
}

gboolean
hw_subscription_find_principal (HwSubscription *self, const char *name, HwPrincipalStat *stat)
{
  g_autoptr (GArray) stats = collect_principals (self);

  for (guint i = 0; i < stats->len; i++)
    if (g_str_equal (g_array_index (stats, HwPrincipalStat, i).principal->name, name))
      {
        *stat = g_array_index (stats, HwPrincipalStat, i);
        stat->principal = NULL;
        return TRUE;
      }
  return FALSE;
}

GArray *
hw_subscription_list_principals (HwSubscription *self)
{
  GArray *stats = collect_principals (self);

  g_array_sort (stats, compare_stats);
  if (stats->len > HW_PRINCIPALS_LISTED)
    g_array_set_size (stats, HW_PRINCIPALS_LISTED);
  return stats;
}

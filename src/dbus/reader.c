/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/reader.h"

#include "base/clock.h"
#include "engine/reading/request.h"
#include "dbus/variant.h"

/* The events of one answer: at most HW_REPLY_EVENTS and HW_REPLY_BYTES of event size, but at least
 * one event (decision 12). There are fewer where the peers leave much unread (HwDBusMeter). */
typedef struct
{
  HwDBusPeer *peer; /* owned */
  GVariantBuilder builder;
  guint max_events;
  guint count;
  gsize bytes;
  gsize bytes_max; /* once it has begun */
  gboolean is_full;
  gboolean has_resume_ids;
} Reply;

/* @max_events: from 1; @has_resume_ids: whether `extra` says where to resume (routed mode). */
static void
reply_init (Reply *self, HwDBusPeer *peer, guint max_events, gboolean has_resume_ids)
{
  *self = (Reply){
    .peer = hw_dbus_peer_ref (peer),
    .max_events = CLAMP (max_events, 1, HW_REPLY_EVENTS),
    .has_resume_ids = has_resume_ids,
  };
  g_variant_builder_init (&self->builder, G_VARIANT_TYPE (HW_VARIANT_EVENTS));
}

/* Begins with a first event of @bytes, if it has not begun. FALSE: it must wait for room. */
static gboolean
reply_begin (Reply *self, gsize bytes)
{
  if (self->count == 0)
    self->bytes_max = MIN (hw_dbus_account_get_room (&self->peer->account, bytes), HW_REPLY_BYTES);
  return self->bytes_max > 0;
}

static void
add (Reply *self, HwEvent *event, guint64 resume_id)
{
  gboolean has_resume_id = self->has_resume_ids || hw_event_is_synthetic (event);

  g_variant_builder_add_value (&self->builder,
                               hw_variant_new_event (event, has_resume_id ? resume_id : 0));
  self->count++;
  self->bytes += hw_event_get_size (event);
  hw_dbus_account_collect (&self->peer->account, (gssize) hw_event_get_size (event));
  self->is_full = self->count >= self->max_events || self->bytes >= self->bytes_max;
}

/* FALSE: the event must wait, for room or for the next answer; then nothing behind it is taken. */
static gboolean
reply_offer (Reply *self, HwEvent *event, guint64 resume_id)
{
  if (self->is_full || !reply_begin (self, hw_event_get_size (event)))
    return FALSE;
  if (self->count > 0 && self->bytes + hw_event_get_size (event) > self->bytes_max)
    {
      self->is_full = TRUE;
      return FALSE;
    }
  add (self, event, resume_id);
  return TRUE;
}

/* Adds what was taken from a subscription under the same bounds. The events are (transfer full). */
static void
reply_add (Reply *self, const HwDelivery *deliveries, guint n)
{
  for (guint i = 0; i < n; i++)
    {
      add (self, deliveries[i].event, deliveries[i].resume_id);
      hw_event_unref (deliveries[i].event);
    }
}

static void
reply_clear (Reply *self)
{
  g_variant_builder_clear (&self->builder);
  if (self->peer != NULL)
    hw_dbus_account_collect (&self->peer->account, -(gssize) self->bytes);
  g_clear_pointer (&self->peer, hw_dbus_peer_unref);
  self->bytes = 0;
  self->is_full = TRUE;
}

/* Answers @call, (transfer full), and clears @self. */
static void
reply_send (Reply *self, HwDBusCall *call)
{
  GVariant *events = g_variant_builder_end (&self->builder);

  hw_dbus_call_deliver (call, g_variant_new_tuple (&events, 1));
  reply_clear (self);
}

struct _HwDBusReceive
{
  HwDBusCharge charge;
  HwSubscription *subscription; /* owned */
  HwDBusCall *call;             /* owned until it is answered */
  Reply reply;
  HwDBusWaiter waiter;
  guint64 max_cost;
  guint timeout_ms;
  gboolean is_fetch; /* Fetch() waits here, not Receive() */
  gsize wants_bytes; /* of the event that waits for room */
  gboolean is_expired;
  guint deadline; /* source */
  guint turn;     /* source: looks again in the next turn of the loop */
  HwDBusReceiveDone done;
  gpointer user_data;
};

static void on_room (HwDBusWaiter *waiter);
static void on_late (HwDBusWaiter *waiter);

HwDBusReceive *
hw_dbus_receive_new (HwSubscription *subscription,
                     HwDBusCall *call,
                     guint max_events,
                     guint64 max_cost,
                     guint timeout_ms,
                     HwDBusReceiveDone done,
                     gpointer user_data)
{
  HwDBusReceive *self = g_new0 (HwDBusReceive, 1);

  self->subscription = g_object_ref (subscription);
  self->call = call;
  call->arguments = NULL;
  self->max_cost = max_cost;
  self->timeout_ms = timeout_ms;
  self->done = done;
  self->user_data = user_data;
  self->waiter.go = on_room;
  self->waiter.expire = on_late;
  reply_init (&self->reply, call->peer,
              subscription->is_fair ? MIN (max_events, HW_FAIR_AHEAD) : max_events,
              subscription->mode == HW_MODE_ROUTED);
  return self;
}

static void
finish (HwDBusReceive *self, gboolean is_closed)
{
  hw_dbus_charge_release (&self->charge);
  hw_dbus_waiter_cancel (&self->waiter);
  g_clear_handle_id (&self->deadline, g_source_remove);
  g_clear_handle_id (&self->turn, g_source_remove);
  self->done (self, is_closed, self->user_data);
  reply_clear (&self->reply);
  g_object_unref (self->subscription);
  g_free (self);
}

static void
finish_with_events (HwDBusReceive *self)
{
  reply_send (&self->reply, g_steal_pointer (&self->call));
  finish (self, FALSE);
}

static void
finish_with_error (HwDBusReceive *self, GError *error, gboolean is_closed)
{
  hw_dbus_call_fail (g_steal_pointer (&self->call), error);
  finish (self, is_closed);
}

static void
finish_closed (HwDBusReceive *self)
{
  const HwSubscription *subscription = self->subscription;
  GError *error;

  /* A subscription ends with headwayd, but the bus of a Fetch() will be there again. */
  if (!self->is_fetch)
    error = g_error_new (HW_ERROR, HW_ERROR_CLOSED,
                         "subscription %u has ended and has no events left", subscription->number);
  else if (self->call->door->is_shut_down)
    error = g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE, "headwayd is stopping");
  else
    error = hw_error_new_closed (subscription->log->name);
  finish_with_error (self, error, TRUE);
}

/* Only for Fetch(): a subscription ends by itself when its owner leaves. */
static void
on_peer_left (HwDBusCharge *charge)
{
  finish_with_error (HW_DBUS_OWNER (charge, HwDBusReceive, charge),
                     g_error_new_literal (HW_ERROR, HW_ERROR_CLOSED, "the caller has disconnected"),
                     TRUE);
}

/* Takes what the peer has room for. @is_last: one event goes out even where there is little room.
 *
 * Returns: FALSE: something waits, but there is no room for it. */
static gboolean
pull (HwDBusReceive *self, gboolean is_last)
{
  Reply *reply = &self->reply;
  HwDBusAccount *account = &reply->peer->account;
  gboolean is_strict = reply->count > 0 || !reply_begin (reply, HW_REPLY_BYTES);
  HwDelivery deliveries[HW_REPLY_EVENTS];
  gsize too_large = 0;
  guint n;

  if (is_strict && !reply_begin (reply, 0) && !hw_subscription_is_ready (self->subscription))
    return TRUE;
  if (is_strict && is_last && hw_dbus_account_get_unread (account) < HW_REPLY_BYTES)
    {
      reply->bytes_max = HW_REPLY_BYTES;
      is_strict = FALSE;
    }
  if (is_strict)
    n = hw_subscription_take_within (self->subscription, hw_clock_now (),
                                     reply->max_events - reply->count,
                                     reply->bytes_max - MIN (reply->bytes, reply->bytes_max),
                                     self->max_cost, deliveries, &too_large);
  else
    n = hw_subscription_take (self->subscription, hw_clock_now (), reply->max_events,
                              reply->bytes_max, self->max_cost, deliveries);
  reply_add (reply, deliveries, n);
  self->wants_bytes = too_large;
  reply->is_full = reply->is_full || (reply->count > 0 && too_large > 0);
  return reply->count > 0 || too_large == 0;
}

static void look_in_next_turn (HwDBusReceive *self);

/* A fetch goes on to the end of the replay, however far the filter makes it look. Its timeout is
 * for new events, so an empty answer never means that the search was cut short. */
static gboolean
is_fetching (HwDBusReceive *self)
{
  return self->is_fetch && self->subscription->opening != NULL && !self->reply.is_full &&
         (!self->is_expired || self->reply.count == 0);
}

/* The last word goes with the events before it, because there may be no further call. */
static gboolean
must_pull (HwDBusReceive *self)
{
  return self->reply.count == 0 || is_fetching (self) ||
         (self->subscription->has_closing && !self->reply.is_full);
}

/* Returns: FALSE once the call is answered. */
static gboolean
look (HwDBusReceive *self)
{
  if (must_pull (self) && !pull (self, FALSE))
    {
      hw_dbus_waiter_wait (&self->waiter, &self->reply.peer->account, self->wants_bytes, 0);
      return TRUE;
    }
  if (is_fetching (self))
    {
      /* Events that come from the disk wake it. */
      if (!hw_log_reader_is_waiting (&self->subscription->reader))
        look_in_next_turn (self);
      return TRUE;
    }
  if (self->reply.count > 0)
    finish_with_events (self);
  else if (hw_subscription_is_finished (self->subscription))
    finish_closed (self);
  else if (hw_subscription_is_ready (self->subscription))
    {
      /* All it has looked at so far was held back by the filter. */
      look_in_next_turn (self);
      return TRUE;
    }
  else if (self->timeout_ms == 0 || self->is_expired)
    finish_with_events (self);
  else
    return TRUE;
  return FALSE;
}

static void
on_room (HwDBusWaiter *waiter)
{
  look (HW_DBUS_OWNER (waiter, HwDBusReceive, waiter));
}

static void
on_late (HwDBusWaiter *waiter)
{
  HwDBusReceive *self = HW_DBUS_OWNER (waiter, HwDBusReceive, waiter);

  finish_with_error (self, hw_dbus_account_new_error (&self->reply.peer->account), FALSE);
}

static gboolean
on_turn (gpointer user_data)
{
  HwDBusReceive *self = user_data;

  self->turn = 0;
  look (self);
  return G_SOURCE_REMOVE;
}

/* Between two dispatches, before anything less urgent. */
static void
look_in_next_turn (HwDBusReceive *self)
{
  if (self->turn == 0)
    self->turn = g_idle_add_full (G_PRIORITY_DEFAULT, on_turn, self, NULL);
}

static gboolean
on_deadline (gpointer user_data)
{
  HwDBusReceive *self = user_data;

  self->deadline = 0;
  self->is_expired = TRUE;
  if (self->turn == 0 && !is_fetching (self))
    finish_with_events (self);
  return G_SOURCE_REMOVE;
}

void
hw_dbus_receive_start (HwDBusReceive *self)
{
  GError *error = NULL;

  if (!look (self))
    return;
  if (!hw_dbus_charge_take (&self->charge, self->reply.peer, HW_DBUS_CHARGE_CALL, 0,
                            self->is_fetch ? on_peer_left : NULL, &error))
    {
      finish_with_error (self, error, FALSE);
      return;
    }
  if (self->timeout_ms == 0)
    return;
  self->deadline = g_timeout_add (self->timeout_ms, on_deadline, self);
}

gboolean
hw_dbus_receive_put (HwDBusReceive *self, HwEvent *event, guint64 resume_id)
{
  look_in_next_turn (self);
  /* A budget is kept by the subscription alone. */
  return self->max_cost == G_MAXUINT64 && reply_offer (&self->reply, event, resume_id);
}

void
hw_dbus_receive_wake (HwDBusReceive *self)
{
  look_in_next_turn (self);
}

void
hw_dbus_receive_end (HwDBusReceive *self)
{
  /* The last answer has an event even where there is little room for it. */
  if (must_pull (self))
    pull (self, self->reply.count == 0);
  if (self->reply.count > 0)
    finish_with_events (self);
  else
    finish_closed (self);
}

/* --- Fetch() -------------------------------------------------------------------------------- */

struct _HwDBusFetch
{
  HwSink sink;                  /* first: the subscription knows only that */
  HwSubscription *subscription; /* owned */
  HwDBusReceive *receive;       /* owned until it is done */
  GQueue *pending;              /* borrowed, outlives self */
  GList link;                   /* in @pending */
};

static gboolean
fetch_put (HwSink *sink, HwEvent *event, guint64 resume_id)
{
  return hw_dbus_receive_put (((HwDBusFetch *) sink)->receive, event, resume_id);
}

static void
fetch_wake (HwSink *sink)
{
  hw_dbus_receive_wake (((HwDBusFetch *) sink)->receive);
}

static const HwSinkClass fetch_sink_class = { fetch_put, fetch_wake };

static void
on_fetched (HwDBusReceive *receive, gboolean is_closed, gpointer user_data)
{
  HwDBusFetch *self = user_data;

  g_queue_unlink (self->pending, &self->link);
  hw_subscription_detach (self->subscription, &self->sink);
  hw_subscription_abort (self->subscription);
  g_object_unref (self->subscription);
  g_free (self);
}

static gboolean
check_arguments (guint64 after_id, guint max_events, GError **error)
{
  if (after_id > HW_ID_MAX)
    {
      hw_set_error_with_limit (error, HW_ERROR_INVALID_OPTION, (gint64) HW_ID_MAX,
                               "after_id is %" G_GUINT64_FORMAT
                               "; expected 0 to %" G_GUINT64_FORMAT,
                               after_id, HW_ID_MAX);
      return FALSE;
    }
  if (max_events == 0)
    {
      hw_set_error_with_limit (
        error, HW_ERROR_INVALID_OPTION, HW_REPLY_EVENTS,
        "max_events is 0; expected 1 or more (a call returns at most %d events)", HW_REPLY_EVENTS);
      return FALSE;
    }
  return TRUE;
}

/* Returns: (transfer full) (nullable): NULL with @error. */
static HwSubscription *
subscribe_once (HwDBusCall *call, HwBus *bus, guint *max_events, guint *timeout_ms, GError **error)
{
  HwEngine *engine = call->door->engine;
  g_auto (HwSubscribeRequest) request = { 0 };
  g_autoptr (GVariant) arguments = NULL;
  guint64 *after_id = &request.options.cursor.last_event_id;

  hw_subscribe_request_init (&request, HW_READ_FETCH, &engine->limits);
  g_variant_get (call->arguments, "(tu@a{sv})", after_id, max_events, &arguments);
  if (!check_arguments (*after_id, *max_events, error) ||
      !hw_subscribe_request_set_dict (&request, arguments, error) ||
      !hw_subscribe_request_finish (&request, engine->principals, error))
    return NULL;
  *timeout_ms = request.timeout_ms;
  return hw_engine_subscribe (engine, &call->peer->caller, bus, &request.options, hw_clock_now (),
                              error);
}

void
hw_dbus_fetch_start (HwDBusCall *call, HwBus *bus, GQueue *pending)
{
  guint max_events, timeout_ms;
  GError *error = NULL;
  HwSubscription *subscription = subscribe_once (call, bus, &max_events, &timeout_ms, &error);
  HwDBusFetch *self;

  if (subscription == NULL)
    {
      hw_dbus_call_fail (call, error);
      return;
    }
  self = g_new0 (HwDBusFetch, 1);
  self->sink.klass = &fetch_sink_class;
  self->subscription = subscription;
  self->pending = pending;
  self->link.data = self;
  self->receive =
    hw_dbus_receive_new (subscription, call, max_events, G_MAXUINT64, timeout_ms, on_fetched, self);
  self->receive->is_fetch = TRUE;
  g_queue_push_tail_link (pending, &self->link);
  /* The subscription is new, so it has no other reader. */
  hw_subscription_attach (subscription, &self->sink, NULL);
  hw_dbus_receive_start (self->receive);
}

void
hw_dbus_fetch_end_all (GQueue *pending)
{
  while (!g_queue_is_empty (pending))
    hw_dbus_receive_end (((HwDBusFetch *) g_queue_peek_head (pending))->receive);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/log.h"

#include "base/clock.h"
#include "base/poller.h"
#include "base/position.h"
#include "base/units.h"
#include "http/connection.h"
#include "http/reading.h"
#include "wire/frame.h"

#define LIMIT_DEFAULT  1000
#define PAGE_BYTES_MAX ((gsize) 1024 * 1024)
/* Room for the members of a page other than its events and gaps. */
#define PAGE_SLACK 256

/* The most events that are read in one turn of the main loop. If the subscription returns no event,
 * it has examined many that do not match, and that ends the turn too. */
#define TURN_EVENTS (8 * HW_DISPATCH_EVENTS)

/* How often a page that waits for the store checks whether the store has become unreadable. It has
 * to poll, because nothing wakes a reader when that happens. */
#define STORE_CHECK_US G_USEC_PER_SEC

/* How long a page waits for room in the quota of unread answers, and how often it checks. */
#define ROOM_WAIT_US  (10 * G_TIME_SPAN_SECOND)
#define ROOM_CHECK_US (50 * G_TIME_SPAN_MILLISECOND)
/* Room for the header of the answer. */
#define HEADER_SLACK 4096

/* One answer of `GET /bus/{bus}/log`, while a subscription fills it over several turns of the main
 * loop. Its request owns it. */
typedef struct
{
  HwSink sink;
  HwPolled polled;
  HwHttpRequest *request;       /* borrowed, owns self */
  HwSubscription *subscription; /* owned, nullable */
  GString *events;              /* owned: elements of an array */
  GString *gaps;                /* owned: elements of an array */
  guint64 room;                 /* events that still fit */
  guint64 next_id;              /* the following page starts after this */
  HwClaim unread;               /* charges `events` as an unread answer between turns */
  HwClaim growth;               /* reserves room for the page to grow beyond a small answer */
  /* The size of the next event, while it cannot be added without `growth`; else 0. */
  gsize blocking_size;
  gint64 room_until_us;  /* when the wait for `growth` ends; 0: it has not begun */
  gint64 wait_until_us;  /* until when an empty page waits for a new event */
  gboolean is_caught_up; /* the stored events have all been read */
  gboolean is_full;      /* another event matches, but does not fit */
  gboolean is_closed;    /* the subscription has ended with the notice `closed` */
  gboolean is_revoked;   /* it has ended because the caller may no longer read the bus */
} Page;

static void
page_free (gpointer data)
{
  Page *self = data;

  if (self->subscription != NULL)
    {
      hw_subscription_detach (self->subscription, &self->sink);
      hw_subscription_abort (self->subscription);
      g_object_unref (self->subscription);
    }
  hw_polled_clear (&self->polled);
  hw_claim_clear (&self->unread);
  hw_claim_clear (&self->growth);
  g_string_free (self->events, TRUE);
  g_string_free (self->gaps, TRUE);
  g_free (self);
}

/* --- Filling a page ------------------------------------------------------------------------- */

static GString *
begin_element (GString *array)
{
  return array->len > 0 ? g_string_append_c (array, ',') : array;
}

static void
add_event (Page *self, const HwEvent *event)
{
  gsize bytes = self->events->len + self->gaps->len + hw_event_get_size (event) + PAGE_SLACK;

  self->is_full = self->room == 0 || (self->events->len > 0 && bytes > PAGE_BYTES_MAX);
  self->next_id = self->is_full ? event->id - 1 : event->id;
  if (self->is_full)
    return;
  hw_frame_append_envelope (begin_element (self->events), event);
  self->room--;
}

static gboolean
is_revocation (const char *data, gsize length)
{
  HwJson object = { data, length, HW_JSON_OBJECT };
  HwJson reason;

  return hw_json_get_member (&object, "reason", &reason) &&
         (hw_json_string_equals (&reason, "access") || hw_json_string_equals (&reason, "expired"));
}

static void
add_notice (Page *self, const HwDelivery *delivery)
{
  const char *type = hw_event_get_type (delivery->event);
  gsize length;
  const char *data = hw_event_get_data (delivery->event, &length);

  if (delivery->resume_id > 0 || delivery->is_at_start)
    self->next_id = delivery->resume_id;
  if (g_str_equal (type, "gap"))
    g_string_append_len (begin_element (self->gaps), data, (gssize) length);
  else if (g_str_equal (type, "replay_complete"))
    self->is_caught_up = TRUE;
  else if (g_str_equal (type, "closed"))
    {
      self->is_closed = TRUE;
      self->is_revoked = is_revocation (data, length);
    }
}

/* Tries to reserve room for a full page, once the next event no longer fits a small answer.
 * Returns: whether the page has to keep waiting for that room.
 *
 * If the pages of many readers grew at once, they would use up the quota of unread answers before
 * any of them is complete. So a page stays small until there is room for all of it. After
 * ROOM_WAIT_US it goes on regardless, and is refused if it really does not fit. */
static gboolean
is_blocked (Page *self, gint64 now_us)
{
  HwHttpRequest *request = self->request;

  if (self->blocking_size == 0)
    return FALSE;
  if (self->room_until_us == 0)
    self->room_until_us = now_us + ROOM_WAIT_US;
  if (now_us >= self->room_until_us || request->context->is_stopping ||
      hw_http_request_claim_room (request, &self->growth,
                                  MAX (PAGE_BYTES_MAX, self->blocking_size) + HEADER_SLACK))
    self->blocking_size = 0;
  return self->blocking_size > 0;
}

/* Returns: the size that the next event may have. */
static gsize
get_size_max (const Page *self)
{
  /* The notice at the end of the replay is not part of the answer, but the subscription delivers it
   * only if it fits this size. */
  gsize max = HW_HTTP_SMALL_ANSWER_MAX + HW_NOTICE_SIZE_MAX;

  /* No limit is needed once the page has asked for room, or if it has all its events and only
   * checks whether another one follows. */
  if (self->room_until_us > 0 || self->room == 0)
    return G_MAXSIZE;
  return max - MIN (self->events->len + self->gaps->len, max - 1);
}

/* Adds events to the page for one turn. Returns: whether more are ready for the next turn. */
static gboolean
fill (Page *self)
{
  HwInstant now = hw_clock_now ();
  HwDelivery delivery;

  for (guint i = 0; i < TURN_EVENTS && !self->is_full && !is_blocked (self, now.monotonic_us); i++)
    {
      guint n = hw_subscription_take_within (self->subscription, now, 1, get_size_max (self),
                                             G_MAXUINT64, &delivery, &self->blocking_size);

      if (n == 0 && self->blocking_size > 0)
        continue;
      if (n == 0)
        break;
      if (hw_event_is_synthetic (delivery.event))
        add_notice (self, &delivery);
      else
        add_event (self, delivery.event);
      hw_event_unref (delivery.event);
    }
  return !self->is_full && hw_subscription_is_ready (self->subscription);
}

static void
respond (Page *self)
{
  gboolean has_more = self->is_full || !self->is_caught_up || self->blocking_size > 0;
  GString *json;

  hw_claim_clear (&self->unread);
  hw_claim_clear (&self->growth);
  if (self->is_revoked)
    {
      if (hw_http_request_check_validity (self->request))
        hw_http_request_answer_text (self->request, 403, "not_authorized",
                                     "the permission to read this bus was revoked");
      return;
    }
  json = g_string_sized_new (self->events->len + self->gaps->len + PAGE_SLACK);
  g_string_append (json, "{\"events\":[");
  g_string_append_len (json, self->events->str, (gssize) self->events->len);
  g_string_append_printf (json,
                          "],\"next\":\"%" G_GUINT64_FORMAT "@%.*s\",\"more\":%s,\"gaps\":[%s]%s}",
                          self->next_id, HW_EPOCH_SHORT, self->subscription->log->epoch,
                          has_more ? "true" : "false", self->gaps->str,
                          self->subscription->is_truncated ? ",\"truncated\":true" : "");
  hw_http_request_add_header (self->request, "Cache-Control", "no-store");
  hw_http_request_answer (self->request, 200, json);
}

/* Charges the events of the page to the quota of unread answers. Returns: FALSE if they do not fit,
 * so that the page cannot be kept until the next turn. */
static gboolean
claim_events (Page *self, GError **error)
{
  HwHttpRequest *request = self->request;

  if (self->events->len <= HW_HTTP_SMALL_ANSWER_MAX)
    return TRUE;
  hw_claim_clear (&self->unread);
  if (!hw_http_request_check_unread (request, self->events->len, error))
    return FALSE;
  hw_claim_set (&self->unread, request->context->unread, hw_caller_get_account (&request->caller),
                self->events->len);
  hw_claim_name (&self->unread, request->caller.principal);
  return TRUE;
}

static void
take_turn (gpointer data)
{
  Page *self = data;
  g_autoptr (GError) error = NULL;
  gboolean is_ready;
  gboolean is_awaited;

  if (!hw_http_request_is_open (self->request))
    return;
  is_ready = fill (self);
  is_awaited =
    self->events->len + self->gaps->len == 0 && g_get_monotonic_time () < self->wait_until_us;
  if (self->is_full || self->is_closed || hw_subscription_is_finished (self->subscription) ||
      (self->is_caught_up && !is_awaited))
    respond (self);
  else if (self->blocking_size > 0)
    hw_polled_set_due (&self->polled, g_get_monotonic_time () + ROOM_CHECK_US);
  else if (!claim_events (self, &error))
    hw_http_request_answer_error (self->request, error);
  else if (is_ready)
    hw_polled_set_due (&self->polled, 0);
  else if (self->is_caught_up)
    hw_polled_set_due (&self->polled, self->wait_until_us);
  else if (self->subscription->log->is_unreadable &&
           !hw_log_reader_check (&self->subscription->reader, &error))
    hw_http_request_answer_error (self->request, error);
  else
    hw_polled_set_due (&self->polled, g_get_monotonic_time () + STORE_CHECK_US);
}

/* Declines every live event, so that the event waits until fill() takes it. */
static gboolean
sink_put (HwSink *sink, HwEvent *event, guint64 resume_id)
{
  return FALSE;
}

static void
sink_wake (HwSink *sink)
{
  hw_polled_set_due (&((Page *) sink)->polled, 0);
}

/* Ends the wait for a new event, because headwayd stops or the client has hung up. */
static void
stop_waiting (HwHttpRequest *request)
{
  Page *self = request->data;

  self->wait_until_us = 0;
  sink_wake (&self->sink);
}

/* --- Requests ------------------------------------------------------------------------------- */

/* Returns: (transfer full) (nullable): NULL if the request has been answered. */
static HwSubscription *
subscribe (HwHttpRequest *request, const HwSubscribeOptions *options)
{
  HwBus *bus = hw_http_request_lookup (request);
  g_autoptr (GError) error = NULL;
  HwSubscription *subscription;

  if (bus == NULL)
    return NULL;
  subscription = hw_engine_subscribe (request->context->engine, &request->caller, bus, options,
                                      hw_clock_now (), &error);
  if (subscription == NULL)
    hw_http_request_answer_error (request, error);
  return subscription;
}

/* @limit: (inout): is left as it is if the query has no parameter `limit`. */
static gboolean
read_limit (const HwHttpQuery *query, guint64 *limit, GError **error)
{
  const char *text;

  if (!hw_http_query_get_text (query, "limit", &text, error))
    return FALSE;
  if (text == NULL || hw_unit_parse (text, HW_UNIT_COUNT, 1, G_MAXINT, limit, error))
    return TRUE;
  g_prefix_error (error, "limit=%.64s: ", text);
  return FALSE;
}

static void
begin_page (HwHttpRequest *request)
{
  static const char *const parameters[] = { "limit", "wait", NULL };
  static const HwSinkClass sink_class = { sink_put, sink_wake };
  g_auto (HwSubscribeRequest) reading = { 0 };
  g_autoptr (GError) error = NULL;
  guint64 limit = LIMIT_DEFAULT;
  gint64 wait_us = 0;
  Page *self;

  if (!hw_http_reading_parse (request, HW_READ_LOG, parameters, &reading))
    return;
  if (!read_limit (request->query, &limit, &error) ||
      !hw_http_query_get_wait (request->query, &wait_us, &error))
    {
      hw_http_request_answer_error (request, error);
      return;
    }
  self = g_new0 (Page, 1);
  self->sink.klass = &sink_class;
  self->request = request;
  self->events = g_string_new (NULL);
  self->gaps = g_string_new (NULL);
  self->room = limit;
  self->next_id = reading.options.cursor.last_event_id;
  self->wait_until_us = reading.options.is_history_only ? 0 : g_get_monotonic_time () + wait_us;
  hw_polled_init (&self->polled, take_turn, self);
  hw_http_request_set_data (request, self, page_free);
  self->subscription = subscribe (request, &reading.options);
  if (self->subscription == NULL)
    return;
  hw_http_request_forget_query (request);
  hw_subscription_attach (self->subscription, &self->sink, NULL);
  take_turn (self);
}

void
hw_http_log_handle (HwHttpRequest *request)
{
  static const HwHttpRequestClass klass = { .body = begin_page,
                                            .stop = stop_waiting,
                                            .hang_up = stop_waiting };

  if (request->is_body_complete)
    hw_http_request_read (request, &klass);
  else
    hw_http_request_answer_text (request, 400, "invalid_request",
                                 "this request cannot have a body");
}

/* --- Values --------------------------------------------------------------------------------- */

/* The settings values-max and values-max-bytes bound this work. Returns: (transfer full). */
static GString *
list_values (HwSubscription *subscription)
{
  GString *json = g_string_new ("[");
  HwInstant now = hw_clock_now ();
  HwDelivery delivery;

  while (hw_subscription_is_ready (subscription))
    {
      if (hw_subscription_take (subscription, now, 1, G_MAXSIZE, G_MAXUINT64, &delivery) == 0)
        continue;
      if (json->len > 1)
        g_string_append_c (json, ',');
      hw_event_save (delivery.event, delivery.event->id, json);
      g_string_truncate (json, json->len - 1);
      hw_event_unref (delivery.event);
    }
  return g_string_append_c (json, ']');
}

void
hw_http_values_handle (HwHttpRequest *request)
{
  g_auto (HwSubscribeRequest) reading = { 0 };
  g_autoptr (HwSubscription) subscription = NULL;

  if (hw_http_reading_parse (request, HW_READ_VALUES, NULL, &reading))
    subscription = subscribe (request, &reading.options);
  if (subscription != NULL)
    hw_http_request_answer (request, 200, list_values (subscription));
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/events.h"

#include "base/clock.h"
#include "base/error.h"
#include "base/names.h"
#include "engine/event/topic.h"
#include "http/connection.h"
#include "http/dialect.h"
#include "http/publish.h"
#include "wire/json-body.h"

#define ALLOWED_METHODS "GET, HEAD, POST, OPTIONS"

/* When a reader that was refused may come back. A random time in between spreads many of them. */
#define RETRY_LEAST_MS 5000
#define RETRY_MOST_MS  30000

/* --- Parameters, in the order of decision 17 -------------------------------------------- */

typedef struct
{
  HwSubscribeOptions options;
  HwFilter *filter;   /* owned, nullable */
  HwPrincipal *scope; /* owned, nullable */
} StreamQuery;

static void
stream_query_clear (StreamQuery *self)
{
  g_clear_pointer (&self->filter, hw_filter_unref);
  g_clear_pointer (&self->scope, hw_principal_unref);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (StreamQuery, stream_query_clear)

/* @code: (nullable): replaces the word of the error. */
static gboolean
refuse (HwHttpRequest *request, const GError *error, const char *code)
{
  GString *json;

  if (code == NULL)
    {
      hw_http_request_answer_error (request, error);
      return FALSE;
    }
  json = hw_error_json_begin (error, code);
  g_string_append_c (json, '}');
  hw_http_request_answer (request, 400, json);
  return FALSE;
}

static gboolean
parse_max_queued (HwHttpRequest *request, StreamQuery *query)
{
  g_autoptr (GError) error = NULL;
  guint n = hw_http_query_count (request->query, "maxQueued");
  const char *value = n == 1 ? hw_http_query_get (request->query, "maxQueued", 0) : NULL;

  if (n == 0 || hw_http_parse_max_queued (value, &query->options.max_queued, &error))
    return TRUE;
  return refuse (request, error, "invalid_max_queued");
}

static gboolean
parse_mode (HwHttpRequest *request, StreamQuery *query)
{
  guint n = hw_http_query_count (request->query, "mode");
  guint found = hw_name_find (hw_mode_names, hw_http_query_get (request->query, "mode", 0));

  if (n == 0)
    return TRUE;
  if (n == 1 && hw_mode_names[found] != NULL)
    {
      query->options.mode = (HwMode) found;
      return TRUE;
    }
  hw_http_request_answer_text (request, 400, "invalid_mode",
                               n == 1 ? "mode is none of stream, routed, broadcast"
                                      : "mode is given more than once");
  return FALSE;
}

static gboolean
parse_filter (HwHttpRequest *request, StreamQuery *query)
{
  g_autoptr (GStrvBuilder) topics = g_strv_builder_new ();
  g_autoptr (GStrvBuilder) types = g_strv_builder_new ();
  g_auto (GStrv) topic_list = NULL;
  g_auto (GStrv) type_list = NULL;
  g_autoptr (GError) error = NULL;
  guint n_topics = hw_http_query_count (request->query, "topic");
  guint n_types = hw_http_query_count (request->query, "types");

  /* A value that is not text becomes "", which is neither a pattern nor a type. */
  for (guint i = 0; i < n_topics; i++)
    {
      const char *value = hw_http_query_get (request->query, "topic", i);
      g_strv_builder_add (topics, value != NULL ? value : "");
    }
  for (guint i = 0; i < n_types; i++)
    {
      const char *value = hw_http_query_get (request->query, "types", i);
      g_auto (GStrv) parts = g_strsplit (value != NULL ? value : "", ",", -1);

      if (parts[0] == NULL)
        g_strv_builder_add (types, "");
      g_strv_builder_addv (types, (const char **) parts);
    }
  if (n_topics == 0 && n_types == 0)
    return TRUE;

  topic_list = g_strv_builder_end (topics);
  type_list = g_strv_builder_end (types);
  query->filter =
    hw_filter_new ((const char *const *) topic_list, (const char *const *) type_list, &error);
  query->options.filter = query->filter;
  return query->filter != NULL || refuse (request, error, NULL);
}

static gboolean
parse_fair (HwHttpRequest *request, StreamQuery *query)
{
  guint n = hw_http_query_count (request->query, "fair");
  const char *value = hw_http_query_get (request->query, "fair", 0);

  if (n == 0 || (n == 1 && g_strcmp0 (value, "0") == 0))
    return TRUE;
  if (n > 1 || g_strcmp0 (value, "1") != 0 ||
      (query->options.mode != HW_MODE_ROUTED && hw_http_query_count (request->query, "mode") > 0))
    {
      hw_http_request_answer_text (request, 400, "invalid_option",
                                   "fair is 0 or 1, once, and means mode=routed");
      return FALSE;
    }
  hw_subscribe_options_be_fair (&query->options);
  return TRUE;
}

/* Reads a parameter that only routed subscriptions have. Returns: FALSE if it is not given, or
 * answered already: then @is_refused. */
static gboolean
get_routed_only (HwHttpRequest *request,
                 StreamQuery *query,
                 const char *key,
                 const char **value,
                 gboolean *is_refused)
{
  guint n = hw_http_query_count (request->query, key);

  *is_refused = n > 0 && (n > 1 || query->options.mode != HW_MODE_ROUTED);
  if (*is_refused)
    hw_http_request_answer_text (request, 400, "invalid_option",
                                 "%s is allowed once, with mode=routed", key);
  *value = hw_http_query_get (request->query, key, 0);
  return n == 1 && !*is_refused;
}

static gboolean
parse_scope (HwHttpRequest *request, StreamQuery *query)
{
  HwPrincipalTable *principals = request->context->engine->principals;
  g_autoptr (GError) error = NULL;
  gboolean is_refused;
  const char *value;

  if (!get_routed_only (request, query, "scope", &value, &is_refused))
    return !is_refused;
  if (value == NULL)
    g_set_error (&error, HW_ERROR, HW_ERROR_INVALID_PRINCIPAL, "scope is not text");
  else if (*value == '\0')
    query->scope = hw_principal_ref (principals->system);
  else
    query->scope = hw_principal_table_intern (principals, value, &error);
  if (query->scope == NULL)
    return refuse (request, error, NULL);
  query->options.scope = (HwScope){ HW_SCOPE_EXACT, query->scope };
  return TRUE;
}

static gboolean
parse_eviction (HwHttpRequest *request, StreamQuery *query)
{
  gboolean is_refused;
  const char *value;
  guint found;

  if (!get_routed_only (request, query, "eviction", &value, &is_refused))
    return !is_refused;
  found = hw_name_find (hw_eviction_names, value);
  if (hw_eviction_names[found] == NULL)
    {
      hw_http_request_answer_text (request, 400, "invalid_option",
                                   "eviction is neither oldest nor fair");
      return FALSE;
    }
  query->options.route.eviction = (HwEviction) found;
  return TRUE;
}

static gboolean
parse_switch (HwHttpRequest *request, const char *key, gboolean *is_on)
{
  guint n = hw_http_query_count (request->query, key);
  const char *value = hw_http_query_get (request->query, key, 0);

  *is_on = n == 1 && g_strcmp0 (value, "1") == 0;
  if (*is_on || n == 0 || !request->dialect->is_strict || (n == 1 && g_strcmp0 (value, "0") == 0))
    return TRUE;
  hw_http_request_answer_text (request, 400, "invalid_option", "%s is 0 or 1, once", key);
  return FALSE;
}

static gboolean
parse_cursor (HwHttpRequest *request, StreamQuery *query)
{
  g_autoptr (GError) error = NULL;

  return request->dialect->read_cursor (request, &query->options.cursor, &error) ||
         refuse (request, error, NULL);
}

static gboolean
parse_query (HwHttpRequest *request, StreamQuery *query)
{
  static const char *const parameters[] = { "after",     "topic",  "types",    "fair",
                                            "mode",      "scope",  "eviction", "snapshot",
                                            "maxQueued", "values", NULL };
  HwPrincipal *principal = request->caller.principal;

  if (!hw_http_request_check_parameters (request, parameters))
    return FALSE;
  hw_subscribe_options_init (&query->options);
  query->options.max_queued = request->dialect->max_queued;
  query->options.is_session = query->options.max_queued > 0;
  query->options.owner = principal != NULL ? principal->name : "http";
  query->options.subscriber = request->caller.standing->proof == HW_PROOF_PAGE_TICKET
                                ? HW_SUBSCRIBER_MONITOR
                                : HW_SUBSCRIBER_SSE;
  hw_route_options_init (&query->options.route, &request->context->engine->limits);
  return parse_max_queued (request, query) && parse_mode (request, query) &&
         parse_fair (request, query) && parse_filter (request, query) &&
         parse_scope (request, query) && parse_eviction (request, query) &&
         parse_switch (request, "snapshot", &query->options.wants_snapshot) &&
         parse_cursor (request, query) &&
         parse_switch (request, "values", &query->options.cursor.wants_values);
}

/* --- The stream ----------------------------------------------------------------------------- */

/* `answer_headers` are those for browsers, which the entrance has added. */
static GString *
build_head (HwHttpRequest *request)
{
  HwBus *bus = hw_engine_lookup (request->context->engine, NULL, request->bus_name->str, NULL);
  GString *head = g_string_sized_new (512);
  gboolean is_old = request->header.is_old;

  g_string_append_printf (head,
                          "HTTP/1.%d 200 OK\r\n"
                          "Content-Type: text/event-stream\r\n"
                          "Cache-Control: no-cache, no-transform\r\n"
                          "Connection: %s\r\n"
                          "X-Accel-Buffering: no\r\n",
                          is_old ? 0 : 1, is_old ? "close" : "keep-alive");
  if (bus != NULL)
    request->dialect->append_headers (head, bus->log);
  g_string_append_printf (head,
                          "%s"
                          "Date: %s\r\n"
                          "%s\r\n",
                          request->answer_headers->str, hw_http_context_get_date (request->context),
                          is_old ? "" : "Transfer-Encoding: chunked\r\n");
  return head;
}

/* A word of headwayd to this reader alone. Returns: (transfer full). */
static HwFrame *
build_notice (HwHttpRequest *request, const HwNotice *notice, guint64 resume_id, const char *epoch)
{
  HwPrincipal *system = request->context->engine->principals->system;
  g_autoptr (HwEvent) event = hw_notice_to_event (notice, 0, system, hw_clock_now ());

  return hw_frame_new (event, resume_id, epoch);
}

/* A browser that comes back before its first event has no id to send, and would miss what came
 * meanwhile. So a stream of new events begins with its position. */
static HwFrame *
build_position (HwHttpRequest *request, const HwLog *log)
{
  static const HwNotice notice = { .kind = HW_NOTICE_POSITION };

  return build_notice (request, &notice, log->last_id > 0 ? log->last_id : HW_RESUME_FROM_START,
                       log->epoch);
}

/* @subscription: (transfer full). */
static void
start_stream (HwHttpRequest *request, HwSubscription *subscription, gboolean has_cursor)
{
  HwHttpConnection *connection = request->connection;
  g_autoptr (GString) head = build_head (request);
  int fd = hw_http_connection_steal (connection);
  HwStreamWriter *writer;

  if (fd < 0)
    {
      g_object_unref (subscription);
      return;
    }
  writer = hw_stream_hub_adopt (request->context->hub, fd, subscription, head,
                                request->dialect->formats[request->header.is_old],
                                hw_http_connection_released, connection);
  if (request->dialect->tells_position && !has_cursor)
    hw_stream_writer_queue (writer, build_position (request, subscription->log));
}

/* Returns: whether the refusal passes, with the reason of `closed`. */
static gboolean
get_passing_reason (const GError *error, HwClosedReason *reason)
{
  if (g_error_matches (error, HW_ERROR, HW_ERROR_SUBSCRIBER_LIMIT))
    *reason = HW_CLOSED_LIMIT;
  else if (g_error_matches (error, HW_ERROR, HW_ERROR_CLOSED))
    *reason = HW_CLOSED_BUS;
  else
    return FALSE;
  return TRUE;
}

/* Answers with one event, `closed`. An EventSource gives up for good at any status but 200, and
 * comes back after `retry:` (decision 87). */
static void
answer_closed (HwHttpRequest *request, HwClosedReason reason)
{
  const HwNotice notice = { .kind = HW_NOTICE_CLOSED, .closed = reason };
  g_autoptr (HwFrame) frame = build_notice (request, &notice, 0, "");
  int retry_ms = g_random_int_range (RETRY_LEAST_MS, RETRY_MOST_MS + 1);
  g_autofree char *retry_s = g_strdup_printf ("%d", (retry_ms + 999) / 1000);
  GString *body = g_string_new (NULL);

  g_string_printf (body, "retry: %d\n", retry_ms);
  g_string_append_len (body, frame->bytes + frame->body_offset, (gssize) frame->body_length);
  hw_http_request_add_header (request, "Cache-Control", "no-cache, no-transform");
  hw_http_request_add_header (request, "Retry-After", retry_s);
  hw_http_request_answer_as (request, 200, "text/event-stream", body);
}

gboolean
hw_http_events_tell_closed (HwHttpRequest *request, HwClosedReason reason)
{
  if (!request->dialect->tells_refusals || !hw_http_request_is_method (request, "GET") ||
      g_strv_length (request->segments) != 3 || !g_str_equal (request->segments[2], "events"))
    return FALSE;
  answer_closed (request, reason);
  return TRUE;
}

static void
refuse_stream (HwHttpRequest *request, const GError *error)
{
  HwClosedReason reason;

  if (request->dialect->tells_refusals && get_passing_reason (error, &reason))
    answer_closed (request, reason);
  else
    hw_http_request_answer_error (request, error);
}

/* Returns: (nullable): NULL if the request is answered. */
static HwBus *
find_bus (HwHttpRequest *request)
{
  const GString *name = request->bus_name;
  g_autoptr (GError) error = NULL;
  HwBus *bus = NULL;

  if (!request->dialect->waits)
    return hw_http_request_lookup (request);
  if (hw_bus_name_check (name->str, name->len, &error))
    bus = hw_engine_await (request->context->engine, &request->caller, name->str, hw_clock_now (),
                           &error);
  if (bus == NULL)
    refuse_stream (request, error);
  return bus;
}

static void
handle_stream (HwHttpRequest *request)
{
  g_auto (StreamQuery) query = { 0 };
  g_autoptr (GError) error = NULL;
  HwSubscription *subscription;
  HwBus *bus;

  if (!parse_query (request, &query))
    return;
  bus = find_bus (request);
  if (bus == NULL)
    return;
  if (hw_http_request_is_method (request, "HEAD"))
    {
      if (!hw_engine_check_right (request->context->engine, &request->caller, bus->log->name,
                                  HW_RIGHT_SUBSCRIBE, hw_clock_now (), &error))
        {
          hw_http_request_answer_error (request, error);
          return;
        }
      hw_http_request_answer_raw (request, build_head (request));
      return;
    }

  subscription = hw_engine_subscribe (request->context->engine, &request->caller, bus,
                                      &query.options, hw_clock_now (), &error);
  if (subscription == NULL)
    refuse_stream (request, error);
  else
    start_stream (request, subscription,
                  query.options.cursor.is_set || query.options.cursor.wants_values);
}

void
hw_http_events_handle (HwHttpRequest *request)
{
  if (hw_http_request_is_get (request))
    {
      handle_stream (request);
      return;
    }
  if (hw_http_request_is_method (request, "POST"))
    {
      hw_http_publish_handle (request);
      return;
    }
  if (!hw_http_request_is_method (request, "OPTIONS"))
    {
      hw_http_request_answer_method (request, ALLOWED_METHODS);
      return;
    }
  hw_http_request_add_header (request, "Allow", ALLOWED_METHODS);
  hw_http_request_answer (request, 200, NULL);
}

/* --- Values ---------------------------------------------------------------------------------- */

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
  static const char *const parameters[] = { "topic", "types", NULL };
  g_auto (StreamQuery) query = { 0 };
  g_autoptr (HwSubscription) subscription = NULL;
  g_autoptr (GError) error = NULL;
  HwBus *bus;

  hw_subscribe_options_init (&query.options);
  query.options.is_fetch = TRUE;
  query.options.cursor = (HwCursor){ .wants_values = TRUE, .is_silent = TRUE };
  if (!hw_http_request_check_parameters (request, parameters) || !parse_filter (request, &query) ||
      (bus = hw_http_request_lookup (request)) == NULL)
    return;
  subscription = hw_engine_subscribe (request->context->engine, &request->caller, bus,
                                      &query.options, hw_clock_now (), &error);
  if (subscription != NULL)
    hw_http_request_answer (request, 200, list_values (subscription));
  else
    hw_http_request_answer_error (request, error);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/publish.h"

#include "base/clock.h"
#include "base/digits.h"
#include "base/error.h"
#include "base/names.h"
#include "engine/event/topic.h"
#include "wire/line-publisher.h"

#include <string.h>

/* The containers around `data`: the object, and the array of objects. */
#define DEPTH_IN_OBJECT (HW_JSON_DEPTH_MAX + 1)
#define DEPTH_IN_ARRAY  (HW_JSON_DEPTH_MAX + 2)

#define CLIENT_HEADER "X-Qwen-Client-Id"
#define KEY_HEADER    "Idempotency-Key"

/* A body of JSON: one object or an array, published as one batch. */
typedef struct
{
  HwBatch *batch; /* owned, nullable */
  gboolean is_array;
  gboolean is_seed;
} Publish;

static void
publish_free (gpointer data)
{
  Publish *self = data;

  g_clear_pointer (&self->batch, hw_batch_free);
  g_free (self);
}

static const HwLimits *
get_limits (HwHttpRequest *request)
{
  return &request->context->engine->limits;
}

static gsize
get_object_max (HwHttpRequest *request)
{
  return (gsize) get_limits (request)->event_max_bytes + HW_LINE_SLACK;
}

static void
count_refusal (HwHttpRequest *request, const GError *error)
{
  hw_security_monitor_add_refusal (request->context->engine->security, &request->caller,
                                   request->bus_name->str, error, hw_clock_now ());
}

static void
refuse (HwHttpRequest *request, const GError *error)
{
  count_refusal (request, error);
  hw_http_request_answer_error (request, error);
}

/* --- JSON ----------------------------------------------------------------------------------- */

static void
batch_done (HwBatch *batch, const GError *error, gpointer user_data)
{
  g_autoptr (HwHttpRequest) request = user_data;
  Publish *publish = request->data;
  guint64 first_id = batch->first_id;
  guint count = batch->events->len;
  char digits[HW_DIGITS_MAX + 1] = "";
  GString *json;

  if (error != NULL)
    {
      hw_http_request_answer_error (request, error);
      return;
    }
  json = g_string_sized_new (96);
  if (publish->is_array)
    g_string_printf (json,
                     "{\"firstId\":%" G_GUINT64_FORMAT ",\"lastId\":%" G_GUINT64_FORMAT
                     ",\"count\":%u",
                     first_id, first_id + count - 1, count);
  else
    g_string_append (g_string_append (json, "{\"id\":"),
                     hw_digits_write_before (digits + HW_DIGITS_MAX, first_id));
  g_string_append (json, batch->is_repetition ? ",\"duplicate\":true}" : "}");
  hw_http_request_answer (request, 200, json);
}

static void
bus_ready (HwBus *bus, const GError *error, gpointer user_data)
{
  g_autoptr (HwHttpRequest) request = user_data;
  HwEngine *engine = request->context->engine;
  Publish *publish = request->data;
  HwInstant now = hw_clock_now ();
  g_autoptr (GError) refusal = NULL;

  if (bus == NULL)
    {
      refuse (request, error);
      return;
    }
  /* The client has left before the bus was there. */
  if (!hw_http_request_is_open (request))
    return;
  if (publish->is_seed && !hw_engine_check_right (engine, &request->caller, request->bus_name->str,
                                                  HW_RIGHT_SEED, now, &refusal))
    {
      hw_http_request_answer_error (request, refusal);
      return;
    }
  /* For batch_done(). A connection has one request at a time, so the request stands for it. */
  publish->batch->origin = hw_http_request_ref (request);
  hw_engine_publish (engine, &request->caller, bus, g_steal_pointer (&publish->batch), now);
}

static void
refuse_event (HwHttpRequest *request, const GError *error, guint index)
{
  Publish *publish = request->data;
  HwErrorDetails *details = hw_error_get_details (error);
  GString *json;

  count_refusal (request, error);
  if (!publish->is_array || details != NULL)
    {
      if (publish->is_array)
        details->index = index;
      hw_http_request_answer_error (request, error);
      return;
    }
  json = hw_error_json_begin (error, NULL);
  g_string_append_printf (json, ",\"index\":%u}", index);
  hw_http_request_answer (request, hw_http_error_get_status (error), json);
}

static gboolean
add_event (HwHttpRequest *request, const HwJson *json, HwInstant now)
{
  HwEventMaker maker = {
    .caller = &request->caller,
    .engine = request->context->engine,
    .bus_name = request->bus_name->str,
    .cost_max = get_limits (request)->event_max_bytes,
    .client = hw_http_request_get_header (request, CLIENT_HEADER),
  };
  Publish *publish = request->data;
  g_autoptr (GError) error = NULL;
  guint index = publish->batch->events->len;
  HwEvent *event = NULL;

  if (index >= HW_BATCH_EVENTS_MAX)
    hw_set_error_with_limit (&error, HW_ERROR_TOO_LARGE, HW_BATCH_EVENTS_MAX,
                             "too many events: one request can publish at most %d",
                             HW_BATCH_EVENTS_MAX);
  else
    event = hw_event_maker_make (&maker, json, now, NULL, &error);
  if (event == NULL)
    {
      refuse_event (request, error, index);
      return FALSE;
    }
  hw_batch_add (publish->batch, event);
  return TRUE;
}

/* Takes over the name that the client gave the publish. */
static gboolean
take_key (HwHttpRequest *request, HwBatch *batch)
{
  const char *key = hw_http_request_get_header (request, KEY_HEADER);
  g_autoptr (GError) error = NULL;

  if (key == NULL)
    return TRUE;
  if (hw_key_check (key, &error))
    {
      batch->key = g_strdup (key);
      return TRUE;
    }
  g_prefix_error_literal (&error, KEY_HEADER ": ");
  refuse (request, error);
  return FALSE;
}

static gboolean
add_events (HwHttpRequest *request, const HwJson *json, HwInstant now)
{
  Publish *publish = request->data;
  HwJsonIter iter;
  HwJson element;

  publish->is_array = json->type == HW_JSON_ARRAY;
  publish->batch = hw_batch_new (1, batch_done, request);
  publish->batch->is_seed = publish->is_seed;
  if (!take_key (request, publish->batch))
    return FALSE;
  if (!publish->is_array)
    return add_event (request, json, now);

  hw_json_iter_init (&iter, json);
  while (hw_json_iter_next (&iter, NULL, &element))
    {
      if (!add_event (request, &element, now))
        return FALSE;
    }
  return TRUE;
}

static gboolean
starts_array (const GByteArray *body)
{
  gsize at = 0;

  while (at < body->len && g_ascii_isspace (body->data[at]))
    at++;
  return at < body->len && body->data[at] == '[';
}

static void
publish_body (HwHttpRequest *request)
{
  g_autoptr (GError) error = NULL;
  Publish *publish = request->data;
  gboolean is_array = starts_array (request->body);
  HwInstant now = hw_clock_now ();
  HwJson json;

  if (!is_array && request->body->len > get_object_max (request))
    {
      gsize max = get_object_max (request);
      hw_set_error_with_limit (&error, HW_ERROR_TOO_LARGE, (gint64) max,
                               "the body is larger than %" G_GSIZE_FORMAT " bytes", max);
      refuse (request, error);
      return;
    }
  if (!hw_json_validate ((const char *) request->body->data, request->body->len,
                         is_array ? DEPTH_IN_ARRAY : DEPTH_IN_OBJECT, &json, &error))
    {
      refuse (request, error);
      return;
    }
  if (!add_events (request, &json, now))
    return;
  if (publish->batch->events->len == 0)
    {
      hw_http_request_answer (request, 200, g_string_new ("{\"count\":0}"));
      return;
    }
  hw_engine_ensure (request->context->engine, &request->caller, request->bus_name->str, now,
                    bus_ready, hw_http_request_ref (request));
}

static void
read_json (HwHttpRequest *request, gboolean is_seed)
{
  static const HwHttpRequestClass klass = { NULL, publish_body };
  Publish *publish = g_new0 (Publish, 1);

  publish->is_seed = is_seed;
  request->data = publish;
  request->free_data = publish_free;
  hw_http_request_collect (request, HW_BATCH_BYTES_MAX, &klass);
}

/* --- NDJSON --------------------------------------------------------------------------------- */

/* A body of NDJSON. The lines are published as they arrive, and the first refused line ends the
 * body (decision 13). */
typedef struct
{
  HwHttpRequest *request;     /* borrowed: owns self */
  HwLinePublisher *publisher; /* owned */
  guint64 published;
  guint64 duplicates;
  guint64 first_id;
  guint64 last_id;
  guint64 failed_line;
  GError *failure; /* owned, nullable */
  gboolean is_cut;
} Lines;

static void
lines_free (gpointer data)
{
  Lines *self = data;

  hw_line_publisher_free (self->publisher);
  g_clear_error (&self->failure);
  g_free (self);
}

/* Precondition: a line is published. */
static void
append_ids (Lines *self, GString *json)
{
  g_string_append_printf (json, "\"firstId\":%" G_GUINT64_FORMAT ",\"lastId\":%" G_GUINT64_FORMAT,
                          self->first_id, self->last_id);
}

static void
close_answer (Lines *self, GString *json)
{
  if (self->duplicates > 0)
    g_string_append_printf (json, ",\"duplicates\":%" G_GUINT64_FORMAT, self->duplicates);
  g_string_append_c (json, '}');
}

static void
answer_success (Lines *self)
{
  GString *json = g_string_new ("{");

  if (self->published > 0)
    {
      append_ids (self, json);
      g_string_append_c (json, ',');
    }
  g_string_append_printf (json, "\"count\":%" G_GUINT64_FORMAT, self->published);
  close_answer (self, json);
  hw_http_request_answer (self->request, 200, json);
}

static void
answer_failure (Lines *self)
{
  GString *json = hw_error_json_begin (self->failure, NULL);

  g_string_append_printf (json, ",\"line\":%" G_GUINT64_FORMAT ",\"published\":%" G_GUINT64_FORMAT,
                          self->failed_line, self->published);
  if (self->published > 0)
    {
      g_string_append_c (json, ',');
      append_ids (self, json);
    }
  close_answer (self, json);
  hw_http_request_answer (self->request, hw_http_error_get_status (self->failure), json);
}

/* No line is published any more once the client has reset the connection. */
static gboolean
is_wanted (gpointer user_data)
{
  return hw_http_request_is_open (((Lines *) user_data)->request);
}

static void
add_answer (
  gpointer user_data, guint64 line, guint64 id, gboolean is_repetition, const GError *error)
{
  Lines *self = user_data;

  if (error != NULL)
    {
      self->failed_line = line;
      self->failure = g_error_copy (error);
      return;
    }
  if (self->published == 0)
    self->first_id = id;
  self->last_id = id;
  self->published++;
  self->duplicates += is_repetition ? 1 : 0;
}

/* Reads on, unless too much memory holds lines that are not complete. */
static void
ask_for_more (Lines *self)
{
  const HwLineBuffer *input = hw_line_publisher_get_input (self->publisher);

  if (hw_http_request_charge (self->request, input->end - input->start))
    hw_http_request_release (self->request);
  else
    hw_line_publisher_stop (self->publisher);
}

/* Returns: (transfer full): why the lines have ended before the body. */
static GError *
explain_early_end (Lines *self)
{
  if (self->request->context->is_stopping)
    return hw_error_new_stopping ();
  if (self->is_cut)
    return g_error_new_literal (HW_JSON_BODY_ERROR, HW_JSON_BODY_ERROR_INVALID_REQUEST,
                                "the connection was closed before the end of the request body");
  return g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE,
                              "too many large lines are being received at once; try again later");
}

static void
turn_done (gpointer user_data, HwLinesState state)
{
  Lines *self = user_data;
  HwHttpRequest *request = self->request;

  if (!hw_http_request_is_open (request))
    return;
  if (state == HW_LINES_HUNGRY)
    {
      ask_for_more (self);
      return;
    }
  if (state != HW_LINES_FINISHED)
    {
      hw_http_request_hold (request);
      return;
    }
  if (self->failure == NULL && !request->is_body_complete)
    {
      self->failed_line = hw_line_publisher_get_input (self->publisher)->line + 1;
      self->failure = explain_early_end (self);
      count_refusal (request, self->failure);
    }
  if (self->failure != NULL)
    answer_failure (self);
  else
    answer_success (self);
}

static const HwLinePublisherClass publisher_class = { NULL, is_wanted, add_answer, turn_done };

static void
add_lines (HwHttpRequest *request, const char *bytes, gsize length)
{
  HwLinePublisher *publisher = ((Lines *) request->data)->publisher;

  hw_line_buffer_append (hw_line_publisher_get_input (publisher), bytes, length);
  hw_line_publisher_run (publisher);
}

static void
end_lines (HwHttpRequest *request)
{
  HwLinePublisher *publisher = ((Lines *) request->data)->publisher;

  hw_line_publisher_end (publisher, TRUE);
  hw_line_publisher_run (publisher);
}

static void
stop_lines (HwHttpRequest *request)
{
  hw_line_publisher_stop (((Lines *) request->data)->publisher);
}

static void
cut_lines (HwHttpRequest *request)
{
  Lines *self = request->data;

  self->is_cut = TRUE;
  hw_line_publisher_end (self->publisher, FALSE);
  hw_line_publisher_run (self->publisher);
}

static const HwHttpRequestClass lines_class = { add_lines, end_lines, stop_lines, cut_lines };

static void
read_lines (HwHttpRequest *request)
{
  Lines *self = g_new0 (Lines, 1);
  HwLinePublisherOptions options = {
    .engine = request->context->engine,
    .bus_name = request->bus_name->str,
    .caller = &request->caller,
    .client = hw_http_request_get_header (request, CLIENT_HEADER),
    .origin = request,
    .refusal = HW_REFUSAL_ENDS,
  };

  self->request = request;
  self->publisher = hw_line_publisher_new (&options, &publisher_class, self);
  request->data = self;
  request->free_data = lines_free;
  hw_http_request_read (request, &lines_class);
}

/* --- The header block ----------------------------------------------------------------------- */

static gboolean
check_client_id (HwHttpRequest *request)
{
  const char *client = hw_http_request_get_header (request, CLIENT_HEADER);
  g_autoptr (GError) error = NULL;
  GString *json;

  if (client == NULL || hw_client_check (client, strlen (client), &error))
    return TRUE;

  json = hw_error_json_begin (error, "invalid_client_id");
  g_string_append_c (json, '}');
  hw_http_request_answer (request, 400, json);
  return FALSE;
}

static gboolean
parse_seed (HwHttpRequest *request, gboolean *is_seed)
{
  guint n = hw_http_query_count (request->query, "seed");
  const char *value = hw_http_query_get (request->query, "seed", 0);

  *is_seed = n == 1 && g_strcmp0 (value, "1") == 0;
  if (n == 0 || *is_seed || (n == 1 && g_strcmp0 (value, "0") == 0))
    return TRUE;
  hw_http_request_answer_text (request, 400, "invalid_option", "the parameter seed must be 0 or 1");
  return FALSE;
}

/* JSON is UTF-8. Compressed bodies are refused, because a small one can become very large. */
static gboolean
check_coding (HwHttpRequest *request)
{
  SoupMessageHeaders *headers = request->header.fields;
  const char *coding = soup_message_headers_get_list (headers, "Content-Encoding");
  const char *type = soup_message_headers_get_one (headers, "Content-Type");
  g_autoptr (GHashTable) parameters = NULL;
  const char *charset = NULL;

  if (coding != NULL && g_ascii_strcasecmp (coding, "identity") != 0)
    {
      hw_http_request_answer_text (request, 415, "unsupported_media_type",
                                   "Content-Encoding is not supported; send the body uncompressed");
      return FALSE;
    }
  if (type != NULL && strchr (type, ';') != NULL &&
      soup_message_headers_get_content_type (headers, &parameters) != NULL)
    charset = g_hash_table_lookup (parameters, "charset");
  if (charset != NULL && g_ascii_strcasecmp (charset, "utf-8") != 0 &&
      g_ascii_strcasecmp (charset, "utf8") != 0)
    {
      hw_http_request_answer_text (request, 415, "unsupported_media_type",
                                   "unsupported charset; the body must be UTF-8");
      return FALSE;
    }
  return TRUE;
}

void
hw_http_publish_handle (HwHttpRequest *request)
{
  static const char *const parameters[] = { "seed", NULL };
  gboolean is_ndjson = hw_http_request_is_type (request, "application/x-ndjson");
  gboolean is_seed;

  if (!hw_http_request_check_parameters (request, parameters))
    return;
  if (!hw_http_request_check_bus (request) || !check_client_id (request) ||
      !parse_seed (request, &is_seed))
    return;
  if (!check_coding (request))
    return;
  if (!is_ndjson && !hw_http_request_is_type (request, "application/json"))
    {
      hw_http_request_answer_text (request, 415, "unsupported_media_type",
                                   "Content-Type must be application/json or application/x-ndjson");
      return;
    }
  if (is_ndjson && is_seed)
    {
      hw_http_request_answer_text (request, 400, "invalid_option",
                                   "seed=1 requires a JSON array and cannot be used with NDJSON");
      return;
    }
  if (is_ndjson && hw_http_request_get_header (request, KEY_HEADER) != NULL)
    {
      hw_http_request_answer_text (
        request, 400, "invalid_option",
        KEY_HEADER " cannot be used with NDJSON; set the member \"key\" on each line instead");
      return;
    }
  if (is_ndjson)
    read_lines (request);
  else
    read_json (request, is_seed);
}

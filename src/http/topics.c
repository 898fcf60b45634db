/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/topics.h"

#include "base/clock.h"
#include "base/encoding.h"
#include "base/error.h"
#include "base/line-buffer.h"
#include "engine/event/topic.h"
#include "http/publish.h"
#include "wire/publish-options.h"
#include "wire/text-body.h"

#include <string.h>

/* The characters of a header name, from RFC 9110, section 5.6.2. */
#define HEADER_NAME_CHARACTERS G_CSET_A_2_Z G_CSET_a_2_z G_CSET_DIGITS "!#$%&'*+-.^_`|~"

#define RAW_HINT "use raw=1 to keep any bytes, as base64 if necessary"

/* The query parameters that this route accepts besides those of hw_publish_topic_fields. */
static const char *const parameters[] = { "header", "presence", NULL };

/* What the URL and the headers say about the event. */
typedef struct
{
  char *topic;   /* owned */
  GString *meta; /* owned: members of `_meta`, each after a comma */
  char *key;     /* owned, nullable: from the header that `keyHeader` names */
  HwPublishOptions options;
} Draft;

static void
draft_free (gpointer data)
{
  Draft *self = data;

  g_free (self->topic);
  g_free (self->key);
  g_string_free (self->meta, TRUE);
  g_free (self);
}

/* --- The body ------------------------------------------------------------------------------- */

static gboolean
has_json_type (HwHttpRequest *request)
{
  const char *type = soup_message_headers_get_content_type (request->header.fields, NULL);
  g_autofree char *lower = g_ascii_strdown (type != NULL ? type : "", -1);

  return g_str_equal (lower, "application/json") || g_str_has_suffix (lower, "+json");
}

/* Appends @text to @data as a JSON string. Escapes can make it six times as long, so its size is
 * checked first, to avoid building an event that would be refused. For the same reason, an event
 * larger than event-max-bytes is first checked against the rate limits. */
static gboolean
append_text (HwHttpRequest *request, GString *data, const char *text, gsize length, GError **error)
{
  const Draft *draft = request->data;
  HwEngine *engine = request->context->engine;
  gsize cost = hw_json_measure_string (text, length) + strlen (draft->topic) +
               (draft->meta->len > 0 ? draft->meta->len + 1 : 0);

  /* This error is made here because the engine's would name event-max-bytes, and raising that
   * setting cannot help. */
  if (cost > HW_EVENT_CEILING)
    {
      hw_set_error_with_limit (error, HW_ERROR_TOO_LARGE, HW_EVENT_CEILING,
                               "the event is %" G_GSIZE_FORMAT
                               " bytes long with its body encoded for "
                               "JSON; no event can exceed %d bytes",
                               cost, HW_EVENT_CEILING);
      return FALSE;
    }
  if (cost > engine->limits.event_max_bytes &&
      !hw_engine_check_rates (engine, &request->caller, request->bus_name->str, cost,
                              hw_clock_now (), error))
    return FALSE;
  hw_json_append_string (data, text, length);
  return TRUE;
}

/* @start: the length of the byte order mark, which is left out. */
static gboolean
append_as_string (HwHttpRequest *request, GString *data, gsize start, GError **error)
{
  const GByteArray *body = request->body;
  const char *text = (const char *) body->data;
  gsize valid = hw_http_count_utf8 (text, body->len);

  if (valid == body->len)
    return append_text (request, data, body->len > 0 ? text + start : "", body->len - start, error);
  g_set_error (
    error, HW_ERROR, HW_ERROR_INVALID_DATA,
    "the body is not valid UTF-8: byte 0x%02x at offset %" G_GSIZE_FORMAT HW_HTTP_CHARSET_HINT
    "; " RAW_HINT,
    body->data[valid], valid);
  hw_error_get_details (*error)->position = (gint64) valid;
  return FALSE;
}

static gboolean
append_raw (HwHttpRequest *request, GString *data, GError **error)
{
  const Draft *draft = request->data;
  const GByteArray *body = request->body;
  g_autofree char *encoded = NULL;

  if (hw_http_count_utf8 ((const char *) body->data, body->len) == body->len)
    return append_text (request, data, (const char *) body->data, body->len, error);
  encoded = g_base64_encode (body->data, body->len);
  g_string_append (draft->meta, ",\"encoding\":\"base64\"");
  return append_text (request, data, encoded, strlen (encoded), error);
}

/* Refuses a NUL anywhere, because UTF-16 and binary data can be valid UTF-8 by accident. */
static gboolean
get_text (HwHttpRequest *request, const char **text, gsize *length, GError **error)
{
  g_autofree char *cause = NULL;

  if (hw_http_request_get_text (request, text, length, error) &&
      hw_encoding_check (*text, *length, error))
    return TRUE;
  cause = (*error)->message;
  (*error)->message = g_strconcat (cause, "; " RAW_HINT, NULL);
  return FALSE;
}

/* Appends the body to @data as JSON, or else as a string. `curl -d` labels every body as a form, so
 * JSON is tried whatever the content type is. A body that is labelled as JSON but is not JSON is
 * refused, with the error of append_as_string() if that fails too. */
static gboolean
append_data (HwHttpRequest *request, GString *data, GError **error)
{
  const Draft *draft = request->data;
  const GByteArray *body = request->body;
  g_autoptr (GError) not_json = NULL;
  const char *text;
  gsize length;
  gboolean is_declared = has_json_type (request);

  if (draft->options.is_raw)
    return append_raw (request, data, error);
  if (!get_text (request, &text, &length, error))
    return FALSE;
  if (hw_text_body_append_json (data, text, length, is_declared, &not_json))
    return TRUE;
  if (!append_as_string (request, data, body->len - length, error))
    return FALSE;
  if (!is_declared)
    return TRUE;
  g_propagate_error (error, g_steal_pointer (&not_json));
  return FALSE;
}

static void
publish_body (HwHttpRequest *request)
{
  const Draft *draft = request->data;
  guint64 max = request->context->engine->limits.event_max_bytes;
  g_autofree char *meta = NULL;
  g_autoptr (GString) data = g_string_sized_new (request->body->len + 16);
  g_autoptr (GError) error = NULL;
  HwPublication publication = draft->options.publication;

  if (!append_data (request, data, &error))
    {
      hw_http_publish_refuse (request, error);
      return;
    }
  if (draft->meta->len > 0)
    meta = g_strconcat ("{", draft->meta->str + 1, "}", NULL);
  publication.topic = draft->topic;
  publication.meta = meta;
  publication.meta_length = meta != NULL ? strlen (meta) : 0;
  publication.data = data->str;
  publication.data_length = data->len;
  /* A sender knows only the size of its body, so a body within event-max-bytes may grow up to
   * HW_EVENT_CEILING when it is encoded. A larger body is still accepted if it fits the setting
   * once the whitespace is removed from its JSON. */
  hw_http_publish_one (request, &publication, &draft->options.batch,
                       request->body->len <= max ? HW_EVENT_CEILING : max);
}

/* --- The URL -------------------------------------------------------------------------------- */

static gboolean
is_header_name (const char *name)
{
  return *name != '\0' && name[strspn (name, HEADER_NAME_CHARACTERS)] == '\0';
}

/* Whether the header @name must never be copied into an event. The sender chooses the headers to
 * copy and may be able to read the event, but it must not learn the token or the addresses that a
 * proxy adds on the way. */
static gboolean
is_private_header (const char *name)
{
  static const char *const names[] = { "authorization", "proxy-authorization", "cookie",
                                       "forwarded", NULL };

  return g_strv_contains (names, name) || g_str_has_prefix (name, "x-forwarded-");
}

static void
append_header (GString *meta, const HwHttpHeader *header, const char *name)
{
  g_autofree char *value = hw_http_header_dup_field (header, name);
  g_autofree char *valid = value != NULL ? g_utf8_make_valid (value, -1) : NULL;

  if (valid == NULL)
    return;
  g_string_append_printf (meta, "%s\"%s\":", meta->str[meta->len - 1] == '{' ? "" : ",", name);
  hw_json_append_string (meta, valid, strlen (valid));
}

static gboolean
read_headers (HwHttpRequest *request, Draft *draft, GError **error)
{
  g_autoptr (GHashTable) seen = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  g_autoptr (GString) meta = g_string_new ("{");
  guint n = hw_http_query_count (request->query, "header");

  for (guint i = 0; i < n; i++)
    {
      const char *given = hw_http_query_get (request->query, "header", i);
      g_autofree char *name = g_ascii_strdown (given != NULL ? given : "", -1);

      if (!is_header_name (name))
        {
          g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                               "the parameter header must be the name of one header; repeat it to "
                               "copy several, as in header=X-Event&header=X-Signature");
          return FALSE;
        }
      if (!is_private_header (name) && g_hash_table_add (seen, g_strdup (name)))
        append_header (meta, &request->header, name);
    }
  if (n > 0)
    g_string_append_printf (draft->meta, ",\"headers\":%s}", meta->str);
  return TRUE;
}

static gboolean
read_key (HwHttpRequest *request, Draft *draft, GError **error)
{
  g_autofree char *name = g_ascii_strdown (draft->options.key_header, -1);
  HwBatchOptions *options = &draft->options.batch;
  g_autofree char *id = NULL;
  g_autofree char *value = NULL;

  if (!is_header_name (name) || is_private_header (name))
    {
      g_set_error_literal (
        error, HW_ERROR, HW_ERROR_INVALID_OPTION,
        "the parameter keyHeader must be the name of one header other than "
        "Authorization, Proxy-Authorization, Cookie, Forwarded and X-Forwarded-*");
      return FALSE;
    }
  value = hw_http_header_dup_field (&request->header, name);
  if (value == NULL || *value == '\0')
    return TRUE;
  /* The sender may be a third party that cannot be told which characters a key may have. So a value
   * that is not a valid key is replaced with its hash. */
  id = hw_key_check (value, NULL) ? g_steal_pointer (&value)
                                  : g_compute_checksum_for_string (G_CHECKSUM_SHA256, value, -1);
  /* The key of an event that replaces another or recurs is only a name, so the id is used as it is.
   * Any other event gets a delivery key, under which a repetition only needs the same body. */
  options->key = draft->key = options->replaces || options->every_ms > 0 || options->cron != NULL
                                ? g_strdup (id)
                                : hw_key_new_for_delivery (id, draft->topic);
  g_string_append_printf (draft->meta, ",\"deliveryId\":\"%s\"", id);
  return TRUE;
}

static void
read_query (HwHttpRequest *request, Draft *draft)
{
  g_autofree char *token = hw_http_request_dup_token (request);
  g_autofree char *query =
    hw_http_dup_unknown_parameters (request->header.query, hw_publish_raw_fields, parameters,
                                    token);

  if (query != NULL)
    g_string_append_printf (draft->meta, ",\"query\":%s", query);
}

/* A topic may contain slashes, so it is the whole rest of the path. */
static gboolean
read_topic (HwHttpRequest *request, Draft *draft, GError **error)
{
  g_autofree char *escaped = g_strjoinv ("/", request->segments + 3);
  g_autoptr (GString) topic = hw_http_unescape (escaped, strlen (escaped), FALSE);

  if (topic == NULL || topic->len == 0 || strlen (topic->str) != topic->len)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_TOPIC,
                           "the path must end in a topic, as in /bus/news/topics/backup.done");
      return FALSE;
    }
  draft->topic = g_strdup (topic->str);
  return TRUE;
}

static gboolean
read_draft (HwHttpRequest *request, gboolean is_raw, Draft *draft, GError **error)
{
  draft->meta = g_string_new (NULL);
  draft->options = HW_PUBLISH_OPTIONS_INIT;
  if (!read_topic (request, draft, error) || !read_headers (request, draft, error) ||
      !hw_http_query_parse (request->query,
                            is_raw ? hw_publish_raw_fields : hw_publish_topic_fields,
                            &draft->options, NULL, error) ||
      !hw_batch_options_check (&draft->options.batch, error) ||
      (draft->options.key_header != NULL && !read_key (request, draft, error)))
    return FALSE;
  if (draft->options.is_raw)
    read_query (request, draft);
  return TRUE;
}

/* Refuses a request that would be invalid with any body, before any work is spent on reading the
 * body. */
static gboolean
check_draft (HwHttpRequest *request, const Draft *draft, GError **error)
{
  if (draft->meta->len + 1 > HW_META_MAX)
    {
      hw_set_error_with_limit (error, HW_ERROR_INVALID_OPTION, HW_META_MAX,
                               "the copied headers and parameters take %" G_GSIZE_FORMAT
                               " bytes in _meta; the limit is %d bytes",
                               draft->meta->len + 1, HW_META_MAX);
      return FALSE;
    }
  return hw_topic_check (draft->topic, strlen (draft->topic), error) &&
         hw_engine_check_topic (request->context->engine, &request->caller, HW_VERB_PUBLISH,
                                request->bus_name->str, draft->topic, error);
}

void
hw_http_topics_handle (HwHttpRequest *request)
{
  static const HwHttpRequestClass klass = { NULL, publish_body };
  guint64 max = request->context->engine->limits.event_max_bytes;
  gboolean is_raw = g_strcmp0 (hw_http_query_get (request->query, "raw", 0), "1") == 0;
  gboolean is_probe = hw_http_request_is_get (request);
  g_autoptr (GError) error = NULL;
  Draft *draft;

  if (!is_probe && !hw_http_request_is_method (request, "POST") &&
      !hw_http_request_is_method (request, "PUT"))
    {
      hw_http_request_answer_method (request, "GET, HEAD, POST, PUT");
      return;
    }
  if ((!is_raw && !hw_http_request_check_fields (request, hw_publish_topic_fields, parameters)) ||
      !hw_http_publish_check (request))
    return;
  draft = g_new0 (Draft, 1);
  hw_http_request_set_data (request, draft, draft_free);
  if (is_probe)
    hw_http_request_add_header (request, "Cache-Control", "no-store");
  if (!read_draft (request, is_raw, draft, &error) || !check_draft (request, draft, &error))
    {
      if (!is_probe)
        hw_http_request_count_refusal (request, NULL, error);
      hw_http_request_answer_error (request, error);
      return;
    }
  /* Some webhook senders test the URL with GET or HEAD before they accept it. */
  if (is_probe)
    {
      hw_http_request_answer (request, 200, NULL);
      return;
    }
  request->is_event_body = TRUE;
  request->is_raw = is_raw;
  hw_http_request_collect (request, (gsize) max + (is_raw ? 0 : HW_LINE_SLACK), &klass);
}

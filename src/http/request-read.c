/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads the header block and the body of a request, and refuses those that are invalid. */
#include "config.h"

#include "http/request.h"

#include "base/encoding.h"
#include "base/error.h"
#include "base/fields-json.h"
#include "engine/event/topic.h"
#include "http/dialect.h"

#include <string.h>

/* Allocated for a body before it comes. A client may claim any length, so that more would be waste.
 */
#define BODY_BYTES_FIRST (8 * 1024)

/* UTF-32 takes so many bytes for one byte of UTF-8. */
#define CHARSET_GROWTH_MAX 4

/* More than any route has. The last segment takes the rest of the path. */
#define SEGMENTS_MAX 32

/* Unpacked in one turn of a connection, which is as much as it reads of a plain body. */
#define UNPACK_BYTES (16 * 1024)

/* --- The header block ----------------------------------------------------------------------- */

static char **
split_path (const char *path)
{
  gsize length = strlen (path);
  g_autofree char *trimmed = NULL;

  if (*path == '/')
    {
      path++;
      length--;
    }
  if (length > 0 && path[length - 1] == '/')
    length--;
  trimmed = g_strndup (path, length);
  return g_strsplit (trimmed, "/", SEGMENTS_MAX);
}

gboolean
hw_http_request_parse (HwHttpRequest *self,
                       const char *block,
                       gsize length,
                       HwHttpHeaderCache **cache)
{
  guint status = hw_http_header_parse_cached (&self->header, block, length, cache);

  if (status != 0)
    {
      hw_http_request_answer_text (self, status, "invalid_request", "the request is malformed");
      return FALSE;
    }
  self->is_body_complete = !self->header.is_chunked && self->header.body_length == 0;
  self->segments = split_path (self->header.path != NULL ? self->header.path : "");
  self->dialect = hw_http_dialect_get (self->segments[0]);
  self->query = hw_http_query_new (self->header.query);
  return TRUE;
}

static gboolean
matches_path (const char *pattern, char **segments)
{
  for (; *segments != NULL && *pattern != '\0'; segments++)
    {
      gsize length = strcspn (pattern, "/");

      if (*pattern != '*' &&
          (strlen (*segments) != length || strncmp (*segments, pattern, length) != 0))
        return FALSE;
      pattern += length + (pattern[length] == '/' ? 1 : 0);
    }
  return *segments == NULL && *pattern == '\0';
}

const HwHttpRoute *
hw_http_request_find_route (HwHttpRequest *self, const HwHttpRoute *routes, guint first)
{
  const char *method = hw_http_request_is_get (self) ? "GET" : self->header.method;
  g_autoptr (GString) allowed = g_string_new (NULL);

  for (const HwHttpRoute *route = routes; route->path != NULL; route++)
    {
      if (!matches_path (route->path, self->segments + first))
        continue;
      if (g_str_equal (route->method, method))
        return route;
      /* Several operations can share a method and a path. */
      if (strstr (allowed->str, route->method) == NULL)
        g_string_append_printf (allowed, "%s%s", allowed->len > 0 ? ", " : "",
                                g_str_equal (route->method, "GET") ? "GET, HEAD" : route->method);
    }
  if (allowed->len > 0)
    hw_http_request_answer_method (self, allowed->str);
  return NULL;
}

HwBus *
hw_http_request_lookup (HwHttpRequest *self)
{
  g_autoptr (GError) error = NULL;
  const GError *unknown = NULL;
  HwBus *bus = NULL;

  /* A name with U+0000 would name another bus, cut off there. */
  if (strlen (self->bus_name->str) == self->bus_name->len)
    bus = hw_engine_lookup (self->context->engine, &self->caller, self->bus_name->str, &error);
  if (g_error_matches (error, HW_ERROR, HW_ERROR_NO_SUCH_BUS))
    unknown = hw_engine_get_schema_error (self->context->engine, self->bus_name->str);
  if (g_error_matches (error, HW_ERROR, HW_ERROR_NOT_AUTHORIZED))
    hw_http_request_answer_error (self, error);
  else if (unknown != NULL)
    hw_http_request_answer_error (self, unknown);
  else if (bus == NULL)
    hw_http_request_answer_no_bus (self);
  return bus;
}

gboolean
hw_http_request_may_name_bus (HwHttpRequest *self, const char *name, GError **error)
{
  g_autoptr (GError) refusal = NULL;

  if (hw_engine_lookup (self->context->engine, &self->caller, name, &refusal) != NULL ||
      g_error_matches (refusal, HW_ERROR, HW_ERROR_NO_SUCH_BUS))
    return TRUE;
  g_propagate_error (error, g_steal_pointer (&refusal));
  return FALSE;
}

gboolean
hw_http_request_check_bus (HwHttpRequest *self)
{
  g_autoptr (GError) error = NULL;

  if (hw_bus_name_check (self->bus_name->str, self->bus_name->len, &error) &&
      hw_http_request_may_name_bus (self, self->bus_name->str, &error))
    return TRUE;
  hw_http_request_answer_error (self, error);
  return FALSE;
}

gboolean
hw_http_request_check_new_bus (HwHttpRequest *self)
{
  g_autoptr (GError) error = NULL;

  if (hw_bus_name_check (self->bus_name->str, self->bus_name->len, &error) &&
      (hw_http_request_may_name_bus (self, self->bus_name->str, &error) ||
       (error->code == HW_ERROR_CLOSED && self->dialect->is_strict)))
    return TRUE;
  hw_http_request_answer_error (self, error);
  return FALSE;
}

gboolean
hw_http_request_check_parameters (HwHttpRequest *self, const char *const *known)
{
  const char *unknown = hw_http_query_find_unknown (self->query, known);
  g_autofree char *allowed = NULL;

  if (unknown == NULL || !self->dialect->is_strict)
    return TRUE;
  allowed = g_strjoinv (", ", (char **) known);
  hw_http_request_answer_text (self, 400, "invalid_option",
                               "unknown parameter \"%.64s\"; valid parameters for this path: %s",
                               unknown, *allowed != '\0' ? allowed : "none");
  return FALSE;
}

gboolean
hw_http_request_check_fields (HwHttpRequest *self, const HwField *fields, const char *const *others)
{
  const char *names[2 * HW_FIELDS_MAX];
  guint n = 0;

  for (; fields != NULL && fields->key != NULL; fields++)
    if ((fields->flags & HW_FIELD_NO_JSON) == 0)
      names[n++] = hw_field_get_json_name (fields);
  for (; others != NULL && *others != NULL; others++)
    names[n++] = *others;
  names[n] = NULL;
  return hw_http_request_check_parameters (self, names);
}

/* --- The body ------------------------------------------------------------------------------- */

static void
answer_too_large (HwHttpRequest *self)
{
  gsize max =
    self->is_event_body ? (gsize) self->context->engine->limits.event_max_bytes : self->text_max;
  g_autoptr (GError) error = NULL;

  hw_set_error_with_limit (&error, HW_ERROR_TOO_LARGE, (gint64) max,
                           "the body is larger than %" G_GSIZE_FORMAT " bytes%s", max,
                           self->is_event_body ? "; see the setting event-max-bytes" : "");
  hw_http_request_answer_error (self, error);
}

char *
hw_http_request_dup_foreign_charset (const HwHttpRequest *self)
{
  SoupMessageHeaders *headers = self->header.fields;
  const char *type = soup_message_headers_get_one (headers, "Content-Type");
  g_autoptr (GHashTable) parameters = NULL;
  const char *charset = NULL;

  if (type != NULL && strchr (type, ';') != NULL &&
      soup_message_headers_get_content_type (headers, &parameters) != NULL)
    charset = g_hash_table_lookup (parameters, "charset");
  if (charset == NULL || g_ascii_strcasecmp (charset, "utf-8") == 0 ||
      g_ascii_strcasecmp (charset, "utf8") == 0)
    return NULL;
  return g_ascii_strup (charset, -1);
}

void
hw_http_request_collect (HwHttpRequest *self, gsize max, const HwHttpRequestClass *klass)
{
  self->klass = klass;
  self->text_max = self->body_max = max;
  self->charset = self->is_raw ? NULL : hw_http_request_dup_foreign_charset (self);
  /* The limit is for the converted text, but no caller can have more than a batch held. */
  if (self->charset != NULL)
    self->body_max = MAX (max, MIN (CHARSET_GROWTH_MAX * max, HW_BATCH_BYTES_MAX));
  if (self->header.body_length > self->body_max && self->unpacker == NULL)
    answer_too_large (self);
  else
    self->body = g_byte_array_sized_new ((guint) MIN (self->header.body_length, BODY_BYTES_FIRST));
}

gboolean
hw_http_request_get_text (const HwHttpRequest *self,
                          const char **text,
                          gsize *length,
                          GError **error)
{
  *length = self->body->len;
  *text = *length > 0 ? (const char *) self->body->data : "";
  return hw_encoding_skip_bom (text, length, error);
}

gboolean
hw_http_request_get_json (const HwHttpRequest *self, HwJson *json, GError **error)
{
  const char *text;
  gsize length;

  if (!hw_http_request_get_text (self, &text, &length, error))
    return FALSE;
  for (gsize i = 0; i < length; i++)
    if (!g_ascii_isspace (text[i]))
      return hw_json_validate (text, length, HW_JSON_DEPTH_MAX, json, error);
  *json = (HwJson){ "{}", 2, HW_JSON_OBJECT };
  return TRUE;
}

GPtrArray *
hw_http_request_parse_body (
  const HwHttpRequest *self, const HwField *fields, gpointer values, guint64 *given, GError **error)
{
  HwJson json;

  return hw_http_request_get_json (self, &json, error)
           ? hw_fields_parse_json (&json, fields, NULL, values, given, error)
           : NULL;
}

void
hw_http_request_read (HwHttpRequest *self, const HwHttpRequestClass *klass)
{
  self->klass = klass;
}

gboolean
hw_http_request_charge (HwHttpRequest *self, gsize bytes)
{
  /* A caller's share is exactly one batch, which the unpacker must not make impossible. */
  if (self->unpacker != NULL && bytes < HW_BATCH_BYTES_MAX)
    bytes = MIN (bytes + HW_HTTP_UNPACKER_BYTES, HW_BATCH_BYTES_MAX);
  return hw_memory_claim_body (&self->context->engine->memory, &self->caller, &self->held, bytes);
}

gboolean
hw_http_request_charge_or_refuse (HwHttpRequest *self, gsize bytes)
{
  if (hw_http_request_charge (self, bytes))
    return TRUE;
  hw_http_request_add_header (self, "Retry-After", "1");
  hw_http_request_answer_text (
    self, 503, "unavailable",
    "too many large request bodies are being received at once; try again later");
  return FALSE;
}

static void
pass_body (HwHttpRequest *self, const char *bytes, gsize length)
{
  if (!hw_http_request_check_validity (self))
    return;
  if (self->body == NULL)
    {
      self->klass->chunk (self, bytes, length);
      return;
    }
  if (self->body->len + self->n_discarded + length > self->body_max)
    {
      answer_too_large (self);
      return;
    }
  /* No route that a ticket may use needs a body, which would take the share of its token. */
  if (hw_caller_has_ticket (&self->caller))
    {
      self->n_discarded += length;
      return;
    }
  if (hw_http_request_charge_or_refuse (self, self->body->len + length))
    g_byte_array_append (self->body, (const guint8 *) bytes, (guint) length);
}

void
hw_http_request_add_body (HwHttpRequest *self, const char *bytes, gsize length)
{
  if (self->unpacker == NULL)
    {
      pass_body (self, bytes, length);
      return;
    }
  /* Empty blocks unpack to nothing. Real data grows by an eighth at most, plus its headers. */
  self->n_packed += length;
  if (self->body != NULL && self->n_packed > self->body_max + self->body_max / 4 + UNPACK_BYTES)
    answer_too_large (self);
  else
    hw_http_unpacker_feed (self->unpacker, bytes, length);
}

static void
refuse_packed_body (HwHttpRequest *self)
{
  g_clear_pointer (&self->unpacker, hw_http_unpacker_free);
  hw_http_request_hold (self);
  if (self->klass->cut != NULL)
    {
      self->klass->cut (self);
      return;
    }
  hw_http_request_count_refusal (self, NULL, self->body_error);
  hw_http_request_answer_error (self, self->body_error);
}

gboolean
hw_http_request_unpack (HwHttpRequest *self)
{
  char bytes[UNPACK_BYTES];
  gsize length = sizeof bytes;

  if (hw_http_unpacker_read (self->unpacker, bytes, &length, &self->body_error))
    pass_body (self, bytes, length);
  else if (self->body_error != NULL)
    refuse_packed_body (self);
  else
    return FALSE;
  return TRUE;
}

static gboolean
is_ascii (const GByteArray *body)
{
  for (guint i = 0; i < body->len; i++)
    if (body->data[i] >= 0x80)
      return FALSE;
  return TRUE;
}

/* Converts `body` from `charset`. Returns: FALSE if the request is answered. */
static gboolean
convert_body (HwHttpRequest *self)
{
  g_autoptr (GError) error = NULL;
  /* A byte order mark overrides the label, as in browsers. */
  gboolean has_mark = self->body->len >= strlen (HW_ENCODING_BOM) &&
                      memcmp (self->body->data, HW_ENCODING_BOM, strlen (HW_ENCODING_BOM)) == 0;
  const char *charset = has_mark ? "UTF-8" : self->charset;
  gsize n_read = 0;
  GConvertError failure;
  GByteArray *text = hw_encoding_convert (self->body, charset, self->text_max, &n_read, &failure);

  if (text != NULL)
    {
      g_byte_array_unref (self->body);
      self->body = text;
    }
  else if (failure == G_CONVERT_ERROR_FAILED)
    {
      answer_too_large (self);
      return FALSE;
    }
  else if (failure == G_CONVERT_ERROR_ILLEGAL_SEQUENCE)
    {
      g_set_error (&error, HW_ERROR, HW_ERROR_INVALID_DATA,
                   "the body is not valid %.32s at offset %zu" HW_HTTP_CHARSET_HINT, charset,
                   n_read);
      hw_error_get_details (error)->position = (gint64) n_read;
      if (hw_http_request_is_publish (self) || self->is_event_body)
        hw_http_request_count_refusal (self, NULL, error);
      hw_http_request_answer_error (self, error);
      return FALSE;
    }
  /* A name that iconv does not know, such as "binary", does no harm to a body of ASCII. */
  else if (!is_ascii (self->body))
    {
      hw_http_request_answer_text (self, 415, "unsupported_media_type",
                                   "unsupported charset %.32s; send the body as charset=utf-8",
                                   charset);
      return FALSE;
    }
  if (self->body->len <= self->text_max)
    return hw_http_request_charge_or_refuse (self, self->body->len);
  answer_too_large (self);
  return FALSE;
}

void
hw_http_request_end_body (HwHttpRequest *self)
{
  if (self->unpacker != NULL && !hw_http_unpacker_check_end (self->unpacker, &self->body_error))
    {
      refuse_packed_body (self);
      return;
    }
  self->is_body_complete = TRUE;
  if (self->charset != NULL && self->body != NULL && self->body->len > 0 && !convert_body (self))
    return;
  if (self->klass != NULL && self->klass->body != NULL && hw_http_request_check_validity (self))
    self->klass->body (self);
}

void
hw_http_request_release (HwHttpRequest *self)
{
  self->is_held = FALSE;
  if (self->connection != NULL)
    self->output->wake (self->connection);
}

void
hw_http_request_stop (HwHttpRequest *self)
{
  if (self->klass != NULL && self->klass->stop != NULL)
    self->klass->stop (self);
  else if (!self->is_body_complete)
    hw_http_request_answer_text (self, 503, "unavailable", "the server is shutting down");
}

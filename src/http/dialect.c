/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/dialect.h"

#include "base/error.h"
#include "base/position.h"

#include <string.h>

/* --- `/bus/` -------------------------------------------------------------------------------- */

/* An unescaped `+` in `2026-12-24T18:00:00+01:00` has been decoded as a space. */
static void
restore_plus (char *time)
{
  char *space = strrchr (time, ' ');

  if (space != NULL && memchr (time, ':', (gsize) (space - time)) != NULL &&
      g_ascii_isdigit (space[1]))
    *space = '+';
}

static gboolean
read_parameter (HwHttpRequest *request,
                const char *name,
                HwInstant now,
                HwSubscribeRequest *reading,
                GError **error)
{
  guint n = hw_http_query_count (request->query, name);

  for (guint i = 0; i < n; i++)
    {
      g_autofree char *text = g_strdup (hw_http_query_get (request->query, name, i));

      if (text != NULL && (g_str_equal (name, "since") || g_str_equal (name, "until")))
        restore_plus (text);
      if (!hw_subscribe_request_set_text (reading, name, text, now, error))
        return FALSE;
    }
  return TRUE;
}

/* `Last-Event-ID` wins, because a browser that comes back sends it with the first URL.
 * event-source-polyfill adds `lastEventId` to that URL instead. */
gboolean
hw_http_find_last_event_id (const HwHttpRequest *request, const char **position, GError **error)
{
  *position = hw_http_request_get_header (request, "Last-Event-ID");
  return (*position != NULL && **position != '\0') ||
         hw_http_query_get_text (request->query, "lastEventId", position, error);
}

static gboolean
read_position (HwHttpRequest *request, HwSubscribeRequest *reading, GError **error)
{
  const char *last, *epoch = NULL;
  guint64 id;

  if (!hw_http_find_last_event_id (request, &last, error))
    return FALSE;
  if (last == NULL || *last == '\0')
    return TRUE;
  if (!hw_position_parse (last, &id, &epoch))
    {
      g_set_error_literal (
        error, HW_ERROR, HW_ERROR_INVALID_OPTION,
        "Last-Event-ID or lastEventId must be a position, such as 0, 17 or 17@1a2b3c4d");
      return FALSE;
    }
  hw_subscribe_request_resume (reading, id, epoch);
  return TRUE;
}

static void
append_bus_headers (SoupMessageHeaders *headers, const HwLog *log)
{
  g_autofree char *last_id = g_strdup_printf ("%" G_GUINT64_FORMAT, log->last_id);

  soup_message_headers_append (headers, "Headway-Epoch", log->epoch);
  soup_message_headers_append (headers, "Headway-Last-Id", last_id);
}

/* --- `/session/` ---------------------------------------------------------------------------- */

/* The parameters of `/session/` are frozen. Newer ones are ignored like any unknown parameter. */
static gboolean
read_session_parameter (HwHttpRequest *request,
                        const char *name,
                        HwInstant now,
                        HwSubscribeRequest *reading,
                        GError **error)
{
  static const char *const shared[] = {
    "topic", "types", "mode", "fair", "scope", "eviction", NULL
  };
  const char *text = hw_http_query_count (request->query, name) == 1
                       ? hw_http_query_get (request->query, name, 0)
                       : NULL;

  if (g_str_equal (name, "maxQueued"))
    return hw_http_parse_max_queued (text, &reading->options.max_queued, error);
  if (g_strv_contains (shared, name) ||
      ((g_str_equal (name, "snapshot") || g_str_equal (name, "values")) &&
       g_strcmp0 (text, "1") == 0))
    return read_parameter (request, name, now, reading, error);
  return TRUE;
}

/* Ignores a malformed cursor, because a browser could not recover from an error. */
static gboolean
read_session_cursor (HwHttpRequest *request, HwSubscribeRequest *reading, GError **error)
{
  HwCursor *cursor = &reading->options.cursor;
  const char *epoch = hw_http_request_get_header (request, "X-Qwen-Event-Epoch");

  cursor->is_set =
    hw_http_parse_last_event_id (hw_http_request_get_header (request, "Last-Event-ID"),
                                 &cursor->last_event_id);
  cursor->epoch = hw_epoch_is_valid (epoch) ? epoch : NULL;
  return TRUE;
}

static void
append_session_headers (SoupMessageHeaders *headers, const HwLog *log)
{
  g_autofree char *stream_id = g_uuid_string_random ();

  soup_message_headers_append (headers, "X-Qwen-Event-Epoch", log->epoch);
  soup_message_headers_append (headers, "X-Qwen-SSE-Stream-Id", stream_id);
}

/* --- Both ----------------------------------------------------------------------------------- */

#define ALLOWED_HEADERS                                                                            \
  "Authorization, Content-Type, X-Qwen-Client-Id, Last-Event-ID, X-Qwen-Event-Epoch"

static const HwHttpDialect bus_dialect = {
  .root = "bus",
  .allowed_headers = ALLOWED_HEADERS ", Idempotency-Key, Content-Encoding",
  .exposed_headers = "Retry-After, Headway-Epoch, Headway-Last-Id",
  .allows_any_header = TRUE,
  .is_strict = TRUE,
  .unpacks = TRUE,
  .formats = { HW_STREAM_FORMAT_SSE_CHUNKED, HW_STREAM_FORMAT_SSE },
  .offers_data = TRUE,
  .waits = TRUE,
  .tells_position = TRUE,
  .names_encoding = TRUE,
  .names_charset = TRUE,
  .forbids_storing_errors = TRUE,
  .tells_refusals = TRUE,
  .omitted_in_memory = (const char *const[]){ "store-bytes", "store-state", NULL },
  .read_parameter = read_parameter,
  .read_resumption = read_position,
  .append_headers = append_bus_headers,
};

#define LIMITS                                                                                     \
  "ring-max-bytes", "max-subscribers", "max-queued-bytes", "channel-capacity",                     \
    "replay-budget-bytes", "expire-seconds", "ring-eviction", "reserve-bytes"

#define JOB_SPACE "held-events", "held-bytes", "backlog-bytes", "largest-backlog-bytes"

static const HwHttpDialect session_dialect = {
  .root = "session",
  .omitted =
    (const char *const[]){ LIMITS, JOB_SPACE, "store-max-bytes", "history-max-bytes", NULL },
  .omitted_in_memory = (const char *const[]){ LIMITS, JOB_SPACE, "keep-bytes", "first-event-time",
                                              "store-bytes", "store-state", NULL },
  .allowed_headers = ALLOWED_HEADERS,
  .exposed_headers = "Retry-After, X-Qwen-Event-Epoch, X-Qwen-SSE-Stream-Id",
  .max_queued = HW_MAX_QUEUED_DEFAULT,
  .formats = { HW_STREAM_FORMAT_SESSION_CHUNKED, HW_STREAM_FORMAT_SESSION },
  .read_parameter = read_session_parameter,
  .read_resumption = read_session_cursor,
  .append_headers = append_session_headers,
};

const HwHttpDialect *
hw_http_dialect_get (const char *root)
{
  gboolean is_native = g_strcmp0 (root, bus_dialect.root) == 0 || g_strcmp0 (root, "batches") == 0;

  return is_native ? &bus_dialect : &session_dialect;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/scheduled.h"

#include "base/clock.h"
#include "base/error.h"
#include "wire/frame.h"

#include <string.h>

#define LIMIT_DEFAULT 1000

static gboolean
read_position (HwHttpRequest *request, HwSchedulePosition *position, GError **error)
{
  g_auto (GStrv) parts = NULL;
  const char *text;

  if (!hw_http_query_get_text (request->query, "after", &text, error))
    return FALSE;
  if (text == NULL)
    return TRUE;
  parts = g_strsplit (text, "-", 2);
  if (g_strv_length (parts) == 2 &&
      g_ascii_string_to_signed (parts[0], 10, 0, G_MAXINT64, &position->at_ms, NULL) &&
      g_ascii_string_to_unsigned (parts[1], 10, 0, G_MAXUINT64, &position->number, NULL))
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
               "after=%.64s: expected the \"next\" of a page, such as 1735689600000-17", text);
  return FALSE;
}

static void
append_scheduled (GString *json, const HwScheduled *scheduled)
{
  g_string_append_printf (json, "{\"at\":%" G_GINT64_FORMAT, scheduled->position.at_ms);
  if (scheduled->key != NULL)
    hw_json_append_string (g_string_append (json, ",\"key\":"), scheduled->key,
                           strlen (scheduled->key));
  hw_frame_append_envelope (g_string_append (json, ",\"event\":"), scheduled->event);
  g_string_append_c (json, '}');
}

static gboolean
serve_list (HwHttpRequest *request, GError **error)
{
  static const char *const parameters[] = { "after", "limit", NULL };
  HwSchedulePosition after = { 0 };
  g_autoptr (GArray) events = NULL;
  guint64 limit = LIMIT_DEFAULT;
  gboolean has_more;
  GString *json;
  HwBus *bus;

  if (!hw_http_request_check_parameters (request, parameters))
    return TRUE;
  if (!read_position (request, &after, error) ||
      !hw_http_query_get_number (request->query, "limit", 1, G_MAXINT, &limit, error))
    return FALSE;
  bus = hw_http_request_lookup (request);
  if (bus == NULL)
    return TRUE;
  events = hw_engine_list_scheduled (request->context->engine, &request->caller, bus, after,
                                     (guint) limit, hw_clock_now (), &has_more, error);
  if (events == NULL)
    return FALSE;
  json = g_string_new ("{\"events\":[");
  for (guint i = 0; i < events->len; i++)
    {
      append_scheduled (g_string_append (json, i > 0 ? "," : ""),
                        &g_array_index (events, HwScheduled, i));
      after = g_array_index (events, HwScheduled, i).position;
    }
  g_string_append_printf (json,
                          "],\"next\":\"%" G_GINT64_FORMAT "-%" G_GUINT64_FORMAT "\",\"more\":%s}",
                          after.at_ms, after.number, has_more ? "true" : "false");
  hw_http_request_answer (request, 200, json);
  return TRUE;
}

static void
on_cancelled (guint count, const GError *error, gpointer user_data)
{
  g_autoptr (HwHttpRequest) request = user_data;

  if (error != NULL)
    hw_http_request_answer_error (request, error);
  else
    hw_http_request_answer_count (request, count);
}

/* Cancelling everything is explicit, so that a missing or empty key cannot do it by accident. */
static gboolean
serve_cancel (HwHttpRequest *request, GError **error)
{
  static const char *const parameters[] = { "key", "all", NULL };
  const char *key;
  gboolean is_all;
  HwBus *bus;

  if (!hw_http_request_check_parameters (request, parameters))
    return TRUE;
  if (!hw_http_query_get_text (request->query, "key", &key, error) ||
      !hw_http_query_get_switch (request->query, "all", &is_all, error) ||
      (key != NULL && !hw_key_check (key, error)))
    return FALSE;
  if (is_all == (key != NULL))
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                           "expected either the parameter key=KEY or all=1");
      return FALSE;
    }
  bus = hw_http_request_lookup (request);
  if (bus != NULL)
    hw_engine_cancel_scheduled (request->context->engine, &request->caller, bus, key,
                                hw_clock_now (), on_cancelled, hw_http_request_ref (request));
  return TRUE;
}

void
hw_http_scheduled_handle (HwHttpRequest *request)
{
  static const HwHttpRoute routes[] = {
    { "", "GET", serve_list },
    { "", "DELETE", serve_cancel },
    { NULL },
  };
  const HwHttpRoute *route = hw_http_request_find_route (request, routes, 3);
  g_autoptr (GError) error = NULL;

  if (route == NULL)
    hw_http_request_answer_no_path (request);
  else if (!route->serve (request, &error))
    hw_http_request_answer_error (request, error);
}

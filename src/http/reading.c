/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/reading.h"

#include "base/clock.h"
#include "http/dialect.h"
#include "wire/json-body.h"
#include "wire/resync.h"

/* Answers @request with @error. An error in @parameter, (nullable), gets a code of its own if that
 * is `mode` or `maxQueued`. Returns: FALSE. */
static gboolean
refuse (HwHttpRequest *request, const char *parameter, const GError *error)
{
  const char *code = NULL;

  if (g_strcmp0 (parameter, "mode") == 0)
    code = "invalid_mode";
  else if (g_strcmp0 (parameter, "maxQueued") == 0)
    code = "invalid_max_queued";
  hw_http_request_answer (request, hw_http_error_get_status (error),
                          g_string_append_c (hw_error_json_begin (error, code), '}'));
  return FALSE;
}

static gboolean
check_parameters (HwHttpRequest *request, const char **names, const char *const *own_parameters)
{
  g_autoptr (GStrvBuilder) builder = g_strv_builder_new ();
  g_auto (GStrv) known = NULL;

  g_strv_builder_addv (builder, names);
  if (own_parameters != NULL)
    g_strv_builder_addv (builder, (const char **) own_parameters);
  known = g_strv_builder_end (builder);
  return hw_http_request_check_parameters (request, (const char *const *) known);
}

gboolean
hw_http_reading_parse (HwHttpRequest *request,
                       HwReadCall call,
                       const char *const *own_parameters,
                       HwSubscribeRequest *reading)
{
  const HwHttpDialect *dialect = request->dialect;
  g_autofree const char **names = hw_subscribe_request_list_parameters (call);
  HwPrincipal *principal = request->caller.principal;
  HwEngine *engine = request->context->engine;
  HwSubscribeOptions *options = &reading->options;
  HwInstant now = hw_clock_now ();
  g_autoptr (GError) error = NULL;

  hw_subscribe_request_init (reading, call, &engine->limits);
  if (!check_parameters (request, names, own_parameters))
    return FALSE;
  options->owner = principal != NULL ? principal->name : "http";
  options->subscriber = request->caller.standing->proof == HW_PROOF_PAGE_TICKET
                          ? HW_SUBSCRIBER_MONITOR
                          : HW_SUBSCRIBER_SSE;
  if (call == HW_READ_EVENTS)
    options->max_queued = dialect->max_queued;
  options->is_session = options->max_queued > 0;
  options->tells_position = dialect->tells_position;
  options->announces_truncation = call == HW_READ_EVENTS && dialect->tells_position;
  options->format_gap = hw_resync_format_gap;
  for (const char **name = names; *name != NULL; name++)
    if (hw_http_query_count (request->query, *name) > 0 &&
        !dialect->read_parameter (request, *name, now, reading, &error))
      return refuse (request, *name, error);
  if ((call == HW_READ_EVENTS && !dialect->read_resumption (request, reading, &error)) ||
      !hw_subscribe_request_finish (reading, engine->principals, &error))
    return refuse (request, NULL, error);
  return TRUE;
}

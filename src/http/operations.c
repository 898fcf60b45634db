/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Decodes the route of an operation, asks the engine, and encodes the reply. */
#include "config.h"

#include "http/operations.h"

#include "base/clock.h"
#include "base/error.h"
#include "base/fields-json.h"
#include "engine/join.h"
#include "engine/rerun.h"
#include "http/conditions.h"
#include "wire/frame.h"

/* Enough for the longest list of receipts in indented JSON. */
#define BODY_BYTES_MAX ((gsize) 512 * 1024)

/* Indexes into the segments of the path `/bus/{bus}/groups/{group}`. The path of an operation in
 * base/operations.c begins at FIRST_SEGMENT, after the name of the bus. */
#define FIRST_SEGMENT 2
#define GROUP_SEGMENT 3

/* The operation that an HTTP request is running. The request owns it. */
typedef struct
{
  HwOperationId id;
  gboolean has_wait; /* a list of jobs has the parameter `wait` */
  HwReplyTo reply_to;
} Call;

static gboolean
is_long_poll (const Call *self)
{
  return (hw_operations[self->id].flags & HW_OPERATION_LONG_POLL) != 0;
}

static void
call_free (gpointer data)
{
  Call *self = data;

  hw_reply_to_cancel (&self->reply_to, hw_clock_now ());
  g_free (self);
}

/* Gives the jobs of @reply, the answer to a take, back to their group if the caller has left too
 * many answers unread. Those answers stay in memory, so the caller gets an empty list until it has
 * read them. Returns: whether the jobs were given back. */
static gboolean
give_back_unread (HwHttpRequest *request, const HwReply *reply)
{
  HwEngine *engine = request->context->engine;
  g_autofree char *group = NULL;
  gsize bytes = 0;
  HwBus *bus;

  for (guint i = 0; reply->items != NULL && i < reply->items->len; i++)
    bytes += hw_event_get_size (g_array_index (reply->items, HwLeasedJob, i).event);
  if (hw_http_request_check_unread (request, bytes, NULL))
    return FALSE;
  group = hw_http_request_dup_segment (request, GROUP_SEGMENT);
  bus = hw_engine_lookup (engine, NULL, request->bus_name->str, NULL);
  if (bus != NULL)
    hw_engine_release_jobs (engine, &request->caller, bus, group, reply->items, hw_clock_now ());
  return TRUE;
}

/* Returns: FALSE if the outcome of a PUT shows that its condition has not held, and the request is
 * answered. */
static gboolean
check_put (HwHttpRequest *request, const HwReply *reply, const GError *error)
{
  if (g_error_matches (error, HW_ERROR, HW_ERROR_NO_SUCH_GROUP))
    return hw_http_condition_check_target (request, FALSE);
  return reply == NULL || hw_http_condition_check_target (request, !reply->is_created);
}

static void
on_reply (const HwReply *reply, const GError *error, gpointer user_data)
{
  static const HwJsonFormat format = { hw_frame_append_envelope };
  HwHttpRequest *request = user_data;
  const Call *call = request->data;
  const HwField *fields = hw_operations[call->id].reply;
  /* Drops the reference that serve() has taken, when this function returns. */
  [[maybe_unused]] g_autoptr (HwHttpRequest) held = is_long_poll (call) ? NULL : request;
  GString *json;

  if (call->id == HW_OPERATION_PUT_GROUP && !check_put (request, reply, error))
    return;
  if (call->id == HW_OPERATION_JOIN_GROUP &&
      g_error_matches (error, HW_ERROR, HW_ERROR_NO_SUCH_BUS))
    hw_http_request_answer_no_bus (request);
  else if (reply == NULL)
    hw_http_request_answer_error (request, error);
  else if (fields->key == NULL) /* the reply has no fields */
    hw_http_request_answer (request, 204, NULL);
  else
    {
      HwReply told = *reply;

      if (call->id == HW_OPERATION_TAKE && give_back_unread (request, reply))
        told.items = NULL;
      json = g_string_new (NULL);
      hw_fields_append_json (json, fields, &told, &format);
      hw_http_request_answer (request, reply->is_created ? 201 : 200, json);
    }
}

/* Cancels a take when its client hangs up, because a job that was handed to that client would be
 * stuck until its lease expires. A list with `wait` is cancelled too, so that abandoned ones do not
 * pile up. Both get an empty answer, since the client may have closed only its sending side. Any
 * other operation goes on, but on a cluster bus it may be dropped if it cannot be sent to the
 * leader. */
static void
on_hang_up (HwHttpRequest *request)
{
  Call *call = request->data;

  if (call->id != HW_OPERATION_TAKE && !call->has_wait)
    hw_reply_to_leave (&call->reply_to);
  else if (hw_reply_to_cancel (&call->reply_to, hw_clock_now ()))
    on_reply (&(HwReply){ 0 }, NULL, request);
}

static void
serve (HwHttpRequest *request)
{
  Call *call = request->data;
  const HwOperation *operation = &hw_operations[call->id];
  g_autofree char *group = hw_operation_has_group (operation)
                             ? hw_http_request_dup_segment (request, GROUP_SEGMENT)
                             : NULL;
  gboolean is_join = call->id == HW_OPERATION_JOIN_GROUP;
  HwBus *bus = is_join ? NULL : hw_http_request_lookup (request);
  /* Owns the strings that `decoded` points to. */
  [[maybe_unused]] g_autoptr (GPtrArray) strings = NULL;
  g_autoptr (GError) error = NULL;
  g_auto (HwRequest) decoded = { 0 };
  /* A client may send back the description of a group as it got it, so the members that are not
   * options, such as counters, are ignored. */
  const HwField *ignored = call->id == HW_OPERATION_PUT_GROUP ? hw_group_fields : NULL;
  HwJson json;

  if (is_join ? !hw_http_request_check_new_bus (request) : bus == NULL)
    return;
  hw_request_init (&decoded, call->id, group);
  if (call->id == HW_OPERATION_PUT_GROUP)
    decoded.condition = hw_http_condition_get (request);
  if (!hw_operation_has_body (operation))
    hw_http_query_parse (request->query, operation->request, &decoded, &decoded.given, &error);
  else if (hw_http_request_get_json (request, &json, &error))
    strings =
      hw_fields_parse_json (&json, operation->request, ignored, &decoded, &decoded.given, &error);
  if (error != NULL)
    {
      hw_http_request_answer_error (request, error);
      return;
    }
  call->has_wait = decoded.wait != NULL;
  /* A long poll is cancelled when its request is freed, so it holds no reference. Any other
   * operation keeps the request alive until the reply. */
  call->reply_to =
    (HwReplyTo){ on_reply, is_long_poll (call) ? request : hw_http_request_ref (request) };
  if (is_join)
    hw_engine_join (request->context->engine, &request->caller, request->bus_name->str, &decoded,
                    hw_clock_now (), &call->reply_to);
  else
    (decoded.operation == HW_OPERATION_RUN_SCHEDULED
       ? hw_engine_run_scheduled
       : hw_engine_request) (request->context->engine, &request->caller, bus, &decoded,
                             hw_clock_now (), &call->reply_to);
  hw_http_request_forget_query (request);
}

/* A request with a `hang_up` function is answered with 401 if its token ends while it waits. An
 * operation that waits for a commit takes effect regardless, so `is_final` exempts it. */
static const HwHttpRequestClass *
get_request_class (const Call *call)
{
  static const HwHttpRequestClass plain = { .body = serve };
  static const HwHttpRequestClass long_poll = { .body = serve, .hang_up = on_hang_up };
  static const HwHttpRequestClass change = { .body = serve,
                                             .hang_up = on_hang_up,
                                             .is_final = TRUE };

  if (is_long_poll (call))
    return &long_poll;
  return (hw_operations[call->id].flags & HW_OPERATION_COMMITS) != 0 ? &change : &plain;
}

void
hw_http_operations_handle (HwHttpRequest *request)
{
  HwHttpRoute routes[HW_N_PUBLIC_OPERATIONS + 1] = { 0 };
  const HwOperation *operation;
  const HwHttpRoute *route;
  Call call = { 0 };

  for (guint id = 0; id < HW_N_PUBLIC_OPERATIONS; id++)
    routes[id] = (HwHttpRoute){ hw_operations[id].path, hw_operations[id].http_method };
  route = hw_http_request_find_route (request, routes, FIRST_SEGMENT);
  if (route == NULL)
    {
      hw_http_request_answer_no_path (request);
      return;
    }
  call.id = (HwOperationId) (route - routes);
  operation = &hw_operations[call.id];
  if (!hw_http_condition_check (request, call.id != HW_OPERATION_JOIN_GROUP) ||
      !hw_http_request_check_fields (request,
                                     hw_operation_has_body (operation) ? NULL : operation->request,
                                     NULL))
    return;
  hw_http_request_set_data (request, g_memdup2 (&call, sizeof call), call_free);
  hw_http_request_collect (request, BODY_BYTES_MAX, get_request_class (&call));
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/groups.h"

#include "base/clock.h"
#include "base/error.h"
#include "http/members.h"
#include "wire/frame.h"

#include <string.h>

/* Enough for HW_RECEIPTS_MAX receipts in indented JSON. */
#define BODY_BYTES_MAX ((gsize) 512 * 1024)

#define FAILED_LIMIT_DEFAULT 1000

/* Leaves room for the account in HW_WORKER_NAME_MAX. */
#define WORKER_BYTES_MAX 96

/* The state of a request, which owns it. */
typedef struct
{
  const HwHttpRoute *route;
  HwBus *bus;      /* borrowed while the route serves */
  char *name;      /* owned, nullable */
  HwJobTake *take; /* borrowed, nullable: while it waits */
} Call;

static Call *
get_call (HwHttpRequest *request)
{
  return request->data;
}

static void
cancel_take (Call *self)
{
  if (self->take != NULL)
    hw_take_cancel (g_steal_pointer (&self->take), hw_clock_now ());
}

static void
call_free (gpointer data)
{
  Call *self = data;

  cancel_take (self);
  g_free (self->name);
  g_free (self);
}

static HwGroup *
find_group (HwHttpRequest *request, HwGroupAccess access, GError **error)
{
  return hw_engine_find_group (request->context->engine, &request->caller, get_call (request)->bus,
                               get_call (request)->name, access, hw_clock_now (), error);
}

static gboolean
respond (HwHttpRequest *request, guint status, GString *json)
{
  hw_http_request_answer (request, status, json);
  return TRUE;
}

static gboolean
refuse (const char *message, GError **error)
{
  g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION, message);
  return FALSE;
}

/* --- Groups --------------------------------------------------------------------------------- */

static void
append_strings (GString *json, const char *const *strings, gsize n)
{
  g_string_append_c (json, '[');
  for (gsize i = 0; i < n; i++)
    hw_json_append_string (g_string_append (json, i > 0 ? "," : ""), strings[i],
                           strlen (strings[i]));
  g_string_append_c (json, ']');
}

static void
append_list (GString *json, const char *member, const char *const *list)
{
  g_string_append_printf (json, ",\"%s\":", member);
  append_strings (json, list, list != NULL ? g_strv_length ((char **) list) : 0);
}

void
hw_http_groups_append_counts (GString *json, const HwGroupCounts *counts)
{
  g_string_append_printf (json,
                          ",\"waiting\":%" G_GUINT64_FORMAT ",\"inFlight\":%" G_GUINT64_FORMAT
                          ",\"retrying\":%" G_GUINT64_FORMAT ",\"done\":%" G_GUINT64_FORMAT
                          ",\"failed\":%" G_GUINT64_FORMAT ",\"lost\":%" G_GUINT64_FORMAT
                          ",\"lostUnknown\":%s,\"oldestWaitingMs\":%" G_GUINT64_FORMAT,
                          counts->waiting, counts->in_flight, counts->retrying, counts->done,
                          counts->failed, counts->lost, counts->lost_unknown ? "true" : "false",
                          counts->oldest_waiting_ms);
}

/* Returns: @json. */
static GString *
append_group (GString *json, const HwGroup *group)
{
  HwGroupOptions options = hw_group_get_options (group);
  HwGroupCounts counts = hw_group_get_counts (group, hw_clock_now ());

  g_string_append_printf (json, "{\"name\":\"%s\"", hw_group_get_name (group));
  append_list (json, "topics", options.topics);
  append_list (json, "types", options.types);
  g_string_append_printf (json,
                          ",\"from\":\"%s\",\"by\":\"%s\",\"ordered\":%s"
                          ",\"attempts\":%" G_GINT64_FORMAT ",\"retryMs\":%" G_GINT64_FORMAT,
                          options.from, options.by, options.ordered ? "true" : "false",
                          options.attempts, options.retry_ms);
  hw_http_groups_append_counts (json, &counts);
  return g_string_append_c (json, '}');
}

static gboolean
serve_list (HwHttpRequest *request, GError **error)
{
  g_autoptr (GPtrArray) groups = hw_engine_list_groups (request->context->engine, &request->caller,
                                                        get_call (request)->bus);
  GString *json = g_string_new ("[");

  for (guint i = 0; i < groups->len; i++)
    append_group (g_string_append (json, i > 0 ? "," : ""), g_ptr_array_index (groups, i));
  return respond (request, 200, g_string_append_c (json, ']'));
}

static gboolean
serve_get (HwHttpRequest *request, GError **error)
{
  HwGroup *group = find_group (request, HW_GROUP_ACCESS_WORK, error);

  return group != NULL && respond (request, 200, append_group (g_string_new (NULL), group));
}

static gboolean
serve_put (HwHttpRequest *request, GError **error)
{
  HwGroupOptions options = HW_GROUP_OPTIONS_INIT;
  g_auto (GStrv) topics = NULL;
  g_auto (GStrv) types = NULL;
  g_autofree char *from = NULL;
  g_autofree char *by = NULL;
  const HwMember members[] = {
    { "topics", HW_MEMBER_STRINGS, &topics },
    { "types", HW_MEMBER_STRINGS, &types },
    { "from", HW_MEMBER_STRING, &from },
    { "by", HW_MEMBER_STRING, &by },
    { "ordered", HW_MEMBER_BOOLEAN, &options.ordered },
    { "attempts", HW_MEMBER_NUMBER, &options.attempts },
    { "retryMs", HW_MEMBER_NUMBER, &options.retry_ms },
    { NULL },
  };
  gboolean is_new = FALSE;
  HwGroup *group;

  if (!hw_http_members_read (request, members, error) ||
      !hw_http_members_check_filter ("topics", topics, error) ||
      !hw_http_members_check_filter ("types", types, error))
    return FALSE;
  options.topics = (const char *const *) topics;
  options.types = (const char *const *) types;
  options.from = from;
  options.by = by;
  group = hw_engine_put_group (request->context->engine, &request->caller, get_call (request)->bus,
                               get_call (request)->name, &options, hw_clock_now (), &is_new, error);
  return group != NULL &&
         respond (request, is_new ? 201 : 200, append_group (g_string_new (NULL), group));
}

static gboolean
serve_delete (HwHttpRequest *request, GError **error)
{
  return hw_engine_delete_group (request->context->engine, &request->caller,
                                 get_call (request)->bus, get_call (request)->name, hw_clock_now (),
                                 error) &&
         respond (request, 204, NULL);
}

/* --- Taking jobs ---------------------------------------------------------------------------- */

/* Prefixes the account, so that nobody can pose as another account's worker. @worker: (inout)
 * (nullable). */
static gboolean
qualify_worker (HwHttpRequest *request, char **worker, GError **error)
{
  g_autofree char *given = g_steal_pointer (worker);

  if (given == NULL)
    return TRUE;
  if (*given == '\0' || strlen (given) > WORKER_BYTES_MAX)
    return refuse ("\"worker\" must have 1 to " G_STRINGIFY (WORKER_BYTES_MAX) " bytes", error);
  *worker = g_strdup_printf ("http/%u/%s", hw_caller_get_account (&request->caller), given);
  return TRUE;
}

static void
take_done (const HwTaken *taken, const GError *error, gpointer user_data)
{
  HwHttpRequest *request = user_data;
  GString *json;

  get_call (request)->take = NULL;
  if (taken == NULL)
    {
      hw_http_request_answer_error (request, error);
      return;
    }
  json = g_string_new ("{\"jobs\":[");
  for (guint i = 0; i < taken->n_jobs; i++)
    {
      g_string_append_printf (json,
                              "%s{\"receipt\":\"%s\",\"attempt\":%u,\"event\":", i > 0 ? "," : "",
                              taken->jobs[i].receipt, taken->jobs[i].attempt);
      hw_frame_append_envelope (json, taken->jobs[i].event);
      g_string_append_c (json, '}');
    }
  g_string_append_printf (json, "],\"lost\":%" G_GUINT64_FORMAT "%s%s}", taken->lost,
                          taken->lost_unknown ? ",\"lostUnknown\":true" : "",
                          taken->is_empty ? ",\"empty\":true" : "");
  hw_http_request_answer (request, 200, json);
}

/* A job that was handed to a client that has left would be stuck until its lease expires. */
static void
client_hung_up (HwHttpRequest *request)
{
  cancel_take (request->data);
  take_done (&(HwTaken){ 0 }, NULL, request);
}

static gboolean
serve_take (HwHttpRequest *request, GError **error)
{
  HwTakeOptions options = HW_TAKE_OPTIONS_INIT;
  g_auto (GStrv) receipts = NULL;
  g_autofree char *worker = NULL;
  const HwMember members[] = {
    { "max", HW_MEMBER_NUMBER, &options.max },
    { "waitMs", HW_MEMBER_NUMBER, &options.wait_ms },
    { "leaseMs", HW_MEMBER_NUMBER, &options.lease_ms },
    { "ack", HW_MEMBER_STRINGS, &receipts },
    { "worker", HW_MEMBER_STRING, &worker },
    { "untilEmpty", HW_MEMBER_BOOLEAN, &options.until_empty },
    { NULL },
  };
  HwInstant now = hw_clock_now ();
  Call *call = request->data;
  HwGroup *group;

  if (!hw_http_members_read (request, members, error) || !qualify_worker (request, &worker, error))
    return FALSE;
  options.worker = worker;
  if (!hw_take_options_check (&options, error))
    return FALSE;
  /* A named worker has created the group with options of its own, which the defaults must not
   * replace after a deletion. */
  if (worker != NULL)
    group = find_group (request, HW_GROUP_ACCESS_WORK, error);
  else
    group = hw_engine_put_group (request->context->engine, &request->caller, call->bus, call->name,
                                 NULL, now, NULL, error);
  if (group == NULL ||
      (receipts != NULL && !hw_group_ack (group, (const char *const *) receipts, now, error)))
    return FALSE;
  call->take = hw_group_take (group, &request->caller, &options, now, take_done, request, error);
  return call->take != NULL;
}

/* --- Settling jobs -------------------------------------------------------------------------- */

/* @members: the first is `receipts`, which is required. Returns: (nullable) (transfer none). */
static HwGroup *
begin_settling (HwHttpRequest *request, const HwMember *members, GError **error)
{
  HwGroup *group = find_group (request, HW_GROUP_ACCESS_WORK, error);

  if (group == NULL || !hw_http_members_read (request, members, error))
    return NULL;
  if (*(GStrv *) members[0].target != NULL)
    return group;
  refuse ("the member \"receipts\" is missing; expected an array of receipts from take", error);
  return NULL;
}

static gboolean
serve_ack (HwHttpRequest *request, GError **error)
{
  g_auto (GStrv) receipts = NULL;
  const HwMember members[] = { { "receipts", HW_MEMBER_STRINGS, &receipts }, { NULL } };
  HwGroup *group = begin_settling (request, members, error);

  return group != NULL &&
         hw_group_ack (group, (const char *const *) receipts, hw_clock_now (), error) &&
         respond (request, 204, NULL);
}

static gboolean
serve_nack (HwHttpRequest *request, GError **error)
{
  HwNackOptions options = { .delay_ms = HW_UNSET };
  g_auto (GStrv) receipts = NULL;
  g_autofree char *reason = NULL;
  gboolean may_retry = TRUE;
  const HwMember members[] = {
    { "receipts", HW_MEMBER_STRINGS, &receipts },
    { "reason", HW_MEMBER_STRING, &reason },
    { "delayMs", HW_MEMBER_NUMBER, &options.delay_ms },
    { "retry", HW_MEMBER_BOOLEAN, &may_retry },
    { "release", HW_MEMBER_BOOLEAN, &options.is_release },
    { NULL },
  };
  HwGroup *group = begin_settling (request, members, error);

  options.reason = reason;
  options.is_final = !may_retry;
  return group != NULL &&
         hw_group_nack (group, (const char *const *) receipts, &options, hw_clock_now (), error) &&
         respond (request, 204, NULL);
}

static gboolean
serve_extend (HwHttpRequest *request, GError **error)
{
  g_auto (GStrv) receipts = NULL;
  g_autofree char *worker = NULL;
  gint64 lease_ms = HW_UNSET;
  const HwMember members[] = {
    { "receipts", HW_MEMBER_STRINGS, &receipts },
    { "leaseMs", HW_MEMBER_NUMBER, &lease_ms },
    { "worker", HW_MEMBER_STRING, &worker },
    { NULL },
  };
  HwGroup *group = begin_settling (request, members, error);
  g_autoptr (GPtrArray) expired = NULL;
  GString *json;

  if (group == NULL || !qualify_worker (request, &worker, error))
    return FALSE;
  expired = hw_group_extend (group, (const char *const *) receipts, lease_ms, worker,
                             hw_clock_now (), error);
  if (expired == NULL)
    return FALSE;
  json = g_string_new ("{\"expired\":");
  append_strings (json, (const char *const *) expired->pdata, expired->len);
  return respond (request, 200, g_string_append_c (json, '}'));
}

/* --- Dead letters --------------------------------------------------------------------------- */

static gboolean
serve_failed (HwHttpRequest *request, GError **error)
{
  HwGroup *group = find_group (request, HW_GROUP_ACCESS_WORK, error);
  guint64 limit = FAILED_LIMIT_DEFAULT;
  g_autoptr (GArray) letters = NULL;
  guint64 after = 0;
  gboolean has_more;
  GString *json;

  if (group == NULL ||
      !hw_http_query_get_number (request->query, "after", 0, HW_ID_MAX, &after, error) ||
      !hw_http_query_get_number (request->query, "limit", 1, G_MAXINT, &limit, error))
    return FALSE;
  letters = hw_group_list_failed (group, after, (guint) limit, &has_more);
  json = g_string_new ("{\"jobs\":[");
  for (guint i = 0; i < letters->len; i++)
    {
      const HwDeadLetter *letter = &g_array_index (letters, HwDeadLetter, i);

      g_string_append_printf (json, "%s{\"attempts\":%u,\"reason\":", i > 0 ? "," : "",
                              letter->attempts);
      hw_json_append_string (json, letter->reason, strlen (letter->reason));
      g_string_append_printf (json, ",\"failedAt\":%" G_GINT64_FORMAT ",\"event\":",
                              letter->failed_at_ms);
      hw_frame_append_envelope (json, letter->event);
      g_string_append_c (json, '}');
      after = letter->event->id;
    }
  g_string_append_printf (json, "],\"next\":%" G_GUINT64_FORMAT ",\"more\":%s}", after,
                          has_more ? "true" : "false");
  return respond (request, 200, json);
}

static gboolean
change_failed (HwHttpRequest *request,
               HwGroup *group,
               guint64 (*change) (HwGroup *group, const guint64 *ids, gsize n_ids, HwInstant now),
               GError **error)
{
  g_autoptr (GArray) ids = NULL;
  gboolean is_all = FALSE;
  const HwMember members[] = {
    { "ids", HW_MEMBER_NUMBERS, &ids },
    { "all", HW_MEMBER_BOOLEAN, &is_all },
    { NULL },
  };
  guint64 count = 0;

  if (!hw_http_members_read (request, members, error))
    return FALSE;
  if (is_all == (ids != NULL))
    return refuse ("expected either \"ids\", an array of event ids, or \"all\":true", error);
  /* An empty array has no data, and NULL would select every dead letter. */
  if (is_all)
    count = change (group, NULL, 0, hw_clock_now ());
  else if (ids->len > 0)
    count = change (group, &g_array_index (ids, guint64, 0), ids->len, hw_clock_now ());
  hw_http_request_answer_count (request, count);
  return TRUE;
}

static gboolean
serve_retry (HwHttpRequest *request, GError **error)
{
  HwGroup *group = find_group (request, HW_GROUP_ACCESS_MANAGE, error);

  return group != NULL && change_failed (request, group, hw_group_retry, error);
}

static gboolean
serve_discard (HwHttpRequest *request, GError **error)
{
  HwGroup *group = find_group (request, HW_GROUP_ACCESS_MANAGE, error);

  return group != NULL && change_failed (request, group, hw_group_discard, error);
}

/* --- Routing -------------------------------------------------------------------------------- */

static const HwHttpRoute routes[] = {
  { "*/take", "POST", serve_take },
  { "*/ack", "POST", serve_ack },
  { "*/nack", "POST", serve_nack },
  { "*/extend", "POST", serve_extend },
  { "*/failed", "GET", serve_failed },
  { "*/failed/retry", "POST", serve_retry },
  { "*/failed/discard", "POST", serve_discard },
  { "*", "GET", serve_get },
  { "*", "PUT", serve_put },
  { "*", "DELETE", serve_delete },
  { "", "GET", serve_list },
  { NULL },
};

static void
serve (HwHttpRequest *request)
{
  Call *call = request->data;
  g_autoptr (GError) error = NULL;

  call->bus = hw_http_request_lookup (request);
  if (call->bus != NULL && !call->route->serve (request, &error))
    hw_http_request_answer_error (request, error);
}

void
hw_http_groups_handle (HwHttpRequest *request)
{
  static const char *const paging[] = { "after", "limit", NULL };
  static const char *const none[] = { NULL };
  static const HwHttpRequestClass klass = { .body = serve, .hang_up = client_hung_up };
  const HwHttpRoute *route = hw_http_request_find_route (request, routes, 3);
  Call *call;

  if (route == NULL)
    {
      hw_http_request_answer_no_path (request);
      return;
    }
  if (!hw_http_request_check_parameters (request, route->serve == serve_failed ? paging : none))
    return;
  call = g_new0 (Call, 1);
  call->route = route;
  call->name = request->segments[3] != NULL ? hw_http_request_dup_segment (request, 3) : NULL;
  hw_http_request_set_data (request, call, call_free);
  hw_http_request_collect (request, BODY_BYTES_MAX, &klass);
}

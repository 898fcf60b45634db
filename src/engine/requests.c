/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/requests.h"

#include "base/error.h"
#include "engine/consumers.h"
#include "engine/timed/timed.h"

/* A request that is being served. */
typedef struct
{
  HwEngine *engine; /* borrowed, as are the others */
  const HwCaller *caller;
  HwBus *bus;
  const HwRequest *request;
  HwInstant now;
  HwReplyTo *reply_to;
} Call;

/* Replies now or later, or returns FALSE with the error to reply with. */
typedef gboolean (*Handler) (const Call *self, GError **error);

static gboolean
reply (const Call *self, const HwReply *result)
{
  self->reply_to->func (result, NULL, self->reply_to->user_data);
  return TRUE;
}

static gboolean
refuse (const char *message, GError **error)
{
  g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION, message);
  return FALSE;
}

/* --- Groups ---------------------------------------------------------------------------------- */

static HwGroup *
find_group (const Call *self, HwGroupAccess access, GError **error)
{
  return hw_engine_find_group (self->engine, self->caller, self->bus, self->request->group, access,
                               self->now, error);
}

static gboolean
put_group (const Call *self, GError **error)
{
  const HwRequest *request = self->request;
  HwReply result = { 0 };
  HwGroup *group =
    hw_engine_put_group (self->engine, self->caller, self->bus, request->group, &request->options,
                         request->given, self->now, &result.is_created, error);

  if (group == NULL)
    return FALSE;
  result.group = hw_group_describe (group, self->now);
  return reply (self, &result);
}

static gboolean
get_group (const Call *self, GError **error)
{
  HwGroup *group = find_group (self, HW_GROUP_ACCESS_WORK, error);

  return group != NULL && reply (self, &(HwReply){ .group = hw_group_describe (group, self->now) });
}

static gboolean
list_groups (const Call *self, GError **error)
{
  g_autoptr (GPtrArray) groups = hw_engine_list_groups (self->engine, self->caller, self->bus);
  g_autoptr (GArray) items = g_array_new (FALSE, FALSE, sizeof (HwGroupInfo));

  g_array_set_size (items, groups->len);
  for (guint i = 0; i < groups->len; i++)
    g_array_index (items, HwGroupInfo, i) = hw_group_describe (groups->pdata[i], self->now);
  return reply (self, &(HwReply){ .items = items });
}

static gboolean
delete_group (const Call *self, GError **error)
{
  return hw_engine_delete_group (self->engine, self->caller, self->bus, self->request->group,
                                 self->now, error) &&
         reply (self, &(HwReply){ 0 });
}

/* --- Taking and settling jobs ---------------------------------------------------------------- */

/* The workers of one connection die together, so a job that may have killed them has to be alone on
 * the whole connection. Any other name gets the account as a prefix, so that nobody can pose as the
 * worker of somebody else. Returns: (transfer full) (nullable). */
static char *
name_worker (const Call *self)
{
  const HwRequest *request = self->request;

  if (request->worker == NULL)
    return NULL;
  if (request->connection != NULL)
    return g_strdup (request->connection);
  return g_strdup_printf ("%u/%s", hw_caller_get_account (self->caller), request->worker);
}

/* A named worker has created its group with options of its own, so a group that was deleted is not
 * created again with the default options. */
static HwGroup *
find_group_for_take (const Call *self, GError **error)
{
  HwGroupOptions defaults = { 0 };

  if (self->request->worker != NULL)
    return find_group (self, HW_GROUP_ACCESS_WORK, error);
  hw_fields_init (hw_group_option_fields, &defaults);
  return hw_engine_put_group (self->engine, self->caller, self->bus, self->request->group,
                              &defaults, 0, self->now, NULL, error);
}

static void
on_taken (const HwReply *result, const GError *error, gpointer user_data)
{
  HwReplyTo *reply_to = user_data;

  reply_to->take = NULL;
  reply_to->func (result, error, reply_to->user_data);
}

static gboolean
take (const Call *self, GError **error)
{
  const HwRequest *request = self->request;
  g_autofree char *worker = name_worker (self);
  const HwTakeOptions options = { request->max, request->wait_ms, request->lease_ms, worker,
                                  request->until_empty };
  HwGroup *group = find_group_for_take (self, error);

  if (group == NULL ||
      (request->receipts != NULL && !hw_group_ack (group, request->receipts, self->now, error)))
    return FALSE;
  self->reply_to->take =
    hw_group_take (group, self->caller, &options, self->now, on_taken, self->reply_to, error);
  return self->reply_to->take != NULL;
}

gboolean
hw_reply_to_cancel (HwReplyTo *self, HwInstant now)
{
  if (self->take == NULL)
    return FALSE;
  hw_take_cancel (g_steal_pointer (&self->take), now);
  return TRUE;
}

static gboolean
ack (const Call *self, GError **error)
{
  HwGroup *group = find_group (self, HW_GROUP_ACCESS_WORK, error);

  return group != NULL && hw_group_ack (group, self->request->receipts, self->now, error) &&
         reply (self, &(HwReply){ 0 });
}

static gboolean
nack (const Call *self, GError **error)
{
  const HwRequest *request = self->request;
  const HwNackOptions options = { request->reason, request->delay_ms, !request->may_retry,
                                  request->is_release };
  HwGroup *group = find_group (self, HW_GROUP_ACCESS_WORK, error);

  return group != NULL && hw_group_nack (group, request->receipts, &options, self->now, error) &&
         reply (self, &(HwReply){ 0 });
}

static gboolean
extend (const Call *self, GError **error)
{
  const HwRequest *request = self->request;
  HwGroup *group = find_group (self, HW_GROUP_ACCESS_WORK, error);
  g_autofree char *worker = name_worker (self);
  g_autofree const char **expired = NULL;

  if (group != NULL)
    expired =
      hw_group_extend (group, request->receipts, request->lease_ms, worker, self->now, error);
  return expired != NULL && reply (self, &(HwReply){ .expired = expired });
}

void
hw_engine_abandon_jobs (HwEngine *self,
                        const HwCaller *caller,
                        const char *connection,
                        HwInstant now)
{
  g_autoptr (GPtrArray) buses = hw_engine_list (self, NULL);

  for (guint i = 0; i < buses->len; i++)
    {
      g_autoptr (GPtrArray) groups = hw_engine_list_groups (self, caller, buses->pdata[i]);

      for (guint j = 0; j < groups->len; j++)
        hw_group_abandon (groups->pdata[j], connection, now);
    }
}

/* --- Dead letters ---------------------------------------------------------------------------- */

static gboolean
list_failed (const Call *self, GError **error)
{
  HwGroup *group = find_group (self, HW_GROUP_ACCESS_WORK, error);
  HwReply result = { .next_id = self->request->after_id };
  g_autoptr (GArray) items = NULL;

  if (group == NULL)
    return FALSE;
  result.items = items =
    hw_group_list_failed (group, result.next_id, self->request->limit, &result.has_more);
  if (items->len > 0)
    result.next_id = g_array_index (items, HwDeadLetter, items->len - 1).event->id;
  return reply (self, &result);
}

static gboolean
resolve_failed (const Call *self, GError **error)
{
  const HwRequest *request = self->request;
  HwGroup *group = find_group (self, HW_GROUP_ACCESS_MANAGE, error);
  const guint64 *ids = NULL;
  HwReply result = { 0 };
  gsize n_ids = 0;

  if (group == NULL)
    return FALSE;
  if (request->is_all == (request->ids != NULL))
    return refuse ("expected either \"ids\", a list of event ids, or \"all\"", error);
  if (request->ids != NULL)
    ids = g_variant_get_fixed_array (request->ids, &n_ids, sizeof *ids);
  /* An empty array has no data, and NULL would select every dead letter. */
  if (request->is_all || n_ids > 0)
    result.count = request->operation == HW_OPERATION_RETRY_FAILED
                     ? hw_group_retry (group, ids, n_ids, self->now)
                     : hw_group_discard (group, ids, n_ids, self->now);
  return reply (self, &result);
}

/* --- Scheduled events ------------------------------------------------------------------------ */

/* A caller sees the events of its own account, or all with the permission to manage the bus. @own:
 * (out). @account: (out) (nullable): @own, or NULL for all. Returns: (transfer none) (nullable). */
static HwSchedule *
find_schedule (const Call *self, guint32 *own, const guint32 **account, GError **error)
{
  const HwLog *log = self->bus->log;
  const HwReach *reach =
    hw_rights_ask (&self->engine->rights, self->caller, HW_VERB_MANAGE, log->name, log->creator);

  *own = hw_caller_get_account (self->caller);
  *account = reach->is_all ? NULL : own;
  if (*account != NULL && !hw_engine_check_right (self->engine, self->caller, log->name,
                                                  HW_RIGHT_PUBLISH, self->now, error))
    return NULL;
  return hw_timed_ensure_schedule (self->bus->hooks.data);
}

/* @text: (nullable). */
static gboolean
parse_position (const char *text, HwSchedulePosition *position, GError **error)
{
  g_auto (GStrv) parts = g_strsplit (text != NULL ? text : "0-0", "-", 2);

  return (g_strv_length (parts) == 2 &&
          g_ascii_string_to_signed (parts[0], 10, 0, G_MAXINT64, &position->at_ms, NULL) &&
          g_ascii_string_to_unsigned (parts[1], 10, 0, G_MAXUINT64, &position->number, NULL)) ||
         refuse ("invalid value for \"after\"; expected the \"next\" of a page, such as "
                 "1735689600000-17",
                 error);
}

static gboolean
list_scheduled (const Call *self, GError **error)
{
  g_autoptr (GArray) items = NULL;
  g_autofree char *next = NULL;
  HwSchedulePosition position;
  const guint32 *account;
  HwSchedule *schedule;
  HwReply result = { 0 };
  guint32 own;

  if (!parse_position (self->request->after, &position, error) ||
      (schedule = find_schedule (self, &own, &account, error)) == NULL)
    return FALSE;
  result.items = items =
    hw_schedule_list (schedule, account, position, self->request->limit, &result.has_more);
  if (items->len > 0)
    position = g_array_index (items, HwScheduled, items->len - 1).position;
  result.next = next =
    g_strdup_printf ("%" G_GINT64_FORMAT "-%" G_GUINT64_FORMAT, position.at_ms, position.number);
  return reply (self, &result);
}

/* Cancelling everything is explicit, so that a missing or empty key cannot do it by accident. */
static gboolean
cancel_scheduled (const Call *self, GError **error)
{
  const char *key = self->request->key;
  const guint32 *account;
  HwSchedule *schedule;
  guint32 own;

  if (self->request->is_all == (key != NULL))
    return refuse ("expected either a \"key\" or \"all\"", error);
  if ((key != NULL && !hw_key_check (key, error)) ||
      (schedule = find_schedule (self, &own, &account, error)) == NULL)
    return FALSE;
  hw_schedule_cancel (schedule, account, key, self->reply_to->func, self->reply_to->user_data);
  return TRUE;
}

/* --- Dispatch -------------------------------------------------------------------------------- */

static const Handler handlers[HW_N_OPERATIONS] = {
  [HW_OPERATION_PUT_GROUP] = put_group,
  [HW_OPERATION_GET_GROUP] = get_group,
  [HW_OPERATION_LIST_GROUPS] = list_groups,
  [HW_OPERATION_DELETE_GROUP] = delete_group,
  [HW_OPERATION_TAKE] = take,
  [HW_OPERATION_ACK] = ack,
  [HW_OPERATION_NACK] = nack,
  [HW_OPERATION_EXTEND] = extend,
  [HW_OPERATION_LIST_FAILED] = list_failed,
  [HW_OPERATION_RETRY_FAILED] = resolve_failed,
  [HW_OPERATION_DISCARD_FAILED] = resolve_failed,
  [HW_OPERATION_LIST_SCHEDULED] = list_scheduled,
  [HW_OPERATION_CANCEL_SCHEDULED] = cancel_scheduled,
};

void
hw_engine_request (HwEngine *self,
                   const HwCaller *caller,
                   HwBus *bus,
                   const HwRequest *request,
                   HwInstant now,
                   HwReplyTo *reply_to)
{
  const Call call = { self, caller, bus, request, now, reply_to };
  g_autoptr (GError) error = NULL;

  if (!handlers[request->operation](&call, &error))
    reply_to->func (NULL, error, reply_to->user_data);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/requests.h"

#include "base/error.h"
#include "engine/event/topic.h"
#include "engine/timed/timed.h"

#include <string.h>

/* A request that is being served. */
typedef struct
{
  HwEngine *engine; /* borrowed, as are the others */
  const HwCaller *caller;
  HwBus *bus;
  const HwRequest *request;
  HwInstant now;
  HwReplyTo *reply_to;
  HwGroup *group; /* nullable: the one that the request names */
} Call;

/* Replies now or later, or returns FALSE with the error to reply with. */
typedef gboolean (*Handler) (Call *self, GError **error);

static gboolean
reply (Call *self, const HwReply *result)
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

/* --- Permissions ----------------------------------------------------------------------------- */

static gboolean
check_name (const char *name, GError **error)
{
  gsize length = strlen (name);

  if (length > HW_GROUP_NAME_MAX)
    {
      hw_set_error_with_limit (error, HW_ERROR_INVALID_NAME, HW_GROUP_NAME_MAX,
                               "the group name is longer than %d characters", HW_GROUP_NAME_MAX);
      return FALSE;
    }
  if (hw_bus_name_check (name, length, error))
    return TRUE;
  g_prefix_error (error, "a group name must be a valid bus name: ");
  return FALSE;
}

static gboolean
check_right (Call *self, HwRight right, GError **error)
{
  return hw_engine_check_right (self->engine, self->caller, self->bus->log->name, right, self->now,
                                error);
}

static gboolean
check_topics (Call *self, const HwGroupOptions *options, GError **error)
{
  const HwLog *log = self->bus->log;
  GError *refusal = NULL;

  return hw_group_check_topics (&self->engine->rights, self->caller, log, options->topics,
                                &refusal) ||
         hw_admission_record (self->engine, self->caller, log->name, HW_VERB_WORK, refusal,
                              self->now, error);
}

/* A group on a bus that refuses can hold up its publishers, so only a manager has a say there. */
static gboolean
check_manager (Call *self, GError **error)
{
  g_auto (HwOwner) caller = hw_owner_of_caller (self->caller);
  gboolean is_own =
    self->group == NULL || hw_owner_matches (hw_group_get_owner (self->group), &caller);
  gboolean drops = hw_bus_get_next_options (self->bus)->when_full == HW_WHEN_FULL_DROP;

  if ((is_own && drops) || check_right (self, HW_RIGHT_MANAGE_GROUPS, error))
    return TRUE;
  if (drops)
    g_prefix_error (error, "another user, application or token has created group \"%s\": ",
                    self->request->group);
  return FALSE;
}

/* Sets `group` if it exists, and checks that the caller may work in it. */
static gboolean
find_group (Call *self, GError **error)
{
  if (!check_name (self->request->group, error) || !check_right (self, HW_RIGHT_WORK, error))
    return FALSE;
  if (self->bus->is_closing)
    {
      g_propagate_error (error, hw_bus_new_closed_error (self->bus, " is closed"));
      return FALSE;
    }
  if (self->bus->groups != NULL)
    self->group = hw_groups_find (self->bus->groups, self->request->group);
  return self->group == NULL || check_topics (self, hw_group_get_options (self->group), error);
}

static gboolean
require_group (Call *self, GError **error)
{
  if (self->group == NULL)
    g_set_error (error, HW_ERROR, HW_ERROR_NO_SUCH_GROUP, "bus \"%s\" has no group \"%s\"",
                 self->bus->log->name, self->request->group);
  return self->group != NULL;
}

/* --- Groups ---------------------------------------------------------------------------------- */

/* A move has decided which events it takes along, and saves the groups at some point. */
static gboolean
check_not_moving (Call *self, GError **error)
{
  if (!hw_bus_is_moving (self->bus))
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE,
               "the storage of bus \"%s\" is being changed; try again", self->bus->log->name);
  return FALSE;
}

/* @reply_to: (nullable). */
static gboolean
create_group (Call *self, const HwGroupOptions *options, const HwReplyTo *reply_to, GError **error)
{
  if (!check_topics (self, options, error) || !check_manager (self, error) ||
      !hw_admission_check_queue (&self->bus->log->options, TRUE, error) ||
      !hw_admission_check_queue (hw_bus_get_next_options (self->bus), TRUE, error) ||
      !check_not_moving (self, error))
    return FALSE;
  self->group = hw_groups_add (hw_bus_ensure_groups (self->bus), self->caller, self->request->group,
                               options, reply_to != NULL ? reply_to->func : NULL,
                               reply_to != NULL ? reply_to->user_data : NULL, error);
  return self->group != NULL;
}

static gboolean
put_group (Call *self, GError **error)
{
  const HwGroupOptions *options = &self->request->options;
  guint64 changed;

  if (!hw_group_options_check (options, error))
    return FALSE;
  if (self->group == NULL)
    return create_group (self, options, self->reply_to, error);
  return hw_group_compare (self->group, options, self->request->given, &changed, error) &&
         (changed == 0 || check_manager (self, error)) &&
         hw_group_change (self->group, options, changed, self->reply_to->func,
                          self->reply_to->user_data, error);
}

static gboolean
get_group (Call *self, GError **error)
{
  return require_group (self, error) &&
         reply (self, &(HwReply){ hw_group_describe (self->group, self->now) });
}

static gboolean
list_groups (Call *self, GError **error)
{
  g_autoptr (GArray) items = g_array_new (FALSE, FALSE, sizeof (HwGroupInfo));
  guint n;
  HwGroup *const *groups = hw_bus_get_groups (self->bus, &n);

  for (guint i = 0; i < n; i++)
    if (hw_group_check_topics (&self->engine->rights, self->caller, self->bus->log,
                               hw_group_get_options (groups[i])->topics, NULL))
      g_array_append_vals (items, (HwGroupInfo[]){ hw_group_describe (groups[i], self->now) }, 1);
  return reply (self, &(HwReply){ .items = items });
}

static gboolean
delete_group (Call *self, GError **error)
{
  return require_group (self, error) && check_manager (self, error) &&
         check_not_moving (self, error) &&
         hw_group_delete (self->group, self->reply_to->func, self->reply_to->user_data, error);
}

/* --- Taking and settling jobs ---------------------------------------------------------------- */

/* The workers of one connection die together, so a job that may have killed them has to be alone on
 * the whole connection. Any other name gets the owner as a prefix, so that nobody can pose as the
 * worker of somebody else. Returns: (transfer full) (nullable). */
static char *
name_worker (Call *self)
{
  const HwRequest *request = self->request;
  g_auto (HwOwner) owner = { 0 };

  if (request->worker == NULL)
    return NULL;
  if (request->connection != NULL)
    return g_strdup (request->connection);
  owner = hw_owner_of_caller (self->caller);
  return g_strconcat (owner.name, "\n", request->worker, NULL);
}

/* A named worker has created its group with options of its own, so a group that was deleted is not
 * created again with the default options. */
static gboolean
ensure_group (Call *self, GError **error)
{
  HwGroupOptions defaults = { 0 };

  if (self->group != NULL || self->request->worker != NULL)
    return require_group (self, error);
  hw_fields_init (hw_group_option_fields, &defaults);
  return create_group (self, &defaults, NULL, error);
}

static void
on_taken (const HwReply *result, const GError *error, gpointer user_data)
{
  HwReplyTo *reply_to = user_data;

  reply_to->take = NULL;
  reply_to->func (result, error, reply_to->user_data);
}

static gboolean
take (Call *self, GError **error)
{
  const HwRequest *request = self->request;
  g_autofree char *worker = name_worker (self);

  if (!ensure_group (self, error) ||
      (request->receipts != NULL &&
       !hw_group_ack (self->group, request->receipts, self->now, error)))
    return FALSE;
  self->reply_to->take = hw_group_take (self->group, self->caller, request, worker, self->now,
                                        on_taken, self->reply_to, error);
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
ack (Call *self, GError **error)
{
  return require_group (self, error) &&
         hw_group_ack (self->group, self->request->receipts, self->now, error) &&
         reply (self, &(HwReply){ 0 });
}

static gboolean
nack (Call *self, GError **error)
{
  const HwRequest *request = self->request;
  const HwNackOptions options = { request->reason, request->delay_ms, !request->may_retry,
                                  request->is_release };

  return require_group (self, error) &&
         hw_group_nack (self->group, request->receipts, &options, self->now, error) &&
         reply (self, &(HwReply){ 0 });
}

static gboolean
extend (Call *self, GError **error)
{
  const HwRequest *request = self->request;
  g_autofree char *worker = name_worker (self);
  g_autofree const char **expired = NULL;

  if (require_group (self, error))
    expired =
      hw_group_extend (self->group, request->receipts, request->lease_ms, worker, self->now, error);
  return expired != NULL && reply (self, &(HwReply){ .expired = expired });
}

void
hw_engine_abandon_jobs (HwEngine *self, const char *connection, HwInstant now)
{
  g_autoptr (GPtrArray) buses = hw_engine_list (self, NULL);
  g_autoptr (GPtrArray) holders = g_ptr_array_new ();
  guint n_jobs = 0;

  for (guint i = 0; i < buses->len; i++)
    {
      guint n;
      HwGroup *const *groups = hw_bus_get_groups (buses->pdata[i], &n);

      for (guint j = 0; j < n; j++)
        if (hw_group_count_leases (groups[j], connection) > 0)
          {
            n_jobs += hw_group_count_leases (groups[j], connection);
            g_ptr_array_add (holders, groups[j]);
          }
    }
  for (guint i = 0; i < holders->len; i++)
    hw_group_abandon (holders->pdata[i], connection, n_jobs > 1, now);
}

/* --- Dead letters ----------------------------------------------------------------------------- */

static gboolean
serve_failed (Call *self, GError **error)
{
  if (!require_group (self, error))
    return FALSE;
  hw_group_serve_dead_letters (self->group, self->request, self->now, self->reply_to->func,
                               self->reply_to->user_data);
  return TRUE;
}

static gboolean
resolve_failed (Call *self, GError **error)
{
  if (!require_group (self, error) || !check_manager (self, error))
    return FALSE;
  if (self->request->is_all == (self->request->ids != NULL))
    return refuse ("expected either \"ids\", a list of event ids, or \"all\"", error);
  return serve_failed (self, error);
}

/* --- Scheduled events ------------------------------------------------------------------------ */

/* A caller sees its own events, or all with the permission to manage the bus. @own: (out). @owner:
 * (out) (nullable): @own, or NULL for all. Returns: (transfer none) (nullable). */
static HwSchedule *
find_schedule (Call *self, HwOwner *own, const HwOwner **owner, GError **error)
{
  const HwLog *log = self->bus->log;
  const HwReach *reach =
    hw_rights_ask (&self->engine->rights, self->caller, HW_VERB_MANAGE, log->name, log->creator);

  *own = hw_owner_of_caller (self->caller);
  *owner = reach->is_all ? NULL : own;
  if (*owner != NULL && !check_right (self, HW_RIGHT_PUBLISH, error))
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
list_scheduled (Call *self, GError **error)
{
  g_autoptr (GArray) items = NULL;
  g_autofree char *next = NULL;
  HwSchedulePosition position;
  g_auto (HwOwner) own = { 0 };
  const HwOwner *owner;
  HwSchedule *schedule;
  HwReply result = { 0 };

  if (!parse_position (self->request->after, &position, error) ||
      (schedule = find_schedule (self, &own, &owner, error)) == NULL)
    return FALSE;
  result.items = items =
    hw_schedule_list (schedule, owner, self->request, position, &result.has_more);
  if (items->len > 0)
    position = g_array_index (items, HwScheduled, items->len - 1).position;
  result.next = next =
    g_strdup_printf ("%" G_GINT64_FORMAT "-%" G_GUINT64_FORMAT, position.at_ms, position.number);
  return reply (self, &result);
}

/* Cancelling everything is explicit, so that a missing or empty key cannot do it by accident. */
static gboolean
cancel_scheduled (Call *self, GError **error)
{
  const char *key = self->request->key;
  g_auto (HwOwner) own = { 0 };
  const HwOwner *owner;
  HwSchedule *schedule;

  if (self->request->is_all == (key != NULL))
    return refuse ("expected either a \"key\" or \"all\"", error);
  if ((key != NULL && !hw_key_check (key, error)) ||
      (schedule = find_schedule (self, &own, &owner, error)) == NULL)
    return FALSE;
  hw_schedule_cancel (schedule, owner, self->request, self->reply_to->func,
                      self->reply_to->user_data);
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
  [HW_OPERATION_LIST_FAILED] = serve_failed,
  [HW_OPERATION_RETRY_FAILED] = resolve_failed,
  [HW_OPERATION_DISCARD_FAILED] = resolve_failed,
  [HW_OPERATION_FIND_SCHEDULED] = list_scheduled,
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
  Call call = { self, caller, bus, request, now, reply_to };
  g_autoptr (GError) error = NULL;

  self->tasks.now = now;
  if ((request->group != NULL && !find_group (&call, &error)) ||
      !handlers[request->operation](&call, &error))
    reply_to->func (NULL, error, reply_to->user_data);
}

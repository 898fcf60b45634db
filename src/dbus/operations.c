/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/operations.h"

#include "base/clock.h"
#include "base/fields-json.h"
#include "base/names.h"
#include "dbus/variant.h"
#include "engine/join.h"
#include "engine/rerun.h"
#include "wire/frame.h"

/* A call that waits for the engine's reply. In rare cases a take then also waits until its peer has
 * read enough earlier replies to make room for the jobs. */
typedef struct
{
  HwDBusCall *call; /* owned until it is answered */
  HwOperationId operation;
  gboolean is_json;     /* the reply is hw_json_jobs_reply */
  HwBus *bus;           /* owned; NULL for a join */
  char *bus_name;       /* owned */
  char *group;          /* owned, nullable */
  HwDBusReplyFunc func; /* nullable: gets the reply in place of the caller */
  HwReplyTo reply_to;
  HwDBusCharge charge;
  /* The reply of a take that waits for room; owns its `items` and references their events. */
  HwReply taken;
  HwDBusWaiter waiter;
  GList link; /* while `data` is set: in `takes` of the door, which has all long polls */
} Pending;

/* A connection that has named a worker in a request. Its jobs are given back when it
 * disconnects. */
typedef struct
{
  HwDBusDoor *door; /* owned */
  HwDBusPeer *peer; /* owned */
  HwDBusCharge charge;
} Worker;

/* Returns: (transfer full): the call, which is still to be answered. */
static HwDBusCall *
pending_free (Pending *self)
{
  HwDBusCall *call = self->call;

  if (self->link.data != NULL)
    g_queue_unlink (&call->door->takes, &self->link);
  hw_dbus_charge_release (&self->charge);
  hw_dbus_waiter_cancel (&self->waiter);
  g_clear_pointer (&self->taken.items, g_array_unref);
  g_clear_object (&self->bus);
  g_free (self->bus_name);
  g_free (self->group);
  g_free (self);
  return call;
}

/* --- Replies --------------------------------------------------------------------------------- */

static GVariant *
event_to_variant (HwEvent *event)
{
  return hw_variant_new_event (event, 0);
}

static void
clear_text (gpointer text)
{
  g_free (*(char **) text);
}

/* @jobs: (nullable): of HwJobInfo. Returns: (transfer full): the JSON text of each. */
static GArray *
jobs_to_json (const GArray *jobs)
{
  static const HwJsonFormat format = { hw_frame_append_envelope };
  g_autoptr (GString) json = g_string_new (NULL);
  GArray *texts = g_array_new (FALSE, FALSE, sizeof (char *));

  g_array_set_clear_func (texts, clear_text);
  for (guint i = 0; jobs != NULL && i < jobs->len; i++)
    {
      char *text;

      hw_fields_append_json (g_string_truncate (json, 0), hw_job_fields,
                             &g_array_index (jobs, HwJobInfo, i), &format);
      text = g_memdup2 (json->str, json->len + 1);
      g_array_append_val (texts, text);
    }
  return texts;
}

static void
answer (Pending *self, HwReply reply)
{
  static const HwEventFormat tuples = { HW_DBUS_EVENT, event_to_variant };
  const HwOperation *operation = &hw_operations[self->operation];
  const HwField *fields = self->is_json ? hw_json_jobs_reply : operation->reply;
  g_autoptr (GArray) texts = NULL;
  g_autoptr (GVariant) dict = NULL;

  if (self->is_json)
    reply.items = texts = jobs_to_json (reply.items);
  /* No method has the argument `more`; the last page has an empty `next` instead. */
  if (!reply.has_more)
    reply.next = NULL;
  if (self->operation == HW_OPERATION_PUT_GROUP)
    reply.baseline = NULL;
  dict = hw_operation_add_paths (self->operation, self->bus_name,
                                 hw_fields_to_dict (fields, &reply, HW_FIELDS_ALL, &tuples));
  if (self->operation == HW_OPERATION_TAKE)
    hw_dbus_call_deliver (pending_free (self),
                          hw_arguments_pack (operation->out, NULL, NULL, dict));
  else
    hw_dbus_call_return (pending_free (self), hw_arguments_pack (operation->out, NULL, NULL, dict));
}

static void
job_clear (gpointer data)
{
  hw_event_unref (((HwLeasedJob *) data)->event);
}

/* If the peer has too many unread replies, keeps a copy of @reply and waits until there is room for
 * it. Returns: whether the jobs have to wait. */
static gboolean
hold_jobs (Pending *self, const HwReply *reply)
{
  HwDBusAccount *account = &self->call->peer->account;
  gsize bytes = 0;

  for (guint i = 0; i < reply->items->len; i++)
    bytes += hw_event_get_size (g_array_index (reply->items, HwLeasedJob, i).event);
  if (bytes == 0 || hw_dbus_account_get_room (account, bytes) > 0)
    return FALSE;
  self->taken = *reply;
  self->taken.items = g_array_copy (reply->items);
  g_array_set_clear_func (self->taken.items, job_clear);
  for (guint i = 0; i < reply->items->len; i++)
    hw_event_ref (g_array_index (reply->items, HwLeasedJob, i).event);
  hw_dbus_waiter_wait (&self->waiter, account, bytes, 0);
  return TRUE;
}

static void
on_reply (const HwReply *reply, const GError *error, gpointer user_data)
{
  Pending *self = user_data;
  HwDBusReplyFunc func = self->func;

  if (func != NULL)
    func (pending_free (self), reply, error);
  else if (reply == NULL)
    hw_dbus_call_fail (pending_free (self), g_error_copy (error));
  else if (self->operation != HW_OPERATION_TAKE || !hold_jobs (self, reply))
    answer (self, *reply);
}

/* --- Takes that end early -------------------------------------------------------------------- */

/* Cancels the request if the engine has not replied yet, and otherwise releases the jobs that wait
 * in `taken`. Either way `taken` has no jobs afterwards. */
static void
give_back (Pending *self)
{
  g_autoptr (GArray) jobs = g_steal_pointer (&self->taken.items);

  if (!hw_reply_to_cancel (&self->reply_to, hw_clock_now ()))
    hw_engine_release_jobs (self->call->door->engine, &self->call->peer->caller, self->bus,
                            self->group, jobs, hw_clock_now ());
}

static void
on_room (HwDBusWaiter *waiter)
{
  Pending *self = HW_DBUS_OWNER (waiter, Pending, waiter);

  answer (self, self->taken);
}

static void
on_late (HwDBusWaiter *waiter)
{
  Pending *self = HW_DBUS_OWNER (waiter, Pending, waiter);
  GError *error = hw_dbus_account_new_error (&self->call->peer->account);

  give_back (self);
  hw_dbus_call_fail (pending_free (self), error);
}

/* @peer, @path: (nullable): NULL for any. Returns: (transfer none) (nullable). */
static Pending *
find_take (HwDBusDoor *door, const HwDBusPeer *peer, const char *path)
{
  for (GList *at = door->takes.head; at != NULL; at = at->next)
    {
      Pending *take = at->data;

      if ((peer == NULL || take->call->peer == peer) &&
          (path == NULL || g_str_equal (take->call->object->path, path)))
        return take;
    }
  return NULL;
}

static void
end_without_jobs (Pending *self)
{
  give_back (self);
  answer (self, self->taken);
}

static void
on_peer_left (HwDBusCharge *charge)
{
  Pending *self = HW_DBUS_OWNER (charge, Pending, charge);

  if ((hw_operations[self->operation].flags & HW_OPERATION_LONG_POLL) != 0)
    end_without_jobs (self);
  else
    hw_reply_to_leave (&self->reply_to);
}

void
hw_dbus_take_cancel (HwDBusCall *call)
{
  Pending *take;

  while ((take = find_take (call->door, call->peer, call->object->path)) != NULL)
    end_without_jobs (take);
}

void
hw_dbus_take_stop_all (HwDBusDoor *door)
{
  Pending *take;

  while ((take = find_take (door, NULL, NULL)) != NULL)
    {
      give_back (take);
      hw_dbus_call_refuse (pending_free (take), HW_ERROR_UNAVAILABLE, "headwayd is stopping");
    }
}

/* --- Workers --------------------------------------------------------------------------------- */

static void
worker_free (Worker *self)
{
  hw_dbus_peer_unref (self->peer);
  hw_dbus_door_unref (self->door);
  g_free (self);
}

static void
on_departure_checked (GVariant *reply, GUnixFDList *fds, const GError *error, gpointer user_data)
{
  Worker *self = user_data;

  if (!self->door->is_shut_down && !hw_dbus_connection_is_closed (self->door->connection))
    hw_engine_abandon_jobs (self->door->engine, self->peer->name, hw_clock_now ());
  worker_free (self);
}

static void
on_worker_left (HwDBusCharge *charge)
{
  Worker *self = HW_DBUS_OWNER (charge, Worker, charge);
  Pending *take;

  while ((take = find_take (self->door, self->peer, NULL)) != NULL)
    end_without_jobs (take);
  /* A stopping headwayd drops all peers. Their workers are still running the jobs, and the leases
   * outlive headwayd, so the jobs are not given back. */
  if (self->door->is_shut_down)
    {
      worker_free (self);
      return;
    }
  /* A stopping dbus-daemon reports that peers have left, although they may reconnect with their
   * jobs. By then it answers no call, so the jobs are given back only once it has answered this
   * one. */
  hw_dbus_connection_ask (self->door->connection, "GetId", NULL, on_departure_checked, self);
}

/* Arranges that the jobs of the sender of @call are given back when it disconnects. */
static void
watch_worker (HwDBusCall *call)
{
  Worker *self;

  if (call->peer->has_left || call->peer->counts[HW_DBUS_CHARGE_WORKER] > 0)
    return;
  self = g_new0 (Worker, 1);
  self->door = hw_dbus_door_ref (call->door);
  self->peer = hw_dbus_peer_ref (call->peer);
  hw_dbus_charge_take (&self->charge, call->peer, HW_DBUS_CHARGE_WORKER, 0, on_worker_left, NULL);
}

/* --- Requests -------------------------------------------------------------------------------- */

static void
ask (HwDBusCall *call, HwBus *bus, HwRequest *request, HwDBusReplyFunc func)
{
  guint flags = hw_operations[request->operation].flags;
  gboolean is_long_poll = (flags & HW_OPERATION_LONG_POLL) != 0;
  Pending *self = g_new (Pending, 1);
  GError *error = NULL;

  *self = (Pending){
    .call = call,
    .operation = request->operation,
    .is_json = request->is_json,
    .bus = bus != NULL ? g_object_ref (bus) : NULL,
    .bus_name = bus != NULL ? g_strdup (bus->log->name)
                            : hw_dbus_path_to_bus (g_dbus_message_get_path (call->message)),
    .group = g_strdup (request->group),
    .func = func,
    .reply_to = { on_reply, self },
    .waiter = { .go = on_room, .expire = on_late },
  };
  /* The leader of a cluster bus, which gets the request, need not know the option. */
  request->is_json = FALSE;
  if ((is_long_poll || (flags & HW_OPERATION_COMMITS) != 0) &&
      !hw_dbus_charge_take (&self->charge, call->peer, HW_DBUS_CHARGE_CALL, 0, on_peer_left,
                            &error))
    {
      hw_dbus_call_fail (pending_free (self), error);
      return;
    }
  if (is_long_poll)
    {
      self->link.data = self;
      g_queue_push_tail_link (&call->door->takes, &self->link);
    }
  if (request->operation == HW_OPERATION_JOIN_GROUP)
    {
      hw_engine_join (call->door->engine, &call->peer->caller, self->bus_name, request,
                      hw_clock_now (), &self->reply_to);
      return;
    }
  if (request->worker != NULL)
    watch_worker (call);
  (request->operation == HW_OPERATION_RUN_SCHEDULED
     ? hw_engine_run_scheduled
     : hw_engine_request) (call->door->engine, &call->peer->caller, bus, request, hw_clock_now (),
                           &self->reply_to);
}

/* A D-Bus argument cannot be left out. So an empty string means that it was not given, and so does
 * an empty list if the option `all` is set. */
static gboolean
is_omitted (GVariant *argument, const HwRequest *request)
{
  if (g_variant_is_of_type (argument, G_VARIANT_TYPE_STRING))
    return *g_variant_get_string (argument, NULL) == '\0';
  return request->is_all && g_variant_is_container (argument) &&
         g_variant_n_children (argument) == 0;
}

/* Parses the dictionary of options, which has those fields of the request that are not arguments of
 * the method. The arguments come first in the table of fields, so the bits of `given` are shifted
 * past them. */
static gboolean
parse_options (GVariant *dict, HwRequest *request, GError **error)
{
  const HwOperation *operation = &hw_operations[request->operation];
  const HwField *first = operation->request;

  while (first->key != NULL && g_strv_contains (operation->in, first->key))
    first++;
  if (!hw_fields_parse (dict, first, request, &request->given, error))
    return FALSE;
  request->given <<= first - operation->request;
  return TRUE;
}

/* @request borrows its strings from @arguments. They stay valid because the message keeps
 * references to the children of its body. */
static gboolean
parse_arguments (GVariant *arguments, HwRequest *request, GError **error)
{
  const HwOperation *operation = &hw_operations[request->operation];
  gboolean is_valid = TRUE;

  /* The arguments are parsed from last to first, because the last one is the dictionary, whose
   * option `all` decides what an empty list means. */
  for (guint i = g_strv_length ((char **) operation->in); i > 0 && is_valid; i--)
    {
      const char *name = operation->in[i - 1];
      g_autoptr (GVariant) value = g_variant_get_child_value (arguments, i - 1);

      if (g_str_equal (name, HW_ARGUMENT_GROUP))
        request->group = g_variant_get_string (value, NULL);
      else if (g_str_equal (name, HW_ARGUMENT_REST))
        is_valid = parse_options (value, request, error);
      else if (!is_omitted (value, request))
        {
          const HwField *field = hw_fields_find (operation->request, name);

          request->given |= hw_field_get_bit (field, operation->request);
          is_valid = hw_field_set (field, name, value, request, error);
        }
    }
  /* Limit the number of events, because a reply takes more bytes on the message bus than the sizes
   * of its events add up to. */
  request->limit = MIN (request->limit, HW_REPLY_EVENTS);
  return is_valid;
}

void
hw_dbus_operation_serve (HwDBusCall *call, HwBus *bus, const char *group)
{
  HwOperationId id = hw_operation_find (g_dbus_message_get_member (call->message));
  g_auto (HwRequest) request = { 0 };
  GError *error = NULL;

  hw_request_init (&request, id, group);
  request.connection = call->peer->name;
  if (call->door->is_shut_down && (hw_operations[id].flags & HW_OPERATION_SETTLES) == 0)
    hw_dbus_call_refuse (call, HW_ERROR_UNAVAILABLE, "headwayd is stopping");
  else if (!parse_arguments (call->arguments, &request, &error))
    hw_dbus_call_fail (call, error);
  else
    {
      call->arguments = NULL;
      ask (call, bus, &request, NULL);
    }
}

void
hw_dbus_operation_run (
  HwDBusCall *call, HwBus *bus, HwOperationId operation, const char *group, HwDBusReplyFunc func)
{
  HwRequest request;

  hw_request_init (&request, operation, group);
  ask (call, bus, &request, func);
}

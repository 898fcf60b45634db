/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/group.h"

#include "base/clock.h"
#include "base/names.h"
#include "dbus/bus.h"
#include "dbus/info.h"
#include "dbus/operations.h"
#include "dbus/snapshot.h"
#include "dbus/watches.h"
#include "engine/requests.h"

#define POLL_KEY "headway-group-poll"
/* The least time between two listings of the groups of a bus. One listing serves all watched groups
 * of that bus in a round of watches.c. */
#define POLL_US (G_TIME_SPAN_SECOND / 2)
/* In a cluster, a listing costs the database several statements. So this longer interval applies,
 * except for the same length of time after this machine was asked to create a group of the bus or
 * to set its options, so that watchers see that change soon. */
#define CLUSTER_POLL_US (5 * G_TIME_SPAN_SECOND)

typedef struct
{
  HwDBusObject object;
  HwBus *bus;              /* owned */
  char *name;              /* owned */
  const HwGroupInfo *info; /* borrowed while `then` runs */
  HwDBusHandler then;      /* the Properties method that runs once `info` has been loaded */
} GroupObject;

/* The state of the periodic listing of the groups of one bus, which finds changes for the watchers
 * of those groups. The bus owns it, so a request keeps it alive by holding the bus. */
typedef struct
{
  HwDBusDoor *door; /* owned while a request is under way, and else NULL */
  HwBus *bus;       /* owned while a request is under way, and else NULL */
  HwReplyTo reply_to;
  gint64 asked_us;
  GHashTable *names; /* owned, nullable: the set of groups in the last answer */
} Poll;

static void
handle_operation (HwDBusCall *call)
{
  GroupObject *self = (GroupObject *) call->object;

  hw_dbus_operation_serve (call, self->bus, self->name);
}

static void
handle_cancel_take (HwDBusCall *call)
{
  hw_dbus_take_cancel (call);
  hw_dbus_call_return (call, NULL);
}

static void
on_loaded (HwDBusCall *call, const HwReply *reply, const GError *error)
{
  GroupObject *self = (GroupObject *) call->object;

  if (reply == NULL)
    {
      /* The read fails, but its sender gets PropertiesChanged if the group is created later. */
      if (error->code == HW_ERROR_NO_SUCH_GROUP || error->code == HW_ERROR_CLOSED)
        hw_dbus_watches_await (call->door->watches, call, &hw_dbus_group_interface);
      hw_dbus_call_fail (call, g_error_copy (error));
      return;
    }
  self->info = &reply->group;
  self->then (call);
}

static void
load (HwDBusCall *call, HwDBusHandler then)
{
  GroupObject *self = (GroupObject *) call->object;

  self->then = then;
  hw_dbus_operation_run (call, self->bus, HW_OPERATION_GET_GROUP, self->name, on_loaded);
}

static void
add_properties (HwDBusObject *object, GVariantBuilder *properties)
{
  hw_fields_add_properties (hw_group_fields, ((GroupObject *) object)->info, properties);
}

static gboolean
may_watch (HwDBusDoor *door, const HwDBusPeer *peer, const char *path, GVariant *properties)
{
  g_autofree char *bus = hw_dbus_path_find_bus (path);
  g_autofree const char **topics = NULL;

  g_variant_lookup (properties, "Topics", "^a&s", &topics);
  return hw_engine_check_topics (door->engine, &peer->caller, HW_VERB_WORK, bus, topics, NULL);
}

/* Covers the options and LostUnknown, which is the only count whose changes are signalled. */
static guint64
fingerprint (HwDBusObject *object)
{
  const HwGroupInfo *info = ((GroupObject *) object)->info;

  return hw_dbus_fingerprint_add_fields ((guint64) info->counts.lost_unknown,
                                         hw_group_option_fields, &info->options);
}

static void
poll_free (gpointer data)
{
  g_autofree Poll *poll = data;

  g_clear_pointer (&poll->names, g_hash_table_unref);
}

static void
on_polled (const HwReply *reply, const GError *error, gpointer user_data)
{
  Poll *poll = user_data;
  g_autoptr (HwDBusDoor) door = g_steal_pointer (&poll->door);
  g_autoptr (HwBus) bus = g_steal_pointer (&poll->bus);

  if (reply == NULL)
    return;
  g_clear_pointer (&poll->names, g_hash_table_unref);
  poll->names = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  for (guint i = 0; reply->items != NULL && i < reply->items->len; i++)
    {
      const HwGroupInfo *info = &g_array_index (reply->items, HwGroupInfo, i);
      g_autofree char *path = hw_dbus_path_of_group (bus->log->name, info->name);
      /* A partial object on the stack is enough, because watches.c only reads its properties. */
      GroupObject group = { .object = { &hw_dbus_group_interface, door, path }, .info = info };

      g_hash_table_add (poll->names, g_strdup (info->name));
      hw_dbus_watches_update (door->watches, &group.object);
    }
}

/* Starts a listing of the groups of the bus if one is due. headwayd asks with all permissions,
 * because may_watch() checks each watcher before it gets a signal. Returns: FALSE if the latest
 * listing lacked the group of @object. */
static gboolean
poll_groups (HwDBusObject *object)
{
  HwBus *bus = ((GroupObject *) object)->bus;
  Poll *poll = g_object_get_data (G_OBJECT (bus), POLL_KEY);
  const HwCaller daemon = { .principal = bus->log->system, .may_all = TRUE };
  const HwRequest request = { .operation = HW_OPERATION_LIST_GROUPS };
  HwInstant now = hw_clock_now ();
  gint64 interval_us = POLL_US;

  if (hw_log_is_in_cluster (bus->log) && now.monotonic_us - bus->group_put_us > CLUSTER_POLL_US)
    interval_us = CLUSTER_POLL_US;
  if (poll == NULL)
    {
      poll = g_new0 (Poll, 1);
      g_object_set_data_full (G_OBJECT (bus), POLL_KEY, poll, poll_free);
    }
  if (poll->door == NULL && !bus->is_closing && now.monotonic_us - poll->asked_us >= interval_us)
    {
      poll->door = hw_dbus_door_ref (object->door);
      poll->bus = g_object_ref (bus);
      poll->reply_to = (HwReplyTo){ on_polled, poll };
      poll->asked_us = now.monotonic_us;
      hw_engine_request (object->door->engine, &daemon, bus, &request, now, &poll->reply_to);
    }
  return poll->names == NULL || g_hash_table_contains (poll->names, ((GroupObject *) object)->name);
}

static void
clear (HwDBusObject *object)
{
  GroupObject *self = (GroupObject *) object;

  g_object_unref (self->bus);
  g_free (self->name);
}

static const HwDBusMethod methods[] = {
  { "CancelTake", handle_cancel_take },
  { NULL, handle_operation },
};

const HwDBusInterface hw_dbus_group_interface = {
  .info = &hw_dbus_info_group_interface,
  .methods = methods,
  .load = load,
  .add_properties = add_properties,
  .may_watch = may_watch,
  .fingerprint = fingerprint,
  .poll = poll_groups,
  .properties_bytes_max = 20 * 1024,
  .clear = clear,
};

HwDBusObject *
hw_dbus_group_find (HwDBusDoor *door, const char *path)
{
  g_autofree char *name = hw_dbus_path_find_group (path);
  HwBus *bus = name != NULL ? hw_dbus_bus_find (door, path) : NULL;
  GroupObject *self;

  if (bus == NULL)
    return NULL;
  self = hw_dbus_object_new (door, &hw_dbus_group_interface, sizeof *self);
  self->object.path = g_strdup (path);
  self->bus = g_object_ref (bus);
  self->name = g_steal_pointer (&name);
  return &self->object;
}

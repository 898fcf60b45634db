/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/bus.h"

#include "base/clock.h"
#include "base/names.h"
#include "dbus/handler.h"
#include "dbus/info.h"
#include "dbus/monitor.h"
#include "dbus/operations.h"
#include "dbus/publish.h"
#include "dbus/publisher.h"
#include "dbus/reader.h"
#include "dbus/snapshot.h"
#include "dbus/subscription-view.h"
#include "dbus/subscription.h"
#include "dbus/watches.h"
#include "engine/event/topic.h"
#include "engine/guards.h"
#include "engine/requests-bus.h"

#include <string.h>

/* Bytes that a publish may have beside its data: topics, options, padding. */
#define PUBLISH_SLACK      (64 * 1024)
#define PUBLISH_MANY_SLACK (HW_BATCH_EVENTS_MAX * 1024)

/* The buses in one reply of ListBuses(). Other callers wait while these are described. */
#define PAGE_BUSES 100

typedef struct
{
  HwDBusObject object;
  HwBus *bus;                /* owned */
  HwGateTable *gates;        /* owned: of subscriptions to this bus, by unique name */
  GQueue fetches;            /* pending calls, of dbus/reader */
  HwDBusLastOutcome outcome; /* of Publish() */
} BusObject;

static BusObject *
get_self (HwDBusCall *call)
{
  return (BusObject *) call->object;
}

/* --- Publishing and reading ----------------------------------------------------------------- */

static void
handle_publish (HwDBusCall *call)
{
  hw_dbus_publish (call, get_self (call)->bus, &get_self (call)->outcome);
}

static void
handle_publish_many (HwDBusCall *call)
{
  hw_dbus_publish_many (call, get_self (call)->bus, &get_self (call)->outcome);
}

static void
handle_open_publisher (HwDBusCall *call)
{
  hw_dbus_publisher_open (call, get_self (call)->bus);
}

/* For a bus that does not exist yet (decision 91). Returns: (transfer none) (nullable): NULL once
 * @call is refused. */
static HwBus *
await_bus (HwDBusCall *call, HwRight right, gboolean is_prefix)
{
  g_autofree char *name = hw_dbus_path_to_bus (g_dbus_message_get_path (call->message));
  GError *error = NULL;
  HwBus *bus;

  if (name == NULL)
    {
      hw_dbus_call_reject_path (call);
      return NULL;
    }
  bus =
    (is_prefix ? hw_engine_await_prefix : hw_engine_await) (call->door->engine, &call->peer->caller,
                                                            name, right, hw_clock_now (), &error);
  if (bus == NULL)
    hw_dbus_call_fail (call, error);
  return bus;
}

static void
handle_subscribe (HwDBusCall *call)
{
  HwBus *bus;

  if (call->object != NULL)
    hw_dbus_subscribe (call, get_self (call)->bus, get_self (call)->gates);
  else if ((bus = await_bus (call, HW_RIGHT_SUBSCRIBE, FALSE)) != NULL)
    hw_dbus_subscribe (call, bus, NULL);
}

static void
handle_register_handler (HwDBusCall *call)
{
  g_autoptr (GVariant) options = g_variant_get_child_value (call->arguments, 2);
  g_autofree char *name = hw_dbus_path_to_bus (g_dbus_message_get_path (call->message));
  gboolean is_prefix = name != NULL && hw_bus_is_prefix (name);
  gboolean awaits = FALSE;
  const char *phase;
  gboolean is_pre = g_variant_lookup (options, "phase", "&s", &phase) &&
                    g_str_equal (phase, hw_phase_names[HW_PHASE_PRE]);
  HwBus *bus;

  g_variant_lookup (options, "await", "b", &awaits);
  if (call->object != NULL)
    hw_dbus_register_handler (call, get_self (call)->bus);
  else if ((!awaits && !is_prefix) || g_strcmp0 (name, HW_RESERVED_BUS) == 0)
    hw_dbus_call_reject_path (call);
  else if ((bus = await_bus (call, is_pre ? HW_RIGHT_DECIDE : HW_RIGHT_SUBSCRIBE, is_prefix)) !=
           NULL)
    hw_dbus_register_handler (call, bus);
}

static void
handle_fetch (HwDBusCall *call)
{
  hw_dbus_fetch_start (call, get_self (call)->bus, &get_self (call)->fetches);
}

static void
handle_monitor (HwDBusCall *call)
{
  hw_dbus_monitor_start (call, get_self (call)->bus);
}

static void
list_subscriptions (HwDBusCall *call, guint from)
{
  HwBus *bus = get_self (call)->bus;
  GError *error = NULL;

  if (hw_engine_check_right (call->door->engine, &call->peer->caller, bus->log->name, HW_RIGHT_LIST,
                             hw_clock_now (), &error))
    hw_dbus_call_return (call, g_variant_new ("(@aa{sv})", hw_dbus_list_subscriptions (bus, from)));
  else
    hw_dbus_call_fail (call, error);
}

static void
handle_list_subscriptions (HwDBusCall *call)
{
  list_subscriptions (call, 0);
}

static void
handle_list_subscriptions_from (HwDBusCall *call)
{
  guint from;

  g_variant_get (call->arguments, "(u)", &from);
  list_subscriptions (call, from);
}

/* A bus that does not exist can have guards, and handlers that wait for it. */
static void
handle_list_handlers (HwDBusCall *call)
{
  g_autofree char *name = hw_dbus_path_to_bus (g_dbus_message_get_path (call->message));
  HwEngine *engine = call->door->engine;
  g_autoptr (GPtrArray) handlers = NULL;

  /* The door checks the permission only for the name of a bus. */
  if (name != NULL && hw_bus_scope_check (name, NULL) &&
      hw_engine_may_use (engine, &call->peer->caller, name))
    handlers =
      hw_dispatcher_list_handlers (engine->dispatcher, hw_guards_find_bus (engine, name), name);
  if (handlers == NULL || (call->object == NULL && handlers->len == 0))
    hw_dbus_call_reject_path (call);
  else
    hw_dbus_return_handlers (call, handlers, name);
}

static void
handle_operation (HwDBusCall *call)
{
  hw_dbus_operation_serve (call, get_self (call)->bus, NULL);
}

/* --- Gates ---------------------------------------------------------------------------------- */

/* Returns: (transfer none) (nullable): NULL with CLOSED, or INVALID_OPTION if the caller has no
 * gate of that name. */
static HwGate *
find_gate (HwDBusCall *call, const char *name, GError **error)
{
  BusObject *self = get_self (call);

  if (!self->bus->is_closing)
    return hw_gate_table_lookup (self->gates, call->peer->name, name, error);
  g_set_error (error, HW_ERROR, HW_ERROR_CLOSED, "bus \"%s\" is closed", self->bus->log->name);
  return NULL;
}

static void
handle_open_gate (HwDBusCall *call)
{
  const char *name;
  GError *error = NULL;
  HwGate *gate;

  g_variant_get (call->arguments, "(&s)", &name);
  gate = find_gate (call, name, &error);
  if (gate != NULL)
    hw_gate_swap (NULL, gate, &error);
  hw_dbus_call_finish (call, error);
}

static void
handle_retire_gate (HwDBusCall *call)
{
  const char *name;
  GError *error = NULL;
  HwGate *gate;

  g_variant_get (call->arguments, "(&s)", &name);
  gate = find_gate (call, name, &error);
  if (gate != NULL)
    hw_gate_swap (gate, NULL, &error);
  hw_dbus_call_finish (call, error);
}

static void
handle_swap_gates (HwDBusCall *call)
{
  const char *retire;
  const char *open;
  GError *error = NULL;
  HwGate *from, *to;

  g_variant_get (call->arguments, "(&s&s)", &retire, &open);
  from = find_gate (call, retire, &error);
  to = from != NULL ? find_gate (call, open, &error) : NULL;
  if (to != NULL)
    hw_gate_swap (from, to, &error);
  hw_dbus_call_finish (call, error);
}

/* --- The bus as a whole --------------------------------------------------------------------- */

static void
on_done (const GError *error, gpointer call)
{
  hw_dbus_call_finish (call, error != NULL ? g_error_copy (error) : NULL);
}

static void
handle_set_snapshot (HwDBusCall *call)
{
  const char *data;
  GError *error = NULL;

  g_variant_get (call->arguments, "(&s)", &data);
  if (hw_engine_set_snapshot (call->door->engine, &call->peer->caller, get_self (call)->bus, data,
                              strlen (data), hw_clock_now (), &error))
    hw_engine_confirm (call->door->engine, get_self (call)->bus, on_done, call);
  else
    hw_dbus_call_finish (call, error);
}

static void
handle_set_storage (HwDBusCall *call)
{
  g_autoptr (GVariant) given = g_variant_get_child_value (call->arguments, 0);
  HwBus *bus = get_self (call)->bus;
  HwBusOptions options = bus->log->options;
  GError *error = NULL;

  if (hw_bus_options_parse (&options, hw_bus_option_fields, given, &error))
    hw_engine_request_change (call->door->engine, &call->peer->caller, bus, &options,
                              hw_clock_now (), on_done, call);
  else
    hw_dbus_call_fail (call, error);
}

static void
handle_close (HwDBusCall *call)
{
  hw_engine_request_close (call->door->engine, &call->peer->caller, get_self (call)->bus,
                           hw_clock_now (), on_done, call);
}

static void
add_properties (HwDBusObject *object, GVariantBuilder *properties)
{
  const HwBus *bus = ((BusObject *) object)->bus;
  const HwBusInfo info = hw_bus_describe (bus);

  hw_fields_add_properties (hw_bus_fields, &info, properties);
  g_variant_builder_add (properties, "{sv}", "Closed",
                         g_variant_new_boolean (bus->is_closing && !bus->is_stopping));
}

static gboolean
may_watch (HwDBusDoor *door, const HwDBusPeer *peer, const char *path, GVariant *properties)
{
  g_autofree char *name = hw_dbus_path_to_bus (path);

  return hw_engine_may_use (door->engine, &peer->caller, name);
}

static guint64
fingerprint (HwDBusObject *object)
{
  const HwBusInfo info = hw_bus_describe (((BusObject *) object)->bus);
  const char *const texts[] = { info.epoch, info.leader, info.conflict };
  guint64 hash =
    hw_dbus_fingerprint_add_fields (info.store_state, hw_bus_option_fields, &info.options);

  for (gsize i = 0; i < G_N_ELEMENTS (texts); i++)
    hash = hw_dbus_fingerprint_add_text (hash, texts[i]);
  return hash;
}

static void
stop (HwDBusObject *object)
{
  hw_dbus_fetch_end_all (&((BusObject *) object)->fetches);
}

static void
clear (HwDBusObject *object)
{
  BusObject *self = (BusObject *) object;

  g_object_unref (self->bus);
  hw_gate_table_free (self->gates);
  g_clear_pointer (&self->outcome.value, g_variant_unref);
}

static void
handle_join_group (HwDBusCall *call)
{
  g_autofree char *name = hw_dbus_path_to_bus (g_dbus_message_get_path (call->message));

  if (name == NULL || !hw_bus_name_check (name, strlen (name), NULL))
    hw_dbus_call_reject_path (call);
  else
    hw_dbus_operation_serve (call, NULL, NULL);
}

static const HwDBusMethod methods[] = {
  { "Publish", handle_publish, HW_EVENT_CEILING + PUBLISH_SLACK, TRUE },
  { "PublishMany", handle_publish_many, HW_BATCH_BYTES_MAX + PUBLISH_MANY_SLACK, TRUE },
  { "OpenPublisher", handle_open_publisher, 0, TRUE },
  { "Subscribe", handle_subscribe, 0, TRUE, TRUE },
  { "RegisterHandler", handle_register_handler, 0, TRUE, TRUE },
  { "Fetch", handle_fetch, 0, TRUE },
  { "Monitor", handle_monitor, 4096, TRUE },
  { "ListSubscriptions", handle_list_subscriptions, 0, TRUE },
  { "ListSubscriptionsFrom", handle_list_subscriptions_from, 0, TRUE },
  { "ListHandlers", handle_list_handlers, 0, TRUE, TRUE },
  { "OpenGate", handle_open_gate, 0, TRUE },
  { "RetireGate", handle_retire_gate, 0, TRUE },
  { "SwapGates", handle_swap_gates, 0, TRUE },
  { "SetSnapshot", handle_set_snapshot, HW_EVENT_CEILING + PUBLISH_SLACK, TRUE },
  { "SetStorage", handle_set_storage, 0, TRUE },
  { "Close", handle_close, 0, TRUE },
  { "JoinGroup", handle_join_group, 0, TRUE, TRUE },
  { NULL, handle_operation },
};

const HwDBusInterface hw_dbus_bus_interface = {
  .info = &hw_dbus_info_bus_interface,
  .methods = methods,
  .add_properties = add_properties,
  .may_watch = may_watch,
  .fingerprint = fingerprint,
  .properties_bytes_max = 4 * 1024,
  .stop = stop,
  .clear = clear,
  .is_managed = TRUE,
};

void
hw_dbus_bus_add (HwDBusDoor *door, HwBus *bus)
{
  BusObject *self = hw_dbus_object_new (door, &hw_dbus_bus_interface, sizeof *self);

  self->bus = g_object_ref (bus);
  self->gates = hw_gate_table_new ();
  g_queue_init (&self->fetches);
  hw_dbus_door_add (door, self, hw_dbus_path_of_bus (bus->log->name));
  hw_dbus_watches_introduce (door->watches, &self->object);
  hw_dbus_object_unref (self);
}

HwBus *
hw_dbus_bus_find (HwDBusDoor *door, const char *path)
{
  g_autofree char *name = hw_dbus_path_find_bus (path);
  g_autofree char *bus_path = name != NULL ? hw_dbus_path_of_bus (name) : NULL;
  BusObject *self = bus_path != NULL ? g_hash_table_lookup (door->objects, bus_path) : NULL;

  return self != NULL ? self->bus : NULL;
}

/* A page ends only at a bus that the caller may know, because `next` would reveal any other. */
void
hw_dbus_list_buses (HwDBusCall *call)
{
  HwEngine *engine = call->door->engine;
  GVariantBuilder buses = G_VARIANT_BUILDER_INIT (G_VARIANT_TYPE ("aa{sv}"));
  const HwBusEntry *entry;
  const char *name;
  guint n = 0;

  g_variant_get (call->arguments, "(&s)", &name);
  while (n < PAGE_BUSES && (entry = hw_registry_find_next (engine, name)) != NULL)
    {
      g_autofree char *path = NULL;
      g_autoptr (GVariant) properties = NULL;
      HwDBusObject *object;

      name = entry->bus->log->name;
      if (!hw_engine_may_use (engine, &call->peer->caller, name))
        continue;
      path = hw_dbus_path_of_bus (name);
      object = g_hash_table_lookup (call->door->objects, path);
      if (object == NULL)
        continue;
      properties = hw_dbus_object_read (object);
      g_variant_builder_add_value (&buses, properties);
      n++;
    }
  hw_dbus_call_return (call, g_variant_new ("(aa{sv}s)", &buses, n == PAGE_BUSES ? name : ""));
}

void
hw_dbus_bus_remove (HwDBusDoor *door, HwBus *bus)
{
  g_autofree char *path = hw_dbus_path_of_bus (bus->log->name);
  HwDBusObject *object = g_hash_table_lookup (door->objects, path);

  if (object == NULL)
    return;
  stop (object);
  hw_dbus_monitor_end_all (bus);
  hw_dbus_door_remove (door, object);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/rules.h"
#include "base/clock.h"
#include "base/names.h"
#include "daemon/loop.h"
#include "daemon/message-bus.h"
#include "dbus/service.h"

#include <stdio.h>
#include <unistd.h>

/* The D-Bus side of headwayd alone: the engine's table, a store that can be told to stall, the
 * service, the name. What tests must be able to make happen or see is at TEST_PATH. It says "ready"
 * on stdout, and leaves when its standard input ends or the message bus goes. */

#define TEST_PATH "/test"

static const char test_xml[] =
  "<node><interface name='org.headway.Test'>"
  "<method name='ShutDown'/>"
  "<method name='ShutDownTable'/>"
  "<method name='IsIdle'><arg type='b' direction='out'/></method>"
  "<method name='PeerCount'><arg type='u' direction='out'/></method>"
  "<method name='CloseBus'><arg type='s' direction='in'/></method>"
  "<method name='StallIds'><arg type='b' direction='in'/></method>"
  "<method name='RefuseIds'/>"
  "<method name='SetRates'><arg type='t' direction='in'/><arg type='t' direction='in'/></method>"
  "<method name='SetRoute'><arg type='u' direction='in'/><arg type='u' direction='in'/>"
  "<arg type='u' direction='in'/><arg type='u' direction='in'/></method>"
  "<method name='SetStreamTimes'><arg type='u' direction='in'/><arg type='u' direction='in'/><arg "
  "type='u' direction='in'/></method>"
  "<method name='StreamCount'><arg type='u' direction='out'/></method>"
  "<method name='LingeringCount'><arg type='u' direction='out'/></method>"
  "<method name='SetHttpUris'><arg type='as' direction='in'/></method>"
  "</interface></node>";

/* --- The store ------------------------------------------------------------------------------ */

typedef struct
{
  HwLog *log; /* owned */
  guint64 up_to;
} Request;

struct _TestStore
{
  GObject parent_instance;
  HwEngine *table; /* borrowed: it owns self */
  gboolean is_stalled;
  GQueue requests; /* Request (owned) */
  guint answer;
};

#define TEST_TYPE_STORE (test_store_get_type ())
G_DECLARE_FINAL_TYPE (TestStore, test_store, TEST, STORE, GObject)

static void test_store_iface_init (HwStoreInterface *iface);

G_DEFINE_FINAL_TYPE_WITH_CODE (TestStore,
                               test_store,
                               G_TYPE_OBJECT,
                               G_IMPLEMENT_INTERFACE (HW_TYPE_STORE, test_store_iface_init))

static gboolean
on_answer (gpointer user_data)
{
  TestStore *self = user_data;
  Request *request;

  self->answer = 0;
  while (!self->is_stalled && (request = g_queue_pop_head (&self->requests)) != NULL)
    {
      hw_engine_ids_granted (self->table, request->log, request->up_to, hw_clock_now ());
      hw_log_unref (request->log);
      g_free (request);
    }
  return G_SOURCE_REMOVE;
}

static void
test_store_answer (TestStore *self)
{
  if (self->answer == 0)
    self->answer = g_idle_add (on_answer, self);
}

static void
test_store_refuse (TestStore *self)
{
  Request *request;

  while ((request = g_queue_pop_head (&self->requests)) != NULL)
    {
      hw_engine_ids_refused (self->table, request->log, "the test says so");
      hw_log_unref (request->log);
      g_free (request);
    }
}

static guint64
get_mark (HwStore *store, const char *name)
{
  return 0;
}

static void
reserve (HwStore *store, HwLog *log, guint64 up_to)
{
  TestStore *self = TEST_STORE (store);
  Request *request = g_new (Request, 1);

  *request = (Request){ hw_log_ref (log), up_to };
  g_queue_push_tail (&self->requests, request);
  test_store_answer (self);
}

static void
ignore (HwStore *store, HwLog *log)
{
}

static void
test_store_iface_init (HwStoreInterface *iface)
{
  iface->get_mark = get_mark;
  iface->reserve = reserve;
  iface->save_snapshot = ignore;
  iface->forget = ignore;
}

static void
test_store_dispose (GObject *object)
{
  TestStore *self = TEST_STORE (object);
  Request *request;

  g_clear_handle_id (&self->answer, g_source_remove);
  while ((request = g_queue_pop_head (&self->requests)) != NULL)
    {
      hw_log_unref (request->log);
      g_free (request);
    }
  G_OBJECT_CLASS (test_store_parent_class)->dispose (object);
}

static void
test_store_class_init (TestStoreClass *klass)
{
  G_OBJECT_CLASS (klass)->dispose = test_store_dispose;
}

static void
test_store_init (TestStore *self)
{
  g_queue_init (&self->requests);
}

/* --- The program ---------------------------------------------------------------------------- */

typedef struct
{
  GMainLoop *loop;
  HwEngine *table;
  HwStreamHub *hub;
  HwDBusService *service;
  TestStore *store;
} Server;

static void
on_collect_metrics (HwEngine *table, Server *self)
{
  hw_stream_hub_collect (self->hub, table->metrics);
}

static gboolean
on_tick (gpointer user_data)
{
  Server *self = user_data;

  hw_engine_tick (self->table, hw_clock_now (), 5 * G_USEC_PER_SEC);
  return G_SOURCE_CONTINUE;
}

static GVariant *
run_test_method (Server *self, const char *method, GVariant *parameters)
{
  g_autoptr (GError) error = NULL;

  if (g_str_equal (method, "ShutDown"))
    hw_dbus_service_shut_down (self->service);
  else if (g_str_equal (method, "ShutDownTable"))
    hw_engine_shut_down (self->table);
  else if (g_str_equal (method, "IsIdle"))
    return g_variant_new ("(b)", hw_dbus_service_is_idle (self->service));
  else if (g_str_equal (method, "PeerCount"))
    return g_variant_new ("(u)",
                          hw_dbus_peers_get_size (hw_dbus_service_get_door (self->service)->peers));
  else if (g_str_equal (method, "CloseBus"))
    {
      const char *name;
      g_variant_get (parameters, "(&s)", &name);
      hw_bus_close (hw_engine_lookup (self->table, NULL, name, &error));
    }
  else if (g_str_equal (method, "StallIds"))
    {
      g_variant_get (parameters, "(b)", &self->store->is_stalled);
      test_store_answer (self->store);
    }
  else if (g_str_equal (method, "SetRates"))
    {
      HwLimits *limits = &self->table->limits;
      g_variant_get (parameters, "(tt)", &limits->principal_bytes_per_second,
                     &limits->principal_events_per_second);
    }
  else if (g_str_equal (method, "SetRoute"))
    {
      HwLimits *limits = &self->table->limits;
      g_variant_get (parameters, "(uuuu)", &limits->route_quantum_bytes,
                     &limits->route_principal_messages, &limits->route_messages,
                     &limits->route_principals);
    }
  else if (g_str_equal (method, "SetStreamTimes"))
    {
      guint heartbeat_ms, idle_ms, drain_ms;
      g_variant_get (parameters, "(uuu)", &heartbeat_ms, &idle_ms, &drain_ms);
      hw_stream_hub_set_times (self->hub, heartbeat_ms, idle_ms, drain_ms);
    }
  else if (g_str_equal (method, "StreamCount"))
    return g_variant_new ("(u)", hw_stream_hub_get_stats (self->hub)->streams);
  else if (g_str_equal (method, "LingeringCount"))
    return g_variant_new ("(u)", hw_stream_hub_get_stats (self->hub)->lingering);
  else if (g_str_equal (method, "RefuseIds"))
    test_store_refuse (self->store);
  else if (g_str_equal (method, "SetHttpUris"))
    {
      g_autofree const char **uris = NULL;
      g_variant_get (parameters, "(^a&s)", &uris);
      hw_dbus_service_set_http_uris (self->service, uris);
    }
  return NULL;
}

/* The object at TEST_PATH. */
typedef struct
{
  HwDBusObject object;
  Server *server; /* borrowed, outlives self */
} TestObject;

static void
handle_test_call (HwDBusCall *call)
{
  hw_dbus_call_return (call, run_test_method (((TestObject *) call->object)->server,
                                              g_dbus_message_get_member (call->message),
                                              call->arguments));
}

static void
clear_nothing (HwDBusObject *object)
{
}

/* @info: outlives the service. */
static void
export_test_object (Server *self, GDBusInterfaceInfo *info)
{
  static const HwDBusMethod methods[] = {
    { "ShutDown", handle_test_call },    { "ShutDownTable", handle_test_call },
    { "IsIdle", handle_test_call },      { "PeerCount", handle_test_call },
    { "CloseBus", handle_test_call },    { "StallIds", handle_test_call },
    { "RefuseIds", handle_test_call },   { "SetRates", handle_test_call },
    { "SetRoute", handle_test_call },    { "SetStreamTimes", handle_test_call },
    { "StreamCount", handle_test_call }, { "LingeringCount", handle_test_call },
    { "SetHttpUris", handle_test_call }, { NULL },
  };
  static HwDBusInterface interface = { .methods = methods, .clear = clear_nothing };
  HwDBusDoor *door = hw_dbus_service_get_door (self->service);
  TestObject *object;

  interface.info = info;
  hw_dbus_door_learn (door, info, methods, &interface);
  object = hw_dbus_object_new (door, &interface, sizeof *object);
  object->server = self;
  hw_dbus_door_add (door, object, g_strdup (TEST_PATH));
  hw_dbus_object_unref (object);
}

static gboolean
on_stdin (GIOChannel *channel, GIOCondition condition, gpointer user_data)
{
  g_main_loop_quit (((Server *) user_data)->loop);
  return G_SOURCE_REMOVE;
}

static void
on_name_acquired (GVariant *reply, GUnixFDList *fds, const GError *error, gpointer user_data)
{
  g_print ("ready\n");
  fflush (stdout);
}

static void
run (HwDBusConnection *connection,
     HwRules *rules,
     gboolean is_session,
     int linger_ms,
     int max_buses,
     gboolean auto_create)
{
  static const char *const capabilities[] = { "health", "session_events", NULL };
  static const char *const uris[] = { "http://127.0.0.1:1", NULL };
  const HwDBusServiceInfo info = { "0.1.0", capabilities, uris, "/run/token", is_session };
  g_autoptr (GDBusNodeInfo) node = g_dbus_node_info_new_for_xml (test_xml, NULL);
  g_autoptr (TestStore) store = g_object_new (TEST_TYPE_STORE, NULL);
  g_autoptr (HwEngine) table = hw_engine_new (HW_STORE (store));
  g_autoptr (HwStreamHub) hub = hw_stream_hub_new ();
  g_autoptr (HwTokens) tokens = hw_tokens_new (table, NULL, NULL);
  g_autoptr (HwDBusService) service = hw_dbus_service_new (connection, table, hub, tokens, &info);
  g_autoptr (HwLoop) engine_loop = hw_loop_new (table);
  g_autoptr (GMainLoop) loop = g_main_loop_new (NULL, FALSE);
  g_autoptr (GIOChannel) channel = g_io_channel_unix_new (0);
  Server self = { loop, table, hub, service, store };
  /* A tick visits every bus, so with very many it keeps the pace of headwayd. */
  guint tick = g_timeout_add (max_buses > 1024 ? 1000 : 20, on_tick, &self);

  store->table = table;
  hw_engine_set_rules (table, hw_rules_decide, rules);
  table->limits.max_buses = max_buses;
  table->limits.auto_create_buses = auto_create;
  /* Tests are in a hurry; those of the rates set some. */
  table->limits.principal_bytes_per_second = 0;
  table->limits.principal_events_per_second = 0;
  table->limits.uid_bytes_per_second = 0;
  table->limits.uid_events_per_second = 0;
  hw_stream_hub_set_times (hub, 15000, 60000, 5000);
  g_signal_connect (table, "collect-metrics", G_CALLBACK (on_collect_metrics), &self);
  if (linger_ms > 0)
    hw_dbus_service_get_door (service)->linger_ms = linger_ms;
  export_test_object (&self, node->interfaces[0]);
  hw_dbus_service_export (service);
  hw_dbus_connection_ask (connection, "RequestName", g_variant_new ("(su)", HW_DBUS_NAME, 0),
                          on_name_acquired, NULL);
  g_io_add_watch (channel, G_IO_IN | G_IO_HUP, on_stdin, &self);
  g_signal_connect_swapped (connection, "closed", G_CALLBACK (g_main_loop_quit), loop);
  g_main_loop_run (loop);

  g_signal_handlers_disconnect_by_func (connection, g_main_loop_quit, loop);
  hw_engine_end_handlers (table);
  g_clear_object (&service);
  hw_dbus_connection_close (connection);
  g_source_remove (tick);
}

/* Returns: (transfer full): rules of docs/access.md. */
static HwRules *
make_rules (char **lines)
{
  HwRules *rules = hw_rules_new ((guint32) getuid ());

  for (guint i = 0; lines != NULL && lines[i] != NULL; i++)
    g_assert_true (hw_rules_add (rules, "--rule", lines[i], NULL));
  return rules;
}

int
main (int argc, char *argv[])
{
  gboolean is_system = FALSE;
  gboolean no_auto_create = FALSE;
  int linger_ms = 0;
  int max_buses = 1024;
  g_auto (GStrv) lines = NULL;
  g_autoptr (HwRules) rules = NULL;
  const GOptionEntry entries[] = {
    { "system", 0, 0, G_OPTION_ARG_NONE, &is_system, "Rules of a system instance", NULL },
    { "no-auto-create", 0, 0, G_OPTION_ARG_NONE, &no_auto_create, "GetBus creates nothing", NULL },
    { "rule", 0, 0, G_OPTION_ARG_STRING_ARRAY, &lines, "Allows something", "RULE" },
    { "linger-ms", 0, 0, G_OPTION_ARG_INT, &linger_ms, "Life of an ended subscription", "MS" },
    { "max-buses", 0, 0, G_OPTION_ARG_INT, &max_buses, "Buses at a time", "N" },
    { NULL },
  };
  g_autoptr (GOptionContext) context = g_option_context_new (NULL);
  g_autoptr (HwDBusConnection) connection = NULL;
  g_autoptr (GError) error = NULL;

  g_option_context_add_main_entries (context, entries, NULL);
  if (g_option_context_parse (context, &argc, &argv, &error))
    connection = hw_message_bus_connect (g_getenv ("DBUS_SESSION_BUS_ADDRESS"), &error);
  if (connection == NULL)
    {
      g_printerr ("%s\n", error->message);
      return 1;
    }
  rules = make_rules (lines);
  run (connection, rules, !is_system, linger_ms, max_buses, !no_auto_create);
  return 0;
}

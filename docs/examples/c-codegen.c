/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Prints the weather events of the bus "news" through proxies from gdbus-codegen, and resumes after
 * a restart of headwayd. An argument is the id after which it starts. Set XML to the folder with
 * the interfaces, such as /usr/local/share/dbus-1/interfaces or data in the source tree, and build
 * it in bash with:
 *
 *   gdbus-codegen --interface-prefix=org.headway.Headway1. --c-namespace=Example \
 *     --c-generate-autocleanup=all --generate-c-code=proxies \
 *     "$XML"/org.headway.Headway1.{Manager,Bus,Subscription}.xml
 *   cc -o c-codegen c-codegen.c proxies.c $(pkg-config --cflags --libs gio-unix-2.0 json-glib-1.0)
 */
#include "proxies.h"

#include <json-glib/json-glib.h>
#include <locale.h>
#include <stdlib.h>

#define NAME  "org.headway.Headway1"
#define FLAGS (G_DBUS_PROXY_FLAGS_DO_NOT_LOAD_PROPERTIES | G_DBUS_PROXY_FLAGS_DO_NOT_AUTO_START)
/* The most that a subscription with the option "fair" allows. */
#define WINDOW 16

typedef struct
{
  GMainLoop *loop;                   /* borrowed, outlives self */
  ExampleSubscription *subscription; /* owned */
  GString *bus_epoch;                /* borrowed, outlives self */
  GString *last_epoch;               /* borrowed, outlives self; that of last_id, or empty */
  guint64 last_id;
  int status;
} Reader;

static void resume (Reader *reader);

static void
handle_closed (Reader *reader, const char *data)
{
  g_autoptr (JsonNode) root = json_from_string (data, NULL);
  const char *reason = json_object_get_string_member (json_node_get_object (root), "reason");

  /* After "stop", on_appeared () resumes. */
  if (g_str_equal (reason, "stop"))
    return;
  if (g_str_equal (reason, "dead") || g_str_equal (reason, "limit"))
    {
      g_usleep (G_USEC_PER_SEC);
      resume (reader);
      return;
    }
  if (g_str_equal (reason, "access"))
    reader->status = EXIT_FAILURE;
  g_main_loop_quit (reader->loop);
}

static void
on_event (ExampleSubscription *subscription, guint64 sequence, GVariant *event, Reader *reader)
{
  g_autoptr (GVariant) extra = NULL;
  const char *topic, *type, *data;
  guint64 id;

  g_variant_get (event, "(t&s&s&sx&s@a{sv})", &id, &topic, &type, NULL, NULL, &data, &extra);
  /* With the id 0, it is a notice, such as a gap. */
  if (id == 0)
    g_printerr ("%s %s\n", type, data);
  else
    g_print ("%" G_GUINT64_FORMAT " %s %s\n", id, topic, data);

  if (!g_variant_lookup (extra, "resume-id", "t", &reader->last_id))
    reader->last_id = id;
  g_string_assign (reader->last_epoch, reader->bus_epoch->str);
  example_subscription_call_acknowledge (subscription, sequence, NULL, NULL, NULL);
  if (id == 0 && g_str_equal (type, "closed"))
    handle_closed (reader, data);
}

static ExampleBus *
open_bus (const char *name, GError **error)
{
  g_autofree char *path = NULL;
  g_autoptr (ExampleManager) manager =
               example_manager_proxy_new_for_bus_sync (G_BUS_TYPE_SESSION, FLAGS, NAME,
                                                       "/org/headway/Headway1", NULL, error);

  if (manager == NULL || !example_manager_call_get_bus_sync (manager, name, &path, NULL, error))
    return NULL;
  return example_bus_proxy_new_for_bus_sync (G_BUS_TYPE_SESSION, FLAGS, NAME, path, NULL, error);
}

static gboolean
subscribe (Reader *reader, GError **error)
{
  const char *patterns[] = { "weather.*", NULL };
  g_autoptr (ExampleBus) bus = open_bus ("news", error);
  g_auto (GVariantDict) options = G_VARIANT_DICT_INIT (NULL);
  g_autoptr (GVariant) info = NULL;
  g_autofree char *path = NULL;
  const char *epoch = "";

  if (bus == NULL)
    return FALSE;
  g_variant_dict_insert (&options, "last-event-id", "t", reader->last_id);
  if (reader->last_epoch->len > 0)
    g_variant_dict_insert (&options, "epoch", "s", reader->last_epoch->str);
  if (!example_bus_call_subscribe_sync (bus, patterns, g_variant_dict_end (&options), &path, &info,
                                        NULL, error))
    return FALSE;
  g_variant_lookup (info, "epoch", "&s", &epoch);
  g_string_assign (reader->bus_epoch, epoch);

  reader->subscription = example_subscription_proxy_new_for_bus_sync (G_BUS_TYPE_SESSION, FLAGS,
                                                                      NAME, path, NULL, error);
  if (reader->subscription == NULL)
    return FALSE;
  g_signal_connect (reader->subscription, "event", G_CALLBACK (on_event), reader);
  return example_subscription_call_start_signals_sync (reader->subscription, WINDOW, NULL, error);
}

static void
resume (Reader *reader)
{
  g_autoptr (GError) error = NULL;

  /* A new headwayd can give the same object path to the next subscription. */
  if (reader->subscription != NULL)
    g_signal_handlers_disconnect_by_data (reader->subscription, reader);
  g_clear_object (&reader->subscription);
  if (subscribe (reader, &error))
    return;
  g_printerr ("%s\n", error->message);
  /* headwayd has gone away meanwhile, so on_appeared () tries again. */
  if (g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_NO_REPLY) ||
      g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_SERVICE_UNKNOWN) ||
      g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_NAME_HAS_NO_OWNER))
    return;
  reader->status = EXIT_FAILURE;
  g_main_loop_quit (reader->loop);
}

static void
on_appeared (GDBusConnection *connection, const char *name, const char *owner, gpointer user_data)
{
  resume (user_data);
}

static void
on_vanished (GDBusConnection *connection, const char *name, gpointer user_data)
{
  if (connection == NULL)
    {
      g_printerr ("there is no session bus\n");
      exit (EXIT_FAILURE);
    }
  g_printerr ("waiting for headwayd\n");
}

int
main (int argc, char **argv)
{
  g_autoptr (GMainLoop) loop = g_main_loop_new (NULL, FALSE);
  g_autoptr (GString) bus_epoch = g_string_new (NULL);
  g_autoptr (GString) last_epoch = g_string_new (NULL);
  g_autoptr (GError) error = NULL;
  Reader reader = { .loop = loop, .bus_epoch = bus_epoch, .last_epoch = last_epoch };

  setlocale (LC_ALL, "");
  if (argc > 1 &&
      !g_ascii_string_to_unsigned (argv[1], 10, 0, G_MAXUINT64, &reader.last_id, &error))
    {
      g_printerr ("%s\n", error->message);
      return EXIT_FAILURE;
    }

  guint watch = g_bus_watch_name (G_BUS_TYPE_SESSION, NAME, G_BUS_NAME_WATCHER_FLAGS_AUTO_START,
                                  on_appeared, on_vanished, &reader, NULL);
  g_main_loop_run (loop);
  g_bus_unwatch_name (watch);
  g_clear_object (&reader.subscription);
  return reader.status;
}

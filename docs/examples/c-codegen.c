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
#include <string.h>

#define NAME  "org.headway.Headway1"
#define FLAGS (G_DBUS_PROXY_FLAGS_DO_NOT_LOAD_PROPERTIES | G_DBUS_PROXY_FLAGS_DO_NOT_AUTO_START)
/* The most that a subscription with the option "fair" allows. */
#define WINDOW       16
#define ACK_BYTES    (128 * 1024)
#define ACK_DELAY_MS 200
#define RETRY_MS     1000

typedef struct
{
  GMainLoop *loop;                   /* borrowed, outlives self */
  ExampleSubscription *subscription; /* owned */
  GString *owner;                    /* borrowed, outlives self; the unique name of headwayd */
  GString *bus_epoch;                /* borrowed, outlives self */
  GString *last_epoch;               /* borrowed, outlives self; that of last_id, or empty */
  guint64 last_id;
  guint64 handled, acknowledged, bytes;
  guint ack_timer, retry_timer;
  int status;
} Reader;

static void resume (Reader *reader);

static gboolean
on_retry (gpointer user_data)
{
  resume (user_data);
  return G_SOURCE_REMOVE;
}

static void
unsubscribe (Reader *reader)
{
  g_clear_handle_id (&reader->retry_timer, g_source_remove);
  if (reader->subscription == NULL)
    return;
  example_subscription_call_close (reader->subscription, NULL, NULL, NULL);
  g_signal_handlers_disconnect_by_data (reader->subscription, reader);
  g_clear_object (&reader->subscription);
  g_clear_handle_id (&reader->ack_timer, g_source_remove);
  reader->handled = reader->acknowledged = reader->bytes = 0;
}

/* An error can be the only sign that the subscription has ended behind a full window. */
static void
on_acknowledged (GObject *source, GAsyncResult *result, gpointer user_data)
{
  ExampleSubscription *subscription = EXAMPLE_SUBSCRIPTION (source);
  Reader *reader = user_data;

  if (!example_subscription_call_acknowledge_finish (subscription, result, NULL) &&
      subscription == reader->subscription)
    resume (reader);
}

static gboolean
acknowledge (gpointer user_data)
{
  Reader *reader = user_data;

  example_subscription_call_acknowledge (reader->subscription, reader->handled, NULL,
                                         on_acknowledged, reader);
  reader->acknowledged = reader->handled;
  reader->bytes = 0;
  g_clear_handle_id (&reader->ack_timer, g_source_remove);
  return G_SOURCE_REMOVE;
}

static void
handle_closed (Reader *reader, const char *data)
{
  g_autoptr (JsonNode) root = json_from_string (data, NULL);
  const char *reason = json_object_get_string_member (json_node_get_object (root), "reason");

  unsubscribe (reader);
  /* After "stop", on_appeared () resumes. */
  if (g_str_equal (reason, "stop"))
    return;
  if (g_str_equal (reason, "dead") || g_str_equal (reason, "limit"))
    {
      reader->retry_timer = g_timeout_add (RETRY_MS, on_retry, reader);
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

  guint64 resume_id = id;
  g_variant_lookup (extra, "resume-id", "t", &resume_id);
  /* Only a gap can move the position back, because a new epoch may have lower ids. */
  if (resume_id > reader->last_id || (id == 0 && g_str_equal (type, "gap")))
    {
      reader->last_id = resume_id;
      g_string_assign (reader->last_epoch, reader->bus_epoch->str);
    }

  reader->handled = sequence;
  reader->bytes += strlen (data);
  if (id == 0 && g_str_equal (type, "closed"))
    handle_closed (reader, data);
  else if (sequence - reader->acknowledged >= WINDOW / 2 || reader->bytes >= ACK_BYTES)
    acknowledge (reader);
  else if (reader->ack_timer == 0)
    reader->ack_timer = g_timeout_add (ACK_DELAY_MS, acknowledge, reader);
}

static ExampleBus *
open_bus (const char *owner, const char *name, GError **error)
{
  g_autofree char *path = NULL;
  g_autoptr (ExampleManager) manager =
               example_manager_proxy_new_for_bus_sync (G_BUS_TYPE_SESSION, FLAGS, owner,
                                                       "/org/headway/Headway1", NULL, error);

  if (manager == NULL || !example_manager_call_get_bus_sync (manager, name, &path, NULL, error))
    return NULL;
  return example_bus_proxy_new_for_bus_sync (G_BUS_TYPE_SESSION, FLAGS, owner, path, NULL, error);
}

static gboolean
subscribe (Reader *reader, GError **error)
{
  const char *patterns[] = { "weather.*", NULL };
  const char *owner = reader->owner->str;
  g_autoptr (ExampleBus) bus = open_bus (owner, "news", error);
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
  if (reader->last_epoch->len == 0)
    g_string_assign (reader->last_epoch, epoch);

  reader->subscription = example_subscription_proxy_new_for_bus_sync (G_BUS_TYPE_SESSION, FLAGS,
                                                                      owner, path, NULL, error);
  if (reader->subscription == NULL)
    return FALSE;
  g_signal_connect (reader->subscription, "event", G_CALLBACK (on_event), reader);
  return example_subscription_call_start_signals_sync (reader->subscription, WINDOW, NULL, error);
}

static void
resume (Reader *reader)
{
  g_autoptr (GError) error = NULL;

  unsubscribe (reader);
  if (subscribe (reader, &error))
    return;
  g_printerr ("%s\n", error->message);

  /* While headwayd is stopping or being replaced, its buses are closed or unavailable. */
  g_autofree char *code = g_dbus_error_get_remote_error (error);
  if (g_strcmp0 (code, NAME ".Error.Unavailable") == 0 ||
      g_strcmp0 (code, NAME ".Error.Closed") == 0)
    {
      reader->retry_timer = g_timeout_add (RETRY_MS, on_retry, reader);
      return;
    }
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
  Reader *reader = user_data;

  /* A subscription belongs to one process, so use the unique name of that process. */
  g_string_assign (reader->owner, owner);
  resume (reader);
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
  g_autoptr (GString) owner = g_string_new (NULL);
  g_autoptr (GString) bus_epoch = g_string_new (NULL);
  g_autoptr (GString) last_epoch = g_string_new (NULL);
  g_autoptr (GError) error = NULL;
  Reader reader = {
    .loop = loop, .owner = owner, .bus_epoch = bus_epoch, .last_epoch = last_epoch
  };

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
  unsubscribe (&reader);
  return reader.status;
}

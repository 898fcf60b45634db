/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway bridge`: checks the arguments, connects to the message buses, and runs the desktop
 * bridge (without NAME) or the generic bridge (with NAME) until SIGINT, SIGTERM or a fatal
 * error. */
#include "config.h"

#include "cli/bridge/bridge.h"

#include "base/names.h"
#include "cli/bridge/desktop.h"
#include "cli/bridge/generic.h"
#include "cli/dbus.h"

#include <glib-unix.h>
#include <glib/gi18n.h>
#include <string.h>

/* From the D-Bus specification. */
#define REQUEST_NAME_REPLY_EXISTS 3

typedef struct
{
  GMainLoop *loop;        /* owned */
  GPtrArray *connections; /* owned: GDBusConnection (owned) */
  GError *error;          /* owned, nullable: why the bridge exits */
} Bridge;

static void
on_failed (const GError *error, gpointer user_data)
{
  Bridge *self = user_data;

  if (self->error == NULL)
    self->error = g_error_copy (error);
  g_main_loop_quit (self->loop);
}

static void
on_closed (GDBusConnection *connection, gboolean is_remote, const GError *cause, gpointer user_data)
{
  g_autoptr (GError) error = g_error_new_literal (HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                                                  _ ("the message bus closed the connection"));

  on_failed (error, user_data);
}

/* Only an invalid name is an error here. The bus may exist already, or the first publish may create
 * it, and that publish reports any other lasting failure. */
static void
on_created (GObject *client, GAsyncResult *result, gpointer user_data)
{
  g_autoptr (GError) error = NULL;

  headway_client_create_bus_finish (HEADWAY_CLIENT (client), result, &error);
  if (g_error_matches (error, HEADWAY_ERROR, HEADWAY_ERROR_INVALID_NAME))
    on_failed (error, user_data);
}

static gboolean
on_signal (gpointer loop)
{
  g_main_loop_quit (loop);
  return G_SOURCE_CONTINUE;
}

/* Returns: (transfer none) (nullable). */
static GDBusConnection *
connect_to (Bridge *self, GBusType type, GError **error)
{
  GDBusConnection *connection = g_bus_get_sync (type, NULL, error);

  if (connection == NULL)
    {
      g_prefix_error (error, "%s: ",
                      type == G_BUS_TYPE_SYSTEM ? _ ("cannot connect to the system bus")
                                                : _ ("cannot connect to the session bus"));
      return NULL;
    }
  g_dbus_connection_set_exit_on_close (connection, FALSE);
  g_signal_connect (connection, "closed", G_CALLBACK (on_closed), self);
  g_ptr_array_add (self->connections, connection);
  return connection;
}

/* Ensures that only one desktop bridge publishes to @bus. A second bridge would replace the values
 * of the first, and remove them when it exits. A name on the session bus serves as the lock. In a
 * sandbox that may not own the name, the bridge runs without the lock. The name has a hash of the
 * instance and the bus, because D-Bus limits the length and the characters of names. */
static gboolean
lock_desktop (const HwCli *cli, GDBusConnection *session, const char *bus, GError **error)
{
  g_autofree char *target = g_strdup_printf ("%d %s %s", cli->use_system,
                                             cli->bus_address != NULL ? cli->bus_address : "", bus);
  g_autofree char *digest = g_compute_checksum_for_string (G_CHECKSUM_SHA256, target, -1);
  g_autofree char *name = g_strdup_printf ("org.headway.Bridge._%.32s", digest);
  g_autoptr (GVariant) reply =
    g_dbus_connection_call_sync (session, "org.freedesktop.DBus", "/org/freedesktop/DBus",
                                 "org.freedesktop.DBus", "RequestName",
                                 g_variant_new ("(su)", name, G_BUS_NAME_OWNER_FLAGS_DO_NOT_QUEUE),
                                 G_VARIANT_TYPE ("(u)"), G_DBUS_CALL_FLAGS_NONE, -1, NULL, NULL);
  guint32 result = 0;

  if (reply != NULL)
    g_variant_get (reply, "(u)", &result);
  if (result != REQUEST_NAME_REPLY_EXISTS)
    return TRUE;
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
               _ ("another bridge is already publishing to bus \"%s\"; see systemctl --user status "
                  "headway-bridge"),
               bus);
  return FALSE;
}

/* Watches the services on the system bus and on the session bus. It is enough if one of the two can
 * be reached, as in a container or on a server. */
static void
watch_desktop (
  Bridge *self, const HwCli *cli, const char *bus, HwDesktopBridge *desktop, GPtrArray *watches)
{
  g_autoptr (GError) system_error = NULL;
  g_autoptr (GError) session_error = NULL;
  GDBusConnection *system = connect_to (self, G_BUS_TYPE_SYSTEM, &system_error);
  GDBusConnection *session = connect_to (self, G_BUS_TYPE_SESSION, &session_error);

  if (session != NULL && !lock_desktop (cli, session, bus, &self->error))
    return;
  if (system != NULL)
    hw_desktop_bridge_watch_system (desktop, system, watches);
  else
    hw_cli_say (_ ("no power, session or network topics: %s"), system_error->message);
  if (session != NULL)
    hw_desktop_bridge_watch_session (desktop, session, watches);
  else if (system != NULL)
    hw_cli_say (_ ("no media topics: %s"), session_error->message);
  else
    self->error = g_steal_pointer (&session_error);
}

/* Calls GetBus, which brings back an expired bus with its old options. run() creates the bus next,
 * which would otherwise discard them. A @name that is not UTF-8 cannot be sent over D-Bus. */
static void
restore_bus (HwCli *cli, const char *name)
{
  GVariant *reply;

  if (!g_utf8_validate (name, -1, NULL))
    return;
  reply = hw_cli_dbus_call (cli, NULL, HW_DBUS_MANAGER_INTERFACE, "GetBus",
                            g_variant_new ("(s)", name), "(o)", NULL);
  g_clear_pointer (&reply, g_variant_unref);
}

/* @words: BUS [NAME [PATH…]]. */
static int
run (HwCli *cli, char **words, GBusType from, const char *prefix, gboolean keeps)
{
  Bridge self = { g_main_loop_new (NULL, FALSE), g_ptr_array_new_with_free_func (g_object_unref) };
  g_autoptr (HwBridgeQueue) queue =
    hw_bridge_queue_new (hw_cli_get_client (cli), words[0], on_failed, &self);
  g_autoptr (GPtrArray) watches = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_watch_free);
  g_autoptr (GHashTable) claims = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, g_free);
  HwGenericBridge generic = { .queue = queue,
                              .paths = words[1] != NULL ? (const char *const *) words + 2 : NULL,
                              .prefix = prefix,
                              .from = from,
                              .keeps = keeps,
                              .claims = claims };
  HwDesktopBridge desktop = { queue };
  guint terminate = g_unix_signal_add (SIGTERM, on_signal, self.loop);
  guint interrupt = g_unix_signal_add (SIGINT, on_signal, self.loop);
  GDBusConnection *connection;
  int status;

  restore_bus (cli, words[0]);
  /* Create the bus now, because an invalid name would otherwise go unnoticed until there is
   * something to publish. */
  headway_client_create_bus_async (hw_cli_get_client (cli), words[0], NULL, NULL, on_created,
                                   &self);
  if (words[1] == NULL)
    watch_desktop (&self, cli, words[0], &desktop, watches);
  else if ((connection = connect_to (&self, from, &self.error)) != NULL)
    g_ptr_array_add (watches, hw_generic_bridge_watch (&generic, connection, words[1]));
  if (self.error == NULL)
    g_main_loop_run (self.loop);

  /* Stop the queue before freeing the watches, which would publish a removal for each value.
   * The values are transient, so headwayd removes them anyway when the connection closes. */
  hw_bridge_queue_stop (queue);
  g_ptr_array_set_size (watches, 0);
  status = self.error != NULL ? hw_cli_fail (self.error) : HW_CLI_EXIT_OK;
  for (guint i = 0; i < self.connections->len; i++)
    g_signal_handlers_disconnect_by_data (self.connections->pdata[i], &self);
  g_source_remove (terminate);
  g_source_remove (interrupt);
  g_clear_error (&self.error);
  g_ptr_array_unref (self.connections);
  g_main_loop_unref (self.loop);
  return status;
}

/* Whether @text is a D-Bus name, or the start of a well-known name followed by `.*`. A letter
 * stands in for the `*`, so that GLib can check the rest. */
static gboolean
is_service_pattern (const char *text)
{
  g_autofree char *name = g_strdup (text);

  if (g_str_has_suffix (name, ".*"))
    name[strlen (name) - 1] = 'x';
  return g_dbus_is_name (name) && !(g_dbus_is_unique_name (name) && g_str_has_suffix (text, "*"));
}

/* Whether @text has no empty segment and no wildcard, and does not start with the segment
 * `headway`, which is reserved in topics too. */
static gboolean
is_topic_prefix (const char *text)
{
  g_autofree char *dotted = g_strconcat (".", text, ".", NULL);

  return strstr (dotted, "..") == NULL && strchr (text, '*') == NULL &&
         !g_str_has_prefix (dotted, "." HW_RESERVED_BUS ".");
}

static gboolean
check_arguments (
  const HwCli *cli, char **words, const char *from, const char *prefix, gboolean keeps)
{
  for (guint i = 2; words[1] != NULL && words[i] != NULL; i++)
    if (!g_variant_is_object_path (words[i]))
      {
        hw_cli_say (_ ("\"%s\" is not a valid object path, such as /org/freedesktop/UPower"),
                    words[i]);
        return FALSE;
      }
  if (words[1] == NULL && (from != NULL || prefix != NULL || keeps))
    hw_cli_say (_ ("--from, --as and --keep require the NAME of a service"));
  else if (words[1] != NULL && !is_service_pattern (words[1]))
    hw_cli_say (_ ("\"%s\" is not a valid D-Bus name, such as org.freedesktop.UPower or "
                   "'org.mpris.MediaPlayer2.*'"),
                words[1]);
  else if (from != NULL && !g_str_equal (from, "session") && !g_str_equal (from, "system"))
    hw_cli_say (_ ("--from=%s is not valid; expected session or system"), from);
  else if (prefix != NULL && !is_topic_prefix (prefix))
    hw_cli_say (_ ("--as=%s is not valid; expected the start of a topic, such as laptop.power"),
                prefix);
  else
    return TRUE;
  return FALSE;
}

int
hw_cli_bridge (HwCli *cli, char **argv)
{
  const HwCliSyntax syntax = {
    .command = "bridge",
    .parameters = _ ("BUS [NAME [PATH...]]"),
    .summary = _ ("Publish the state and events of D-Bus services as JSON."),
    .description = _ (
      "Without NAME, publishes battery, power source, screen lock, sleep, network state and media\n"
      "players. With NAME, which may end in .*, publishes the properties and signals of that "
      "service."),
    .words_min = 1,
    .words_max = G_MAXUINT,
    .needs_dbus = TRUE,
  };
  g_autofree char *from = NULL;
  g_autofree char *prefix = NULL;
  gboolean keeps = FALSE;
  const GOptionEntry entries[] = {
    { "from", 0, 0, G_OPTION_ARG_STRING, &from,
      N_ ("The message bus that NAME is on (default: session)"), "session|system" },
    { "as", 0, 0, G_OPTION_ARG_STRING, &prefix,
      N_ ("Start topics with PREFIX instead of the last element of NAME"), N_ ("PREFIX") },
    { "keep", 0, 0, G_OPTION_ARG_NONE, &keeps, N_ ("Keep the values of a service when it exits") },
    { NULL },
  };
  g_auto (GStrv) words = NULL;

  if (!hw_cli_parse (cli, &syntax, entries, argv, &words) ||
      !check_arguments (cli, words, from, prefix, keeps))
    return HW_CLI_EXIT_USAGE;
  return run (cli, words, g_strcmp0 (from, "system") == 0 ? G_BUS_TYPE_SYSTEM : G_BUS_TYPE_SESSION,
              prefix, keeps);
}

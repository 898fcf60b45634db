/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* One publisher or one subscriber, as an application would write it. calls.py describes the
 * arguments and the dialogue. */
#include "config.h"

#include "base/names.h"
#include "load-meter.h"

#include <headway.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <systemd/sd-bus.h>

#define BUS            "bench"
#define PATH           "/org/headway/Bench"
#define INTERFACE      "org.headway.Bench"
#define SUBSCRIPTION   HW_DBUS_NAME ".Subscription"
#define DATA_BYTES     100
#define SIGNAL_WINDOW  1024
#define ACKNOWLEDGE_AT 128

static HeadwayClient *client;
static HeadwayPublisher *publisher;
static GDBusConnection *connection;
static sd_bus *message_bus;
static FILE *to_redis, *from_redis;
static long n_unanswered, n_received, n_warming, n_expected;
static GError *error;

static void
require (gboolean condition, const char *action)
{
  if (!condition)
    load_fail (2, "cannot %s%s%s", action, error ? ": " : "", error ? error->message : "");
}

static void
receive (const char *data)
{
  if (strtol (data + 1, NULL, 10) != n_received)
    load_fail (2, "expected event %ld, but got %s", n_received, data);
  n_received++;
  if (n_received == n_warming || n_received == n_expected)
    g_print ("done\n");
}

static void
run_main_loop (void)
{
  g_print ("ready\n");
  for (;;)
    g_main_context_iteration (NULL, TRUE);
}

/* --- libheadway ----------------------------------------------------------------------------- */

static void
open_library (const char *address)
{
  client = headway_client_new (address);
}

static void
send_blocking (const char *data)
{
  require (headway_client_publish (client, BUS, "t", data, NULL, &error) > 0, "publish");
}

static void
on_published (GObject *source, GAsyncResult *result, gpointer unused)
{
  require (headway_client_publish_finish (client, result, &error) > 0, "publish");
  n_unanswered--;
}

static void
send_async (const char *data)
{
  n_unanswered++;
  headway_client_publish_async (client, BUS, "t", data, NULL, on_published, NULL);
}

static void
flush_async (void)
{
  while (n_unanswered > 0)
    g_main_context_iteration (NULL, TRUE);
}

static void
open_publisher (const char *address)
{
  open_library (address);
  publisher = headway_publisher_new (client, BUS);
}

static void
send_publisher (const char *data)
{
  require (headway_publisher_send (publisher, "t", data, NULL, &error), "send");
}

static void
flush_publisher (void)
{
  require (headway_publisher_flush (publisher, NULL, &error), "flush");
}

static void
on_event (HeadwaySubscription *subscription, HeadwayEvent *event, gpointer unused)
{
  receive (headway_event_get_data (event));
}

static void
read_library (void)
{
  g_autoptr (HeadwaySubscription) subscription = headway_subscription_new (client, BUS, NULL);

  g_signal_connect (subscription, "event", G_CALLBACK (on_event), NULL);
  headway_subscription_start (subscription);
  while (headway_subscription_get_state (subscription) != HEADWAY_STATE_LIVE)
    g_main_context_iteration (NULL, TRUE);
  run_main_loop ();
}

/* --- GDBus ---------------------------------------------------------------------------------- */

static void
open_gdbus (const char *address)
{
  GDBusConnectionFlags flags =
    G_DBUS_CONNECTION_FLAGS_AUTHENTICATION_CLIENT | G_DBUS_CONNECTION_FLAGS_MESSAGE_BUS_CONNECTION;

  connection = g_dbus_connection_new_for_address_sync (address, flags, NULL, NULL, &error);
  require (connection != NULL, "connect");
}

static void
send_gdbus (const char *data)
{
  require (g_dbus_connection_emit_signal (connection, NULL, PATH, INTERFACE, "Event",
                                          g_variant_new ("(s)", data), &error),
           "emit");
}

static void
on_gdbus_signal (GDBusConnection *source,
                 const char *sender,
                 const char *path,
                 const char *interface,
                 const char *name,
                 GVariant *arguments,
                 gpointer unused)
{
  const char *data;

  g_variant_get (arguments, "(&s)", &data);
  receive (data);
}

static void
read_gdbus (void)
{
  g_autoptr (GVariant) reply = NULL;

  g_dbus_connection_signal_subscribe (connection, NULL, INTERFACE, "Event", PATH, NULL, 0,
                                      on_gdbus_signal, NULL, NULL);
  /* The match rule is in place once a later call has been answered. */
  reply =
    g_dbus_connection_call_sync (connection, "org.freedesktop.DBus", "/org/freedesktop/DBus",
                                 "org.freedesktop.DBus", "GetId", NULL, NULL, 0, -1, NULL, &error);
  require (reply != NULL, "subscribe");
  run_main_loop ();
}

/* --- sd-bus --------------------------------------------------------------------------------- */

static void
check (int result, const char *action)
{
  if (result < 0)
    load_fail (2, "cannot %s: %s", action, g_strerror (-result));
}

static void
open_sd_bus (const char *address)
{
  check (sd_bus_new (&message_bus), "connect");
  check (sd_bus_set_address (message_bus, address), "connect");
  check (sd_bus_set_bus_client (message_bus, TRUE), "connect");
  check (sd_bus_start (message_bus), "connect");
}

static void
send_sd_bus (const char *data)
{
  check (sd_bus_emit_signal (message_bus, PATH, INTERFACE, "Event", "s", data), "emit");
  check (sd_bus_flush (message_bus), "flush");
}

#define PUBLISH HW_DBUS_NAME, HW_DBUS_BUS_PREFIX BUS, HW_DBUS_BUS_INTERFACE, "Publish"

static void
send_call (const char *data)
{
  check (sd_bus_call_method (message_bus, PUBLISH, NULL, NULL, "ssa{sv}", "t", data, 0), "publish");
}

static void
send_unawaited (const char *data)
{
  check (sd_bus_call_method_async (message_bus, NULL, PUBLISH, NULL, NULL, "ssa{sv}", "t", data, 0),
         "publish");
  check (sd_bus_flush (message_bus), "flush");
}

static void
flush_unawaited (void)
{
  check (sd_bus_call_method (message_bus, HW_DBUS_NAME, HW_DBUS_PATH, "org.freedesktop.DBus.Peer",
                             "Ping", NULL, NULL, ""),
         "ping");
}

static void
run_sd_bus (void)
{
  g_print ("ready\n");
  for (;;)
    {
      check (sd_bus_wait (message_bus, UINT64_MAX), "wait");
      check (sd_bus_process (message_bus, NULL), "read");
    }
}

static int
on_broadcast (sd_bus_message *message, void *unused, sd_bus_error *failure)
{
  const char *data;

  check (sd_bus_message_read (message, "s", &data), "parse");
  receive (data);
  return 1;
}

static void
read_sd_bus (void)
{
  check (sd_bus_match_signal (message_bus, NULL, NULL, PATH, INTERFACE, "Event", on_broadcast,
                              NULL),
         "subscribe");
  run_sd_bus ();
}

static int
on_headway_signal (sd_bus_message *message, void *unused, sd_bus_error *failure)
{
  guint64 sequence;
  const char *data;

  check (sd_bus_message_read (message, "t", &sequence), "parse");
  check (sd_bus_message_enter_container (message, 'r', "tsssxsa{sv}"), "parse");
  check (sd_bus_message_skip (message, "tsssx"), "parse");
  check (sd_bus_message_read (message, "s", &data), "parse");
  receive (data);
  if (n_received % ACKNOWLEDGE_AT == 0)
    check (sd_bus_call_method_async (message_bus, NULL, HW_DBUS_NAME,
                                     sd_bus_message_get_path (message), SUBSCRIPTION, "Acknowledge",
                                     NULL, NULL, "t", sequence),
           "acknowledge");
  return 1;
}

static void
read_headway_signals (void)
{
  sd_bus_message *reply = NULL;
  const char *path;

  check (sd_bus_call_method (message_bus, HW_DBUS_NAME, HW_DBUS_BUS_PREFIX BUS,
                             HW_DBUS_BUS_INTERFACE, "Subscribe", NULL, &reply, "asa{sv}", 0, 0),
         "subscribe");
  check (sd_bus_message_read (reply, "o", &path), "parse");
  check (sd_bus_match_signal (message_bus, NULL, NULL, path, SUBSCRIPTION, "Event",
                              on_headway_signal, NULL),
         "subscribe");
  check (sd_bus_call_method (message_bus, HW_DBUS_NAME, path, SUBSCRIPTION, "StartSignals", NULL,
                             NULL, "u", SIGNAL_WINDOW),
         "start signals");
  sd_bus_message_unref (reply);
  run_sd_bus ();
}

/* --- Redis ---------------------------------------------------------------------------------- */

static void
open_redis (const char *path)
{
  static char buffer[65536];
  struct sockaddr_un address = { .sun_family = AF_UNIX };
  int fd = socket (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

  g_strlcpy (address.sun_path, path, sizeof address.sun_path);
  require (fd >= 0 && connect (fd, (struct sockaddr *) &address, sizeof address) == 0, "connect");
  from_redis = fdopen (fd, "r");
  to_redis = fdopen (fd, "w");
  setvbuf (to_redis, buffer, _IOFBF, sizeof buffer);
}

/* Skips the lengths of arrays and strings. */
static const char *
read_redis_value (void)
{
  static char line[256];

  do
    require (fgets (line, sizeof line, from_redis) != NULL, "read from Redis");
  while (line[0] == '*' || line[0] == '$');
  if (line[0] == '-')
    load_fail (2, "Redis answered %s", line);
  return line;
}

static void
flush_redis (void)
{
  require (fflush (to_redis) == 0, "write to Redis");
  for (; n_unanswered > 0; n_unanswered--)
    read_redis_value ();
}

static void
send_redis (const char *data)
{
  fprintf (to_redis, "*3\r\n$7\r\nPUBLISH\r\n$5\r\n" BUS "\r\n$%d\r\n%s\r\n", DATA_BYTES, data);
  n_unanswered++;
}

static void
send_xadd_pipelined (const char *data)
{
  fprintf (to_redis, "*5\r\n$4\r\nXADD\r\n$5\r\n" BUS "\r\n$1\r\n*\r\n$1\r\nt\r\n$%d\r\n%s\r\n",
           DATA_BYTES, data);
  n_unanswered++;
}

static void
send_xadd (const char *data)
{
  send_xadd_pipelined (data);
  flush_redis ();
}

static void
read_redis (void)
{
  fputs ("SUBSCRIBE " BUS "\r\n", to_redis);
  n_unanswered++;
  flush_redis ();
  g_print ("ready\n");
  for (;;)
    {
      const char *value = read_redis_value ();

      if (value[0] == '"')
        receive (value);
    }
}

/* --- The dialogue --------------------------------------------------------------------------- */

typedef struct
{
  const char *name;
  void (*open) (const char *address);
  void (*send) (const char *data);
  void (*flush) (void);
  void (*read) (void);
} Way;

static const Way ways[] = {
  { "library", open_library, send_blocking, NULL, read_library },
  { "async", open_library, send_async, flush_async, NULL },
  { "publisher", open_publisher, send_publisher, flush_publisher, NULL },
  { "gdbus", open_gdbus, send_gdbus, NULL, read_gdbus },
  { "sd-bus", open_sd_bus, send_sd_bus, NULL, read_sd_bus },
  { "call", open_sd_bus, send_call, NULL, NULL },
  { "unawaited", open_sd_bus, send_unawaited, flush_unawaited, NULL },
  { "start-signals", open_sd_bus, NULL, NULL, read_headway_signals },
  { "redis", open_redis, send_redis, flush_redis, read_redis },
  { "xadd", open_redis, send_xadd, NULL, NULL },
  { "xadd-pipelined", open_redis, send_xadd_pipelined, flush_redis, NULL },
};

static void
publish (const Way *way, long interval_us)
{
  char line[32], data[DATA_BYTES + 1];
  long number = 0;

  g_print ("ready\n");
  while (fgets (line, sizeof line, stdin) != NULL)
    {
      gint64 due_us = g_get_monotonic_time ();

      for (long left = strtol (line, NULL, 10); left > 0; left--, due_us += interval_us)
        {
          gint64 early_us = due_us - g_get_monotonic_time ();

          if (early_us > 0)
            g_usleep ((gulong) early_us);
          g_snprintf (data, sizeof data, "\"%-*ld\"", DATA_BYTES - 2, number++);
          way->send (data);
        }
      if (way->flush != NULL)
        way->flush ();
      g_print ("done\n");
    }
}

int
main (int argc, char **argv)
{
  for (const Way *way = ways; argc >= 5 && way < ways + G_N_ELEMENTS (ways); way++)
    {
      if (!g_str_equal (way->name, argv[2]))
        continue;
      way->open (argv[3]);
      if (g_str_equal (argv[1], "publish") && way->send != NULL)
        {
          publish (way, strtol (argv[4], NULL, 10));
          return 0;
        }
      if (argc == 6 && way->read != NULL)
        {
          n_warming = strtol (argv[4], NULL, 10);
          n_expected = strtol (argv[5], NULL, 10);
          way->read ();
        }
    }
  load_fail (2, "usage: call-load publish WAY ADDRESS INTERVAL | read WAY ADDRESS WARMING TOTAL");
}

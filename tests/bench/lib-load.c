/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* lib-load library|socket N: publishes N events to the bus `load`, by a HeadwayPublisher or by a
 * bare socket of OpenPublisher. Prints events a second, and the KiB by which the process grew. */
#include "config.h"

#include "base/names.h"

#include <gio/gunixfdlist.h>
#include <headway.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>

#define DATA "{\"text\":\"some eighty bytes of data, as a line of a log or a reading has them\"}"
#define LINE "{\"data\":" DATA ",\"topic\":\"load.line\"}\n"

static long
get_private_kib (void)
{
  g_autofree char *status = NULL;

  g_file_get_contents ("/proc/self/status", &status, NULL, NULL);
  return atol (strstr (status, "RssAnon:") + strlen ("RssAnon:"));
}

static void
send_by_socket (GDBusConnection *connection, gsize n)
{
  static char answers[65536];
  g_autoptr (GString) lines = g_string_new (NULL);
  g_autoptr (GUnixFDList) fds = NULL;
  g_autoptr (GVariant) reply = NULL;
  const gsize total = n * strlen (LINE);
  gsize sent = 0;

  reply = g_dbus_connection_call_with_unix_fd_list_sync (connection, HW_DBUS_NAME,
                                                         HW_DBUS_BUS_PREFIX "load",
                                                         HW_DBUS_BUS_INTERFACE, "OpenPublisher",
                                                         g_variant_new ("(sa{sv})", "ndjson", NULL),
                                                         NULL, 0, -1, NULL, &fds, NULL, NULL);
  g_assert_nonnull (reply);
  while (lines->len < sizeof answers)
    g_string_append (lines, LINE);
  while (n > 0)
    {
      struct pollfd ready = { *g_unix_fd_list_peek_fds (fds, NULL),
                              POLLIN | (sent < total ? POLLOUT : 0) };
      gsize at = sent % lines->len;
      ssize_t size;

      poll (&ready, 1, -1);
      size = ready.revents & POLLOUT
               ? send (ready.fd, lines->str + at, MIN (lines->len - at, total - sent), MSG_DONTWAIT)
               : 0;
      sent += (gsize) MAX (size, 0);
      size = recv (ready.fd, answers, sizeof answers, MSG_DONTWAIT);
      g_assert_cmpint (size, !=, 0);
      for (ssize_t i = 0; i < size; i++)
        n -= answers[i] == '\n';
    }
}

int
main (int argc, char **argv)
{
  g_autoptr (HeadwayClient) client = headway_client_new (NULL);
  g_autoptr (HeadwayPublisher) publisher = headway_publisher_new (client, "load");
  gsize n = (gsize) atol (argv[2]);
  gint64 start_us;
  long start_kib;

  g_assert_cmpuint (headway_client_publish (client, "load", "t", "0", NULL, NULL), >, 0);
  start_kib = get_private_kib ();
  start_us = g_get_monotonic_time ();
  if (g_str_equal (argv[1], "socket"))
    send_by_socket (headway_client_get_connection (client), n);
  else
    for (gsize i = 0; i < n; i++)
      g_assert_true (headway_publisher_send (publisher, "load.line", DATA, NULL, NULL));
  g_assert_true (headway_publisher_flush (publisher, NULL, NULL));
  g_print ("%.0f %ld\n", 1e6 * (double) n / (double) (g_get_monotonic_time () - start_us),
           get_private_kib () - start_kib);
  return 0;
}

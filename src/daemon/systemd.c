/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/systemd.h"

#include "base/dconf.h"

#include <fcntl.h>
#include <gio/gio.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define FIRST_SOCKET_FD 3

#if HAVE_SYSTEMD

#include <systemd/sd-daemon.h>

void
hw_service_manager_notify (const char *state)
{
  sd_notify (0, state);
}

/* Returns: (transfer full) (nullable): a name for each descriptor from FIRST_SOCKET_FD on. */
static char **
take_socket_names (void)
{
  char **names = NULL;

  sd_listen_fds_with_names (1, &names);
  return names;
}

#else

/* A machine can run systemd and lack the headers of libsystemd. The installed units would never
 * finish their start there, unless headwayd speaks both protocols itself. */

void
hw_service_manager_notify (const char *state)
{
  const char *path = g_getenv ("NOTIFY_SOCKET");
  g_autoptr (GSocketAddress) address = NULL;
  g_autoptr (GSocket) socket = NULL;

  if (path == NULL)
    return;
  if (*path == '@')
    address = g_unix_socket_address_new_with_type (path + 1, -1, G_UNIX_SOCKET_ADDRESS_ABSTRACT);
  else
    address = g_unix_socket_address_new (path);
  socket = g_socket_new (G_SOCKET_FAMILY_UNIX, G_SOCKET_TYPE_DATAGRAM, 0, NULL);
  if (socket != NULL)
    g_socket_send_to (socket, address, state, strlen (state), NULL, NULL);
}

static char **
take_socket_names (void)
{
  g_autofree char *pid = g_strdup_printf ("%d", getpid ());
  const char *names = g_getenv ("LISTEN_FDNAMES");

  if (g_getenv ("LISTEN_FDS") == NULL || g_strcmp0 (g_getenv ("LISTEN_PID"), pid) != 0)
    return NULL;
  return g_strsplit (names != NULL ? names : "unknown", ":", -1);
}

#endif

gboolean
hw_service_manager_is_present (void)
{
  return g_getenv ("NOTIFY_SOCKET") != NULL;
}

static const GLogField identifier = { "SYSLOG_IDENTIFIER", "headwayd", -1 };

static GLogWriterOutput
write_log (GLogLevelFlags level, const GLogField *fields, gsize n_fields, gpointer user_data)
{
  g_autofree GLogField *all = g_new (GLogField, n_fields + 1);

  memcpy (all, fields, n_fields * sizeof *fields);
  all[n_fields] = identifier;
  return hw_dconf_write_log (level, all, n_fields + 1, user_data);
}

static GLogWriterOutput
write_plainly (GLogLevelFlags level, const GLogField *fields, gsize n_fields, gpointer user_data)
{
  if ((level & G_LOG_LEVEL_WARNING) == 0 || g_log_writer_is_journald (fileno (stderr)))
    return write_log (level, fields, n_fields, user_data);
  for (gsize i = 0; i < n_fields; i++)
    if (g_str_equal (fields[i].key, "MESSAGE") && fields[i].length < 0)
      g_printerr ("headwayd: warning: %s\n", (const char *) fields[i].value);
  return G_LOG_WRITER_HANDLED;
}

void
hw_service_manager_name_log (gboolean is_plain)
{
  g_log_set_writer_func (is_plain ? write_plainly : write_log, NULL, NULL);
}

void
hw_service_manager_tell_failure (const char *message)
{
  /* Priority 3 is `err`. */
  const GLogField fields[] = { { "MESSAGE", message, -1 }, { "PRIORITY", "3", -1 }, identifier };

  if (!g_log_writer_is_journald (fileno (stderr)) ||
      g_log_writer_journald (G_LOG_LEVEL_CRITICAL, fields, G_N_ELEMENTS (fields), NULL) !=
        G_LOG_WRITER_HANDLED)
    g_printerr ("headwayd: %s\n", message);
}

GArray *
hw_service_manager_take_sockets (void)
{
  GArray *sockets = g_array_new (FALSE, FALSE, sizeof (int));
  g_auto (GStrv) names = take_socket_names ();

  for (int i = 0; names != NULL && names[i] != NULL; i++)
    {
      int fd = FIRST_SOCKET_FD + i;

      fcntl (fd, F_SETFD, FD_CLOEXEC);
      if (strcmp (names[i], "http") == 0)
        g_array_append_val (sockets, fd);
      else
        g_warning ("ignoring the socket \"%s\" from systemd; expected FileDescriptorName=http",
                   names[i]);
    }
  return sockets;
}

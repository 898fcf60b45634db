/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/systemd.h"

#include <stdio.h>
#include <string.h>

#if HAVE_SYSTEMD
#include <fcntl.h>
#include <stdlib.h>
#include <systemd/sd-daemon.h>
#endif

void
hw_service_manager_notify (const char *state)
{
#if HAVE_SYSTEMD
  sd_notify (0, state);
#endif
}

static const GLogField identifier = { "SYSLOG_IDENTIFIER", "headwayd", -1 };

static GLogWriterOutput
write_log (GLogLevelFlags level, const GLogField *fields, gsize n_fields, gpointer user_data)
{
  g_autofree GLogField *all = g_new (GLogField, n_fields + 1);

  memcpy (all, fields, n_fields * sizeof *fields);
  all[n_fields] = identifier;
  return g_log_writer_default (level, all, n_fields + 1, user_data);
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
#if HAVE_SYSTEMD
  char **names = NULL;
  int n = sd_listen_fds_with_names (1, &names);

  for (int i = 0; i < n; i++)
    {
      int fd = SD_LISTEN_FDS_START + i;

      fcntl (fd, F_SETFD, FD_CLOEXEC);
      if (strcmp (names[i], "http") == 0)
        g_array_append_val (sockets, fd);
      else
        g_warning ("ignoring the socket \"%s\" from systemd; expected FileDescriptorName=http",
                   names[i]);
      free (names[i]);
    }
  free (names);
#endif
  return sockets;
}

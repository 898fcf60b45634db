/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Both are shell scripts, so that `killall headway` does not reach them. */
#include "config.h"

#include "cli/companions.h"

#include "cli/cli.h"

#include <fcntl.h>
#include <gio/gunixoutputstream.h>
#include <glib/gi18n.h>
#include <signal.h>
#include <unistd.h>

/* A line is the whole list, or a plus sign and one more group. */
#define WATCHDOG                                                                                   \
  "trap '' HUP INT TERM; while read -r line; do "                                                  \
  "case $line in +*) groups=\"$groups ${line#+}\";; *) groups=$line;; esac; done; "                \
  "for group in $groups; do kill -s KILL -- -$group 2>&-; done"

/* The pipe stays open even if the terminal has gone. */
#define RELAY "trap '' HUP INT PIPE; cat 2>&- || exec wc -c >&-"

#define CONNECTION_FD 3
/* A watchdog that dies at once must not keep a processor busy. */
#define RESTART_MS 100

static GSubprocessLauncher *watchdog_launcher; /* owned */
static GSubprocess *watchdog;                  /* owned, nullable */
static int watchdog_fd = -1;                   /* its standard input */
static GHashTable *groups;                     /* owned: the set of watched process groups */

static void
leave_session (gpointer user_data)
{
  setsid ();
}

/* @name: shows in the list of processes. Returns: (transfer full) (nullable). */
static GSubprocess *
spawn (GSubprocessLauncher *launcher, const char *script, const char *name)
{
  g_autoptr (GError) error = NULL;
  GSubprocess *process;

  g_subprocess_launcher_set_child_setup (launcher, leave_session, NULL, NULL);
  g_subprocess_launcher_set_cwd (launcher, "/");
  g_subprocess_launcher_setenv (launcher, "PATH", "/usr/bin:/bin", TRUE);
  process = g_subprocess_launcher_spawn (launcher, &error, "/bin/sh", "-c", script, name, NULL);
  if (process == NULL)
    hw_cli_say (_ ("cannot start %s: %s"), name, error->message);
  return process;
}

static int
duplicate (int fd)
{
  return fcntl (fd, F_DUPFD_CLOEXEC, 3);
}

/* A write fails only if the watchdog has died, and its successor gets the list. */
static void
send_groups (void)
{
  g_autoptr (GString) line = g_string_new (NULL);
  GHashTableIter iter;
  gpointer each;

  if (watchdog == NULL)
    return;
  g_hash_table_iter_init (&iter, groups);
  while (g_hash_table_iter_next (&iter, &each, NULL))
    g_string_append_printf (line, "%d ", GPOINTER_TO_INT (each));
  g_string_append_c (line, '\n');
  g_output_stream_write_all (g_subprocess_get_stdin_pipe (watchdog), line->str, line->len, NULL,
                             NULL, NULL);
}

static void start_watchdog (gpointer user_data);

static void
on_watchdog_died (GObject *source, GAsyncResult *result, gpointer user_data)
{
  watchdog_fd = -1;
  g_clear_object (&watchdog);
  g_timeout_add_once (RESTART_MS, start_watchdog, NULL);
}

static void
start_watchdog (gpointer user_data)
{
  watchdog = spawn (watchdog_launcher, WATCHDOG, "headway-watchdog");
  if (watchdog != NULL)
    {
      watchdog_fd =
        g_unix_output_stream_get_fd (G_UNIX_OUTPUT_STREAM (g_subprocess_get_stdin_pipe (watchdog)));
      g_subprocess_wait_async (watchdog, NULL, on_watchdog_died, NULL);
    }
  send_groups ();
}

void
hw_cli_watchdog_start (HeadwayClient *client)
{
  g_autoptr (GSubprocessLauncher) launcher = g_subprocess_launcher_new (
    G_SUBPROCESS_FLAGS_STDIN_PIPE | G_SUBPROCESS_FLAGS_STDOUT_SILENCE |
    G_SUBPROCESS_FLAGS_STDERR_SILENCE);
  g_autoptr (GDBusConnection) connection = headway_client_open_connection (client, NULL, NULL);
  GIOStream *stream = connection != NULL ? g_dbus_connection_get_stream (connection) : NULL;
  int fd =
    G_IS_SOCKET_CONNECTION (stream)
      ? duplicate (g_socket_get_fd (g_socket_connection_get_socket (G_SOCKET_CONNECTION (stream))))
      : -1;

  if (fd >= 0)
    g_subprocess_launcher_take_fd (launcher, fd, CONNECTION_FD);
  watchdog_launcher = g_steal_pointer (&launcher);
  groups = g_hash_table_new (NULL, NULL);
  start_watchdog (NULL);
}

void
hw_cli_watchdog_join (void)
{
  char line[16];
  gsize start = sizeof line;
  G_GNUC_UNUSED gssize written;

  line[--start] = '\n';
  for (pid_t rest = getpid (); rest > 0; rest /= 10)
    line[--start] = (char) ('0' + rest % 10);
  line[--start] = '+';
  signal (SIGPIPE, SIG_IGN);
  written = write (watchdog_fd, line + start, sizeof line - start);
  signal (SIGPIPE, SIG_DFL);
}

void
hw_cli_watchdog_set (GPid group, gboolean is_watched)
{
  if (is_watched)
    g_hash_table_add (groups, GINT_TO_POINTER (group));
  else
    g_hash_table_remove (groups, GINT_TO_POINTER (group));
  send_groups ();
}

void
hw_cli_relay_start (int from, int to)
{
  g_autoptr (GSubprocessLauncher) launcher = g_subprocess_launcher_new (
    G_SUBPROCESS_FLAGS_STDERR_SILENCE | (to < 0 ? G_SUBPROCESS_FLAGS_STDOUT_SILENCE : 0));
  G_GNUC_UNUSED g_autoptr (GSubprocess) relay = NULL;

  g_subprocess_launcher_take_stdin_fd (launcher, duplicate (from));
  if (to >= 0)
    g_subprocess_launcher_take_stdout_fd (launcher, duplicate (to));
  relay = spawn (launcher, RELAY, "headway-relay");
}

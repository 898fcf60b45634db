/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* All helper processes are shell scripts, so that `killall headway` does not reach them. */
#include "config.h"

#include "cli/companions.h"

#include "cli/cli.h"

#include <errno.h>
#include <fcntl.h>
#include <gio/gunixoutputstream.h>
#include <glib-unix.h>
#include <glib/gi18n.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

/* The watchdog reads lines until this process ends and so closes the pipe. A line is either the
 * whole list of session ids, or a plus sign and one id to add, or a dot, which cancels the
 * successor in the script's arguments.
 *
 * It then kills each process group of those sessions. In /proc/PID/stat, the state, the group and
 * the session are the first, third and fourth field after the name. The search is repeated until
 * the killed processes are gone, for about 5 s. Finally the script closes the D-Bus connection in
 * descriptor 3, and runs the successor. */
#define WATCHDOG                                                                                   \
  "trap '' HUP INT TERM; while read -r line; do "                                                  \
  "case $line in .) set --;; +*) sessions=\"$sessions ${line#+}\";; *) sessions=$line;; esac; "    \
  "done; "                                                                                         \
  "(n=0; found=$sessions; while [ -n \"$found\" ] && [ $((n += 1)) -le 100 ]; do found=; "         \
  "for file in /proc/[0-9]*/stat; do "                                                             \
  "stat=; while read -r line; do stat=$line; done <$file; set -- ${stat##*) }; "                   \
  "case \" $sessions \" in *\" ${4:-none} \"*) kill -s KILL -- -$3 && [ $1 != Z ] && found=1;; "   \
  "esac; done; [ -z \"$found\" ] || sleep 0.05; done); "                                           \
  "[ $# = 0 ] || { exec 3>&-; trap - HUP INT TERM; sleep 1; exec \"$@\"; }"

/* The relay copies the output, and the sink discards it once the relay has ended, so that the
 * writer never gets SIGPIPE. Descriptor 3 of both is a pipe between them, whose end of file tells
 * the sink to take over. */
#define RELAY "trap '' HUP INT; exec cat"
#define SINK  "trap '' HUP INT; read -r line <&3; exec wc -c"

#define RELAY_FD      3
#define CONNECTION_FD 3
#define ALIVE_FD      4
/* How long the exit waits after the start of the last relay. A filter that a job has started may
 * need this long to write the last lines of that job. */
#define LINGER_US (2 * G_TIME_SPAN_SECOND)
/* The delay before a dead watchdog is replaced, so that one that dies at once does not keep a
 * processor busy. */
#define RESTART_MS 100

static GSubprocessLauncher *watchdog_launcher; /* owned */
static GDBusConnection *watchdog_connection;   /* owned, nullable */
static char **watchdog_successor;              /* owned, nullable */
static GSubprocess *watchdog;                  /* owned, nullable */
static int watchdog_fd = -1;                   /* its standard input */
static GHashTable *sessions;                   /* owned: the set of watched session ids */
static int alive[2] = { -1,
                        -1 }; /* a pipe whose writers are the relays that die with this process */
static gint64 last_relay_us;

/* @user_data: the id of this process if the companion is to die with it, or 0. */
static void
set_up_companion (gpointer user_data)
{
  setsid ();
  if (user_data == NULL)
    return;
  prctl (PR_SET_PDEATHSIG, SIGKILL);
  if (getppid () != GPOINTER_TO_INT (user_data))
    _exit (0);
}

/* @name: shows in the list of processes. @arguments: (nullable). Returns: (transfer full)
 * (nullable). */
static GSubprocess *
spawn (GSubprocessLauncher *launcher,
       const char *script,
       const char *name,
       char **arguments,
       gboolean outlives)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (GStrvBuilder) builder = g_strv_builder_new ();
  g_auto (GStrv) command = NULL;
  GSubprocess *process;

  g_subprocess_launcher_set_child_setup (launcher, set_up_companion,
                                         GINT_TO_POINTER (outlives ? 0 : getpid ()), NULL);
  g_subprocess_launcher_set_cwd (launcher, "/");
  g_subprocess_launcher_setenv (launcher, "PATH", "/usr/bin:/bin", TRUE);
  g_strv_builder_add_many (builder, "/bin/sh", "-c", script, name, NULL);
  if (arguments != NULL)
    g_strv_builder_addv (builder, (const char **) arguments);
  command = g_strv_builder_end (builder);
  process = g_subprocess_launcher_spawnv (launcher, (const char *const *) command, &error);
  if (process == NULL)
    hw_cli_say (_ ("cannot start %s: %s"), name, error->message);
  return process;
}

static int
duplicate (int fd)
{
  return fcntl (fd, F_DUPFD_CLOEXEC, 3);
}

/* Sends the list of sessions to the watchdog. Errors are ignored: a write fails only if the
 * watchdog has died, and its replacement gets the whole list. */
static void
send_sessions (void)
{
  g_autoptr (GString) line = g_string_new (NULL);
  GHashTableIter iter;
  gpointer each;

  if (watchdog == NULL)
    return;
  g_hash_table_iter_init (&iter, sessions);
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
  watchdog = spawn (watchdog_launcher, WATCHDOG, "headway-watchdog", watchdog_successor, TRUE);
  if (watchdog != NULL)
    {
      watchdog_fd =
        g_unix_output_stream_get_fd (G_UNIX_OUTPUT_STREAM (g_subprocess_get_stdin_pipe (watchdog)));
      g_subprocess_wait_async (watchdog, NULL, on_watchdog_died, NULL);
    }
  send_sessions ();
}

/* @connection: (nullable). */
static void
prepare_watchdog (GDBusConnection *connection)
{
  g_autoptr (GSubprocessLauncher) launcher =
    g_subprocess_launcher_new (G_SUBPROCESS_FLAGS_STDIN_PIPE | G_SUBPROCESS_FLAGS_STDOUT_SILENCE |
                               G_SUBPROCESS_FLAGS_STDERR_SILENCE);
  GIOStream *stream = connection != NULL ? g_dbus_connection_get_stream (connection) : NULL;
  int fd =
    G_IS_SOCKET_CONNECTION (stream)
      ? duplicate (g_socket_get_fd (g_socket_connection_get_socket (G_SOCKET_CONNECTION (stream))))
      : -1;

  if (fd >= 0)
    g_subprocess_launcher_take_fd (launcher, fd, CONNECTION_FD);
  g_set_object (&watchdog_launcher, launcher);
  g_set_object (&watchdog_connection, connection);
}

void
hw_cli_watchdog_start (HeadwayClient *client, char **successor)
{
  g_autoptr (GDBusConnection) connection = headway_client_open_connection (client, NULL, NULL);

  prepare_watchdog (connection);
  sessions = g_hash_table_new (NULL, NULL);
  watchdog_successor = g_strdupv (successor);
  start_watchdog (NULL);
}

void
hw_cli_watchdog_follow (HeadwayClient *client)
{
  g_autoptr (GDBusConnection) connection = headway_client_open_connection (client, NULL, NULL);

  if (connection == NULL || connection == watchdog_connection)
    return;
  prepare_watchdog (connection);
  /* on_watchdog_died() then starts the replacement, which gets the new connection. */
  if (watchdog != NULL)
    g_subprocess_force_exit (watchdog);
}

void
hw_cli_watchdog_dismiss (void)
{
  g_clear_pointer (&watchdog_successor, g_strfreev);
  if (watchdog != NULL)
    g_output_stream_write_all (g_subprocess_get_stdin_pipe (watchdog), ".\n", 2, NULL, NULL, NULL);
}

void
hw_cli_watchdog_join (void)
{
  char line[16];
  gsize start = sizeof line;
  [[maybe_unused]] gssize written;

  line[--start] = '\n';
  for (pid_t rest = getsid (0); rest > 0; rest /= 10)
    line[--start] = (char) ('0' + rest % 10);
  line[--start] = '+';
  signal (SIGPIPE, SIG_IGN);
  written = write (watchdog_fd, line + start, sizeof line - start);
  signal (SIGPIPE, SIG_DFL);
}

void
hw_cli_watchdog_set (GPid session, gboolean is_watched)
{
  if (is_watched)
    g_hash_table_add (sessions, GINT_TO_POINTER (session));
  else
    g_hash_table_remove (sessions, GINT_TO_POINTER (session));
  send_sessions ();
}

/* Starts @script with the pipe @from as its input. @to: its output, or -1 for none. @link:
 * (transfer full): its end of the pipe between relay and sink. */
static void
start_reader (const char *script, const char *name, gboolean outlives, int from, int to, int link)
{
  g_autoptr (GSubprocessLauncher) launcher = g_subprocess_launcher_new (
    G_SUBPROCESS_FLAGS_STDERR_SILENCE | (to < 0 ? G_SUBPROCESS_FLAGS_STDOUT_SILENCE : 0));
  [[maybe_unused]] g_autoptr (GSubprocess) reader = NULL;

  g_subprocess_launcher_take_stdin_fd (launcher, duplicate (from));
  if (to >= 0)
    g_subprocess_launcher_take_stdout_fd (launcher, duplicate (to));
  g_subprocess_launcher_take_fd (launcher, link, RELAY_FD);
  if (!outlives && alive[1] >= 0)
    g_subprocess_launcher_take_fd (launcher, duplicate (alive[1]), ALIVE_FD);
  reader = spawn (launcher, script, name, NULL, outlives);
}

/* Whether @fd is a pipe or a socket, whose reader may wait until it is closed, as `$(...)` does. A
 * relay must not keep such a descriptor open after this process has ended. */
static gboolean
is_awaited (int fd)
{
  struct stat status;

  return fstat (fd, &status) == 0 && (S_ISFIFO (status.st_mode) || S_ISSOCK (status.st_mode));
}

/* Runs at the exit. Waits until the relays that would die with this process have ended, which
 * closes `alive`, but at most until LINGER_US after the start of the last relay. */
static void
await_relays (void)
{
  gint64 left_us;

  close (alive[1]);
  do
    left_us = last_relay_us + LINGER_US - g_get_monotonic_time ();
  while (g_poll (&(GPollFD){ alive[0], G_IO_IN }, 1, (int) (MAX (left_us, 0) / 1000)) < 0 &&
         errno == EINTR);
}

void
hw_cli_relay_start (int from, int to)
{
  g_autoptr (GError) error = NULL;
  int link[2];

  if (!g_unix_open_pipe (link, FD_CLOEXEC, &error))
    {
      hw_cli_say (_ ("cannot start %s: %s"), "headway-relay", error->message);
      return;
    }
  if (alive[0] < 0 && is_awaited (to) && g_unix_open_pipe (alive, FD_CLOEXEC, NULL))
    (void) atexit (await_relays);
  last_relay_us = g_get_monotonic_time ();
  start_reader (SINK, "headway-relay", TRUE, from, -1, link[0]);
  start_reader (RELAY, "headway-relay", !is_awaited (to), from, to, link[1]);
}

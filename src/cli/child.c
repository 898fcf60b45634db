/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/child.h"

#include "base/operations.h"
#include "cli/cli.h"
#include "cli/companions.h"

#include <errno.h>
#include <fcntl.h>
#include <gio/gfiledescriptorbased.h>
#include <gio/gunixinputstream.h>
#include <glib-unix.h>
#include <glib/gi18n.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <termios.h>
#include <unistd.h>

#define READ_BYTES     ((gsize) 64 * 1024)
#define PIPE_READS     16
#define FIRST_LINE_MAX 1000
#define ERRORS_END_MAX 8192
#define PROGRESS_FD    3
#define KILL_DELAY_MS  10000
#define GROUP_POLL_MS  50

struct _HwCliChild
{
  guint ref_count; /* one until the command has exited, one until its input is written */
  HwCliChildFunc func;
  gpointer user_data;   /* borrowed, outlives the callback */
  GSubprocess *process; /* owned */
  GPid pid;
  GCancellable *input_cancellable; /* owned */
  GString *input;                  /* owned, as are the next two */
  GString *output;
  GString *errors_start;
  gsize output_max;
  gboolean keeps_ends;
  GInputStream *output_pipe; /* owned, nullable: a pipe or a pseudoterminal */
  GSource *output_source;    /* owned, nullable */
  GSource *error_source;     /* owned, nullable */
  GString *output_end;       /* owned, as are the next two */
  GString *errors_end;
  GString *progress;              /* the current line */
  HwCliChildLineFunc on_progress; /* nullable */
  GInputStream *progress_pipe;    /* owned, nullable, as are the next two */
  GSource *progress_source;
  GSource *cancel_source;
  HwCliChildCheckFunc awaits_group; /* nullable */
  guint kill_timeout;
  guint timeout_ms;
  guint timeout;
  gboolean is_late;
  gboolean is_killed;
};

typedef void (*TakeFunc) (HwCliChild *self, const char *bytes, gsize length);

static void
unref (HwCliChild *self)
{
  if (--self->ref_count > 0)
    return;
  g_object_unref (self->process);
  g_object_unref (self->input_cancellable);
  g_string_free (self->input, TRUE);
  g_string_free (self->output, TRUE);
  g_string_free (self->errors_start, TRUE);
  g_string_free (self->output_end, TRUE);
  g_string_free (self->errors_end, TRUE);
  g_string_free (self->progress, TRUE);
  g_free (self);
}

/* --- Pipes ---------------------------------------------------------------------------------- */

/* Keeps the last @max bytes, without a part of a character at their start. */
static void
keep_end (GString *end, const char *bytes, gsize length, gsize max)
{
  gsize n_excess;

  g_string_append_len (end, bytes, (gssize) length);
  if (end->len <= max)
    return;
  for (n_excess = end->len - max; ((guchar) end->str[n_excess] & 0xc0) == 0x80;)
    n_excess++;
  g_string_erase (end, 0, (gssize) n_excess);
}

static void
take_output (HwCliChild *self, const char *bytes, gsize length)
{
  gsize room = self->output_max + 1 - self->output->len;

  if (self->output_max > 0)
    {
      g_string_append_len (self->output, bytes, (gssize) MIN (length, room));
      return;
    }
  (void) fwrite (bytes, 1, length, stdout);
  (void) fflush (stdout);
  /* One character more than fits into a result, so that the caller notices a cut. */
  if (self->keeps_ends)
    keep_end (self->output_end, bytes, length, HW_RESULT_BYTES_MAX + 4);
}

static void
take_progress (HwCliChild *self, const char *bytes, gsize length)
{
  for (gsize i = 0; i < length; i++)
    if (bytes[i] == '\n' || bytes[i] == '\r')
      {
        if (self->progress->len > 0)
          self->on_progress (self, self->progress, self->user_data);
        g_string_truncate (self->progress, 0);
      }
    else if (self->progress->len <= HW_PROGRESS_BYTES_MAX)
      g_string_append_c (self->progress, bytes[i]);
}

static void
take_errors (HwCliChild *self, const char *bytes, gsize length)
{
  gsize room = FIRST_LINE_MAX - self->errors_start->len;

  (void) fwrite (bytes, 1, length, stderr);
  g_string_append_len (self->errors_start, bytes, (gssize) MIN (length, room));
  keep_end (self->errors_end, bytes, length, ERRORS_END_MAX);
}

/* Reads no more than a pipe holds, so endless output starves no timer. Returns FALSE at its end. */
static gboolean
read_pipe (HwCliChild *self, gpointer stream, TakeFunc take)
{
  g_autofree char *buffer = g_malloc (READ_BYTES);
  g_autoptr (GError) error = NULL;
  gssize n = 1;

  for (guint i = 0; i < PIPE_READS && n > 0; i++)
    {
      n = g_pollable_input_stream_read_nonblocking (stream, buffer, READ_BYTES, NULL, &error);
      if (n > 0)
        take (self, buffer, (gsize) n);
    }
  return n > 0 || g_error_matches (error, G_IO_ERROR, G_IO_ERROR_WOULD_BLOCK);
}

static gboolean
on_output (GObject *stream, gpointer user_data)
{
  return read_pipe (user_data, stream, take_output);
}

static gboolean
on_errors (GObject *stream, gpointer user_data)
{
  return read_pipe (user_data, stream, take_errors);
}

static gboolean
on_progress_written (GObject *stream, gpointer user_data)
{
  return read_pipe (user_data, stream, take_progress);
}

static GSource *
watch_pipe (HwCliChild *self, GInputStream *stream, GPollableSourceFunc func)
{
  GSource *source = g_pollable_input_stream_create_source (G_POLLABLE_INPUT_STREAM (stream), NULL);

  g_source_set_callback (source, G_SOURCE_FUNC (func), self, NULL);
  g_source_attach (source, NULL);
  return source;
}

static void
clear_source (GSource **source)
{
  if (*source != NULL)
    g_source_destroy (*source);
  g_clear_pointer (source, g_source_unref);
}

/* Ignores errors, because a command need not read its input. */
static void
on_written (GObject *source, GAsyncResult *result, gpointer user_data)
{
  g_output_stream_write_all_finish (G_OUTPUT_STREAM (source), result, NULL, NULL);
  g_output_stream_close (G_OUTPUT_STREAM (source), NULL, NULL);
  unref (user_data);
}

static int
get_fd (gpointer stream)
{
  return g_file_descriptor_based_get_fd (G_FILE_DESCRIPTOR_BASED (stream));
}

static void
write_input (HwCliChild *self)
{
  GOutputStream *stream = g_subprocess_get_stdin_pipe (self->process);

  /* GLib leaves the pipe blocking, so a command that does not read would stop the main loop. */
  g_unix_set_fd_nonblocking (get_fd (stream), TRUE, NULL);
  g_output_stream_write_all_async (stream, self->input->str, self->input->len, G_PRIORITY_DEFAULT,
                                   self->input_cancellable, on_written, self);
}

/* --- Start and exit ------------------------------------------------------------------------- */

void
hw_cli_child_kill (HwCliChild *self)
{
  g_clear_handle_id (&self->kill_timeout, g_source_remove);
  self->is_killed = TRUE;
  if (self->pid > 0)
    kill (-self->pid, SIGKILL);
}

static void
on_timeout (gpointer user_data)
{
  HwCliChild *self = user_data;

  self->timeout = 0;
  self->is_late = TRUE;
  hw_cli_child_kill (self);
}

static void
on_kill_due (gpointer user_data)
{
  HwCliChild *self = user_data;

  self->kill_timeout = 0;
  hw_cli_child_kill (self);
}

static void
kill_later (HwCliChild *self)
{
  if (self->kill_timeout == 0 && !self->is_killed)
    self->kill_timeout = g_timeout_add_once (KILL_DELAY_MS, on_kill_due, self);
}

static gboolean
on_cancelled (GCancellable *cancellable, gpointer user_data)
{
  HwCliChild *self = user_data;

  if (self->pid > 0)
    kill (-self->pid, SIGTERM);
  kill_later (self);
  return G_SOURCE_REMOVE;
}

static char *
describe_failure (HwCliChild *self, int status, int signal)
{
  if (signal != 0 && self->is_late)
    return g_strdup_printf (_ ("the command took longer than %u ms and was killed"),
                            self->timeout_ms);
  if (signal != 0)
    return g_strdup_printf (_ ("the command was killed by signal %d"), signal);
  return status != 0 ? g_strdup_printf (_ ("the command exited with status %d"), status) : NULL;
}

static int
get_status (GSubprocess *process)
{
  return g_subprocess_get_if_exited (process) ? g_subprocess_get_exit_status (process) : -1;
}

static int
get_signal (GSubprocess *process)
{
  return g_subprocess_get_if_exited (process) ? 0 : g_subprocess_get_term_sig (process);
}

static void
report (HwCliChild *self)
{
  int status = get_status (self->process);
  int signal = get_signal (self->process);
  g_autofree char *failure = describe_failure (self, status, signal);
  g_autofree char *first =
    g_utf8_make_valid (self->errors_start->str, (gssize) self->errors_start->len);
  const HwCliChildResult result = { status, signal,       self->is_late,    failure,
                                    first,  self->output, self->output_end, self->errors_end };

  first[strcspn (first, "\n")] = '\0';
  self->func (self, &result, self->user_data);
}

/* All output of the command is in the pipe by now. A program that it left running may keep the pipe
 * open, and would die of SIGPIPE without a reader. @to: see hw_cli_relay_start(). */
static void
finish_pipe (HwCliChild *self, GInputStream *stream, TakeFunc take, int to)
{
  if (stream != NULL && read_pipe (self, stream, take))
    hw_cli_relay_start (get_fd (stream), to);
}

/* After kill_later(), a command lasts until its process group is empty or has got SIGKILL. Nothing
 * signals the end of a group, so it is polled. */
static void
finish (gpointer user_data)
{
  HwCliChild *self = user_data;

  if (self->kill_timeout != 0 && self->pid > 0 && kill (-self->pid, 0) == 0)
    {
      g_timeout_add_once (GROUP_POLL_MS, finish, self);
      return;
    }
  g_clear_handle_id (&self->timeout, g_source_remove);
  g_clear_handle_id (&self->kill_timeout, g_source_remove);
  hw_cli_watchdog_set (self->pid, FALSE);
  finish_pipe (self, self->output_pipe, take_output, self->output_max > 0 ? -1 : STDOUT_FILENO);
  finish_pipe (self, g_subprocess_get_stderr_pipe (self->process), take_errors, STDERR_FILENO);
  clear_source (&self->output_source);
  clear_source (&self->error_source);
  clear_source (&self->progress_source);
  clear_source (&self->cancel_source);
  g_clear_object (&self->output_pipe);
  g_clear_object (&self->progress_pipe);
  g_cancellable_cancel (self->input_cancellable);
  report (self);
  unref (self);
}

static void
on_exited (GObject *source, GAsyncResult *result, gpointer user_data)
{
  HwCliChild *self = user_data;
  const HwCliChildResult end = { get_status (self->process), get_signal (self->process),
                                 self->is_late };

  g_subprocess_wait_finish (self->process, result, NULL);
  if (end.status != 0 && self->awaits_group != NULL && self->awaits_group (&end, self->user_data))
    {
      g_clear_handle_id (&self->timeout, g_source_remove);
      kill_later (self);
    }
  finish (self);
}

/* In memory that parent and child share. GSubprocess forgets the id of a child as soon as it ends,
 * which can be before the parent has asked, while its process group lives on. */
typedef struct
{
  pid_t parent;
  pid_t child;
} Pids;

/* In a session of its own, the command does not get the Ctrl-C of the terminal, and cannot be
 * stopped for using it. The kernel kills the command if this process dies while it has no
 * watchdog. */
static void
set_up_child (gpointer user_data)
{
  Pids *pids = user_data;

  pids->child = getpid ();
  setsid ();
  hw_cli_watchdog_join ();
  prctl (PR_SET_PDEATHSIG, SIGKILL);
  /* The parent may have died before the line above. */
  if (getppid () != pids->parent)
    _exit (1);
}

/* Opens a pseudoterminal like standard output, in the order of pipe(). Nobody types into it, so the
 * end of the command is write-only. */
static gboolean
open_terminal (int fds[2])
{
  struct termios modes;
  struct winsize size;

  fds[0] = posix_openpt (O_RDWR | O_NOCTTY | O_CLOEXEC);
  if (fds[0] < 0)
    return FALSE;
  fds[1] =
    unlockpt (fds[0]) == 0 ? ioctl (fds[0], TIOCGPTPEER, O_WRONLY | O_NOCTTY | O_CLOEXEC) : -1;
  if (fds[1] < 0)
    {
      close (fds[0]);
      return FALSE;
    }
  /* The real terminal converts the line ends. */
  if (tcgetattr (fds[1], &modes) == 0)
    {
      modes.c_oflag &= ~(tcflag_t) OPOST;
      tcsetattr (fds[1], TCSANOW, &modes);
    }
  if (ioctl (STDOUT_FILENO, TIOCGWINSZ, &size) == 0)
    ioctl (fds[1], TIOCSWINSZ, &size);
  return TRUE;
}

/* A command never inherits a terminal, because its writes would fail once that is closed. With a
 * pseudoterminal instead of a pipe, it keeps its colors and line buffering.
 * @output_pipe: (out): stays NULL if standard output is inherited. */
static gboolean
redirect_output (const HwCliChildOptions *options,
                 GSubprocessLauncher *launcher,
                 GInputStream **output_pipe,
                 GError **error)
{
  gboolean is_kept = options->output_max > 0 || options->keeps_ends;
  int fds[2];

  /* EIO means a terminal that is closed already. */
  if (!is_kept && !isatty (STDOUT_FILENO) && errno != EIO)
    return TRUE;
  if ((is_kept || !open_terminal (fds)) && !g_unix_open_pipe (fds, FD_CLOEXEC, error))
    return FALSE;
  *output_pipe = g_unix_input_stream_new (fds[0], TRUE);
  g_subprocess_launcher_take_stdout_fd (launcher, fds[1]);
  return TRUE;
}

/* execve() reports a missing interpreter as if the script were missing. */
static void
explain_missing (const char *name, GError **error)
{
  g_autofree char *program = g_find_program_in_path (name);

  if (program == NULL || error == NULL ||
      !g_error_matches (*error, G_SPAWN_ERROR, G_SPAWN_ERROR_NOENT))
    return;
  g_clear_error (error);
  g_set_error (error, G_SPAWN_ERROR, G_SPAWN_ERROR_NOENT,
               _ (
                 "cannot run \"%s\", because its interpreter was not found; check its \"#!\" line, "
                 "which must not end in CRLF"),
               name);
}

/* @progress_pipe: (out): stays NULL without `on_progress`. */
static GSubprocess *
spawn (const HwCliChildOptions *options,
       GPid *pid,
       GInputStream **output_pipe,
       GInputStream **progress_pipe,
       GError **error)
{
  g_autoptr (GSubprocessLauncher) launcher = g_subprocess_launcher_new (
    G_SUBPROCESS_FLAGS_STDIN_PIPE | G_SUBPROCESS_FLAGS_STDERR_PIPE);
  GSubprocess *process;
  Pids *pids;
  int fds[2];

  if (!redirect_output (options, launcher, output_pipe, error))
    return NULL;
  if (options->on_progress != NULL)
    {
      if (!g_unix_open_pipe (fds, FD_CLOEXEC, error))
        return NULL;
      *progress_pipe = g_unix_input_stream_new (fds[0], TRUE);
      g_subprocess_launcher_take_fd (launcher, fds[1], PROGRESS_FD);
    }
  pids = mmap (NULL, sizeof *pids, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (pids == MAP_FAILED)
    {
      g_set_error_literal (error, G_SPAWN_ERROR, G_SPAWN_ERROR_NOMEM, g_strerror (errno));
      return NULL;
    }
  pids->parent = getpid ();
  g_subprocess_launcher_set_environ (launcher, options->environment);
  g_subprocess_launcher_set_child_setup (launcher, set_up_child, pids, NULL);
  process = g_subprocess_launcher_spawnv (launcher, (const char *const *) options->command, error);
  *pid = pids->child;
  munmap (pids, sizeof *pids);
  if (process == NULL)
    explain_missing (options->command[0], error);
  return process;
}

HwCliChild *
hw_cli_child_start (const HwCliChildOptions *options,
                    HwCliChildFunc func,
                    gpointer user_data,
                    GError **error)
{
  g_autoptr (GInputStream) progress_pipe = NULL;
  g_autoptr (GInputStream) output_pipe = NULL;
  GPid pid = 0;
  GSubprocess *process = spawn (options, &pid, &output_pipe, &progress_pipe, error);
  HwCliChild *self;

  if (process == NULL)
    {
      /* The child may have joined the watchdog, and its id may be used again. */
      hw_cli_watchdog_set (pid, FALSE);
      return NULL;
    }
  self = g_new (HwCliChild, 1);
  *self = (HwCliChild){
    .ref_count = 2,
    .func = func,
    .user_data = user_data,
    .process = process,
    .pid = pid,
    .input_cancellable = g_cancellable_new (),
    .input = g_string_new_len (options->input->str, (gssize) options->input->len),
    .output = g_string_new (NULL),
    .errors_start = g_string_new (NULL),
    .output_end = g_string_new (NULL),
    .errors_end = g_string_new (NULL),
    .progress = g_string_new (NULL),
    .on_progress = options->on_progress,
    .awaits_group = options->awaits_group,
    .progress_pipe = g_steal_pointer (&progress_pipe),
    .output_pipe = g_steal_pointer (&output_pipe),
    .keeps_ends = options->keeps_ends,
    .output_max = options->output_max,
    .timeout_ms = options->timeout_ms,
  };
  if (self->pid > 0)
    hw_cli_watchdog_set (self->pid, TRUE);
  if (self->output_pipe != NULL)
    self->output_source = watch_pipe (self, self->output_pipe, on_output);
  self->error_source = watch_pipe (self, g_subprocess_get_stderr_pipe (process), on_errors);
  if (self->progress_pipe != NULL)
    self->progress_source = watch_pipe (self, self->progress_pipe, on_progress_written);
  if (options->cancellable != NULL)
    {
      self->cancel_source = g_cancellable_source_new (options->cancellable);
      g_source_set_callback (self->cancel_source, G_SOURCE_FUNC (on_cancelled), self, NULL);
      g_source_attach (self->cancel_source, NULL);
    }
  if (self->timeout_ms > 0)
    self->timeout = g_timeout_add_once (self->timeout_ms, on_timeout, self);
  g_subprocess_wait_async (process, NULL, on_exited, self);
  write_input (self);
  return self;
}

/* --- The command line ----------------------------------------------------------------------- */

char **
hw_cli_child_dup_environment (HeadwayEvent *event)
{
  const char *const variables[][2] = {
    { "HEADWAY_ID", HW_CLI_NUMBER (headway_event_get_id (event)) },
    { "HEADWAY_TOPIC", headway_event_get_topic (event) },
    { "HEADWAY_TYPE", headway_event_get_event_type (event) },
    { "HEADWAY_PRINCIPAL", headway_event_get_principal (event) },
  };
  char **environment = g_environ_unsetenv (g_get_environ (), "HEADWAY_LOST");

  for (gsize i = 0; i < G_N_ELEMENTS (variables); i++)
    environment = g_environ_setenv (environment, variables[i][0], variables[i][1], TRUE);
  return environment;
}

char **
hw_cli_child_split_command (char **argv, char ***command)
{
  g_autoptr (GStrvBuilder) ours = g_strv_builder_new ();
  guint i = 0;

  for (; argv[i] != NULL && !g_str_equal (argv[i], "--"); i++)
    g_strv_builder_add (ours, argv[i]);
  *command = argv + i + (argv[i] != NULL ? 1 : 0);
  return g_strv_builder_end (ours);
}

gboolean
hw_cli_child_check_command (char **command, GError **error)
{
  g_autofree char *program = NULL;

  if (command[0] == NULL)
    return hw_cli_refuse (error, _ ("COMMAND is missing; put it after \"--\""));
  program = g_find_program_in_path (command[0]);
  if (program != NULL)
    return TRUE;
  /* A name without a slash is looked up in $PATH, not in the working directory. */
  if (strchr (command[0], '/') != NULL && g_file_test (command[0], G_FILE_TEST_EXISTS))
    return hw_cli_refuse (error, _ ("\"%s\" is not executable"), command[0]);
  return hw_cli_refuse (error, _ ("command \"%s\" not found"), command[0]);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway handle`: runs a command for each event. The daemon makes at most `parallel` requests
 * at a time, so no event waits here. */
#include "config.h"

#include "base/json.h"
#include "base/limits.h"
#include "cli/cli.h"
#include "cli/output.h"
#include "cli/printer.h"

#include <glib-unix.h>
#include <glib/gi18n.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#define PRIORITY_DEFAULT   100
#define TIMEOUT_MS_DEFAULT 5000
#define TIMEOUT_MS_MAX     60000
#define PARALLEL_MAX       32

#define READ_BYTES (64 * 1024)
#define PIPE_READS 16
#define REASON_MAX 1000

/* Standard output of a command in phase `pre`. */
#define OUTPUT_MAX HW_EVENT_CEILING

typedef struct
{
  char **words;   /* owned: the bus, then patterns */
  char **command; /* owned */
  char *phase;    /* owned, nullable, as are the texts below */
  char *on_error;
  char *name;
  char *priority_text;
  char *timeout_text;
  char *parallel_text;
  guint64 priority;
  guint64 timeout_ms;
  guint64 parallel;
} Options;

typedef struct
{
  const Options *options;
  HeadwayHandler *handler; /* owned */
  GMainLoop *loop;         /* owned */
  GHashTable *running;     /* Run (borrowed) */
  gboolean was_registered;
  gboolean is_waiting; /* the user knows that the daemon is away */
  gboolean is_signalled;
  gboolean is_closed;
  int status;
} Handler;

/* A command at work on one event. */
typedef struct
{
  guint ref_count;         /* until the command has ended and its input is written */
  Handler *handler;        /* borrowed, outlives self */
  HeadwayRequest *request; /* owned */
  gboolean is_pre;
  GSubprocess *process;            /* owned */
  GCancellable *input_cancellable; /* owned */
  GBytes *input;                   /* owned */
  GSource *output_source;          /* owned, nullable: while standard output is read */
  GSource *error_source;           /* owned, nullable: while standard error is read */
  GString *output;                 /* owned: at most OUTPUT_MAX + 1 bytes */
  GString *reason;                 /* owned: the first line on standard error */
  gboolean has_reason;
  guint timeout;
  gboolean is_late;
} Run;

static void
end (Handler *self, int status)
{
  self->status = status;
  g_main_loop_quit (self->loop);
}

/* --- Verdicts ------------------------------------------------------------------------------- */

/* Tells the daemon and the user. @text: (transfer full). */
static void
answer_error (Run *run, char *text)
{
  hw_cli_say ("%s", text);
  headway_request_fail (run->request, text);
  g_free (text);
}

/* Validates the new data here too, because headwayd tells an error in it only to its journal. */
static void
answer_output (Run *run)
{
  const GString *output = run->output;
  g_autofree char *data = g_strstrip (g_strndup (output->str, output->len));
  gboolean has_nul = memchr (output->str, '\0', output->len) != NULL;
  g_autoptr (GError) error = NULL;
  HwJson json;

  if (output->len > OUTPUT_MAX)
    answer_error (run, g_strdup_printf (_ ("the command wrote more than %d bytes"), OUTPUT_MAX));
  else if (has_nul)
    answer_error (run, g_strdup (_ (
                         "the output of the command is not valid JSON: it contains a NUL byte")));
  else if (*data == '\0')
    headway_request_accept (run->request, NULL);
  else if (!g_utf8_validate (data, -1, NULL))
    answer_error (run,
                  g_strdup (_ ("the output of the command is not valid JSON: it is not UTF-8")));
  else if (!hw_json_validate (data, strlen (data), HW_JSON_DEPTH_MAX, &json, &error))
    answer_error (run, g_strdup_printf (_ ("the output of the command is not valid JSON: %s"),
                                        error->message));
  else
    headway_request_accept (run->request, data);
}

static void
answer_end (Run *run)
{
  gboolean has_exited = g_subprocess_get_if_exited (run->process);
  int status = has_exited ? g_subprocess_get_exit_status (run->process) : -1;
  g_autofree char *reason = g_utf8_make_valid (run->reason->str, (gssize) run->reason->len);

  if (run->is_late)
    answer_error (run, g_strdup_printf (_ ("the command took longer than %u ms and was killed"),
                                        (guint) run->handler->options->timeout_ms));
  else if (!has_exited)
    answer_error (run, g_strdup_printf (_ ("the command was killed by signal %d"),
                                        g_subprocess_get_term_sig (run->process)));
  else if (status == 1)
    headway_request_deny (run->request, *reason != '\0' ? reason : _ ("the command denied it"));
  else if (status != 0)
    answer_error (run, g_strdup_printf (_ ("the command exited with status %d"), status));
  else if (run->is_pre)
    answer_output (run);
  else
    headway_request_accept (run->request, NULL);
}

/* --- Commands ------------------------------------------------------------------------------- */

static void
run_unref (Run *run)
{
  if (--run->ref_count > 0)
    return;
  g_object_unref (run->request);
  g_object_unref (run->process);
  g_object_unref (run->input_cancellable);
  g_bytes_unref (run->input);
  g_string_free (run->output, TRUE);
  g_string_free (run->reason, TRUE);
  g_free (run);
}

static void
clear_source (GSource **source)
{
  if (*source != NULL)
    g_source_destroy (*source);
  g_clear_pointer (source, g_source_unref);
}

static void
take_output (Run *run, const char *bytes, gsize length)
{
  gsize room = OUTPUT_MAX + 1 - run->output->len;

  g_string_append_len (run->output, bytes, (gssize) MIN (length, room));
}

static void
take_errors (Run *run, const char *bytes, gsize length)
{
  const char *line_end = memchr (bytes, '\n', length);
  gsize line = line_end != NULL ? (gsize) (line_end - bytes) : length;

  fwrite (bytes, 1, length, stderr);
  if (run->has_reason)
    return;
  g_string_append_len (run->reason, bytes, (gssize) MIN (line, REASON_MAX - run->reason->len));
  run->has_reason = line_end != NULL;
}

/* Reads no more than a pipe holds, so endless output starves no timer. Returns FALSE at its end. */
static gboolean
read_pipe (Run *run, GObject *stream, void (*take) (Run *run, const char *bytes, gsize length))
{
  g_autofree char *buffer = g_malloc (READ_BYTES);
  g_autoptr (GError) error = NULL;
  gssize n = 0;

  for (guint i = 0;
       i < PIPE_READS &&
       (n = g_pollable_input_stream_read_nonblocking (G_POLLABLE_INPUT_STREAM (stream), buffer,
                                                      READ_BYTES, NULL, &error)) > 0;
       i++)
    take (run, buffer, (gsize) n);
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

static GSource *
watch_pipe (Run *run, GInputStream *stream, GPollableSourceFunc func)
{
  GSource *source = g_pollable_input_stream_create_source (G_POLLABLE_INPUT_STREAM (stream), NULL);

  g_source_set_callback (source, G_SOURCE_FUNC (func), run, NULL);
  g_source_attach (source, NULL);
  return source;
}

/* Kills the process group, because a shell may have started other programs. */
static void
kill_run (Run *run)
{
  const char *id = g_subprocess_get_identifier (run->process);

  if (id != NULL)
    kill (-(pid_t) atoi (id), SIGKILL);
}

static gboolean
on_timeout (gpointer user_data)
{
  Run *run = user_data;

  run->timeout = 0;
  run->is_late = TRUE;
  kill_run (run);
  return G_SOURCE_REMOVE;
}

/* All output of the command is in the pipes by now. Programs that it left running may keep them
 * open, so this does not wait for their end. */
static void
on_ended (GObject *source, GAsyncResult *result, gpointer user_data)
{
  Run *run = user_data;
  Handler *self = run->handler;

  g_subprocess_wait_finish (run->process, result, NULL);
  g_clear_handle_id (&run->timeout, g_source_remove);
  if (run->output_source != NULL)
    read_pipe (run, G_OBJECT (g_subprocess_get_stdout_pipe (run->process)), take_output);
  read_pipe (run, G_OBJECT (g_subprocess_get_stderr_pipe (run->process)), take_errors);
  clear_source (&run->output_source);
  clear_source (&run->error_source);
  g_cancellable_cancel (run->input_cancellable);
  g_hash_table_remove (self->running, run);
  answer_end (run);
  run_unref (run);
  if (self->is_closed && g_hash_table_size (self->running) == 0)
    end (self, HW_CLI_EXIT_OK);
}

/* Ignores errors, because a command need not read its input. */
static void
on_written (GObject *source, GAsyncResult *result, gpointer user_data)
{
  g_output_stream_write_all_finish (G_OUTPUT_STREAM (source), result, NULL, NULL);
  g_output_stream_close (G_OUTPUT_STREAM (source), NULL, NULL);
  run_unref (user_data);
}

/* The command gets a process group of its own, so that Ctrl-C on the terminal lets it finish. The
 * kernel kills the command when we die. */
static void
set_up_child (gpointer user_data)
{
  const pid_t *parent = user_data;

  setpgid (0, 0);
  prctl (PR_SET_PDEATHSIG, SIGKILL);
  /* The parent died before the line above. */
  if (getppid () != *parent)
    _exit (1);
}

static GSubprocess *
spawn (char **command, char **environment, gboolean takes_output, GError **error)
{
  GSubprocessFlags flags = G_SUBPROCESS_FLAGS_STDIN_PIPE | G_SUBPROCESS_FLAGS_STDERR_PIPE;
  g_autoptr (GSubprocessLauncher) launcher = NULL;
  pid_t parent = getpid ();

  if (takes_output)
    flags |= G_SUBPROCESS_FLAGS_STDOUT_PIPE;
  launcher = g_subprocess_launcher_new (flags);
  g_subprocess_launcher_set_environ (launcher, environment);
  g_subprocess_launcher_set_child_setup (launcher, set_up_child, &parent, NULL);
  return g_subprocess_launcher_spawnv (launcher, (const char *const *) command, error);
}

/* --- Events --------------------------------------------------------------------------------- */

static char **
new_environment (HeadwayEvent *event, const char *lost)
{
  char **environment = g_get_environ ();

  environment = g_environ_setenv (environment, "HEADWAY_ID",
                                  HW_CLI_NUMBER (headway_event_get_id (event)), TRUE);
  environment =
    g_environ_setenv (environment, "HEADWAY_TOPIC", headway_event_get_topic (event), TRUE);
  environment =
    g_environ_setenv (environment, "HEADWAY_TYPE", headway_event_get_event_type (event), TRUE);
  environment =
    g_environ_setenv (environment, "HEADWAY_PRINCIPAL", headway_event_get_principal (event), TRUE);
  if (lost != NULL)
    return g_environ_setenv (environment, "HEADWAY_LOST", lost, TRUE);
  return g_environ_unsetenv (environment, "HEADWAY_LOST");
}

/* @event: goes to standard input as JSON. */
static void
start_run (Run *run, HeadwayEvent *event)
{
  Handler *self = run->handler;
  GString *input = g_string_new (NULL);

  hw_cli_printer_append_json (input, event);
  headway_request_defer (g_object_ref (run->request));
  run->ref_count = 2;
  run->input_cancellable = g_cancellable_new ();
  run->input = g_string_free_to_bytes (input);
  run->output = g_string_new (NULL);
  run->reason = g_string_new (NULL);
  if (run->is_pre)
    run->output_source = watch_pipe (run, g_subprocess_get_stdout_pipe (run->process), on_output);
  run->error_source = watch_pipe (run, g_subprocess_get_stderr_pipe (run->process), on_errors);
  run->timeout = g_timeout_add ((guint) self->options->timeout_ms, on_timeout, run);
  g_hash_table_add (self->running, run);
  g_subprocess_wait_async (run->process, NULL, on_ended, run);
  g_output_stream_write_all_async (g_subprocess_get_stdin_pipe (run->process),
                                   g_bytes_get_data (run->input, NULL),
                                   g_bytes_get_size (run->input), G_PRIORITY_DEFAULT,
                                   run->input_cancellable, on_written, run);
}

static void
on_request (HeadwayHandler *handler, HeadwayRequest *request, Handler *self)
{
  HeadwayEvent *event = headway_request_get_event (request);
  g_auto (GStrv) environment = new_environment (event, headway_request_get_gap (request));
  g_autoptr (GError) error = NULL;
  Run *run = g_new0 (Run, 1);

  run->handler = self;
  run->request = request;
  run->is_pre = headway_handler_get_phase (handler) == HEADWAY_PHASE_PRE;
  run->process = spawn (self->options->command, environment, run->is_pre, &error);
  if (run->process != NULL)
    {
      start_run (run, event);
      return;
    }
  answer_error (run, g_strdup (error->message));
  g_free (run);
}

/* --- Registration --------------------------------------------------------------------------- */

static void
on_registered (HeadwayHandler *handler, GParamSpec *spec, Handler *self)
{
  const char *bus = headway_handler_get_bus (handler);

  if (!headway_handler_get_registered (handler))
    return;
  if (self->was_registered)
    hw_cli_say (_ ("registered again on bus \"%s\""), bus);
  else
    hw_cli_say (_ ("registered on bus \"%s\""), bus);
  self->was_registered = TRUE;
  self->is_waiting = FALSE;
}

static void
on_waiting (HeadwayHandler *handler, const GError *reason, Handler *self)
{
  if (!self->is_waiting)
    hw_cli_say (_ ("%s; waiting to reconnect"), reason->message);
  self->is_waiting = TRUE;
}

static void
on_closed (HeadwayHandler *handler, const GError *error, Handler *self)
{
  self->is_closed = TRUE;
  if (error != NULL)
    end (self, hw_cli_fail (error));
  else if (g_hash_table_size (self->running) == 0)
    end (self, HW_CLI_EXIT_OK);
}

/* --- Start and end -------------------------------------------------------------------------- */

static void
leave (Handler *self)
{
  headway_handler_close_async (self->handler, NULL, NULL, NULL);
}

/* The first signal lets all waiting events be handled; the second one kills the commands. */
static gboolean
on_signal (gpointer user_data)
{
  Handler *self = user_data;

  if (self->is_signalled)
    {
      hw_cli_say (_ ("exiting before all events were handled; running commands are killed"));
      end (self, HW_CLI_EXIT_FAILED);
    }
  self->is_signalled = TRUE;
  leave (self);
  return G_SOURCE_CONTINUE;
}

static void
on_reader_gone (int error_number, gpointer user_data)
{
  leave (user_data);
}

static void
run_loop (Handler *self)
{
  g_autoptr (HwCliOutput) output = hw_cli_output_new (STDOUT_FILENO);
  guint terminate = g_unix_signal_add (SIGTERM, on_signal, self);
  guint interrupt = g_unix_signal_add (SIGINT, on_signal, self);
  GHashTableIter iter;
  gpointer run;

  /* In phase `pre` the output of a command is new data, and does not go to our standard output. */
  if (g_strcmp0 (self->options->phase, "pre") != 0)
    hw_cli_output_watch_reader (output, on_reader_gone, self);
  g_main_loop_run (self->loop);
  g_hash_table_iter_init (&iter, self->running);
  while (g_hash_table_iter_next (&iter, &run, NULL))
    kill_run (run);
  g_source_remove (interrupt);
  g_source_remove (terminate);
}

static int
handle (HwCli *cli, const Options *options)
{
  HeadwayClient *client = hw_cli_get_client (cli);
  HeadwayPhase phase =
    g_strcmp0 (options->phase, "pre") == 0 ? HEADWAY_PHASE_PRE : HEADWAY_PHASE_POST;
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) bus = headway_client_describe_bus (client, options->words[0], NULL, &error);
  Handler self = { .options = options };

  /* The library would make the bus, and hide a name that is typed wrong. */
  if (bus == NULL)
    return hw_cli_fail (error);
  hw_cli_explain_patterns (options->words + 1);
  self.loop = g_main_loop_new (NULL, FALSE);
  self.running = g_hash_table_new (NULL, NULL);
  self.handler =
    g_object_new (HEADWAY_TYPE_HANDLER, "client", client, "bus", options->words[0], "patterns",
                  options->words + 1, "phase", phase, "deny-on-error",
                  g_strcmp0 (options->on_error, "deny") == 0, "name", options->name, "priority",
                  (guint) options->priority, "timeout-ms", (guint) options->timeout_ms, "parallel",
                  (guint) options->parallel, NULL);
  g_signal_connect (self.handler, "request", G_CALLBACK (on_request), &self);
  g_signal_connect (self.handler, "notify::registered", G_CALLBACK (on_registered), &self);
  g_signal_connect (self.handler, "waiting", G_CALLBACK (on_waiting), &self);
  g_signal_connect (self.handler, "closed", G_CALLBACK (on_closed), &self);
  headway_handler_start (self.handler);
  run_loop (&self);
  g_signal_handlers_disconnect_by_data (self.handler, &self);
  headway_handler_close (self.handler);
  g_object_unref (self.handler);
  g_hash_table_unref (self.running);
  g_main_loop_unref (self.loop);
  return self.status;
}

/* --- Options -------------------------------------------------------------------------------- */

static void
options_clear (Options *options)
{
  g_strfreev (options->words);
  g_strfreev (options->command);
  g_free (options->phase);
  g_free (options->on_error);
  g_free (options->name);
  g_free (options->priority_text);
  g_free (options->timeout_text);
  g_free (options->parallel_text);
}

static gboolean
check_word (
  const char *option, const char *word, const char *first, const char *second, GError **error)
{
  if (word == NULL || g_str_equal (word, first) || g_str_equal (word, second))
    return TRUE;
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_USAGE, _ ("--%s=%s: expected %s or %s"), option,
               word, first, second);
  return FALSE;
}

static gboolean
check_command (char **command, GError **error)
{
  g_autofree char *program = NULL;

  if (command[0] == NULL)
    {
      g_set_error_literal (error, HW_CLI_ERROR, HW_CLI_ERROR_USAGE,
                           _ ("COMMAND is missing; put it after \"--\""));
      return FALSE;
    }
  program = g_find_program_in_path (command[0]);
  if (program != NULL)
    return TRUE;
  /* A name without a slash is looked up in $PATH, and is no file here. */
  if (strchr (command[0], '/') != NULL && g_file_test (command[0], G_FILE_TEST_EXISTS))
    g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_USAGE, _ ("\"%s\" is not executable"),
                 command[0]);
  else
    g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_USAGE, _ ("command \"%s\" not found"),
                 command[0]);
  return FALSE;
}

static gboolean
check_options (HwCli *cli, gpointer user_data, GError **error)
{
  Options *options = user_data;

  if (cli->http_url != NULL)
    {
      g_set_error_literal (error, HW_CLI_ERROR, HW_CLI_ERROR_USAGE,
                           _ ("handle requires D-Bus and cannot be used with --http"));
      return FALSE;
    }
  return hw_cli_parse_number ("priority", options->priority_text, HW_UNIT_COUNT, 0, G_MAXUINT32,
                              &options->priority, error) &&
         hw_cli_parse_number ("timeout", options->timeout_text, HW_UNIT_MILLISECONDS, 1,
                              TIMEOUT_MS_MAX, &options->timeout_ms, error) &&
         hw_cli_parse_number ("parallel", options->parallel_text, HW_UNIT_COUNT, 1, PARALLEL_MAX,
                              &options->parallel, error) &&
         check_word ("phase", options->phase, "post", "pre", error) &&
         check_word ("on-error", options->on_error, "continue", "deny", error) &&
         check_command (options->command, error);
}

/* Returns the arguments before "--", and the command behind it. */
static char **
split_command (char **argv, char ***command)
{
  g_autoptr (GStrvBuilder) ours = g_strv_builder_new ();
  guint i = 0;

  for (; argv[i] != NULL && !g_str_equal (argv[i], "--"); i++)
    g_strv_builder_add (ours, argv[i]);
  *command = g_strdupv (argv + i + (argv[i] != NULL ? 1 : 0));
  return g_strv_builder_end (ours);
}

static gboolean
parse (HwCli *cli, char **argv, Options *options)
{
  const HwCliSyntax syntax = {
    "handle",
    "BUS [PATTERN...] -- COMMAND [ARGUMENT...]",
    _ ("Run a command for each event of a bus. Without a pattern, all topics match."),
    _ ("COMMAND receives the event as JSON on standard input. Exit status 0 accepts the event, 1 "
       "denies it\n"
       "(the first line of standard error is the reason), and any other status is an error.\n"
       "In the pre phase, the output of COMMAND replaces the data of the event.\n"
       "A handler that falls behind loses events. Use \"headway work\" if every event must be "
       "processed."),
    1,
    1 + HW_PATTERNS_MAX,
    check_options,
    options,
  };
  const GOptionEntry entries[] = {
    { "phase", 0, 0, G_OPTION_ARG_STRING, &options->phase,
      N_ ("post (default): after publishing; pre: before publishing, to change or deny the event"),
      N_ ("PHASE") },
    { "priority", 0, 0, G_OPTION_ARG_STRING, &options->priority_text,
      N_ ("Handlers with a lower number run first (default: 100)"), N_ ("NUMBER") },
    { "on-error", 0, 0, G_OPTION_ARG_STRING, &options->on_error,
      N_ ("What to do after an error or timeout: continue (default) or deny"), N_ ("VERDICT") },
    { "timeout", 0, 0, G_OPTION_ARG_STRING, &options->timeout_text,
      N_ ("Kill the command after DURATION, in milliseconds if it has no unit (default: 5s)"),
      N_ ("DURATION") },
    { "name", 0, 0, G_OPTION_ARG_STRING, &options->name,
      N_ ("Name of the handler, which orders handlers of equal priority"), N_ ("NAME") },
    { "parallel", 0, 0, G_OPTION_ARG_STRING, &options->parallel_text,
      N_ ("Run up to NUMBER commands at a time, at most one per principal (default: 1)"),
      N_ ("NUMBER") },
    { NULL }
  };
  g_auto (GStrv) ours = split_command (argv, &options->command);

  return hw_cli_parse (cli, &syntax, entries, ours, &options->words);
}

int
hw_cli_handle (HwCli *cli, char **argv)
{
  Options options = { .priority = PRIORITY_DEFAULT,
                      .timeout_ms = TIMEOUT_MS_DEFAULT,
                      .parallel = 1 };
  int status = HW_CLI_EXIT_USAGE;

  if (parse (cli, argv, &options))
    status = handle (cli, &options);
  options_clear (&options);
  return status;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway top`: asks headwayd once a second for its buses, subscriptions and metrics. The answers
 * fill the whole screen of the terminal. */
#include "config.h"

#include "cli/dbus.h"
#include "cli/output.h"
#include "cli/top-view.h"

#include <errno.h>
#include <glib-unix.h>
#include <glib/gi18n.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#define PERIOD_MS       1000
#define CALL_TIMEOUT_MS 5000

/* Calls at a time. The system bus allows 128 pending replies to one connection. */
#define CALLS_MAX 16

#define ENTER_SCREEN "\033[?1049h\033[?25l\033[2J" /* the other screen, no cursor, clean */
#define LEAVE_SCREEN "\033[0m\033[?25h\033[?1049l"

#define WIDTH_DEFAULT  80
#define HEIGHT_DEFAULT 24

typedef struct
{
  GMainLoop *loop;             /* owned */
  GDBusConnection *connection; /* owned */
  GCancellable *cancellable;   /* owned: of all calls */
  HwCliOutput *output;         /* owned */
  HwCliSample *sample;         /* owned, nullable: on the screen */
  HwCliSample *next_sample;    /* owned, nullable: being filled */
  guint next_bus;              /* of next_sample, to ask for its subscriptions */
  guint n_calls;               /* for subscriptions and handlers, under way */
  guint n_samples;
  gboolean was_answered;
  GError *trouble; /* owned, nullable: why there is no sample now */
  gboolean is_live;
  gboolean is_screen_open;
  struct termios terminal; /* as it was before the screen was opened */
  gboolean colour;
  gboolean is_drawing;
  gboolean draw_again;
  guint period_source;
  guint key_source;
  guint signal_sources[4];
  int status;
} Top;

/* A call for the subscriptions or the handlers of a bus. */
typedef struct
{
  Top *top;  /* borrowed; gone if the call was cancelled */
  char *bus; /* owned: name */
} BusCall;

static void
bus_call_free (BusCall *call)
{
  g_free (call->bus);
  g_free (call);
}
G_DEFINE_AUTOPTR_CLEANUP_FUNC (BusCall, bus_call_free)

static void
quit (Top *self, int status)
{
  self->status = status;
  g_main_loop_quit (self->loop);
}

/* --- Terminal ------------------------------------------------------------------------------- */

static gboolean
is_terminal_usable (void)
{
  const char *kind = g_getenv ("TERM");

  return isatty (STDIN_FILENO) && isatty (STDOUT_FILENO) && kind != NULL && *kind != '\0' &&
         !g_str_equal (kind, "dumb");
}

static void
write_all (const char *text)
{
  gsize length = strlen (text);

  while (length > 0)
    {
      ssize_t written = write (STDOUT_FILENO, text, length);

      if (written < 0 && errno != EINTR)
        return;
      if (written > 0)
        {
          text += written;
          length -= (gsize) written;
        }
    }
}

/* Takes the screen, and makes each key come at once and unseen. Ctrl-C stays a signal. Returns
 * FALSE if standard input is no terminal. */
static gboolean
open_screen (Top *self)
{
  struct termios raw;

  if (tcgetattr (STDIN_FILENO, &self->terminal) != 0)
    return FALSE;
  raw = self->terminal;
  raw.c_lflag &= ~(tcflag_t) (ICANON | ECHO);
  raw.c_cc[VMIN] = 1;
  raw.c_cc[VTIME] = 0;
  raw.c_cc[VSUSP] = _POSIX_VDISABLE; /* a stopped program could not give the screen back */
  if (tcsetattr (STDIN_FILENO, TCSANOW, &raw) != 0)
    return FALSE;
  self->is_screen_open = TRUE;
  write_all (ENTER_SCREEN);
  return TRUE;
}

static void
close_screen (Top *self)
{
  if (!self->is_screen_open)
    return;
  self->is_screen_open = FALSE;
  write_all (LEAVE_SCREEN);
  tcsetattr (STDIN_FILENO, TCSANOW, &self->terminal);
}

static void
get_screen_size (guint *width, guint *height)
{
  struct winsize size = { 0 };

  if (ioctl (STDOUT_FILENO, TIOCGWINSZ, &size) != 0)
    memset (&size, 0, sizeof size);
  *width = size.ws_col > 0 ? size.ws_col : WIDTH_DEFAULT;
  *height = size.ws_row > 0 ? size.ws_row : HEIGHT_DEFAULT;
}

/* --- Drawing -------------------------------------------------------------------------------- */

static void draw (Top *self);

static void
on_drawn (int error_number, gpointer user_data)
{
  Top *self = user_data;

  self->is_drawing = FALSE;
  if (error_number != 0)
    quit (self, error_number == EPIPE || error_number == EIO ? HW_CLI_EXIT_OK : HW_CLI_EXIT_FAILED);
  else if (self->draw_again)
    draw (self);
}

static GPtrArray *
create_lines (Top *self, guint width, guint height)
{
  g_autofree char *text = NULL;
  GPtrArray *lines;

  if (self->trouble == NULL)
    return hw_cli_top_view_create_lines (self->sample, width, height, self->colour);
  text = g_strdup_printf (_ ("%s; waiting to go on"), self->trouble->message);
  lines = g_ptr_array_new_with_free_func (g_free);
  hw_cli_top_view_add_note (lines, text, width);
  return lines;
}

/* Writes over the old lines, because clearing the screen first would make it flicker. The rest of a
 * line is cleared before its text: behind a full line the last character would go too. */
static void
draw (Top *self)
{
  GString *buffer = hw_cli_output_get_buffer (self->output);
  g_autoptr (GPtrArray) lines = NULL;
  guint width;
  guint height;

  if (self->is_drawing)
    {
      self->draw_again = TRUE;
      return;
    }
  get_screen_size (&width, &height);
  lines = create_lines (self, width, height);
  g_string_append (buffer, "\033[H");
  for (guint i = 0; i < lines->len; i++)
    g_string_append_printf (buffer, "%s\033[%c%s", i > 0 ? "\r\n" : "",
                            i + 1 < lines->len ? 'K' : 'J',
                            (const char *) g_ptr_array_index (lines, i));
  self->draw_again = FALSE;
  self->is_drawing = TRUE;
  hw_cli_output_flush (self->output, on_drawn, self);
}

static void
print_once (Top *self)
{
  g_autoptr (GPtrArray) lines = NULL;
  g_autoptr (GString) text = g_string_new (NULL);
  guint width;
  guint height;

  get_screen_size (&width, &height);
  lines = create_lines (self, width, 0);
  for (guint i = 0; i < lines->len; i++)
    g_string_append_printf (text, "%s%s", i > 0 ? "\n" : "",
                            (const char *) g_ptr_array_index (lines, i));
  quit (self, hw_cli_print_line (text->str));
}

/* --- Keys and signals ----------------------------------------------------------------------- */

static gboolean
on_end (gpointer user_data)
{
  quit (user_data, HW_CLI_EXIT_OK);
  return G_SOURCE_CONTINUE;
}

static gboolean
on_resize (gpointer user_data)
{
  draw (user_data);
  return G_SOURCE_CONTINUE;
}

static gboolean
on_key (int fd, GIOCondition condition, gpointer user_data)
{
  Top *self = user_data;
  char keys[64];
  ssize_t n = read (fd, keys, sizeof keys);

  if (n < 0 && (errno == EINTR || errno == EAGAIN))
    return G_SOURCE_CONTINUE;
  for (ssize_t i = 0; i < n; i++)
    {
      if (keys[i] == 'q' || keys[i] == 'Q')
        quit (self, HW_CLI_EXIT_OK);
    }
  if (n > 0)
    return G_SOURCE_CONTINUE;
  self->key_source = 0;
  quit (self, HW_CLI_EXIT_OK); /* the terminal is gone */
  return G_SOURCE_REMOVE;
}

/* The screen opens with the first sample, so that a refusal is an ordinary message before that. */
static void
go_live (Top *self)
{
  self->is_live = open_screen (self);
  if (!self->is_live)
    return;
  self->key_source = g_unix_fd_add (STDIN_FILENO, G_IO_IN | G_IO_HUP | G_IO_ERR, on_key, self);
  self->signal_sources[3] = g_unix_signal_add (SIGWINCH, on_resize, self);
}

/* --- Sampling ------------------------------------------------------------------------------- */

/* @sample: (transfer full) (nullable). @error: (nullable): why there is none. */
static void
take_sample (Top *self, HwCliSample *sample, const GError *error)
{
  g_clear_error (&self->trouble);
  if (sample == NULL && self->is_screen_open)
    {
      self->trouble = g_error_copy (error);
      draw (self);
      return;
    }
  if (sample == NULL)
    {
      quit (self, hw_cli_fail (error));
      return;
    }
  hw_cli_sample_finish (sample, self->sample);
  g_clear_pointer (&self->sample, hw_cli_sample_free);
  self->sample = sample;
  self->n_samples++;
  if (self->is_live && !self->is_screen_open)
    go_live (self);
  if (self->is_live)
    draw (self);
  else if (self->n_samples == 2) /* the first one knows no rates */
    print_once (self);
}

/* The message bus may start the daemon for the first sample only, so that whoever stops it later
 * succeeds. */
static void
call (Top *self,
      const char *path,
      const char *interface,
      const char *method,
      GVariant *parameters,
      const char *reply_type,
      GAsyncReadyCallback callback,
      gpointer user_data)
{
  GDBusCallFlags flags =
    self->was_answered ? G_DBUS_CALL_FLAGS_NO_AUTO_START : G_DBUS_CALL_FLAGS_NONE;

  g_dbus_connection_call (self->connection, HW_DBUS_NAME, path, interface, method, parameters,
                          G_VARIANT_TYPE (reply_type), flags, CALL_TIMEOUT_MS, self->cancellable,
                          callback, user_data);
}

/* @value: (out) (transfer full) (nullable): the first value of the answer; NULL with @error.
 * Returns: FALSE if the view has ended, and with it what belonged to the call. */
static gboolean
finish_call (GObject *source, GAsyncResult *result, GVariant **value, GError **error)
{
  g_autoptr (GVariant) reply =
               g_dbus_connection_call_finish (G_DBUS_CONNECTION (source), result, error);

  *value = reply != NULL ? g_variant_get_child_value (reply, 0) : NULL;
  return !g_error_matches (*error, G_IO_ERROR, G_IO_ERROR_CANCELLED);
}

static void
on_metrics (GObject *source, GAsyncResult *result, gpointer user_data)
{
  Top *self = user_data;
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) metrics = NULL;

  if (!finish_call (source, result, &metrics, &error))
    return;
  if (metrics != NULL)
    hw_cli_sample_add_metrics (self->next_sample, metrics);
  take_sample (self, g_steal_pointer (&self->next_sample), NULL);
}

static void ask_for_subscriptions (Top *self);
static void ask_for_page (BusCall *bus_call, guint from);

static void
on_handlers (GObject *source, GAsyncResult *result, gpointer user_data)
{
  g_autoptr (BusCall) bus_call = user_data;
  Top *self = bus_call->top;
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) handlers = NULL;

  if (!finish_call (source, result, &handlers, &error))
    return;
  if (handlers != NULL)
    self->next_sample->more_handlers +=
      hw_cli_handler_info_read (self->next_sample->handlers, bus_call->bus, handlers);
  self->n_calls--;
  ask_for_subscriptions (self);
}

/* @bus_call: (transfer full). */
static void
ask_for_handlers (BusCall *bus_call)
{
  g_autofree char *path = hw_dbus_path_of_bus (bus_call->bus);

  call (bus_call->top, path, HW_DBUS_BUS_INTERFACE, "ListHandlers", NULL, "(aa{sv})", on_handlers,
        bus_call);
}

static void
on_subscriptions (GObject *source, GAsyncResult *result, gpointer user_data)
{
  g_autoptr (BusCall) bus_call = user_data;
  Top *self = bus_call->top;
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) subscriptions = NULL;

  if (!finish_call (source, result, &subscriptions, &error))
    return;
  if (subscriptions != NULL)
    {
      guint next =
        hw_cli_sample_add_subscriptions (self->next_sample, bus_call->bus, subscriptions);

      if (next > 0)
        {
          ask_for_page (g_steal_pointer (&bus_call), next);
          return;
        }
    }
  else
    {
      g_autofree char *name = g_dbus_error_get_remote_error (error);

      if (name != NULL && g_str_has_suffix (name, ".NotAuthorized"))
        self->next_sample->is_refused = TRUE;
    }
  ask_for_handlers (g_steal_pointer (&bus_call));
}

/* @bus_call: (transfer full). */
static void
ask_for_page (BusCall *bus_call, guint from)
{
  g_autofree char *path = hw_dbus_path_of_bus (bus_call->bus);

  call (bus_call->top, path, HW_DBUS_BUS_INTERFACE, "ListSubscriptionsFrom",
        g_variant_new ("(u)", from), "(aa{sv})", on_subscriptions, bus_call);
}

static void
ask_for_subscriptions (Top *self)
{
  while (self->next_bus < self->next_sample->buses->len && self->n_calls < CALLS_MAX)
    {
      const HwCliSampleBus *bus = g_ptr_array_index (self->next_sample->buses, self->next_bus++);
      BusCall *bus_call;

      if (bus->info.name == NULL)
        continue;
      bus_call = g_new0 (BusCall, 1);
      bus_call->top = self;
      bus_call->bus = g_strdup (bus->info.name);
      self->n_calls++;
      ask_for_page (bus_call, 0);
    }
  if (self->n_calls == 0)
    call (self, HW_DBUS_PATH, HW_DBUS_MANAGER_INTERFACE, "ListMetrics", NULL, "(a(sa{ss}d))",
          on_metrics, self);
}

static void
on_objects (GObject *source, GAsyncResult *result, gpointer user_data)
{
  Top *self = user_data;
  g_autoptr (GError) error = NULL;
  g_autoptr (GError) converted = NULL;
  g_autoptr (GVariant) objects = NULL;

  if (!finish_call (source, result, &objects, &error))
    return;
  if (objects == NULL)
    {
      g_clear_pointer (&self->next_sample, hw_cli_sample_free);
      converted = headway_error_from_dbus (error, NULL);
      take_sample (self, NULL, converted);
      return;
    }
  self->was_answered = TRUE;
  hw_cli_sample_add_buses (self->next_sample, objects);
  ask_for_subscriptions (self);
}

static gboolean
on_period (gpointer user_data)
{
  Top *self = user_data;

  if (self->next_sample != NULL)
    return G_SOURCE_CONTINUE; /* the daemon is slow */
  self->next_sample = hw_cli_sample_new (g_get_monotonic_time ());
  self->next_bus = 0;
  self->n_calls = 0;
  call (self, HW_DBUS_PATH, HW_DBUS_OBJECT_MANAGER_INTERFACE, "GetManagedObjects", NULL,
        "(a{oa{sa{sv}}})", on_objects, self);
  return G_SOURCE_CONTINUE;
}

/* --- Command -------------------------------------------------------------------------------- */

static int
run (HwCli *cli, gboolean once)
{
  g_autoptr (GError) error = NULL;
  Top self = { .connection = hw_cli_dbus_connect (cli, &error) };

  if (self.connection == NULL)
    return hw_cli_fail (error);
  self.loop = g_main_loop_new (NULL, FALSE);
  self.cancellable = g_cancellable_new ();
  self.output = hw_cli_output_new (STDOUT_FILENO);
  self.is_live = !once && is_terminal_usable ();
  self.colour = hw_cli_output_has_colour (self.output);
  self.signal_sources[0] = g_unix_signal_add (SIGINT, on_end, &self);
  self.signal_sources[1] = g_unix_signal_add (SIGTERM, on_end, &self);
  self.signal_sources[2] = g_unix_signal_add (SIGHUP, on_end, &self);
  self.period_source = g_timeout_add (PERIOD_MS, on_period, &self);
  on_period (&self);
  g_main_loop_run (self.loop);

  g_clear_pointer (&self.output, hw_cli_output_free);
  close_screen (&self);
  g_clear_handle_id (&self.period_source, g_source_remove);
  g_clear_handle_id (&self.key_source, g_source_remove);
  for (gsize i = 0; i < G_N_ELEMENTS (self.signal_sources); i++)
    g_clear_handle_id (&self.signal_sources[i], g_source_remove);
  g_cancellable_cancel (self.cancellable);
  g_clear_object (&self.cancellable);
  g_clear_object (&self.connection);
  g_clear_pointer (&self.next_sample, hw_cli_sample_free);
  g_clear_pointer (&self.sample, hw_cli_sample_free);
  g_clear_error (&self.trouble);
  g_clear_pointer (&self.loop, g_main_loop_unref);
  return self.status;
}

int
hw_cli_top (HwCli *cli, char **argv)
{
  const HwCliSyntax syntax = {
    "top",
    "",
    _ ("Show the buses, their readers, who floods, and what was lost and why, each second anew."),
    _ ("q or Ctrl-C ends it. Where the output is no terminal, it prints the tables once."),
    0,
    0
  };
  gboolean once = FALSE;
  g_auto (GStrv) words = NULL;
  const GOptionEntry entries[] = { { "once", 0, 0, G_OPTION_ARG_NONE, &once,
                                     N_ ("Measure for one second and print the tables once"),
                                     NULL },
                                   { NULL } };

  if (!hw_cli_parse (cli, &syntax, entries, argv, &words))
    return HW_CLI_EXIT_USAGE;
  if (cli->http_url != NULL)
    {
      hw_cli_say (_ ("top asks over D-Bus, not over --http"));
      return HW_CLI_EXIT_USAGE;
    }
  return run (cli, once);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway top`: reads the bus `headway`. Each round of reports fills the screen of the terminal.
 */
#include "config.h"

#include "base/names.h"
#include "cli/cli.h"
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

/* A round is due each second. */
#define SILENCE_SECONDS 5

#define ENTER_SCREEN "\033[?1049h\033[?25l\033[2J" /* the other screen, no cursor, clean */
#define LEAVE_SCREEN "\033[0m\033[?25h\033[?1049l"

#define WIDTH_DEFAULT  80
#define HEIGHT_DEFAULT 24

typedef struct
{
  GMainLoop *loop;         /* owned */
  HwCliOutput *output;     /* owned */
  GPtrArray *reports;      /* owned, nullable, of JSON texts: the round on the screen */
  GPtrArray *next_reports; /* owned: the round that is coming in */
  GError *trouble;         /* owned, nullable: why no reports come now */
  gboolean is_live;
  gboolean is_screen_open;
  struct termios terminal; /* as it was before the screen was opened */
  gboolean colour;
  gboolean is_drawing;
  gboolean draw_again;
  guint silence_source;
  guint key_source;
  guint signal_sources[4];
  int status;
} Top;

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
    return hw_cli_top_view_create_lines (self->reports, width, height, self->colour);
  text = g_strdup_printf (_ ("%s; waiting to reconnect"), self->trouble->message);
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

/* The screen opens with the first round, so that a refusal is an ordinary message before that. */
static void
go_live (Top *self)
{
  self->is_live = open_screen (self);
  if (!self->is_live)
    return;
  self->key_source = g_unix_fd_add (STDIN_FILENO, G_IO_IN | G_IO_HUP | G_IO_ERR, on_key, self);
  self->signal_sources[3] = g_unix_signal_add (SIGWINCH, on_resize, self);
}

/* --- Reports -------------------------------------------------------------------------------- */

static void
on_silence (gpointer user_data)
{
  Top *self = user_data;

  self->silence_source = 0;
  if (self->trouble == NULL)
    self->trouble =
      g_error_new_literal (HW_CLI_ERROR, HW_CLI_ERROR_FAILED, _ ("headwayd is not responding"));
  draw (self);
}

static void
on_event (Top *self, HeadwayEvent *event)
{
  g_ptr_array_add (self->next_reports, g_strdup (headway_event_get_data (event)));
  if (!g_str_equal (headway_event_get_topic (event), HW_STATS_TOTALS) ||
      !g_main_loop_is_running (self->loop))
    return;
  g_clear_error (&self->trouble);
  g_clear_handle_id (&self->silence_source, g_source_remove);
  self->silence_source = g_timeout_add_once (SILENCE_SECONDS * 1000, on_silence, self);
  g_clear_pointer (&self->reports, g_ptr_array_unref);
  self->reports = self->next_reports;
  self->next_reports = g_ptr_array_new_with_free_func (g_free);
  if (self->is_live && !self->is_screen_open)
    go_live (self);
  if (self->is_live)
    draw (self);
  else
    print_once (self);
}

/* @error: (nullable). */
static void
on_closed (Top *self, const GError *error)
{
  close_screen (self);
  quit (self, error != NULL ? hw_cli_fail (error) : HW_CLI_EXIT_OK);
}

static void
on_waiting (Top *self, const GError *reason)
{
  if (!self->is_screen_open)
    {
      on_closed (self, reason);
      return;
    }
  g_ptr_array_set_size (self->next_reports, 0);
  g_clear_error (&self->trouble);
  self->trouble = g_error_copy (reason);
  draw (self);
}

/* --- Command -------------------------------------------------------------------------------- */

static int
run (HwCli *cli, gboolean once)
{
  /* With a pattern, headwayd refuses a caller who may not read the totals, for which top waits. */
  static const char *const patterns[] = { "stats.*", HW_STATS_TOTALS, NULL };
  g_autoptr (HeadwaySubscription) subscription =
    headway_subscription_new (hw_cli_get_client (cli), HW_RESERVED_BUS, patterns);
  Top self = { .next_reports = g_ptr_array_new_with_free_func (g_free) };

  self.loop = g_main_loop_new (NULL, FALSE);
  self.output = hw_cli_output_new (STDOUT_FILENO);
  self.is_live = !once && is_terminal_usable ();
  self.colour = hw_cli_output_has_colour (self.output);
  self.signal_sources[0] = g_unix_signal_add (SIGINT, on_end, &self);
  self.signal_sources[1] = g_unix_signal_add (SIGTERM, on_end, &self);
  self.signal_sources[2] = g_unix_signal_add (SIGHUP, on_end, &self);
  g_signal_connect_swapped (subscription, "event", G_CALLBACK (on_event), &self);
  g_signal_connect_swapped (subscription, "waiting", G_CALLBACK (on_waiting), &self);
  g_signal_connect_swapped (subscription, "closed", G_CALLBACK (on_closed), &self);
  headway_subscription_start (subscription);
  g_main_loop_run (self.loop);

  g_signal_handlers_disconnect_by_data (subscription, &self);
  headway_subscription_close (subscription);
  g_clear_pointer (&self.output, hw_cli_output_free);
  close_screen (&self);
  g_clear_handle_id (&self.silence_source, g_source_remove);
  g_clear_handle_id (&self.key_source, g_source_remove);
  for (gsize i = 0; i < G_N_ELEMENTS (self.signal_sources); i++)
    g_clear_handle_id (&self.signal_sources[i], g_source_remove);
  g_ptr_array_unref (self.next_reports);
  g_clear_pointer (&self.reports, g_ptr_array_unref);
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
    _ ("Show buses, publishers, subscribers, handlers, jobs and losses, updated every second."),
    _ ("Press q or Ctrl-C to exit. If the output is not a terminal, the tables are printed once."),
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
  return run (cli, once);
}

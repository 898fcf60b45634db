/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/progress-bar.h"

#include <sys/ioctl.h>
#include <unistd.h>

#define N_CELLS 20

gboolean
hw_cli_bar_is_wanted (void)
{
  return isatty (STDERR_FILENO) && g_strcmp0 (g_getenv ("TERM"), "dumb") != 0;
}

void
hw_cli_bar_draw (HwCliBar *self, guint64 n_finished, guint64 n_total, const char *text)
{
  struct winsize size;
  int width =
    ioctl (STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : G_MAXINT;
  int n_cells = CLAMP (width - (int) g_utf8_strlen (text, -1) - (int) strlen ("[]  "), 1, N_CELLS);
  g_autofree char *cells =
    g_strnfill ((guint) n_cells * MIN (n_finished, n_total) / MAX (n_total, 1), '#');
  g_autofree char *line = g_strdup_printf ("[%-*s] %s", n_cells, cells, text);

  /* Truncate the line, because a carriage return cannot go back over a line that has wrapped. */
  if (g_utf8_strlen (line, -1) >= width)
    *g_utf8_offset_to_pointer (line, width - 1) = '\0';
  g_printerr ("\r%s\033[K", line);
  self->is_shown = TRUE;
}

void
hw_cli_bar_clear (HwCliBar *self)
{
  if (self->is_shown)
    g_printerr ("\r\033[K");
  self->is_shown = FALSE;
}

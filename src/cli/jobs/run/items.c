/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/items.h"

#include "base/encoding.h"
#include "cli/child.h"
#include "cli/cli.h"
#include "cli/jobs/run/record.h"
#include "cli/jobs/run/signals.h"

#include <errno.h>
#include <glib/gi18n.h>
#include <unistd.h>

#define READ_BYTES ((gsize) 64 * 1024)

void
hw_run_items_clear (HwRunItems *self)
{
  hw_line_buffer_clear (&self->input);
  g_clear_pointer (&self->pending, g_ptr_array_unref);
}

/* @text, @length: (inout): the first line. In UTF-16 it may have no NUL, so the check includes what
 * has arrived after it. */
static gboolean
skip_bom (HwRunItems *self, const char **text, gsize *length, GError **error)
{
  gsize n_read = (gsize) (self->input.bytes + self->input.end - *text);
  g_autoptr (GError) cause = NULL;

  if (hw_encoding_check (*text, MIN (n_read, HW_ENCODING_START_BYTES), &cause) &&
      hw_encoding_skip_bom (text, length, &cause))
    return TRUE;
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED, _ ("standard input: %s"), cause->message);
  return FALSE;
}

/* Warns once of a line of white space, and once of a line with a CR. Both are valid file names, but
 * more often come from an editor or another operating system. */
static void
warn_of_line (HwRunItems *self, HwLineKind kind, const char *text, gsize length)
{
  if (kind == HW_LINE_BLANK && length > 0 && !self->has_warned_of_blank)
    {
      self->has_warned_of_blank = TRUE;
      hw_cli_say (_ ("line %s has only white space, and is an item all the same"),
                  HW_CLI_NUMBER (self->input.line));
    }
  else if (memchr (text, '\r', length) != NULL && !self->has_warned_of_cr)
    {
      self->has_warned_of_cr = TRUE;
      hw_cli_say (_ ("line %s has a CR, which does not end an item; if it should, convert the list "
                     "with: tr '\\r' '\\n'"),
                  HW_CLI_NUMBER (self->input.line));
    }
}

static gboolean
add (HwRunItems *self, HwLineKind kind, const char *text, gsize length, GError **error)
{
  gboolean is_line = !self->input.uses_nul && kind != HW_LINE_TOO_LONG;

  if (is_line && self->input.line == 1 && !skip_bom (self, &text, &length, error))
    return FALSE;
  if (kind == HW_LINE_TOO_LONG || memchr (text, '\0', length) != NULL)
    {
      g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                   _ ("item %s and later ones are not run: an argument can have at most %d "
                      "bytes, and no NUL; for the output of \"find -print0\", use --null"),
                   HW_CLI_NUMBER (self->input.line), HW_CLI_ARGUMENT_BYTES_MAX);
      return FALSE;
    }
  length -= is_line && length > 0 && text[length - 1] == '\r' ? 1 : 0;
  if (is_line)
    warn_of_line (self, kind, text, length);
  if (length > 0)
    g_ptr_array_add (self->pending, g_strndup (text, length));
  return TRUE;
}

/* Reads from standard input without blocking. Returns: 1 after data or the end of the input, 0 if
 * nothing has arrived, or -1 on error. */
static int
fill (HwRunItems *self, GError **error)
{
  gsize length;
  char *room;
  gssize n;

  if (g_poll (&(GPollFD){ STDIN_FILENO, G_IO_IN }, 1, 0) <= 0)
    return 0;
  room = hw_line_buffer_reserve (&self->input, READ_BYTES, &length);
  n = read (STDIN_FILENO, room, length);
  if (n < 0 && (errno == EINTR || errno == EAGAIN))
    return 0;
  if (n < 0)
    {
      hw_run_set_file_error (_ ("cannot read standard input"), error);
      return -1;
    }
  /* After a signal, do not take the end of the file for the end of the items. The signal has
   * probably ended the program that writes them. */
  if (n == 0 && hw_run_get_signal () != 0)
    return 0;
  hw_line_buffer_commit (&self->input, (gsize) n);
  if (n == 0)
    hw_line_buffer_end (&self->input);
  return 1;
}

gboolean
hw_run_items_read (HwRunItems *self, GError **error)
{
  int outcome = 1;

  while (outcome > 0 && !self->has_ended && self->pending->len < HW_RUN_ITEMS_PER_PUBLISH)
    {
      const char *text;
      gsize length;
      HwLineKind kind =
        hw_line_buffer_next (&self->input, HW_CLI_ARGUMENT_BYTES_MAX, &text, &length);

      if (kind != HW_LINE_NONE)
        outcome = add (self, kind, text, length, error) ? 1 : -1;
      else if (self->input.is_complete)
        self->has_ended = self->is_whole = TRUE;
      else
        outcome = fill (self, error);
    }
  self->has_ended |= outcome < 0;
  return outcome >= 0;
}

void
hw_run_items_abandon (HwRunItems *self)
{
  self->is_whole &= self->pending->len == 0;
  self->has_ended = TRUE;
  g_ptr_array_set_size (self->pending, 0);
}

void
hw_run_items_await (HwRunItems *self, int timeout_ms)
{
  gboolean reads = !self->has_ended && self->pending->len < HW_RUN_ITEMS_PER_PUBLISH;

  g_poll (&(GPollFD){ STDIN_FILENO, G_IO_IN }, reads ? 1 : 0, timeout_ms);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Standard output that never blocks the main loop, however slow its reader is. The shell shares the
 * descriptor, so O_NONBLOCK would change it there too. Instead the output polls, and writes only as
 * much at once as any pipe or terminal takes. */
#include "config.h"

#include "cli/output.h"

#include <errno.h>
#include <fcntl.h>
#include <glib-unix.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

/* The kernel has no event for a pipe that has become empty. */
#define DRAIN_POLL_MS 10

struct _HwCliOutput
{
  int fd; /* borrowed */
  mode_t kind;
  GString *buffer; /* owned */
  gsize offset;    /* bytes of buffer that are written */
  HwCliOutputFunc func;
  gpointer user_data; /* borrowed, outlives self */
  guint source;
  HwCliOutputFunc gone_func;
  gpointer gone_data; /* borrowed, outlives self */
  guint gone_source;
};

HwCliOutput *
hw_cli_output_new (int fd)
{
  HwCliOutput *self = g_new0 (HwCliOutput, 1);
  struct stat status;

  self->fd = fd;
  self->buffer = g_string_new (NULL);
  if (fstat (fd, &status) == 0)
    self->kind = status.st_mode & S_IFMT;
  return self;
}

void
hw_cli_output_free (HwCliOutput *self)
{
  g_clear_handle_id (&self->source, g_source_remove);
  g_clear_handle_id (&self->gone_source, g_source_remove);
  g_string_free (self->buffer, TRUE);
  g_free (self);
}

gboolean
hw_cli_output_has_colour (HwCliOutput *self)
{
  const char *no_colour = g_getenv ("NO_COLOR");

  return isatty (self->fd) && (no_colour == NULL || *no_colour == '\0');
}

GString *
hw_cli_output_get_buffer (HwCliOutput *self)
{
  return self->buffer;
}

/* Returns 0 when all is written, EAGAIN when it must wait, else the errno. */
static int
write_some (HwCliOutput *self)
{
  const gsize step = self->kind == S_IFREG ? G_MAXSSIZE : PIPE_BUF;

  while (self->offset < self->buffer->len)
    {
      struct pollfd ready = { .fd = self->fd, .events = POLLOUT };
      const char *next = self->buffer->str + self->offset;
      gsize size = MIN (step, self->buffer->len - self->offset);
      const char *newline = memrchr (next, '\n', size);
      ssize_t written;

      /* End each write with a whole line, because the command may exit before the next one. */
      if (newline != NULL)
        size = (gsize) (newline + 1 - next);
      if (self->kind != S_IFREG && poll (&ready, 1, 0) == 0)
        return EAGAIN;
      if (self->kind == S_IFSOCK)
        written = send (self->fd, next, size, MSG_DONTWAIT | MSG_NOSIGNAL);
      else
        written = write (self->fd, next, size);
      if (written < 0 && errno != EINTR)
        return errno;
      if (written > 0)
        self->offset += (gsize) written;
    }
  g_string_truncate (self->buffer, 0);
  self->offset = 0;
  return 0;
}

static void
answer (HwCliOutput *self, int error_number)
{
  HwCliOutputFunc func = g_steal_pointer (&self->func);

  func (error_number, self->user_data);
}

static gboolean
on_writable (int fd, GIOCondition condition, gpointer user_data)
{
  HwCliOutput *self = user_data;
  int error_number = write_some (self);

  if (error_number == EAGAIN)
    return G_SOURCE_CONTINUE;
  self->source = 0;
  answer (self, error_number);
  return G_SOURCE_REMOVE;
}

void
hw_cli_output_flush (HwCliOutput *self, HwCliOutputFunc func, gpointer user_data)
{
  int error_number;

  g_return_if_fail (self->func == NULL);

  self->func = func;
  self->user_data = user_data;
  error_number = write_some (self);
  if (error_number == EAGAIN)
    self->source = g_unix_fd_add (self->fd, G_IO_OUT | G_IO_ERR | G_IO_HUP, on_writable, self);
  else
    answer (self, error_number);
}

gsize
hw_cli_output_count_unread (HwCliOutput *self)
{
  int n_bytes;

  return self->kind == S_IFIFO && ioctl (self->fd, FIONREAD, &n_bytes) == 0 ? (gsize) n_bytes : 0;
}

gboolean
hw_cli_output_drain (HwCliOutput *self)
{
  struct pollfd gone = { .fd = self->fd };

  while (hw_cli_output_count_unread (self) > 0)
    if (poll (&gone, 1, DRAIN_POLL_MS) > 0)
      return hw_cli_output_count_unread (self) == 0;
  return TRUE;
}

void
hw_cli_output_shorten (HwCliOutput *self)
{
  if (self->kind == S_IFIFO)
    fcntl (self->fd, F_SETPIPE_SZ, 1);
}

static gboolean
on_reader_gone (int fd, GIOCondition condition, gpointer user_data)
{
  HwCliOutput *self = user_data;

  self->gone_source = 0;
  self->gone_func (EPIPE, self->gone_data);
  return G_SOURCE_REMOVE;
}

void
hw_cli_output_watch_reader (HwCliOutput *self, HwCliOutputFunc func, gpointer user_data)
{
  if (self->kind != S_IFIFO && self->kind != S_IFSOCK)
    return;
  self->gone_func = func;
  self->gone_data = user_data;
  self->gone_source = g_unix_fd_add (self->fd, G_IO_ERR, on_reader_gone, self);
}

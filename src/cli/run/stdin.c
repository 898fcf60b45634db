/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/run/stdin.h"

#include "cli/cli.h"
#include "cli/run/disk.h"
#include "cli/run/signals.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gi18n.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define COPY_BYTES ((gsize) 256 * 1024)

/* Reads from standard input. Returns: the number of bytes, or -1. A signal is an error, because it
 * has probably ended the writer too, and the input would look complete when it is not. */
static gssize
read_some (char *buffer, GError **error)
{
  gssize n;

  do
    n = g_poll (&(GPollFD){ STDIN_FILENO, G_IO_IN }, 1, -1) < 0
          ? -1
          : read (STDIN_FILENO, buffer, COPY_BYTES);
  while (n < 0 && (errno == EINTR || errno == EAGAIN) && hw_run_get_signal () == 0);
  if (hw_run_get_signal () != 0)
    errno = EINTR;
  else if (n >= 0)
    return n;
  hw_run_set_file_error (_ ("nothing was queued: cannot read standard input"), error);
  return -1;
}

static gboolean
copy (int fd, const char *record, GError **error)
{
  g_autofree char *buffer = g_malloc (COPY_BYTES);
  guint64 offset = 0;
  gssize n;

  for (; (n = read_some (buffer, error)) > 0; offset += (guint64) n)
    {
      if (hw_run_disk_is_exhausted_by (fd, (gsize) n) || hw_run_disk_is_short ())
        {
          g_set_error (error, G_FILE_ERROR, G_FILE_ERROR_NOSPC,
                       _ ("nothing was queued: after %s bytes of input, the disk is almost full"),
                       HW_CLI_NUMBER (offset));
          return FALSE;
        }
      if (!hw_run_record_write (record, HW_RUN_INPUT, 0, offset, buffer, (gsize) n, error))
        return FALSE;
    }
  return n == 0 && (fsync (fd) == 0 || hw_run_set_file_error (record, error));
}

gboolean
hw_run_stdin_store (const char *record, GError **error)
{
  int fd = hw_run_record_open (record, HW_RUN_INPUT, O_WRONLY | O_CREAT, error);
  gboolean is_stored;

  if (fd < 0)
    return FALSE;
  if (isatty (STDIN_FILENO))
    hw_cli_say (_ ("reading from standard input; press Ctrl-D to finish"));
  is_stored = copy (fd, record, error) && hw_run_sync_folder (record, error);
  close (fd);
  return is_stored;
}

gboolean
hw_run_stdin_share (const char *record, const char *earlier, GError **error)
{
  g_autofree char *from = g_build_filename (earlier, HW_RUN_INPUT, NULL);
  g_autofree char *to = g_build_filename (record, HW_RUN_INPUT, NULL);

  return (link (from, to) == 0 || hw_run_set_file_error (from, error)) &&
         hw_run_sync_folder (record, error);
}

static void
warn (void)
{
  hw_cli_say (_ ("the command does not get the data on standard input; pass it on with --stdin, or "
                 "redirect the input from /dev/null"));
}

void
hw_run_stdin_warn_of_file (void)
{
  struct stat status;

  if (fstat (STDIN_FILENO, &status) == 0 && S_ISREG (status.st_mode) && status.st_size > 0 &&
      lseek (STDIN_FILENO, 0, SEEK_CUR) == 0)
    warn ();
}

void
hw_run_stdin_warn_of_pipe (void)
{
  struct stat status;
  int n_bytes;

  if (fstat (STDIN_FILENO, &status) == 0 &&
      (S_ISFIFO (status.st_mode) || S_ISSOCK (status.st_mode)) &&
      ioctl (STDIN_FILENO, FIONREAD, &n_bytes) == 0 && n_bytes > 0)
    warn ();
}

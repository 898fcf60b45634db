/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/output.h"

#include "cli/jobs/run/disk.h"
#include "cli/jobs/run/signals.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gi18n.h>
#include <glib/gstdio.h>
#include <unistd.h>

#define COPY_BYTES ((gsize) 64 * 1024)
/* The header of the empty chunk of standard error that ends a complete file. */
#define TRAILER 1

static char *
dup_path (const HwRunJob *job)
{
  return g_strdup_printf ("%s/%s.%u", job->record, HW_CLI_NUMBER (job->index),
                          job->row.mark.n_starts);
}

/* Writes to an output file, or to a stream of this process, which may be a non-blocking pipe. Gives
 * up after a signal (see signals.h), because the reader of a pipe may never make room. Returns: 0
 * or an errno. */
static int
write_all (int fd, const char *bytes, gsize length)
{
  while (length > 0)
    {
      gssize n = write (fd, bytes, length);

      if (n < 0 && errno == EAGAIN)
        n = g_poll (&(GPollFD){ fd, G_IO_OUT }, 1, -1) < 0 ? -1 : 0;
      if (n < 0 && errno != EINTR)
        return errno;
      bytes += MAX (n, 0);
      length -= (gsize) MAX (n, 0);
      if (length > 0 && hw_run_get_signal () != 0)
        return EINTR;
    }
  return 0;
}

int
hw_run_output_append (const HwRunJob *job, int *fd, int stream, const char *bytes, gsize length)
{
  g_autofree char *path = *fd < 0 ? dup_path (job) : NULL;
  guint32 header = (guint32) length * 2 + (stream == STDERR_FILENO ? 1 : 0);
  int code;

  if (*fd < 0 && (*fd = open (path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)) < 0)
    return errno;
  if (hw_run_disk_is_exhausted_by (*fd, length))
    return -1;
  code = write_all (*fd, (const char *) &header, sizeof header);
  return code != 0 ? code : write_all (*fd, bytes, length);
}

/* Check the result of close(), because a network file system may report a full disk only then. */
int
hw_run_output_close (int fd)
{
  int code = write_all (fd, (const char *) &(guint32){ TRAILER }, sizeof (guint32));

  return close (fd) < 0 && code == 0 ? errno : code;
}

gboolean
hw_run_output_exists (const HwRunJob *job)
{
  g_autofree char *path = dup_path (job);

  return g_access (path, F_OK) == 0 || errno != ENOENT;
}

void
hw_run_output_remove (const HwRunJob *job)
{
  g_autofree char *path = dup_path (job);

  g_unlink (path);
}

/* --- Reading --------------------------------------------------------------------------------- */

static gboolean
copy_chunks (int fd, const char *path, HwRunCursor *cursor, GError **error)
{
  g_autofree char *buffer = g_malloc (COPY_BYTES);
  guint32 header;
  gssize n;

  for (;; cursor->offset += (guint64) n)
    if (cursor->n_left == 0)
      {
        n = pread (fd, &header, sizeof header, (off_t) cursor->offset);
        if (n != sizeof header)
          break;
        cursor->n_left = header / 2;
        /* The trailer must not change `stream`, which tells the caller where an unfinished line was
         * printed. */
        if (cursor->n_left > 0)
          cursor->stream = header % 2 == 1 ? STDERR_FILENO : STDOUT_FILENO;
      }
    else
      {
        n = pread (fd, buffer, MIN (cursor->n_left, COPY_BYTES), (off_t) cursor->offset);
        if (n <= 0)
          break;
        errno =
          cursor->stream != cursor->skipped ? write_all (cursor->stream, buffer, (gsize) n) : 0;
        if (errno != 0)
          return hw_run_set_file_error (_ ("cannot print the output"), error);
        cursor->n_left -= (guint32) n;
        cursor->is_in_line = buffer[n - 1] != '\n';
      }
  return n >= 0 || hw_run_set_file_error (path, error);
}

gboolean
hw_run_output_copy (const HwRunJob *job, HwRunCursor *cursor, GError **error)
{
  g_autofree char *path = dup_path (job);
  int fd = open (path, O_RDONLY | O_CLOEXEC);
  gboolean is_copied;

  if (cursor->n_starts != job->row.mark.n_starts)
    *cursor = (HwRunCursor){ cursor->skipped, job->row.mark.n_starts };
  if (fd < 0)
    return errno == ENOENT || hw_run_set_file_error (path, error);
  is_copied = copy_chunks (fd, path, cursor, error);
  close (fd);
  return is_copied;
}

static gboolean
is_complete (const HwRunJob *job)
{
  g_autofree char *path = dup_path (job);
  int fd = open (path, O_RDONLY | O_CLOEXEC);
  off_t size = fd >= 0 ? lseek (fd, 0, SEEK_END) : 0;
  guint32 last = 0;

  if (size >= (off_t) sizeof last &&
      pread (fd, &last, sizeof last, size - (off_t) sizeof last) != sizeof last)
    last = 0;
  if (fd >= 0)
    close (fd);
  return last == TRAILER;
}

gboolean
hw_run_output_check (const HwRunJob *job, gboolean is_finished, GError **error)
{
  const HwRunMark *mark = &job->row.mark;
  /* If a finished job is still marked as started, its outcome was never saved or a power cut has
   * lost it. The mark then cannot tell whether there was output. */
  gboolean has_lost_mark = is_finished && mark->state == HW_RUN_STARTED;

  if ((!has_lost_mark && !hw_run_mark_has_output (mark)) || is_complete (job))
    return TRUE;
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
               has_lost_mark
                 ? _ ("output of job %s may be lost, because the machine or its worker has stopped")
                 : _ ("output of job %s is lost, because it was removed or the power has failed"),
               HW_CLI_NUMBER (job->row.id));
  return FALSE;
}

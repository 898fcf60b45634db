/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/stdin.h"

#include "cli/cli.h"
#include "cli/jobs/run/disk.h"
#include "cli/jobs/run/signals.h"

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

static gboolean
is_pipe_with_data (const struct stat *input)
{
  int n_bytes;

  return (S_ISFIFO (input->st_mode) || S_ISSOCK (input->st_mode)) &&
         ioctl (STDIN_FILENO, FIONREAD, &n_bytes) == 0 && n_bytes > 0;
}

static gboolean
is_pipe_with_writer (const struct stat *input)
{
  GPollFD end = { STDIN_FILENO, G_IO_HUP };

  return S_ISFIFO (input->st_mode) && g_poll (&end, 1, 0) == 0;
}

/* Whether the link @path in /proc refers to the file @input. Also TRUE if the link exists but
 * cannot be examined. */
static gboolean
may_lead_to (const char *path, const struct stat *input)
{
  struct stat status;

  if (stat (path, &status) < 0)
    return errno != ENOENT;
  return status.st_dev == input->st_dev && status.st_ino == input->st_ino;
}

/* @contents: (out) (transfer full). @length: (out) (optional). */
static gboolean
read_process_file (pid_t pid, const char *name, char **contents, gsize *length)
{
  g_autofree char *path = g_strdup_printf ("/proc/%d/%s", (int) pid, name);

  return g_file_get_contents (path, contents, length, NULL);
}

/* Whether @pid only passes @input on to this call, as timeout, time and flock do. The command line
 * of such a program ends with ours. */
static gboolean
is_wrapper (pid_t pid, const struct stat *input)
{
  gsize n_ours = 0, n_theirs = 0;
  g_autofree char *ours = NULL;
  g_autofree char *theirs = NULL;
  g_autofree char *path = g_strdup_printf ("/proc/%d/fd/0", (int) pid);

  return read_process_file (getpid (), "cmdline", &ours, &n_ours) &&
         read_process_file (pid, "cmdline", &theirs, &n_theirs) && n_theirs > n_ours &&
         memcmp (theirs + n_theirs - n_ours, ours, n_ours) == 0 && may_lead_to (path, input);
}

/* Returns: the nearest ancestor that is not a wrapper, or 0 if /proc cannot be read. */
static pid_t
find_parent (const struct stat *input)
{
  static const char label[] = "\nPPid:";
  pid_t pid = getppid ();

  while (is_wrapper (pid, input))
    {
      g_autofree char *status = NULL;
      const char *line =
        read_process_file (pid, "status", &status, NULL) ? strstr (status, label) : NULL;

      if (line == NULL)
        return 0;
      pid = (pid_t) g_ascii_strtoll (line + strlen (label), NULL, 10);
    }
  return pid;
}

/* Whether the pipe @input may belong to the parent process, instead of being set up for this call.
 * There are two such cases. A shell in a `while read` loop has the pipe as its own standard input.
 * sshd holds the writing end whether or not it will send any data, so a writing end counts while
 * the pipe is empty. Other reading ends do not count, because a shell keeps one open until it has
 * started the whole pipeline. */
static gboolean
may_belong_to_parent (const struct stat *input, gboolean has_data)
{
  g_autofree char *folder = g_strdup_printf ("/proc/%d/fd", (int) find_parent (input));
  g_autoptr (GDir) descriptors = g_dir_open (folder, 0, NULL);

  if (descriptors == NULL)
    return TRUE;
  for (const char *name; (name = g_dir_read_name (descriptors)) != NULL;)
    {
      g_autofree char *path = g_build_filename (folder, name, NULL);
      struct stat link;
      gboolean is_idle_writer =
        !has_data && lstat (path, &link) == 0 && (link.st_mode & S_IWUSR) != 0;

      if ((g_str_equal (name, "0") || is_idle_writer) && may_lead_to (path, input))
        return TRUE;
    }
  return FALSE;
}

static gboolean
is_meant_for_call (const struct stat *input)
{
  /* Check for a writer first. In the other order, a writer could write and exit between the two
   * checks, and both would miss it. */
  gboolean has_writer = is_pipe_with_writer (input);
  gboolean has_data = is_pipe_with_data (input);

  if (S_ISREG (input->st_mode))
    return input->st_size > 0 && lseek (STDIN_FILENO, 0, SEEK_CUR) == 0;
  if (!(has_data || has_writer) || may_belong_to_parent (input, has_data))
    return FALSE;
  /* Check again, because the parent may just have closed its end without writing anything. */
  return is_pipe_with_writer (input) || is_pipe_with_data (input);
}

gboolean
hw_run_stdin_check_unused (GError **error)
{
  struct stat input;

  if (fstat (STDIN_FILENO, &input) < 0 || !is_meant_for_call (&input))
    return TRUE;
  return hw_cli_refuse (error,
                        _ ("nothing was queued: the command would not get the data on standard "
                           "input; pass it on with --stdin, or redirect the input from /dev/null"));
}

void
hw_run_stdin_warn_at_end (void)
{
  struct stat input;

  if (fstat (STDIN_FILENO, &input) == 0 && is_pipe_with_data (&input))
    hw_cli_say (
      _ ("the command does not get the data on standard input; pass it on with --stdin, or "
         "redirect the input from /dev/null"));
}

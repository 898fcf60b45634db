/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/bell.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#define BELL_FILE "worker.bell"

/* Opens the FIFO for both reading and writing, so that a write never raises SIGPIPE and a read
 * never sees the end of the file. */
static int
open_fifo (const char *path)
{
  int fd = open (path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
  struct stat status;

  if (fd < 0 || (fstat (fd, &status) == 0 && S_ISFIFO (status.st_mode)))
    return fd;
  close (fd);
  return -1;
}

void
hw_run_bell_ring (HwRunQueue *queue)
{
  g_autofree char *path = g_build_filename (queue->folder, BELL_FILE, NULL);
  int fd = open_fifo (path);

  if (fd < 0)
    return;
  if (write (fd, "", 1) < 0)
    g_debug ("the bell is ringing already");
  close (fd);
}

int
hw_run_bell_open (HwRunQueue *queue)
{
  g_autofree char *path = g_build_filename (queue->folder, BELL_FILE, NULL);

  (void) mkfifo (path, 0600);
  return open_fifo (path);
}

void
hw_run_bell_silence (int fd)
{
  char bytes[PIPE_BUF];

  while (read (fd, bytes, sizeof bytes) == (gssize) sizeof bytes)
    continue;
}

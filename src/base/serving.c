/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/serving.h"

#include <fcntl.h>
#include <unistd.h>

static int
open_folder (const char *socket_path)
{
  g_autofree char *folder = g_path_get_dirname (socket_path);

  return open (folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* The offset of the locked byte is a hash of the address @message_bus. Without an address, the
 * range is the whole file, so it conflicts with the lock of any headwayd. */
static struct flock
get_range (short type, const char *message_bus)
{
  struct flock range = { .l_type = type };

  if (message_bus != NULL)
    {
      range.l_start = g_str_hash (message_bus) % G_MAXINT32;
      range.l_len = 1;
    }
  return range;
}

int
hw_serving_mark (const char *socket_path, const char *message_bus)
{
  struct flock range = get_range (F_RDLCK, message_bus != NULL ? message_bus : "");
  int fd = open_folder (socket_path);

  if (fd >= 0)
    fcntl (fd, F_OFD_SETLK, &range);
  return fd;
}

gboolean
hw_serving_is_marked (const char *socket_path, const char *message_bus)
{
  struct flock range = get_range (F_WRLCK, message_bus);
  int fd = open_folder (socket_path);
  gboolean is_marked = fd >= 0 && fcntl (fd, F_OFD_GETLK, &range) == 0 && range.l_type != F_UNLCK;

  if (fd >= 0)
    close (fd);
  return is_marked;
}

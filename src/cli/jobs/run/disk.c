/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/disk.h"

#include "cli/jobs/run/queue.h"

#include <glib/gi18n.h>
#include <sys/statvfs.h>

#define RESERVE_DIVISOR 20
#define RESERVE_MAX     ((guint64) 1 << 30)
/* Starting a command requires a margin above the reserve. Otherwise its first line of output would
 * reach the reserve, and the command would be ended. */
#define MARGIN_DIVISOR 16

static guint64
get_reserve (const struct statvfs *disk)
{
  return MIN ((guint64) disk->f_blocks * disk->f_frsize / RESERVE_DIVISOR, RESERVE_MAX);
}

/* Whether writing @n_bytes would use the reserve. A file system that reports no size has none. */
static gboolean
lacks (const struct statvfs *disk, guint64 n_bytes)
{
  return disk->f_blocks > 0 &&
         (guint64) disk->f_bavail * disk->f_frsize < get_reserve (disk) + n_bytes;
}

gboolean
hw_run_disk_is_exhausted_by (int fd, gsize n_bytes)
{
  struct statvfs disk;

  return fstatvfs (fd, &disk) == 0 && lacks (&disk, n_bytes);
}

gboolean
hw_run_disk_is_short (void)
{
  g_autofree char *home = hw_run_dup_state_home ();
  g_autofree char *path = g_build_filename (home, "headway", "run", NULL);
  struct statvfs disk;

  return statvfs (path, &disk) == 0 &&
         lacks (&disk, MAX (get_reserve (&disk) / MARGIN_DIVISOR, 128 * 1024));
}

const char *
hw_run_disk_explain (void)
{
  return _ ("no command starts, because the disk is almost full; free some space, for example with "
            "\"headway output QUEUE --remove\"");
}

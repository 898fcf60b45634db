/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/spare.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gstdio.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define SPARE_FILE "spare"

/* What the write-ahead log of a deletion needs. */
static constexpr gint64 NEEDED_BYTES = 4 * 1024 * 1024;
/* Smaller databases get no such file, which would more than double their size. */
static constexpr gint64 SPARE_BYTES = 2 * NEEDED_BYTES;

void
hw_spare_init (HwSpare *self, const HwFolder *folder)
{
  struct stat status;

  self->folder_fd = folder->fd;
  self->size = fstatat (folder->fd, SPARE_FILE, &status, 0) == 0 ? status.st_size : -1;
}

gboolean
hw_spare_is_spent (const HwSpare *self)
{
  return self->size >= 0 && self->size < NEEDED_BYTES;
}

/* Gives the file @size, or else empties it. Returns: 0, or the number of the error. */
static int
resize (HwSpare *self, gint64 size)
{
  int fd = openat (self->folder_fd, SPARE_FILE, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  int code;

  if (fd < 0)
    return errno;
  code = size > 0 ? posix_fallocate (fd, 0, size) : 0;
  self->size = code == 0 ? size : 0;
  /* A failed allocation can keep a part of the space. Some file systems free blocks only when they
   * commit their journal. */
  if (self->size == 0 && ftruncate (fd, 0) == 0)
    fsync (fd);
  g_close (fd, NULL);
  return code;
}

/* The store goes on without the file for the rest of this run. */
static void
abandon (HwSpare *self)
{
  unlinkat (self->folder_fd, SPARE_FILE, 0);
  self->size = SPARE_BYTES;
}

gboolean
hw_spare_refill (HwSpare *self)
{
  int code = resize (self, NEEDED_BYTES);

  if (code == ENOSPC || code == EDQUOT)
    return FALSE;
  if (code != 0)
    abandon (self);
  return TRUE;
}

static gboolean
has_free (const HwSpare *self, guint64 bytes)
{
  struct statvfs space;

  return fstatvfs (self->folder_fd, &space) == 0 && space.f_bavail * space.f_frsize >= bytes;
}

void
hw_spare_ensure (HwSpare *self, guint64 used_bytes)
{
  gint64 former = self->size;

  if (self->is_capped || former >= SPARE_BYTES || (former < 0 && used_bytes < SPARE_BYTES) ||
      !has_free (self, 2 * SPARE_BYTES) || resize (self, SPARE_BYTES) == 0)
    return;
  /* A quota can leave less room than the file system reports. */
  self->is_capped = TRUE;
  if (former < 0)
    abandon (self);
  else
    resize (self, former);
}

gboolean
hw_spare_can_help (const HwSpare *self)
{
  return faccessat (self->folder_fd, SPARE_FILE, F_OK, 0) == 0 &&
         (self->size > 0 || has_free (self, NEEDED_BYTES / 4));
}

gboolean
hw_spare_give_up (HwSpare *self)
{
  return self->size > 0 && hw_spare_can_help (self) && resize (self, 0) == 0;
}

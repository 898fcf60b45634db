/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gstdio.h>
#include <sys/file.h>
#include <unistd.h>

#define LOCK_FILE    "lock"
#define CURRENT_FILE "current"
#define OLD_FILE     "buses"

static gboolean
set_error (const HwFolder *self, GError **error)
{
  int code = errno;

  g_set_error (error, G_IO_ERROR, g_io_error_from_errno (code),
               "cannot use the state directory %s: %s", self->path, g_strerror (code));
  return FALSE;
}

static void
create_current (HwFolder *self)
{
  int fd = openat (self->fd, CURRENT_FILE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

  self->is_current = fd >= 0;
  if (fd >= 0)
    g_close (fd, NULL);
}

static gboolean
take_lock (HwFolder *self, gint64 wait_us, GError **error)
{
  gint64 until_us = g_get_monotonic_time () + wait_us;

  if (g_mkdir_with_parents (self->path, 0700) < 0 ||
      (self->fd = open (self->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
    return set_error (self, error);
  self->is_new = faccessat (self->fd, LOCK_FILE, F_OK, 0) < 0;
  if (self->is_new)
    create_current (self);
  self->lock_fd = openat (self->fd, LOCK_FILE, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (self->lock_fd < 0)
    return set_error (self, error);
  while (flock (self->lock_fd, LOCK_EX | LOCK_NB) < 0)
    {
      if (errno != EWOULDBLOCK)
        return set_error (self, error);
      if (g_get_monotonic_time () >= until_us)
        {
          g_set_error (error, G_IO_ERROR, G_IO_ERROR_BUSY,
                       "the state directory %s is in use by another headwayd", self->path);
          return FALSE;
        }
      g_usleep (20 * 1000);
    }
  return TRUE;
}

HwFolder *
hw_folder_open (const char *path, gint64 wait_us, GError **error)
{
  g_autoptr (HwFolder) self = g_new (HwFolder, 1);
  guint64 serial;

  *self = (HwFolder){ .path = g_strdup (path), .fd = -1, .lock_fd = -1 };
  if (!take_lock (self, wait_us, error))
    return NULL;
  self->is_current = faccessat (self->fd, CURRENT_FILE, F_OK, 0) == 0;
  self->has_serial = pread (self->lock_fd, &serial, sizeof serial, 0) == sizeof serial;
  if (self->has_serial)
    self->serial = GUINT64_FROM_LE (serial);
  return g_steal_pointer (&self);
}

void
hw_folder_free (HwFolder *self)
{
  if (self->lock_fd >= 0)
    g_close (self->lock_fd, NULL);
  if (self->fd >= 0)
    g_close (self->fd, NULL);
  g_free (self->path);
  g_free (self);
}

void
hw_folder_confirm (HwFolder *self, guint64 serial)
{
  guint64 bytes = GUINT64_TO_LE (serial);

  self->serial = serial;
  /* Only the first number needs a sync, because one that is too low raises no false alarm. */
  if (pwrite (self->lock_fd, &bytes, sizeof bytes, 0) < 0)
    g_debug ("cannot write %s/" LOCK_FILE ": %s", self->path, g_strerror (errno));
  else if (!self->has_serial)
    self->has_serial = fdatasync (self->lock_fd) == 0;
  if (!self->is_current)
    create_current (self);
}

gboolean
hw_folder_give_up_marks (HwFolder *self)
{
  struct stat status;

  self->is_current = FALSE;
  return (unlinkat (self->fd, CURRENT_FILE, 0) == 0 || errno == ENOENT) &&
         fstat (self->fd, &status) == 0 && status.st_nlink > 0 && fsync (self->fd) == 0;
}

char *
hw_folder_read_old_table (HwFolder *self)
{
  g_autofree char *path = g_build_filename (self->path, OLD_FILE, NULL);
  char *text = NULL;

  g_file_get_contents (path, &text, NULL, NULL);
  return text;
}

void
hw_folder_delete_old_table (HwFolder *self)
{
  unlinkat (self->fd, OLD_FILE, 0);
}

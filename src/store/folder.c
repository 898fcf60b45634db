/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/folder.h"

#include "store/vfs.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gstdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOCK_FILE    "lock"
#define CURRENT_FILE "current"
#define NEXT_FILE    "current.new"
#define OLD_FILE     "buses"

/* The contents of `lock`, as little-endian numbers. */
enum
{
  WORD_SERIAL,
  WORD_STAMP,
  WORD_STOP_STAMP,
  N_WORDS
};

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
  if (self->is_new && errno != ENOENT)
    return set_error (self, error);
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

static guint64
make_stamp (const struct stat *lock, gint64 seconds, gint64 nanoseconds)
{
  return (guint64) seconds * 1000000000 + (guint64) nanoseconds + ((guint64) lock->st_ino << 32);
}

/* Returns: 0 if the file system does not tell when `current` was created. */
static guint64
make_stop_stamp (const HwFolder *self, const struct stat *lock)
{
  struct statx current;

  if (statx (self->fd, CURRENT_FILE, 0, STATX_BTIME, &current) < 0 ||
      (current.stx_mask & STATX_BTIME) == 0 || current.stx_btime.tv_sec == 0)
    return 0;
  return make_stamp (lock, current.stx_btime.tv_sec, current.stx_btime.tv_nsec);
}

/* @words: of `lock`. */
static gboolean
has_original_files (const HwFolder *self,
                    const guint64 *words,
                    const struct stat *lock,
                    const struct stat *current)
{
  guint64 stop_stamp = GUINT64_FROM_LE (words[WORD_STOP_STAMP]);

  return GUINT64_FROM_LE (words[WORD_STAMP]) ==
           make_stamp (lock, current->st_ctim.tv_sec, current->st_ctim.tv_nsec) ||
         (stop_stamp != 0 && stop_stamp == make_stop_stamp (self, lock));
}

static gboolean
read_state (HwFolder *self, GError **error)
{
  guint64 words[N_WORDS] = { 0 };
  gssize length = pread (self->lock_fd, words, sizeof words, 0);
  struct stat lock, current;

  if (length < 0 || fstat (self->lock_fd, &lock) < 0)
    return set_error (self, error);
  self->is_current = fstatat (self->fd, CURRENT_FILE, &current, 0) == 0;
  if (!self->is_current && errno != ENOENT)
    return set_error (self, error);
  self->has_serial = length >= (gssize) sizeof words[0];
  self->serial = self->has_serial ? GUINT64_FROM_LE (words[WORD_SERIAL]) : 0;
  self->has_stamp = length >= (gssize) (2 * sizeof words[0]) && words[WORD_STAMP] != 0;
  if (self->has_stamp && (!self->is_current || S_ISREG (current.st_mode)))
    self->is_copy = !self->is_current || !has_original_files (self, words, &lock, &current);
  return TRUE;
}

static gboolean
write_stamps (HwFolder *self, guint64 stamp, guint64 stop_stamp)
{
  const guint64 words[] = { GUINT64_TO_LE (stamp), GUINT64_TO_LE (stop_stamp) };

  return pwrite (self->lock_fd, words, sizeof words, WORD_STAMP * sizeof *words) == sizeof words;
}

/* Comes before each change of `current`, so that a crash leaves no stamp rather than a wrong one.
 */
static gboolean
erase_stamp (HwFolder *self)
{
  if (self->has_stamp && ftruncate (self->lock_fd, sizeof self->serial) == 0 &&
      fdatasync (self->lock_fd) == 0)
    self->has_stamp = FALSE;
  return !self->has_stamp;
}

/* Gives `current` a new birth time, without a moment in which it is missing. */
static gboolean
replace_current (HwFolder *self)
{
  int fd;

  unlinkat (self->fd, NEXT_FILE, 0);
  fd = openat (self->fd, NEXT_FILE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0)
    return FALSE;
  g_close (fd, NULL);
  if (renameat (self->fd, NEXT_FILE, self->fd, CURRENT_FILE) == 0)
    return TRUE;
  unlinkat (self->fd, NEXT_FILE, 0);
  return FALSE;
}

/* Creates `current` anew, or on a full disk touches it. */
static void
renew_stamp (HwFolder *self, gboolean is_stop)
{
  struct stat lock, current;
  gboolean is_replaced;
  int fd;

  if (!erase_stamp (self))
    return;
  is_replaced = replace_current (self);
  fd = openat (self->fd, CURRENT_FILE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0)
    return;
  self->is_current = self->is_stamped = TRUE;
  self->is_copy = FALSE;
  if (futimens (fd, NULL) == 0 && fsync (fd) == 0 && (!is_replaced || fsync (self->fd) == 0) &&
      fstat (fd, &current) == 0 && fstat (self->lock_fd, &lock) == 0)
    self->has_stamp =
      write_stamps (self, make_stamp (&lock, current.st_ctim.tv_sec, current.st_ctim.tv_nsec),
                    is_stop && is_replaced ? make_stop_stamp (self, &lock) : 0);
  g_close (fd, NULL);
}

HwFolder *
hw_folder_open (const char *path, gint64 wait_us, GError **error)
{
  g_autoptr (HwFolder) self = g_new (HwFolder, 1);

  *self = (HwFolder){ .path = g_strdup (path), .fd = -1, .lock_fd = -1 };
  return take_lock (self, wait_us, error) && read_state (self, error) ? g_steal_pointer (&self)
                                                                      : NULL;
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
  if (!self->is_current || !self->is_stamped)
    renew_stamp (self, FALSE);
}

void
hw_folder_finish (HwFolder *self)
{
  if (self->is_current && self->is_stamped)
    renew_stamp (self, TRUE);
}

gboolean
hw_folder_flush (HwFolder *self, GError **error)
{
  return fsync (self->fd) == 0 || hw_set_io_error (error, errno, "cannot sync the state directory");
}

/* Deleting `lock` would have the same effect on the next start, but would also let another instance
 * in. So it gets the serial number 0, and a stamp that matches no file. */
gboolean
hw_folder_mark_restored (HwFolder *self, GError **error)
{
  const guint64 words[N_WORDS] = { [WORD_STAMP] = G_MAXUINT64 };

  if (pwrite (self->lock_fd, words, sizeof words, 0) != sizeof words ||
      fdatasync (self->lock_fd) < 0)
    return set_error (self, error);
  return hw_folder_flush (self, error);
}

gboolean
hw_folder_give_up_marks (HwFolder *self)
{
  struct stat status;

  /* The stamp of a copy has to stay wrong until the new epochs are on the disk. */
  if (!self->is_copy && !erase_stamp (self))
    return FALSE;
  self->is_current = FALSE;
  return (unlinkat (self->fd, CURRENT_FILE, 0) == 0 || errno == ENOENT) &&
         fstat (self->fd, &status) == 0 && status.st_nlink > 0 && fsync (self->fd) == 0;
}

gboolean
hw_folder_read_file (HwFolder *self, const char *name, char **text, GError **error)
{
  g_autofree char *path = g_build_filename (self->path, name, NULL);
  g_autoptr (GError) failure = NULL;

  *text = NULL;
  if (g_file_get_contents (path, text, NULL, &failure) ||
      g_error_matches (failure, G_FILE_ERROR, G_FILE_ERROR_NOENT))
    return TRUE;
  g_set_error_literal (error, G_IO_ERROR, G_IO_ERROR_FAILED, failure->message);
  return FALSE;
}

gboolean
hw_folder_read_old_table (HwFolder *self, char **text, GError **error)
{
  return hw_folder_read_file (self, OLD_FILE, text, error);
}

void
hw_folder_delete_old_table (HwFolder *self)
{
  unlinkat (self->fd, OLD_FILE, 0);
}

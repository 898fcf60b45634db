/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A disk that fails on demand, for LD_PRELOAD.
 *
 * The folder HEADWAY_DISK holds what the disk has truly got of headway.db and its log. A file
 * `mode` in it says how the disk behaves: `full`, `quota`, `broken` (writes fail), `unreadable`,
 * `unsynced` (syncs fail), `slow` (a sync waits for another mode) or `fatal N` (the process is
 * killed in its Nth sync in that mode). As in Linux, a page whose sync has failed is clean
 * afterwards, and no later sync brings it to the disk. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define N_FILES  2
#define N_WRITES 65536

typedef struct
{
  off_t offset;
  size_t length;
} Write;

/* The writes since the last sync, by file. */
static struct
{
  Write writes[N_WRITES];
  int n;
} files[N_FILES];

static const char *const names[N_FILES] = { "headway.db", "headway.db-wal" };

/* Returns the index of the file that @fd is, or -1. */
static int
find_file (int fd)
{
  char link[64], path[4096];
  ssize_t length;

  snprintf (link, sizeof link, "/proc/self/fd/%d", fd);
  length = readlink (link, path, sizeof path - 1);
  if (length < 0)
    return -1;
  path[length] = '\0';
  for (int i = 0; i < N_FILES; i++)
    {
      const char *name = strrchr (path, '/');

      if (name != NULL && strcmp (name + 1, names[i]) == 0)
        return i;
    }
  return -1;
}

/* Returns what follows @mode in the file, as a number: 0 if nothing does, -1 in another mode. */
static int
read_mode (const char *mode)
{
  char path[4096], text[16] = "";
  int fd;

  snprintf (path, sizeof path, "%s/mode", getenv ("HEADWAY_DISK"));
  fd = open (path, O_RDONLY | O_CLOEXEC);
  if (fd < 0)
    return -1;
  if (read (fd, text, sizeof text - 1) < 0)
    abort ();
  close (fd);
  return strncmp (text, mode, strlen (mode)) == 0 ? (int) strtol (text + strlen (mode), NULL, 10)
                                                  : -1;
}

static int
is_mode (const char *mode)
{
  return read_mode (mode) == 0;
}

ssize_t
pwrite64 (int fd, const void *data, size_t length, off64_t offset)
{
  static ssize_t (*real) (int, const void *, size_t, off64_t);
  int file = find_file (fd);

  if (real == NULL)
    real = dlsym (RTLD_NEXT, "pwrite64");
  if (file < 0)
    return real (fd, data, length, offset);
  if (is_mode ("full") || is_mode ("quota") || is_mode ("broken"))
    {
      errno = is_mode ("full") ? ENOSPC : is_mode ("quota") ? EDQUOT : EIO;
      return -1;
    }
  if (files[file].n == N_WRITES)
    abort ();
  files[file].writes[files[file].n++] = (Write){ offset, length };
  return real (fd, data, length, offset);
}

ssize_t
pread64 (int fd, void *data, size_t length, off64_t offset)
{
  ssize_t (*real) (int, void *, size_t, off64_t) = dlsym (RTLD_NEXT, "pread64");

  if (find_file (fd) < 0 || !is_mode ("unreadable"))
    return real (fd, data, length, offset);
  errno = EIO;
  return -1;
}

/* Brings what was written to the disk. */
static void
copy_writes (int fd, int file)
{
  static ssize_t (*real) (int, const void *, size_t, off64_t);
  struct stat status;
  char path[4096];
  int disk;

  if (real == NULL)
    real = dlsym (RTLD_NEXT, "pwrite64");
  snprintf (path, sizeof path, "%s/%s", getenv ("HEADWAY_DISK"), names[file]);
  disk = open (path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  for (int i = 0; i < files[file].n; i++)
    {
      const Write *write = &files[file].writes[i];
      char *data = malloc (write->length);
      ssize_t length = pread (fd, data, write->length, write->offset);

      if (length > 0 && real (disk, data, (size_t) length, write->offset) != length)
        abort ();
      free (data);
    }
  if (fstat (fd, &status) < 0 || ftruncate (disk, status.st_size) < 0)
    abort ();
  close (disk);
}

/* The folder `waiting` tells a test that a sync has begun, so its writes are complete. */
static void
wait_while_slow (void)
{
  char path[4096];

  snprintf (path, sizeof path, "%s/waiting", getenv ("HEADWAY_DISK"));
  while (is_mode ("slow"))
    {
      mkdir (path, 0700);
      usleep (10000);
    }
}

int
fdatasync (int fd)
{
  static int n_fatal;
  int file = find_file (fd);

  if (file < 0)
    return 0;
  if (read_mode ("fatal") > 0 && ++n_fatal >= read_mode ("fatal"))
    raise (SIGKILL);
  wait_while_slow ();
  if (is_mode ("unsynced"))
    {
      files[file].n = 0;
      errno = EIO;
      return -1;
    }
  copy_writes (fd, file);
  files[file].n = 0;
  return 0;
}

int
fsync (int fd)
{
  return fdatasync (fd);
}

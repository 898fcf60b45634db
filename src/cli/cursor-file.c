/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/cursor-file.h"

#include "base/file.h"
#include "base/limits.h"
#include "base/position.h"
#include "cli/cli.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gi18n.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_BYTES_MAX (64L * HW_CLI_CURSOR_RANGES_MAX)

/* Resolves symbolic links, because renaming over a link would replace the link instead of its
 * target. */
static char *
resolve (const char *path)
{
  g_autofree char *target = realpath (path, NULL);

  return g_strdup (target != NULL ? target : path);
}

static gboolean
refuse (const char *path, const char *cause, GError **error)
{
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
               _ ("cannot use the cursor file \"%s\": %s"), path, cause);
  return FALSE;
}

/* The lock is on a file of its own, because saving replaces the cursor file. */
struct _HwCliCursorLock
{
  char *path; /* owned */
  int fd;     /* owned */
};

/* Returns a descriptor, or -1 with errno. */
static int
lock_file (const char *path)
{
  for (;;)
    {
      int fd = open (path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0666);
      struct stat status = { 0 };
      int failure;

      if (fd < 0)
        return -1;
      failure = flock (fd, LOCK_EX | LOCK_NB) != 0 || fstat (fd, &status) != 0 ? errno : 0;
      /* The previous holder may have removed the file after it was opened here. Then this lock
       * excludes nobody, so try again. */
      if (failure == 0 && status.st_nlink > 0)
        return fd;
      close (fd);
      errno = failure;
      if (failure != 0)
        return -1;
    }
}

HwCliCursorLock *
hw_cli_cursor_lock_new (const char *path, GError **error)
{
  g_autofree char *target = resolve (path);
  g_autofree char *lock_path = g_strconcat (target, ".headway-lock", NULL);
  HwCliCursorLock *self;
  struct stat status;
  int fd;

  if (*path == '\0' || (stat (target, &status) == 0 &&
                        (!S_ISREG (status.st_mode) || status.st_size > FILE_BYTES_MAX)))
    {
      refuse (path, _ ("expected a regular file with a position such as 17@1a2b3c4d"), error);
      return NULL;
    }
  fd = lock_file (lock_path);
  if (fd < 0)
    {
      refuse (path,
              errno == EWOULDBLOCK ? _ ("another \"headway log\" is using it") : g_strerror (errno),
              error);
      return NULL;
    }
  self = g_new (HwCliCursorLock, 1);
  *self = (HwCliCursorLock){ g_steal_pointer (&lock_path), fd };
  return self;
}

void
hw_cli_cursor_lock_free (HwCliCursorLock *self)
{
  unlink (self->path);
  close (self->fd);
  g_free (self->path);
  g_free (self);
}

/* Returns: FALSE unless @line has the form FIRST-LAST, and lies above all ranges of @ahead. */
static gboolean
parse_range (const char *line, HwIdSet *ahead)
{
  g_auto (GStrv) ends = g_strsplit (line, "-", 2);
  HwIdRange range;

  if (g_strv_length (ends) != 2 ||
      !g_ascii_string_to_unsigned (ends[0], 10, 1, HW_ID_MAX, &range.first_id, NULL) ||
      !g_ascii_string_to_unsigned (ends[1], 10, range.first_id, HW_ID_MAX, &range.last_id, NULL) ||
      hw_id_set_find (ahead, range.first_id) != NULL)
    return FALSE;
  hw_id_set_add (ahead, range);
  return TRUE;
}

static gboolean
parse (const char *text, char **position, HwIdSet *ahead)
{
  g_auto (GStrv) lines = g_strsplit (text, "\n", -1);
  const char *epoch;
  guint64 id;

  if (!hw_position_parse (g_strstrip (lines[0]), &id, &epoch))
    return FALSE;
  for (char **line = lines + 1; *line != NULL; line++)
    if (!parse_range (g_strstrip (*line), ahead))
      return FALSE;
  *position = g_strdup (lines[0]);
  return TRUE;
}

gboolean
hw_cli_cursor_file_load (const char *path, char **position, HwIdSet *ahead, GError **error)
{
  g_autoptr (GError) cause = NULL;
  g_autofree char *text = hw_file_read_text (path, &cause);

  *position = NULL;
  if (text == NULL)
    return g_error_matches (cause, G_FILE_ERROR, G_FILE_ERROR_NOENT) ||
           refuse (path, cause->message, error);
  if (*g_strstrip (text) != '\0' && !parse (text, position, ahead))
    return refuse (path, _ ("expected a position such as 17@1a2b3c4d"), error);
  return TRUE;
}

char *
hw_cli_cursor_file_format (const char *position, const HwIdSet *ahead)
{
  GString *text = g_string_new (position);

  for (const HwIdRange *range = hw_id_set_find (ahead, 0); range != NULL;
       range = range->last_id < HW_ID_MAX ? hw_id_set_find (ahead, range->last_id + 1) : NULL)
    g_string_append_printf (text, "\n%" G_GUINT64_FORMAT "-%" G_GUINT64_FORMAT, range->first_id,
                            range->last_id);
  return g_string_free (text, FALSE);
}

gboolean
hw_cli_cursor_file_save (const char *path, const char *text, GError **error)
{
  g_autofree char *target = resolve (path);
  g_autofree char *line = g_strconcat (text, "\n", NULL);
  g_autoptr (GError) cause = NULL;
  struct stat output;

  if (fstat (STDOUT_FILENO, &output) == 0 && S_ISREG (output.st_mode) &&
      fdatasync (STDOUT_FILENO) != 0 && errno != EINVAL)
    {
      g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                   _ ("cannot write to standard output: %s"), g_strerror (errno));
      return FALSE;
    }
  return g_file_set_contents_full (target, line, -1,
                                   G_FILE_SET_CONTENTS_CONSISTENT | G_FILE_SET_CONTENTS_DURABLE,
                                   0666, &cause) ||
         refuse (path, cause->message, error);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/cursor-file.h"

#include "base/position.h"
#include "base/text.h"
#include "cli/cli.h"

#include <errno.h>
#include <glib/gi18n.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_BYTES_MAX 4096

/* Renaming over a symbolic link would replace the link instead of its target. */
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

static gboolean
read_position (const char *path, char **position, GError **error)
{
  g_autoptr (GError) cause = NULL;
  g_autofree char *contents = NULL;
  g_autofree char *stripped = NULL;
  const char *text, *epoch;
  gsize length;
  guint64 id;

  if (!g_file_get_contents (path, &contents, &length, &cause))
    return refuse (path, cause->message, error);
  text = contents;
  if (!hw_text_skip_bom (&text, &length, &cause))
    return refuse (path, cause->message, error);
  stripped = g_strstrip (g_strdup (text));
  if (strlen (text) == length && *stripped == '\0')
    return TRUE;
  if (strlen (text) != length || !hw_position_parse (stripped, &id, &epoch))
    return refuse (path, _ ("expected a position such as 17@1a2b3c4d"), error);
  *position = g_steal_pointer (&stripped);
  return TRUE;
}

gboolean
hw_cli_cursor_file_load (const char *path, char **position, GError **error)
{
  g_autofree char *target = resolve (path);
  g_autofree char *folder = g_path_get_dirname (target);
  struct stat status;

  *position = NULL;
  if (*path == '\0')
    return refuse (path, g_strerror (ENOENT), error);
  if (access (folder, W_OK) != 0)
    return refuse (path, g_strerror (errno), error);
  if (stat (target, &status) != 0)
    return errno == ENOENT || refuse (path, g_strerror (errno), error);
  if (!S_ISREG (status.st_mode) || status.st_size > FILE_BYTES_MAX)
    return refuse (path, _ ("expected a regular file with a position such as 17@1a2b3c4d"), error);
  return read_position (path, position, error);
}

gboolean
hw_cli_cursor_file_save (const char *path, const char *position, GError **error)
{
  g_autofree char *target = resolve (path);
  g_autofree char *line = g_strconcat (position, "\n", NULL);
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

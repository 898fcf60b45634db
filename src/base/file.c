/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

gboolean
hw_file_read (const char *path, guint max_mib, char **contents, gsize *length, GError **error)
{
  const gsize max = (gsize) max_mib << 20;
  g_autoptr (GString) text = g_string_new (NULL);
  int fd = open (path, O_RDONLY | O_CLOEXEC);
  int code = fd < 0 ? errno : 0;
  char piece[4096];

  for (gssize n = 1; code == 0 && n != 0 && text->len <= max;)
    {
      n = read (fd, piece, sizeof piece);
      code = n < 0 && errno != EINTR ? errno : 0;
      g_string_append_len (text, piece, MAX (n, 0));
    }
  if (fd >= 0)
    close (fd);
  if (code != 0)
    g_set_error (error, G_FILE_ERROR, (int) g_file_error_from_errno (code), "%s: %s", path,
                 g_strerror (code));
  else if (text->len > max)
    g_set_error (error, G_FILE_ERROR, G_FILE_ERROR_FAILED,
                 "%s is larger than %u MiB; check that it is the right file", path, max_mib);
  else
    {
      *length = text->len;
      *contents = g_string_free (g_steal_pointer (&text), FALSE);
      return TRUE;
    }
  return FALSE;
}

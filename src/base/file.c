/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/file.h"

#include "base/encoding.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define PIECE_BYTES 4096

gboolean
hw_file_read (const char *path, guint max_mib, char **contents, gsize *length, GError **error)
{
  const gsize max = (gsize) max_mib << 20;
  /* A key fits this first buffer, so that no copy of it stays behind when its user wipes it. */
  g_autoptr (GString) text = g_string_sized_new (3 * PIECE_BYTES);
  int fd = open (path, O_RDONLY | O_CLOEXEC);
  int code = fd < 0 ? errno : 0;

  for (gssize n = 1; code == 0 && n != 0 && text->len <= max;)
    {
      gsize start = text->len;

      n = read (fd, g_string_set_size (text, start + PIECE_BYTES)->str + start, PIECE_BYTES);
      code = n < 0 && errno != EINTR ? errno : 0;
      g_string_truncate (text, start + (gsize) MAX (n, 0));
    }
  if (fd >= 0)
    close (fd);
  if (code != 0)
    g_set_error (error, G_FILE_ERROR, (int) g_file_error_from_errno (code), "%s: %s", path,
                 g_strerror (code));
  else if (text->len > max)
    g_set_error (error, G_FILE_ERROR, G_FILE_ERROR_FAILED,
                 "%s: the file is larger than %u MiB; check that it is the right one", path,
                 max_mib);
  else
    {
      *length = text->len;
      *contents = g_string_free (g_steal_pointer (&text), FALSE);
      return TRUE;
    }
  return FALSE;
}

char *
hw_file_read_text (const char *path, GError **error)
{
  g_autofree char *text = NULL;
  gsize length;

  if (!hw_file_read (path, HW_TEXT_FILE_MIB, &text, &length, error))
    return NULL;
  if (!hw_encoding_check (text, length, error))
    {
      g_prefix_error (error, "%s: ", path);
      return NULL;
    }
  if (g_str_has_prefix (text, HW_ENCODING_BOM))
    memmove (text, text + strlen (HW_ENCODING_BOM), length + 1 - strlen (HW_ENCODING_BOM));
  return g_steal_pointer (&text);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The first line is a checksum of the others and of the serial number of the database. Each other
 * line is `NAME MILLISECONDS`, in the order of the names. */
#include "config.h"

#include "store/unused.h"

#include "base/clock.h"
#include "store/vfs.h"

#include <errno.h>
#include <glib/gstdio.h>
#include <libdeflate.h>
#include <string.h>

#define FILE_NAME "unused"

/* Returns: (transfer full). */
static char *
make_first_line (const HwFolder *folder, const char *lines)
{
  return g_strdup_printf ("%08x\n",
                          libdeflate_crc32 ((guint32) folder->serial, lines, strlen (lines)));
}

void
hw_unused_save (HwFolder *folder, HwEngine *engine)
{
  g_autofree char *path = g_build_filename (folder->path, FILE_NAME, NULL);
  g_autoptr (GPtrArray) buses = hw_engine_list_all (engine);
  g_autoptr (GString) text = g_string_new (NULL);
  g_autofree char *first_line = NULL;
  g_autoptr (GError) error = NULL;

  if (buses->len == 0)
    return;
  for (guint i = 0; i < buses->len; i++)
    {
      const HwBus *bus = buses->pdata[i];
      gint64 unused_us = hw_engine_get_stop_us (engine) - bus->last_used_us;

      g_string_append_printf (text, "%s %" G_GINT64_FORMAT "\n", bus->log->name,
                              MAX (unused_us, 0) / G_TIME_SPAN_MILLISECOND);
    }
  first_line = make_first_line (folder, text->str);
  g_string_prepend (text, first_line);
  /* No sync is needed. A lost or damaged file only delays the expiry of buses. */
  if (!g_file_set_contents_full (path, text->str, (gssize) text->len, G_FILE_SET_CONTENTS_NONE,
                                 0600, &error))
    g_message ("all buses will count as just used after the next start: %s", error->message);
}

/* @text: (nullable): the content of the file. Returns: its lines after the checksum, or "" if the
 * file is missing or the checksum is wrong. */
static const char *
find_lines (const HwFolder *folder, const char *text)
{
  const char *end = text != NULL ? strchr (text, '\n') : NULL;
  g_autofree char *first_line = end != NULL ? make_first_line (folder, end + 1) : NULL;

  return first_line != NULL && g_str_has_prefix (text, first_line) ? end + 1 : "";
}

/* Advances @lines, which are sorted by name, to where @name belongs. Returns: how long that bus has
 * been unused, or 0 if it has no line. */
static gint64
find_unused_us (const char **lines, const char *name)
{
  gsize length = strlen (name);
  const char *end;

  while (strncmp (*lines, name, length) < 0 && (end = strchr (*lines, '\n')) != NULL)
    *lines = end + 1;
  if (strncmp (*lines, name, length) != 0 || (*lines)[length] != ' ')
    return 0;
  return g_ascii_strtoll (*lines + length, NULL, 10) * G_TIME_SPAN_MILLISECOND;
}

gboolean
hw_unused_restore (HwFolder *folder, HwEngine *engine, gboolean is_current, GError **error)
{
  g_autoptr (GPtrArray) buses = hw_engine_list (engine, NULL);
  g_autofree char *path = g_build_filename (folder->path, FILE_NAME, NULL);
  g_autofree char *text = NULL;
  HwInstant now = hw_clock_now ();
  const char *lines;

  if (!hw_folder_read_file (folder, FILE_NAME, &text, error))
    return FALSE;
  lines = is_current ? find_lines (folder, text) : "";
  for (guint i = 0; i < buses->len; i++)
    {
      HwBus *bus = buses->pdata[i];

      hw_engine_restore_use (engine, bus, find_unused_us (&lines, bus->log->name), now);
    }
  if (text == NULL)
    return TRUE;
  if (g_unlink (path) < 0)
    return hw_set_io_error (error, errno, "cannot delete %s", path);
  /* A failure of this sync can be ignored. If the file reappears after a crash, its checksum is
   * wrong as soon as a commit has changed the serial number. */
  hw_folder_flush (folder, NULL);
  return TRUE;
}

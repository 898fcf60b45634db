/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/config-file.h"

#include <gio/gio.h>
#include <string.h>

static void
line_free (gpointer data)
{
  HwConfigLine *line = data;

  g_free (line->place);
  g_free (line->group);
  g_free (line->key);
  g_free (line->value);
  g_free (line);
}

static gboolean
fail (GError **error, const char *place, const char *problem)
{
  g_set_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA, "%s: %s", place, problem);
  return FALSE;
}

/* @text: without blanks around it. @group: in and out, of the lines that follow. */
static gboolean
parse_line (GPtrArray *lines, char *text, const char *place, const char **group, GError **error)
{
  gsize length = strlen (text);
  char *equals = strchr (text, '=');
  HwConfigLine *line;

  if (length == 0 || text[0] == '#')
    return TRUE;
  if (text[0] == '[' && text[length - 1] == ']')
    {
      text[length - 1] = '\0';
      *group = text + 1;
      return TRUE;
    }
  if (equals == NULL || equals == text)
    return fail (error, place, "this is neither [group] nor key=value, and no comment behind #");
  if (*group == NULL)
    return fail (error, place, "a group has to come first, such as [headway]");

  *equals = '\0';
  line = g_new0 (HwConfigLine, 1);
  line->place = g_strdup (place);
  line->group = g_strdup (*group);
  line->key = g_strdup (g_strchomp (text));
  line->value = g_strdup (g_strchug (equals + 1));
  g_ptr_array_add (lines, line);
  return TRUE;
}

static gboolean
check_whole (const char *path, const char *text, gsize length, GError **error)
{
  if (length == 0)
    return fail (error, path,
                 "the file is empty, so it may be half-written; one comment line is enough");
  if (text[length - 1] != '\n')
    return fail (error, path, "the last line has no line end, so it may be half-written");
  if (!g_utf8_validate (text, (gssize) length, NULL))
    return fail (error, path, "the file is not UTF-8");
  return TRUE;
}

GPtrArray *
hw_config_file_read (const char *path, GError **error)
{
  g_autoptr (GPtrArray) lines = g_ptr_array_new_with_free_func (line_free);
  g_autofree char *text = NULL;
  const char *group = NULL;
  char *next;
  gsize length;

  if (!g_file_get_contents (path, &text, &length, error) ||
      !check_whole (path, text, length, error))
    return NULL;

  next = text;
  for (guint number = 1; *next != '\0'; number++)
    {
      g_autofree char *place = g_strdup_printf ("%s:%u", path, number);
      char *start = next;

      next = strchr (start, '\n');
      *next++ = '\0';
      if (!parse_line (lines, g_strstrip (start), place, &group, error))
        return NULL;
    }
  return g_steal_pointer (&lines);
}

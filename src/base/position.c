/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/position.h"

#include "base/units.h"

#include <string.h>

gboolean
hw_position_parse (const char *text, guint64 *id, const char **epoch)
{
  const char *mark = text != NULL ? strchr (text, '@') : NULL;
  g_autofree char *number = mark != NULL ? g_strndup (text, (gsize) (mark - text)) : NULL;

  *id = 0;
  *epoch = mark != NULL ? mark + 1 : NULL;
  return text != NULL && hw_uint_parse (mark != NULL ? number : text, 0, HW_ID_MAX, id) &&
         (mark == NULL || (hw_epoch_is_valid (*epoch) && strlen (*epoch) >= HW_EPOCH_SHORT));
}

gboolean
hw_epoch_is_valid (const char *text)
{
  gsize length = text != NULL ? strlen (text) : 0;

  if (length < 1 || length > HW_EPOCH_MAX)
    return FALSE;

  for (gsize i = 0; i < length; i++)
    {
      if (!g_ascii_isalnum (text[i]) && text[i] != '_' && text[i] != '-')
        return FALSE;
    }
  return TRUE;
}

gboolean
hw_epoch_equal (const char *epoch, const char *text)
{
  return strcmp (epoch, text) == 0 ||
         (strlen (text) == HW_EPOCH_SHORT && strncmp (epoch, text, HW_EPOCH_SHORT) == 0);
}

void
hw_epoch_add_start (char *text, const char *epoch, guint64 start_id)
{
  g_snprintf (text, HW_EPOCH_MAX + 1, "%.*s%c%" G_GUINT64_FORMAT, HW_EPOCH_SHORT, epoch,
              HW_EPOCH_START_MARK, start_id);
}

guint64
hw_epoch_get_start (const char *text)
{
  guint64 id = 0;

  if (text != NULL && strlen (text) > HW_EPOCH_SHORT && text[HW_EPOCH_SHORT] == HW_EPOCH_START_MARK)
    g_ascii_string_to_unsigned (text + HW_EPOCH_SHORT + 1, 10, 0, HW_ID_MAX, &id, NULL);
  return id;
}

gboolean
hw_epoch_is_tagged (const char *epoch)
{
  return strlen (epoch) >= HW_EPOCH_SHORT && !g_ascii_isxdigit (*epoch);
}

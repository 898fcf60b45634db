/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/encoding.h"

#include "base/error.h"

#include <string.h>

static gboolean
starts_with (const char *text, gsize length, const char *prefix)
{
  return length >= strlen (prefix) && memcmp (text, prefix, strlen (prefix)) == 0;
}

gboolean
hw_encoding_check (const char *text, gsize length, GError **error)
{
  gboolean has_mark =
    starts_with (text, length, "\xff\xfe") || starts_with (text, length, "\xfe\xff");
  const char *fault = has_mark ? text : memchr (text, '\0', length);

  if (fault == NULL)
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_DATA,
               "expected UTF-8 text, but found %s; convert UTF-16 with \"iconv -f UTF-16 -t "
               "UTF-8\", or give a list like that of \"find -print0\" to the option --null",
               has_mark ? "the byte order mark of another encoding" : "a NUL byte");
  if (error != NULL)
    hw_error_get_details (*error)->position = fault - text;
  return FALSE;
}

gboolean
hw_encoding_skip_bom (const char **text, gsize *length, GError **error)
{
  if (!hw_encoding_check (*text, MIN (*length, HW_ENCODING_START_BYTES), error))
    return FALSE;
  if (starts_with (*text, *length, HW_ENCODING_BOM))
    {
      *text += strlen (HW_ENCODING_BOM);
      *length -= strlen (HW_ENCODING_BOM);
    }
  return TRUE;
}

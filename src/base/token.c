/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/token.h"

#include "base/error.h"
#include "base/random.h"

#include <string.h>

/* Every token and ticket is longer than this, so a short name with their prefix is not taken for
 * one. */
#define SHORT_LENGTH 32

#define BASE64URL     G_CSET_A_2_Z G_CSET_a_2_z G_CSET_DIGITS "-_"
#define RANDOM_LENGTH 43 /* characters of 6 bits each, for at least 256 bits */

#define NAME_CHARACTERS BASE64URL "."
#define NAME_LENGTH_MAX 64

char *
hw_token_generate (void)
{
  char text[RANDOM_LENGTH + 1] = "";

  hw_random_fill (text, RANDOM_LENGTH);
  for (guint i = 0; i < RANDOM_LENGTH; i++)
    text[i] = (BASE64URL)[text[i] & 63];
  return g_strconcat (HW_TOKEN_PREFIX, text, NULL);
}

gboolean
hw_token_is_generated (const char *text)
{
  if (!g_str_has_prefix (text, HW_TOKEN_PREFIX))
    return FALSE;
  text += strlen (HW_TOKEN_PREFIX);
  return strspn (text, BASE64URL) == RANDOM_LENGTH && text[RANDOM_LENGTH] == '\0';
}

/* The messages do not quote @name, because people mix up a token and its name. */
gboolean
hw_token_name_check (const char *name, GError **error)
{
  gsize length = strlen (name);

  if (length > 0 && length <= NAME_LENGTH_MAX && strspn (name, NAME_CHARACTERS) == length &&
      !g_str_has_prefix (name, HW_TOKEN_PREFIX))
    return TRUE;
  hw_set_error_with_limit (error, HW_ERROR_INVALID_NAME, NAME_LENGTH_MAX,
                           "invalid token name; expected 1 to %d characters from A-Z a-z 0-9 . _ - "
                           "(a string that starts with " HW_TOKEN_PREFIX
                           " is a token, not its name)",
                           NAME_LENGTH_MAX);
  return FALSE;
}

gboolean
hw_token_is_like_one (const char *text)
{
  return strlen (text) > SHORT_LENGTH &&
         (g_str_has_prefix (text, HW_TOKEN_PREFIX) || g_str_has_prefix (text, HW_TICKET_PREFIX));
}

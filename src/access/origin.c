/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/origin.h"

#include "base/error.h"

#include <string.h>

#define HTTP_PORT  80
#define HTTPS_PORT 443

/* Returns: (transfer full) (nullable): as browsers write it: lower case, ASCII, no path and no port
 * that the scheme implies. */
static char *
spell_origin (const char *text)
{
  g_autoptr (GUri) uri = g_uri_parse (text, G_URI_FLAGS_NONE, NULL);
  const char *host = uri != NULL ? g_uri_get_host (uri) : NULL;
  g_autofree char *ascii = host != NULL ? g_hostname_to_ascii (host) : NULL;
  g_autofree char *lower = ascii != NULL ? g_ascii_strdown (ascii, -1) : NULL;
  const char *scheme = uri != NULL ? g_uri_get_scheme (uri) : NULL;
  int port = uri != NULL ? g_uri_get_port (uri) : -1;
  GString *origin;

  if (lower == NULL || *lower == '\0' || strchr (lower, '*') != NULL)
    return NULL;
  origin = g_string_new (scheme);
  g_string_append_printf (origin, strchr (lower, ':') != NULL ? "://[%s]" : "://%s", lower);
  if (port > 0 && !(port == HTTP_PORT && strcmp (scheme, "http") == 0) &&
      !(port == HTTPS_PORT && strcmp (scheme, "https") == 0))
    g_string_append_printf (origin, ":%d", port);
  return g_string_free (origin, FALSE);
}

gboolean
hw_origin_check (const char *text, GError **error)
{
  g_autofree char *origin = spell_origin (text);

  if (g_strcmp0 (origin, text) == 0)
    return TRUE;
  if (origin != NULL)
    g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                 "\"%s\" never matches, because browsers send this origin as \"%s\"", text, origin);
  else
    g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                 "\"%s\" is not a valid origin; expected a scheme and host, such as "
                 "\"https://localhost:8443\"",
                 text);
  return FALSE;
}

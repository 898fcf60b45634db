/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/address.h"

#include <string.h>

char *
hw_address_dup_http_uri (const char *url)
{
  g_autoptr (GUri) uri = g_uri_parse (url, G_URI_FLAGS_NON_DNS, NULL);
  const char *host = uri != NULL && g_uri_get_host (uri) != NULL ? g_uri_get_host (uri) : "";

  if (g_str_has_prefix (url, "unix:/") && *host == '\0')
    return g_strconcat ("http+", url, NULL);
  if (g_str_has_prefix (url, "http+unix:/") && (*host == '\0' || *host == '/'))
    return *host == '/' ? g_strconcat ("http+unix:", host, NULL) : g_strdup (url);
  if ((g_str_has_prefix (url, "http://") || g_str_has_prefix (url, "https://")) && *host != '\0' &&
      strpbrk (url, "?#") == NULL)
    return g_strdup (url);
  return NULL;
}

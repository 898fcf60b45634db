/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/page-address.h"

#include "base/error.h"

#include <glib/gstdio.h>
#include <string.h>

#define PORT_FILE "page-port"

/* With --http-auth=none a port gives every local user all rights, so only a setting opens one. */
static gboolean
may_open_port (HwHttpServer *http)
{
  return hw_http_server_get_context (http)->settings.needs_token;
}

const char *
hw_page_address_ensure (HwHttpServer *http, const char *runtime_dir, GError **error)
{
  g_autofree char *path = g_build_filename (runtime_dir, PORT_FILE, NULL);
  const char *uri = hw_http_server_get_loopback_uri (http);
  g_autoptr (GError) cause = NULL;

  if (uri != NULL)
    return uri;
  if (!may_open_port (http))
    {
      g_set_error_literal (
        error, HW_ERROR, HW_ERROR_NOT_SUPPORTED,
        "with --http-auth=none the live page needs an address in http-addresses");
      return NULL;
    }
  if (!hw_http_server_listen_tcp (http, "127.0.0.1:0", &cause))
    {
      g_set_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE,
                   "cannot open a port for the live page: %s", cause->message);
      return NULL;
    }
  uri = hw_http_server_get_loopback_uri (http);
  g_message ("listening on %s for the live page", uri);
  /* The runtime directory lies in memory, so this write waits for no disk. GLib 2.74 does not
   * truncate a file that it writes in place. */
  g_unlink (path);
  if (!g_file_set_contents_full (path, strrchr (uri, ':') + 1, -1, G_FILE_SET_CONTENTS_NONE, 0600,
                                 &cause))
    g_warning ("the live page will need a new link after a restart: %s", cause->message);
  return uri;
}

gboolean
hw_page_address_restore (HwHttpServer *http, const char *runtime_dir)
{
  g_autofree char *path = g_build_filename (runtime_dir, PORT_FILE, NULL);
  g_autofree char *port = NULL;
  g_autofree char *address = NULL;
  g_autoptr (GError) error = NULL;

  if (hw_http_server_get_loopback_uri (http) != NULL || !may_open_port (http) ||
      !g_file_get_contents (path, &port, NULL, NULL))
    return FALSE;
  address = g_strconcat ("127.0.0.1:", port, NULL);
  if (hw_http_server_listen_tcp (http, address, &error))
    return TRUE;
  g_warning ("cannot reopen the port of the live page; open pages need a new link and must not be "
             "reloaded: %s",
             error->message);
  return FALSE;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "http/context.h"

G_BEGIN_DECLS

#define HW_TYPE_HTTP_SERVER (hw_http_server_get_type ())
G_DECLARE_FINAL_TYPE (HwHttpServer, hw_http_server, HW, HTTP_SERVER, GObject)

/**
 * HwHttpServer:
 *
 * The HTTP side of the daemon: listeners and their connections. The server caps the connections,
 * and leads each request through the entrance to its route.
 *
 * Signals: `drained ()`: after hw_http_server_shut_down(), the last connection is gone.
 *
 * @engine: referenced
 * @hub: referenced; writes the event streams
 */
HwHttpServer *hw_http_server_new (HwEngine *engine,
                                  HwStreamHub *hub,
                                  const HwHttpSettings *settings);

/* Applies at once, except that caps only concern new connections. */
void hw_http_server_set_settings (HwHttpServer *self, const HwHttpSettings *settings);

/* Listens on a Unix socket at @path, mode 0600, and replaces a dead one. */
gboolean hw_http_server_listen_unix (HwHttpServer *self, const char *path, GError **error);
/* @address: such as "127.0.0.1:8787", "[::1]:0" or "localhost:80"; no other name is looked up. */
gboolean hw_http_server_listen_tcp (HwHttpServer *self, const char *address, GError **error);
/* @fd: (transfer full): a listening stream socket, as systemd passes them. @may_be_plain: it may be
 * reachable from outside. */
gboolean hw_http_server_listen_fd (HwHttpServer *self,
                                   int fd,
                                   gboolean may_be_plain,
                                   GError **error);

/* Such as "http://127.0.0.1:8787" and "unix:/run/…/http.sock". (transfer full) */
char **hw_http_server_get_uris (HwHttpServer *self);
/* The first of them on loopback. (transfer none) (nullable) */
const char *hw_http_server_get_loopback_uri (HwHttpServer *self);
/* (transfer none) */
HwHttpContext *hw_http_server_get_context (HwHttpServer *self);

/* Stops accepting connections, and serves those that are there. */
void hw_http_server_stop_listening (HwHttpServer *self);

/* Stops accepting, ends idle connections, refuses further requests. Streams end with their bus,
 * within the drain window. */
void hw_http_server_shut_down (HwHttpServer *self);

/* TRUE while nobody is connected. */
gboolean hw_http_server_is_idle (HwHttpServer *self);
guint hw_http_server_get_n_connections (HwHttpServer *self);
/* The number of connections that have ended since the start. */
guint64 hw_http_server_get_n_closed (HwHttpServer *self);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <gio/gio.h>
#include <netinet/in.h>

G_BEGIN_DECLS

/* An address outside loopback needs this beginning, because nothing encrypts its traffic. */
#define HW_HTTP_PLAIN "plain://"
#define HW_HTTP_TLS   "https://"

/* Where connections come from: the entrance asks more of some than of others. */
typedef struct
{
  gboolean is_unix;
  gboolean is_tls;                /* only in the kind of a listener and of its connections */
  gboolean is_loopback;           /* TCP: bound to a loopback address */
  guint16 port;                   /* TCP */
  char address[INET6_ADDRSTRLEN]; /* TCP */
} HwListenerKind;

/* Describes our end of the socket @fd. A listener on all addresses has another for each peer. */
HwListenerKind hw_http_listener_kind_of (int fd);

#define HW_TYPE_HTTP_LISTENER (hw_http_listener_get_type ())
G_DECLARE_FINAL_TYPE (HwHttpListener, hw_http_listener, HW, HTTP_LISTENER, GObject)

/**
 * HwHttpListener:
 *
 * A listening socket. A turn of the main loop accepts a bounded number of connections. Without free
 * descriptors the listener pauses for 200 ms.
 */

/* @fd: (transfer full): connected and non-blocking. @uid: of the peer; HW_UID_NOBODY over TCP. */
typedef void (*HwHttpAccepted) (HwHttpListener *listener, int fd, guint32 uid, gpointer user_data);

/* The functions below return (transfer full) (nullable): NULL with an error of G_IO_ERROR, such as
 * ADDRESS_IN_USE. */
HwHttpListener *hw_http_listener_new_unix (const char *path, mode_t mode, GError **error);
/* @missing: (out): if the machine lacks the address, is set to its host as a URI has it, also on
 * failure. The listener then serves the address as soon as it appears. */
HwHttpListener *hw_http_listener_new_tcp (const char *address, char **missing, GError **error);
/* @fd: (transfer full): also on failure. */
HwHttpListener *hw_http_listener_new_fd (int fd, GError **error);

/* Whether hw_http_listener_new_tcp() understands @text. */
gboolean hw_http_listener_check_address (const char *text, GError **error);
/* Refuses a list that has an address twice, unless its port is 0. */
gboolean hw_http_listener_check_distinct (char **addresses, GError **error);

/* Starts accepting; @user_data outlives the listener. */
void hw_http_listener_start (HwHttpListener *self, HwHttpAccepted accepted, gpointer user_data);
/* Stops for good, and removes its own Unix socket from the file system. */
void hw_http_listener_stop (HwHttpListener *self);

const char *hw_http_listener_get_uri (HwHttpListener *self);
const HwListenerKind *hw_http_listener_get_kind (HwHttpListener *self);

G_END_DECLS

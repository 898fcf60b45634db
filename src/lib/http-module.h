/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <gio/gio.h>

G_BEGIN_DECLS

/* The server's certificate was rejected. The code is its GTlsCertificateFlags. */
#define HW_WEB_CERTIFICATE_ERROR g_quark_from_string ("hw-web-certificate-error-quark")

/* A request. The strings are borrowed while it is being handed over. */
typedef struct
{
  const char *method;
  const char *path;     /* with the query, escaped */
  const char *accept;   /* nullable */
  GBytes *body;         /* nullable: JSON */
  const char *key;      /* nullable: Idempotency-Key */
  const char *position; /* nullable: Last-Event-ID */
  gboolean is_stream;   /* the caller reads the answer piece by piece */
  gboolean is_retried;  /* the caller sends it again if the connection breaks */
  int receive_bytes;    /* SO_RCVBUF; 0: as the kernel likes */
} HwWebRequest;

/* All that the library needs of libsoup. libheadway-http.so exports it (decision 171). */
typedef struct
{
  /* @socket_path: (nullable): a Unix socket for all requests. @authorities: (nullable): replaces
   * those of the system. */
  GObject *(*create_session) (const char *socket_path,
                              gboolean may_use_proxy,
                              GTlsDatabase *authorities);
  /* @token: "" for none. @may_reuse: a kept connection will do. */
  void (*send) (GObject *session,
                GUri *uri,
                const char *token,
                const HwWebRequest *request,
                gboolean may_reuse,
                GCancellable *cancellable,
                GAsyncReadyCallback callback,
                gpointer user_data);
  /* Shuts down the sending side of the connection of the request with this cancellable, as soon as
   * the request has been sent. Not for TLS. */
  void (*hang_up) (GCancellable *cancellable);
  /* Cuts the body of an error at 1 MiB. Any other fails above 256 MiB with MESSAGE_TOO_LARGE. */
  GBytes *(*finish_body) (GObject *session, GAsyncResult *result, GError **error);
  GInputStream *(*finish_stream) (GObject *session, GAsyncResult *result, GError **error);
  guint (*get_status) (GObject *session, GAsyncResult *result);
  const char *(*get_header) (GObject *session, GAsyncResult *result, const char *name);
  /* `Retry-After` in either of its forms; -1 if it is absent or invalid. */
  gint64 (*get_retry_after_ms) (GObject *session, GAsyncResult *result);
} HwWebModule;

extern const HwWebModule headway_http_module;

G_END_DECLS

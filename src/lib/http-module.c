/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* libheadway-http.so: the only file of the library that knows libsoup. */
#include "config.h"

#include "lib/http-module.h"

#include <gio/gunixsocketaddress.h>
#include <libsoup/soup.h>
#include <sys/socket.h>

#define IS_HANDSHAKING "headway-is-handshaking"

/* The idle timer of libsoup can close a connection that it has just reused, if the timer ran out
 * while nobody iterated the pump. http.c therefore limits the idle time. */
static GObject *
create_session (const char *socket_path, gboolean may_use_proxy, GTlsDatabase *authorities)
{
  g_autoptr (GSocketAddress) address = NULL;
  SoupSession *session;

  if (socket_path != NULL)
    address = g_unix_socket_address_new (socket_path);
  session =
    soup_session_new_with_options ("remote-connectable", address, "timeout", 0, "idle-timeout", 0,
                                   "user-agent", "headway/" PACKAGE_VERSION, NULL);
  if (!may_use_proxy)
    soup_session_set_proxy_resolver (session, NULL);
  if (authorities != NULL)
    soup_session_set_tls_database (session, authorities);
  return G_OBJECT (session);
}

static void
on_network (SoupMessage *message, GSocketClientEvent event, GIOStream *stream, gpointer bytes)
{
  /* The kernel reads the size of the buffer while it connects. */
  if (event == G_SOCKET_CLIENT_CONNECTING && bytes != NULL && G_IS_SOCKET_CONNECTION (stream))
    g_socket_set_option (g_socket_connection_get_socket (G_SOCKET_CONNECTION (stream)), SOL_SOCKET,
                         SO_RCVBUF, GPOINTER_TO_INT (bytes), NULL);
  if (event == G_SOCKET_CLIENT_TLS_HANDSHAKING)
    {
      /* To ask for a client certificate, the thread of the handshake would take over the pump. */
      g_tls_connection_set_interaction (G_TLS_CONNECTION (stream), NULL);
      /* libsoup 3.2 never ends a request whose HTTP/2 connection fails at its start. */
      g_tls_connection_set_advertised_protocols (G_TLS_CONNECTION (stream),
                                                 (const char *const[]){ "http/1.1", NULL });
    }
  g_object_set_data (G_OBJECT (message), IS_HANDSHAKING,
                     GINT_TO_POINTER (event == G_SOCKET_CLIENT_TLS_HANDSHAKING));
}

/* A 204 has no Content-Length, so libsoup would take it for a response that ends the connection. */
static void
on_no_content (SoupMessage *message, gpointer unused)
{
  soup_message_headers_set_content_length (soup_message_get_response_headers (message), 0);
}

static void
add_header (SoupMessage *message, const char *name, const char *value)
{
  if (value != NULL)
    soup_message_headers_replace (soup_message_get_request_headers (message), name, value);
}

static void
send_request (GObject *session,
              GUri *uri,
              const char *token,
              const HwWebRequest *request,
              gboolean may_reuse,
              GCancellable *cancellable,
              GAsyncReadyCallback callback,
              gpointer user_data)
{
  g_autoptr (SoupMessage) message = soup_message_new_from_uri (request->method, uri);
  g_autofree char *bearer = *token != '\0' ? g_strconcat ("Bearer ", token, NULL) : NULL;

  soup_message_add_flags (message, SOUP_MESSAGE_NO_REDIRECT);
  /* Despite its name, this flag only allows a kept connection. libsoup repeats by the method. */
  soup_message_add_flags (message,
                          may_reuse ? SOUP_MESSAGE_IDEMPOTENT : SOUP_MESSAGE_NEW_CONNECTION);
  soup_message_add_status_code_handler (message, "got-headers", SOUP_STATUS_NO_CONTENT,
                                        G_CALLBACK (on_no_content), NULL);
  add_header (message, "Authorization", bearer);
  add_header (message, "Idempotency-Key", request->key);
  add_header (message, "Last-Event-ID", request->position);
  add_header (message, "Accept", request->accept);
  /* libsoup needs two system calls for each chunk, and headwayd makes a chunk of each event. */
  add_header (message, "Prefer", request->accept != NULL ? "unchunked" : NULL);
  if (request->body != NULL)
    soup_message_set_request_body_from_bytes (message, "application/json", request->body);
  g_signal_connect (message, "network-event", G_CALLBACK (on_network),
                    GINT_TO_POINTER (request->receive_bytes));
  if (request->is_stream)
    soup_session_send_async (SOUP_SESSION (session), message, G_PRIORITY_DEFAULT, cancellable,
                             callback, user_data);
  else
    soup_session_send_and_read_async (SOUP_SESSION (session), message, G_PRIORITY_DEFAULT,
                                      cancellable, callback, user_data);
}

/* Nothing is sent before the end of the handshake. With GnuTLS, a connection that ends during it
 * gives NOT_TLS. An alert or an HTTP response gives MISC, as a cut record does later. */
static void
refine_error (GObject *session, GAsyncResult *result, GError **error)
{
  SoupMessage *message = soup_session_get_async_result_message (SOUP_SESSION (session), result);
  GError *failure = error != NULL ? *error : NULL;

  if (!g_object_get_data (G_OBJECT (message), IS_HANDSHAKING))
    {
      /* Here this error is a guess, and the request may have been executed. */
      if (g_error_matches (failure, G_TLS_ERROR, G_TLS_ERROR_CERTIFICATE_REQUIRED))
        failure->code = G_TLS_ERROR_MISC;
    }
  else if (g_error_matches (failure, G_TLS_ERROR, G_TLS_ERROR_MISC))
    failure->code = soup_message_get_tls_peer_certificate (message) != NULL ? G_TLS_ERROR_HANDSHAKE
                                                                            : G_TLS_ERROR_NOT_TLS;
  else if (g_error_matches (failure, G_TLS_ERROR, G_TLS_ERROR_NOT_TLS) ||
           g_error_matches (failure, G_IO_ERROR, G_IO_ERROR_CONNECTION_CLOSED))
    *failure = (GError){ G_IO_ERROR, G_IO_ERROR_CONNECTION_REFUSED, failure->message };
}

static GBytes *
finish_body (GObject *session, GAsyncResult *result, GError **error)
{
  GBytes *body = soup_session_send_and_read_finish (SOUP_SESSION (session), result, error);

  refine_error (session, result, error);
  return body;
}

static GInputStream *
finish_stream (GObject *session, GAsyncResult *result, GError **error)
{
  GInputStream *stream = soup_session_send_finish (SOUP_SESSION (session), result, error);

  refine_error (session, result, error);
  return stream;
}

static guint
get_status (GObject *session, GAsyncResult *result)
{
  return soup_message_get_status (
    soup_session_get_async_result_message (SOUP_SESSION (session), result));
}

static const char *
get_header (GObject *session, GAsyncResult *result, const char *name)
{
  SoupMessage *message = soup_session_get_async_result_message (SOUP_SESSION (session), result);

  return soup_message_headers_get_one (soup_message_get_response_headers (message), name);
}

static gint64
get_retry_after_ms (GObject *session, GAsyncResult *result)
{
  const char *value = get_header (session, result, "Retry-After");
  g_autoptr (GDateTime) date = NULL;
  guint64 seconds;

  if (value == NULL)
    return -1;
  if (g_ascii_string_to_unsigned (value, 10, 0, G_MAXUINT32, &seconds, NULL))
    return (gint64) seconds * 1000;
  date = soup_date_time_new_from_http_string (value);
  return date != NULL ? MAX (g_date_time_to_unix (date) * 1000 - g_get_real_time () / 1000, 0) : -1;
}

/* GIOModule needs these two. */
void
g_io_module_load (GIOModule *module)
{
}

void
g_io_module_unload (GIOModule *module)
{
}

const HwWebModule headway_http_module = {
  create_session, send_request, finish_body,        finish_stream,
  get_status,     get_header,   get_retry_after_ms,
};

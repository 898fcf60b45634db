/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* libheadway-http.so: the only file of the library that knows libsoup. */
#include "config.h"

#include "lib/http-module.h"

#include <gio/gunixsocketaddress.h>
#include <libsoup/soup.h>
#include <sys/socket.h>

#define PROTOCOL_KEY "headway-protocol"
/* Of a cancellable: the task of its request, while that is under way. */
#define TASK_KEY "headway-task"
/* Of a session: GSocket (owned) by the id of its connection, for Unix sockets. */
#define SOCKETS_KEY "headway-sockets"

/* A Unix socket whose listen queue is full refuses at once, where TCP would keep trying. These
 * attempts last about 10 s. */
#define CONNECT_ATTEMPTS     100
#define CONNECT_PAUSE_MAX_MS 200

/* These count the bytes of a body after libsoup has decompressed it. */
#define ERROR_PAGE_BYTES_MAX ((gsize) 1024 * 1024)
#define ANSWER_BYTES_MAX     ((gsize) 256 * 1024 * 1024)
#define PIECE_BYTES          ((gsize) 64 * 1024)

/* What the server selected for the last TLS connection that a session has used. */
typedef enum
{
  PROTOCOL_HTTP1, /* also before the first handshake */
  PROTOCOL_HTTP2,
  PROTOCOL_NONE,
} Protocol;

/* The data of a request's task.
 *
 * With HTTP/2, libsoup 3.2 never ends a request after a failed write, and notices a cancellation
 * only when data arrives. So a request offers only HTTP/1.1, and starts again with all protocols if
 * the server does not select it. */
typedef struct
{
  SoupMessage *message;      /* owned */
  GBytes *body;              /* owned, nullable */
  GCancellable *cancellable; /* owned: the one that libsoup sees */
  GByteArray *answer;        /* owned, nullable: what has been read of the response */
  int receive_bytes;
  guint n_attempts; /* that have found the listen queue full */
  gboolean is_stream;
  gboolean offers_all;
  gboolean is_handshaking;
  gboolean is_written;
  gboolean is_hung_up;
  GTlsCertificateFlags certificate_faults;
  gboolean is_declined; /* the server has not selected HTTP/1.1, and nothing was sent */
} Exchange;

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
  if (socket_path != NULL)
    g_object_set_data_full (G_OBJECT (session), SOCKETS_KEY,
                            g_hash_table_new_full (NULL, NULL, NULL, g_object_unref),
                            (GDestroyNotify) g_hash_table_unref);
  if (!may_use_proxy)
    soup_session_set_proxy_resolver (session, NULL);
  if (authorities != NULL)
    soup_session_set_tls_database (session, authorities);
  return G_OBJECT (session);
}

static Protocol
get_protocol (SoupSession *session)
{
  return GPOINTER_TO_UINT (g_object_get_data (G_OBJECT (session), PROTOCOL_KEY));
}

static void
on_handshaked (Exchange *self, GObject *session, GIOStream *stream)
{
  const char *name = g_tls_connection_get_negotiated_protocol (G_TLS_CONNECTION (stream));
  Protocol protocol = name == NULL               ? PROTOCOL_NONE
                      : g_str_equal (name, "h2") ? PROTOCOL_HTTP2
                                                 : PROTOCOL_HTTP1;

  self->is_declined = !self->offers_all && protocol == PROTOCOL_NONE;
  if (self->is_declined)
    g_output_stream_close (g_io_stream_get_output_stream (stream), NULL, NULL);
  else
    g_object_set_data (session, PROTOCOL_KEY, GUINT_TO_POINTER (protocol));
}

static gboolean
is_closed (gpointer id, gpointer socket, gpointer unused)
{
  return g_socket_is_closed (socket);
}

/* libsoup reveals a socket only to the message for which it connects. */
static void
remember_socket (GObject *session, SoupMessage *message, GIOStream *stream)
{
  GHashTable *sockets = g_object_get_data (session, SOCKETS_KEY);

  if (sockets == NULL || !G_IS_SOCKET_CONNECTION (stream))
    return;
  g_hash_table_foreach_remove (sockets, is_closed, NULL);
  g_hash_table_insert (sockets, GSIZE_TO_POINTER (soup_message_get_connection_id (message)),
                       g_object_ref (
                         g_socket_connection_get_socket (G_SOCKET_CONNECTION (stream))));
}

static void
on_network (SoupMessage *message, GSocketClientEvent event, GIOStream *stream, gpointer user_data)
{
  Exchange *self = g_task_get_task_data (user_data);

  /* The kernel reads the size of the buffer while it connects. */
  if (event == G_SOCKET_CLIENT_CONNECTING && self->receive_bytes != 0 &&
      G_IS_SOCKET_CONNECTION (stream))
    g_socket_set_option (g_socket_connection_get_socket (G_SOCKET_CONNECTION (stream)), SOL_SOCKET,
                         SO_RCVBUF, self->receive_bytes, NULL);
  if (event == G_SOCKET_CLIENT_COMPLETE)
    remember_socket (g_task_get_source_object (user_data), message, stream);
  self->is_handshaking = event == G_SOCKET_CLIENT_TLS_HANDSHAKING;
  if (self->is_handshaking)
    {
      /* To ask for a client certificate, the thread of the handshake would take over the pump. */
      g_tls_connection_set_interaction (G_TLS_CONNECTION (stream), NULL);
      if (!self->offers_all)
        g_tls_connection_set_advertised_protocols (G_TLS_CONNECTION (stream),
                                                   (const char *const[]){ "http/1.1", NULL });
    }
  if (event == G_SOCKET_CLIENT_TLS_HANDSHAKED)
    on_handshaked (self, g_task_get_source_object (user_data), stream);
}

/* libsoup does not keep the faults of a certificate that it has rejected. */
static gboolean
on_bad_certificate (GTask *task, GTlsCertificate *certificate, GTlsCertificateFlags faults)
{
  ((Exchange *) g_task_get_task_data (task))->certificate_faults = faults;
  return FALSE;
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
shut_down_if_due (GTask *task)
{
  Exchange *self = g_task_get_task_data (task);
  GHashTable *sockets = g_object_get_data (g_task_get_source_object (task), SOCKETS_KEY);
  gpointer id = GSIZE_TO_POINTER (soup_message_get_connection_id (self->message));
  GSocket *socket = sockets != NULL ? g_hash_table_lookup (sockets, id) : NULL;

  /* The connection of a message that has its answer may be in use for another one. */
  if (socket == NULL || !self->is_written || !self->is_hung_up ||
      soup_message_get_status (self->message) != 0)
    return;
  /* This keeps libsoup from using the connection again. */
  add_header (self->message, "Connection", "close");
  g_socket_shutdown (socket, FALSE, TRUE, NULL);
}

static void
on_written (GTask *task)
{
  ((Exchange *) g_task_get_task_data (task))->is_written = TRUE;
  shut_down_if_due (task);
}

static void
hang_up (GCancellable *cancellable)
{
  GTask *task = g_object_get_data (G_OBJECT (cancellable), TASK_KEY);

  if (task == NULL)
    return;
  ((Exchange *) g_task_get_task_data (task))->is_hung_up = TRUE;
  shut_down_if_due (task);
}

static gboolean
cancel_now (gpointer cancellable)
{
  g_cancellable_cancel (cancellable);
  return G_SOURCE_REMOVE;
}

/* Up to 3.6.5, libsoup frees a request twice if it is cancelled after its response header has been
 * read, and before the idle source that reports this has run. A lower priority lets that source
 * run first. */
static void
on_cancelled (GTask *task)
{
  Exchange *self = g_task_get_task_data (task);
  g_autoptr (GSource) later = NULL;

  if (soup_message_get_status (self->message) == 0)
    {
      g_cancellable_cancel (self->cancellable);
      return;
    }
  later = g_idle_source_new ();
  g_source_set_callback (later, cancel_now, g_object_ref (self->cancellable), g_object_unref);
  g_source_attach (later, g_task_get_context (task));
}

/* Nothing is sent before the end of the handshake. With GnuTLS, a connection that ends during it
 * gives NOT_TLS. An alert or an HTTP response gives MISC, as a cut record does later. */
static void
refine_error (Exchange *self, GError *error)
{
  gboolean is_early = soup_message_get_tls_peer_certificate (self->message) == NULL;

  if (g_error_matches (error, G_TLS_ERROR, G_TLS_ERROR_BAD_CERTIFICATE) &&
      self->certificate_faults != 0)
    *error = (GError){ HW_WEB_CERTIFICATE_ERROR, (int) self->certificate_faults, error->message };
  else if (!self->is_handshaking)
    {
      /* Here this error is a guess, and the request may have been executed. */
      if (g_error_matches (error, G_TLS_ERROR, G_TLS_ERROR_CERTIFICATE_REQUIRED))
        error->code = G_TLS_ERROR_MISC;
    }
  else if (g_error_matches (error, G_TLS_ERROR, G_TLS_ERROR_MISC))
    {
      self->is_declined = is_early;
      error->code = is_early ? G_TLS_ERROR_NOT_TLS : G_TLS_ERROR_HANDSHAKE;
    }
  else if (g_error_matches (error, G_TLS_ERROR, G_TLS_ERROR_NOT_TLS) ||
           g_error_matches (error, G_IO_ERROR, G_IO_ERROR_CONNECTION_CLOSED))
    {
      self->is_declined = is_early;
      *error = (GError){ G_IO_ERROR, G_IO_ERROR_CONNECTION_REFUSED, error->message };
    }
}

static void
copy_header (const char *name, const char *value, gpointer message)
{
  add_header (message, name, value);
}

/* libsoup may still have the failed message in its queue, and would then refuse it. */
static void
renew_message (Exchange *self)
{
  g_autoptr (SoupMessage) old = self->message;

  self->message =
    soup_message_new_from_uri (soup_message_get_method (old), soup_message_get_uri (old));
  soup_message_set_flags (self->message, SOUP_MESSAGE_NO_REDIRECT | SOUP_MESSAGE_NEW_CONNECTION);
  soup_message_headers_foreach (soup_message_get_request_headers (old), copy_header, self->message);
}

static void start (GTask *task);

static gboolean
on_paused (gpointer task)
{
  g_object_set_data (G_OBJECT (g_task_get_cancellable (task)), TASK_KEY, NULL);
  if (g_task_return_error_if_cancelled (task))
    return G_SOURCE_REMOVE;
  g_main_context_push_thread_default (g_task_get_context (task));
  renew_message (g_task_get_task_data (task));
  start (task);
  g_main_context_pop_thread_default (g_task_get_context (task));
  return G_SOURCE_REMOVE;
}

static void
start_later (GTask *task)
{
  GCancellable *cancellable = g_task_get_cancellable (task);
  g_autoptr (GSource) pause =
    g_timeout_source_new ((guint) g_random_int_range (1, CONNECT_PAUSE_MAX_MS));
  g_autoptr (GSource) cancelled = g_cancellable_source_new (cancellable);

  g_object_set_data (G_OBJECT (cancellable), TASK_KEY, task);
  g_source_set_dummy_callback (cancelled);
  g_source_add_child_source (pause, cancelled);
  g_task_attach_source (task, pause, on_paused);
}

static void
disconnect_task (GTask *task)
{
  g_object_set_data (G_OBJECT (g_task_get_cancellable (task)), TASK_KEY, NULL);
  g_signal_handlers_disconnect_by_data (((Exchange *) g_task_get_task_data (task))->message, task);
}

/* @size: of @piece, 0 at the end of the body, or -1 with @error. Returns: FALSE if the task has
 * ended. */
static gboolean
add_piece (GTask *task, GInputStream *stream, const void *piece, gssize size, GError *error)
{
  Exchange *self = g_task_get_task_data (task);
  gboolean is_success = SOUP_STATUS_IS_SUCCESSFUL (soup_message_get_status (self->message));
  gsize limit = is_success ? ANSWER_BYTES_MAX : ERROR_PAGE_BYTES_MAX;
  gssize room = (gssize) (limit - self->answer->len);

  if (size > 0)
    g_byte_array_append (self->answer, piece, (guint) MIN (size, room));
  if (size > 0 && size <= room)
    return TRUE;
  /* This does not wait for the rest of a body, and frees the connection for the next request. */
  g_input_stream_close (stream, self->cancellable, NULL);
  disconnect_task (task);
  if (size < 0)
    {
      refine_error (self, error);
      g_task_return_error (task, g_error_copy (error));
    }
  else if (size > room && is_success)
    g_task_return_new_error (task, G_IO_ERROR, G_IO_ERROR_MESSAGE_TOO_LARGE, "too large");
  else
    g_task_return_pointer (task, g_byte_array_free_to_bytes (g_steal_pointer (&self->answer)),
                           (GDestroyNotify) g_bytes_unref);
  return FALSE;
}

static void read_piece (GTask *task, GInputStream *stream);

static void
on_piece (GObject *source, GAsyncResult *result, gpointer user_data)
{
  GInputStream *stream = G_INPUT_STREAM (source);
  g_autoptr (GTask) task = user_data;
  g_autoptr (GError) error = NULL;
  g_autoptr (GBytes) piece = g_input_stream_read_bytes_finish (stream, result, &error);
  gssize size = piece != NULL ? (gssize) g_bytes_get_size (piece) : -1;

  if (add_piece (task, stream, size > 0 ? g_bytes_get_data (piece, NULL) : NULL, size, error))
    read_piece (task, stream);
}

static void
read_piece (GTask *task, GInputStream *stream)
{
  Exchange *self = g_task_get_task_data (task);

  g_input_stream_read_bytes_async (stream, PIECE_BYTES, G_PRIORITY_DEFAULT, self->cancellable,
                                   on_piece, g_object_ref (task));
}

/* A short body arrives with its header. Reading it and its end asynchronously would cost two tasks
 * and two iterations of the main context. */
static void
read_body (GTask *task, GInputStream *stream)
{
  Exchange *self = g_task_get_task_data (task);
  gboolean can_poll = G_IS_POLLABLE_INPUT_STREAM (stream) &&
                      g_pollable_input_stream_can_poll (G_POLLABLE_INPUT_STREAM (stream));
  char piece[4096];

  self->answer = g_byte_array_new ();
  while (can_poll && self->answer->len < PIECE_BYTES)
    {
      g_autoptr (GError) error = NULL;
      gssize size =
        g_pollable_stream_read (stream, piece, sizeof piece, FALSE, self->cancellable, &error);

      if (g_error_matches (error, G_IO_ERROR, G_IO_ERROR_WOULD_BLOCK))
        break;
      if (!add_piece (task, stream, piece, size, error))
        return;
    }
  read_piece (task, stream);
}

static void
on_sent (GObject *source, GAsyncResult *result, gpointer user_data)
{
  g_autoptr (GTask) task = user_data;
  Exchange *self = g_task_get_task_data (task);
  g_autoptr (GError) error = NULL;
  g_autoptr (GInputStream) stream =
    soup_session_send_finish (SOUP_SESSION (source), result, &error);

  if (stream != NULL && !self->is_stream)
    {
      read_body (task, stream);
      return;
    }
  disconnect_task (task);
  if (stream != NULL)
    {
      g_task_return_pointer (task, g_steal_pointer (&stream), g_object_unref);
      return;
    }
  refine_error (self, error);
  if (self->is_declined && !self->offers_all)
    {
      self->offers_all = TRUE;
      self->is_handshaking = FALSE;
      renew_message (self);
      start (task);
    }
  else if (g_error_matches (error, G_IO_ERROR, G_IO_ERROR_WOULD_BLOCK) && !self->is_written &&
           ++self->n_attempts < CONNECT_ATTEMPTS)
    start_later (task);
  else
    g_task_return_error (task, g_steal_pointer (&error));
}

static void
start (GTask *task)
{
  SoupSession *session = g_task_get_source_object (task);
  Exchange *self = g_task_get_task_data (task);

  g_signal_connect (self->message, "network-event", G_CALLBACK (on_network), task);
  g_signal_connect_swapped (self->message, "accept-certificate", G_CALLBACK (on_bad_certificate),
                            task);
  g_signal_connect_swapped (self->message, "wrote-body", G_CALLBACK (on_written), task);
  g_object_set_data (G_OBJECT (g_task_get_cancellable (task)), TASK_KEY, task);
  soup_message_add_status_code_handler (self->message, "got-headers", SOUP_STATUS_NO_CONTENT,
                                        G_CALLBACK (on_no_content), NULL);
  if (self->body != NULL)
    soup_message_set_request_body_from_bytes (self->message, "application/json", self->body);
  soup_session_send_async (session, self->message, G_PRIORITY_DEFAULT, self->cancellable, on_sent,
                           g_object_ref (task));
}

static void
exchange_free (gpointer data)
{
  Exchange *self = data;

  g_object_unref (self->message);
  g_object_unref (self->cancellable);
  g_clear_pointer (&self->body, g_bytes_unref);
  g_clear_pointer (&self->answer, g_byte_array_unref);
  g_free (self);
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
  g_autoptr (GTask) task = g_task_new (session, cancellable, callback, user_data);
  g_autofree char *bearer = *token != '\0' ? g_strconcat ("Bearer ", token, NULL) : NULL;
  SoupMessage *message = soup_message_new_from_uri (request->method, uri);
  Protocol protocol = get_protocol (SOUP_SESSION (session));
  Exchange exchange = { .message = message,
                        .body = request->body != NULL ? g_bytes_ref (request->body) : NULL,
                        .cancellable = g_cancellable_new (),
                        .receive_bytes = request->receive_bytes,
                        .is_stream = request->is_stream,
                        .offers_all = protocol == PROTOCOL_NONE };

  g_task_set_task_data (task, g_memdup2 (&exchange, sizeof exchange), exchange_free);
  g_signal_connect_object (cancellable, "cancelled", G_CALLBACK (on_cancelled), task,
                           G_CONNECT_SWAPPED);
  if (g_cancellable_is_cancelled (cancellable))
    on_cancelled (task);
  soup_message_add_flags (message, SOUP_MESSAGE_NO_REDIRECT);
  /* Despite its name, this flag only allows a kept connection. libsoup repeats by the method.
   * With HTTP/2, a kept connection risks a failed write, so libsoup's default stays. */
  if (!may_reuse)
    soup_message_add_flags (message, SOUP_MESSAGE_NEW_CONNECTION);
  else if (protocol != PROTOCOL_HTTP2)
    soup_message_add_flags (message, SOUP_MESSAGE_IDEMPOTENT);
  add_header (message, "Authorization", bearer);
  add_header (message, "Idempotency-Key", request->key);
  add_header (message, "Last-Event-ID", request->position);
  add_header (message, "Accept", request->accept);
  /* libsoup needs two system calls for each chunk, and headwayd makes a chunk of each event. */
  add_header (message, "Prefer", request->accept != NULL ? "unchunked" : NULL);
  start (task);
}

static GBytes *
finish_body (GObject *session, GAsyncResult *result, GError **error)
{
  return g_task_propagate_pointer (G_TASK (result), error);
}

static GInputStream *
finish_stream (GObject *session, GAsyncResult *result, GError **error)
{
  return g_task_propagate_pointer (G_TASK (result), error);
}

static SoupMessage *
get_message (GAsyncResult *result)
{
  return ((Exchange *) g_task_get_task_data (G_TASK (result)))->message;
}

static guint
get_status (GObject *session, GAsyncResult *result)
{
  return soup_message_get_status (get_message (result));
}

static const char *
get_header (GObject *session, GAsyncResult *result, const char *name)
{
  return soup_message_headers_get_one (soup_message_get_response_headers (get_message (result)),
                                       name);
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
  create_session, send_request, hang_up,    finish_body,
  finish_stream,  get_status,   get_header, get_retry_after_ms,
};

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/exchange.h"

#include <string.h>

/* --- The input stream ----------------------------------------------------------------------- */

#define HW_TYPE_FEED_STREAM (hw_feed_stream_get_type ())
G_DECLARE_FINAL_TYPE (HwFeedStream, hw_feed_stream, HW, FEED_STREAM, GInputStream)

/* A pollable stream over borrowed bytes. When they are used up it would block, and never ends. */
struct _HwFeedStream
{
  GInputStream parent_instance;

  const char *bytes; /* borrowed, nullable */
  gsize length;
  GSource *source; /* owned, nullable: the last one that was asked for */
};

static void hw_feed_stream_pollable_init (GPollableInputStreamInterface *iface);

/* NOLINTNEXTLINE(performance-no-int-to-ptr): GLib's macro */
G_DEFINE_FINAL_TYPE_WITH_CODE (HwFeedStream,
                               hw_feed_stream,
                               G_TYPE_INPUT_STREAM,
                               G_IMPLEMENT_INTERFACE (G_TYPE_POLLABLE_INPUT_STREAM,
                                                      hw_feed_stream_pollable_init))

static gssize
feed_read (
  GInputStream *stream, void *buffer, gsize count, GCancellable *cancellable, GError **error)
{
  HwFeedStream *self = HW_FEED_STREAM (stream);
  gsize n = MIN (count, self->length);

  if (n == 0)
    {
      g_set_error_literal (error, G_IO_ERROR, G_IO_ERROR_WOULD_BLOCK, "no input yet");
      return -1;
    }
  memcpy (buffer, self->bytes, n);
  self->bytes += n;
  self->length -= n;
  return (gssize) n;
}

static gboolean
feed_is_readable (GPollableInputStream *stream)
{
  return HW_FEED_STREAM (stream)->length > 0;
}

static GSource *
feed_create_source (GPollableInputStream *stream, GCancellable *cancellable)
{
  HwFeedStream *self = HW_FEED_STREAM (stream);

  g_clear_pointer (&self->source, g_source_unref);
  self->source = g_pollable_source_new (G_OBJECT (self));
  g_source_set_ready_time (self->source, self->length > 0 ? 0 : -1);
  return g_source_ref (self->source);
}

static void
hw_feed_stream_pollable_init (GPollableInputStreamInterface *iface)
{
  iface->is_readable = feed_is_readable;
  iface->create_source = feed_create_source;
}

static void
hw_feed_stream_class_init (HwFeedStreamClass *klass)
{
  G_INPUT_STREAM_CLASS (klass)->read_fn = feed_read;
}

static void
hw_feed_stream_init (HwFeedStream *self)
{
}

/* --- The server ----------------------------------------------------------------------------- */

struct _HwSoupServer
{
  SoupServer *server;        /* owned */
  GMainContext *context;     /* owned: runs only while a function of an exchange waits for it */
  GSocketAddress *address;   /* owned: stands in for both ends */
  HwSoupExchange *accepting; /* borrowed, nullable */
};

struct _HwSoupExchange
{
  HwSoupServer *server;        /* borrowed, outlives self */
  SoupServerMessage *message;  /* owned, nullable */
  HwFeedStream *input;         /* owned */
  GMemoryOutputStream *output; /* owned */
  GByteArray *body;            /* borrowed while feeding */
  gboolean has_headers;
  gboolean is_complete; /* and the message is paused */
  gboolean is_over;     /* SoupServer has let go of the streams */
};

static void
on_got_headers (HwSoupExchange *self)
{
  self->has_headers = soup_server_message_get_status (self->message) == 0;
}

static void
on_got_chunk (HwSoupExchange *self, GBytes *chunk)
{
  g_byte_array_append (self->body, g_bytes_get_data (chunk, NULL),
                       (guint) g_bytes_get_size (chunk));
}

static void
on_got_body (HwSoupExchange *self)
{
  self->is_complete = TRUE;
  soup_server_message_pause (self->message);
}

static void
on_disconnected (HwSoupExchange *self)
{
  self->is_over = TRUE;
}

static void
on_request_started (HwSoupServer *server, SoupServerMessage *message)
{
  HwSoupExchange *self = g_steal_pointer (&server->accepting);

  g_return_if_fail (self != NULL);

  self->message = g_object_ref (message);
  soup_message_body_set_accumulate (soup_server_message_get_request_body (message), FALSE);
  g_signal_connect_swapped (message, "got-headers", G_CALLBACK (on_got_headers), self);
  g_signal_connect_swapped (message, "got-chunk", G_CALLBACK (on_got_chunk), self);
  g_signal_connect_swapped (message, "got-body", G_CALLBACK (on_got_body), self);
  g_signal_connect_swapped (message, "disconnected", G_CALLBACK (on_disconnected), self);
}

HwSoupServer *
hw_soup_server_new (void)
{
  HwSoupServer *self = g_new0 (HwSoupServer, 1);

  self->server = soup_server_new (NULL, NULL);
  self->context = g_main_context_new ();
  self->address = g_inet_socket_address_new_from_string ("127.0.0.1", 0);
  g_signal_connect_swapped (self->server, "request-started", G_CALLBACK (on_request_started), self);
  return self;
}

void
hw_soup_server_free (HwSoupServer *self)
{
  g_object_unref (self->server);
  g_main_context_unref (self->context);
  g_object_unref (self->address);
  g_free (self);
}

static void
run (HwSoupServer *self)
{
  g_main_context_push_thread_default (self->context);
  while (g_main_context_iteration (self->context, FALSE))
    ;
  g_main_context_pop_thread_default (self->context);
}

/* --- Exchanges ------------------------------------------------------------------------------ */

/* SoupServer refuses some valid targets, hosts and methods, and acts on headers such as Range. So
 * that HTTPS answers like HTTP, it learns only how the request and its response are framed.
 * Returns: (transfer full). */
static char *
build_block (const HwHttpHeader *header)
{
  g_autofree char *length =
    g_strdup_printf ("Content-Length: %" G_GUINT64_FORMAT, header->body_length);

  return g_strdup_printf ("%s / HTTP/1.%d\r\nHost: localhost\r\n%s\r\n\r\n",
                          g_str_equal (header->method, "HEAD") ? "HEAD" : "POST",
                          header->is_old ? 0 : 1,
                          header->is_chunked ? "Transfer-Encoding: chunked" : length);
}

/* A SoupServer without listeners of its own serves one request on each stream that it is given. */
HwSoupExchange *
hw_soup_exchange_new (HwSoupServer *server, const HwHttpHeader *header)
{
  HwSoupExchange *self = g_new0 (HwSoupExchange, 1);
  g_autofree char *block = build_block (header);
  g_autoptr (GIOStream) stream = NULL;

  self->server = server;
  self->input = g_object_new (HW_TYPE_FEED_STREAM, NULL);
  self->input->bytes = block;
  self->input->length = strlen (block);
  self->output = G_MEMORY_OUTPUT_STREAM (g_memory_output_stream_new_resizable ());
  stream = g_simple_io_stream_new (G_INPUT_STREAM (self->input), G_OUTPUT_STREAM (self->output));

  server->accepting = self;
  g_main_context_push_thread_default (server->context);
  soup_server_accept_iostream (server->server, stream, server->address, server->address, NULL);
  g_main_context_pop_thread_default (server->context);
  if (!self->has_headers)
    run (server);
  server->accepting = NULL;
  self->input->length = 0;
  if (self->has_headers && !self->is_over)
    return self;
  hw_soup_exchange_free (self);
  return NULL;
}

void
hw_soup_exchange_free (HwSoupExchange *self)
{
  if (self->message != NULL)
    {
      g_autoptr (GIOStream) stream = NULL;

      g_signal_handlers_disconnect_by_data (self->message, self);
      if (!self->is_over)
        stream = soup_server_message_steal_connection (self->message);
      g_object_unref (self->message);
    }
  /* The source and the stream refer to each other. */
  g_clear_pointer (&self->input->source, g_source_unref);
  g_object_unref (self->input);
  g_object_unref (self->output);
  g_free (self);
}

gboolean
hw_soup_exchange_feed (HwSoupExchange *self, const char *input, gsize length, GByteArray *body)
{
  HwFeedStream *stream = self->input;

  if (length == 0 || self->is_complete || self->is_over)
    return !self->is_over;
  stream->bytes = input;
  stream->length = length;
  self->body = body;
  if (stream->source != NULL && !g_source_is_destroyed (stream->source))
    g_source_set_ready_time (stream->source, 0);
  run (self->server);
  stream->length = 0;
  return !self->is_over;
}

gboolean
hw_soup_exchange_is_complete (const HwSoupExchange *self)
{
  return self->is_complete;
}

GString *
hw_soup_exchange_respond (HwSoupExchange *self, GString *answer)
{
  SoupMessageHeaders *headers = soup_server_message_get_response_headers (self->message);
  gsize head_length = hw_http_find_block (answer->str, answer->len);
  guint status = SOUP_STATUS_INTERNAL_SERVER_ERROR;

  soup_message_headers_clear (headers);
  soup_headers_parse_response (answer->str, (int) head_length, headers, NULL, &status, NULL);
  soup_server_message_set_status (self->message, status, hw_http_get_phrase (status));
  soup_message_body_append (soup_server_message_get_response_body (self->message), SOUP_MEMORY_COPY,
                            answer->str + head_length, answer->len - head_length);
  soup_server_message_unpause (self->message);
  run (self->server);
  return g_string_append_len (g_string_truncate (answer, 0),
                              g_memory_output_stream_get_data (self->output),
                              (gssize) g_memory_output_stream_get_data_size (self->output));
}

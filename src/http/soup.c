/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/soup.h"

#include <string.h>

/* The request that SoupServer is reading. SoupServer reads and writes memory, which never blocks,
 * so the whole exchange happens inside soup_server_accept_iostream() and can live on the stack. */
typedef struct
{
  HwHttpRequest *request; /* borrowed */
  HwSoupHandler handler;
  gboolean is_accepted;
} Exchange;

#define EXCHANGE_KEY "headway-exchange"

/* Header lines beyond this number are not passed to SoupServer, where each costs a microsecond. The
 * handler misses none of them, because it reads the header that headwayd has parsed. */
#define LINES_MAX 128

/* --- The request ----------------------------------------------------------------------------- */

/* Appends the request target as an escaped path and query. The original cannot be passed on,
 * because libsoup 3.2 refuses an absolute `https://` target, and GUri refuses a stray percent
 * sign. */
static void
append_target (GString *block, const HwHttpHeader *header)
{
  static const char digits[] = "0123456789ABCDEF";
  g_autofree char *target = g_strjoin ("?", header->path, header->query, NULL);

  for (const char *at = target; *at != '\0'; at++)
    if (g_ascii_isgraph (*at) &&
        (*at != '%' || (g_ascii_isxdigit (at[1]) && g_ascii_isxdigit (at[2]))))
      g_string_append_c (block, *at);
    else
      {
        const char escape[] = { '%', digits[(guchar) *at / 16], digits[*at & 15] };

        g_string_append_len (block, escape, sizeof escape);
      }
}

static gboolean
is_field (const char *line, const char *name)
{
  return g_ascii_strncasecmp (line, name, strlen (name)) == 0 && line[strlen (name)] == ':';
}

/* Returns: (transfer full): the request header for SoupServer to read. The fields that announce a
 * body are left out, because a subscription has no use for one and SoupServer would wait for it. */
static GBytes *
build_block (const HwHttpHeader *header)
{
  GString *block = g_string_new (header->method);
  const char *line = strchr (header->block, '\n') + 1;
  guint n_lines = 0;

  append_target (g_string_append_c (block, ' '), header);
  /* headwayd has already checked the host, so a fixed one is passed on. Clients of a Unix socket
   * send hosts such as `/run/http.sock` and `localhost:None`, and each version of SoupServer
   * refuses different ones. */
  g_string_append_printf (block, " HTTP/1.%d\r\nHost: localhost\r\n", header->is_old ? 0 : 1);
  for (const char *end; (end = strchr (line, '\n')) != NULL && n_lines++ < LINES_MAX;
       line = end + 1)
    if (!is_field (line, "Host") && !is_field (line, "Content-Length") &&
        !is_field (line, "Transfer-Encoding") && !is_field (line, "Expect") &&
        strcspn (line, "\r\n") > 0)
      g_string_append_len (block, line, end + 1 - line);
  return g_string_free_to_bytes (g_string_append (block, "\r\n"));
}

/* --- The response ---------------------------------------------------------------------------- */

/* SoupServer's part ends with the header: the hub writes the events of all streams. */
static void
steal (SoupServerMessage *message)
{
  g_object_unref (soup_server_message_steal_connection (message));
}

static void
on_request (SoupServer *server,
            SoupServerMessage *message,
            const char *path,
            GHashTable *query,
            gpointer user_data)
{
  Exchange *self = g_object_get_data (G_OBJECT (server), EXCHANGE_KEY);

  self->is_accepted =
    self->handler (self->request, soup_server_message_get_response_headers (message));
  soup_server_message_set_status (message, SOUP_STATUS_OK, NULL);
  /* The connection is taken as soon as the header is written. Any later, SoupServer would have
   * begun the body, and with HTTP/1.0 it ends a body by closing the connection. */
  g_signal_connect (message, "wrote-headers", G_CALLBACK (steal), NULL);
}

/* Without `raw-paths`, SoupServer would decode the path and refuse some names that `/session/`
 * accepts for a bus, such as one with `%00`. */
static SoupServer *
create_server (void)
{
  SoupServer *server = soup_server_new ("raw-paths", TRUE, NULL);

  soup_server_add_handler (server, "/bus", on_request, NULL, NULL);
  soup_server_add_handler (server, "/session", on_request, NULL, NULL);
  return server;
}

GString *
hw_soup_serve (HwHttpRequest *request, HwSoupHandler handler)
{
  HwHttpContext *context = request->context;
  g_autoptr (GBytes) block = build_block (&request->header);
  g_autoptr (GInputStream) input = g_memory_input_stream_new_from_bytes (block);
  g_autoptr (GOutputStream) output = g_memory_output_stream_new_resizable ();
  g_autoptr (GIOStream) stream = g_simple_io_stream_new (input, output);
  /* A placeholder for both ends of the stream; nothing connects to it. */
  g_autoptr (GSocketAddress) address = g_inet_socket_address_new_from_string ("127.0.0.1", 0);
  GMemoryOutputStream *head = G_MEMORY_OUTPUT_STREAM (output);
  Exchange exchange = { request, handler };

  context->n_soup_requests++;
  if (context->soup == NULL)
    context->soup = create_server ();
  g_object_set_data (G_OBJECT (context->soup), EXCHANGE_KEY, &exchange);
  soup_server_accept_iostream (context->soup, stream, address, address, NULL);
  g_object_set_data (G_OBJECT (context->soup), EXCHANGE_KEY, NULL);
  if (exchange.is_accepted)
    return g_string_new_len (g_memory_output_stream_get_data (head),
                             (gssize) g_memory_output_stream_get_data_size (head));
  /* A request that is still open was refused by SoupServer before it reached the handler. */
  if (hw_http_request_is_open (request))
    hw_http_request_answer_text (request, 400, "invalid_request", "the request is malformed");
  return NULL;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Prints the weather events of the bus "news" from Server-Sent Events, and resumes whenever the
 * stream breaks. An argument is the position after which it starts. Build it with:
 *
 *   cc -o c-sse c-sse.c $(pkg-config --cflags --libs libsoup-3.0 json-glib-1.0 gio-unix-2.0)
 */
#include <gio/gunixsocketaddress.h>
#include <json-glib/json-glib.h>
#include <libsoup/soup.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>

#define URL "http://localhost/bus/news/events?topic=weather.*"

typedef struct
{
  char *position; /* owned; the "id:" line of the last complete frame */
  guint64 retry_ms;
  gboolean is_bus_closed;
  gboolean is_refused;
} Reader;

static gboolean
handle_envelope (Reader *reader, const char *text, GError **error)
{
  g_autoptr (JsonNode) root = json_from_string (text, error);

  if (root == NULL)
    return FALSE;

  JsonObject *envelope = json_node_get_object (root);
  const char *type = json_object_get_string_member (envelope, "type");

  /* The event is printed as it came, because json-glib would change numbers beyond 64 bits. */
  if (json_object_has_member (envelope, "id"))
    {
      g_print ("%" G_GINT64_FORMAT " %s %s\n", json_object_get_int_member (envelope, "id"),
               json_object_get_string_member_with_default (envelope, "topic", type), text);
      return TRUE;
    }

  /* Without an id, it is a notice, such as a gap. */
  JsonNode *data = json_object_get_member (envelope, "data");
  g_autofree char *data_text = json_to_string (data, FALSE);

  g_printerr ("%s %s\n", type, data_text);
  if (g_str_equal (type, "closed"))
    {
      const char *reason = json_object_get_string_member (json_node_get_object (data), "reason");

      reader->is_bus_closed = g_str_equal (reason, "bus");
    }
  return TRUE;
}

/* Returns FALSE at the end of the stream too. headwayd puts an envelope on a single line. */
static gboolean
read_frame (Reader *reader, GDataInputStream *lines, GError **error)
{
  g_autoptr (GString) id = g_string_new (reader->position);
  g_autoptr (GString) data = g_string_new (NULL);

  for (;;)
    {
      g_autofree char *line = g_data_input_stream_read_line (lines, NULL, NULL, error);

      /* A frame that is cut off must not move the position, or its event would be skipped. */
      if (line == NULL)
        return FALSE;
      if (*line == '\0')
        break;
      if (g_str_has_prefix (line, "id: "))
        g_string_assign (id, line + strlen ("id: "));
      else if (g_str_has_prefix (line, "data: "))
        g_string_assign (data, line + strlen ("data: "));
      else if (g_str_has_prefix (line, "retry: "))
        reader->retry_ms = g_ascii_strtoull (line + strlen ("retry: "), NULL, 10);
    }

  /* json-glib refuses some valid JSON. Resuming before such an event would repeat it forever. */
  g_autoptr (GError) json_error = NULL;
  if (data->len > 0 && !handle_envelope (reader, data->str, &json_error))
    g_printerr ("cannot parse the event at %s: %s\n", id->str, json_error->message);

  g_free (reader->position);
  reader->position = g_strdup (id->str);
  return TRUE;
}

static void
read_stream (Reader *reader, SoupSession *session)
{
  g_autoptr (SoupMessage) message = soup_message_new (SOUP_METHOD_GET, URL);
  g_autoptr (GInputStream) body = NULL;
  g_autoptr (GDataInputStream) lines = NULL;
  g_autoptr (GError) error = NULL;

  soup_message_headers_replace (soup_message_get_request_headers (message), "Last-Event-ID",
                                reader->position);
  body = soup_session_send (session, message, NULL, &error);
  if (body == NULL)
    {
      g_printerr ("%s\n", error->message);
      return;
    }

  guint status = soup_message_get_status (message);
  lines = g_data_input_stream_new (body);
  if (status != SOUP_STATUS_OK)
    {
      g_autofree char *text = g_data_input_stream_read_line (lines, NULL, NULL, NULL);

      g_printerr ("status %u %s\n", status, text != NULL ? text : "");
      reader->is_refused = SOUP_STATUS_IS_CLIENT_ERROR (status) && status != 429;
      return;
    }

  while (read_frame (reader, lines, &error))
    continue;
  if (error != NULL)
    g_printerr ("%s\n", error->message);
}

int
main (int argc, char **argv)
{
  g_autofree char *path = g_build_filename (g_get_user_runtime_dir (), "headway/http.sock", NULL);
  g_autoptr (GSocketAddress) address = g_unix_socket_address_new (path);
  /* Over TCP, use soup_session_new (), and send the header "Authorization: Bearer TOKEN". */
  g_autoptr (SoupSession) session = soup_session_new_with_options ("remote-connectable", address,
                                                                   "proxy-resolver", NULL, NULL);
  Reader reader = { .position = g_strdup (argc > 1 ? argv[1] : "0"), .retry_ms = 1000 };

  setlocale (LC_ALL, "");
  for (;;)
    {
      read_stream (&reader, session);
      if (reader.is_bus_closed || reader.is_refused)
        break;
      /* A headwayd that is stopping waits for its subscribers to hang up. */
      soup_session_abort (session);
      g_usleep (reader.retry_ms * 1000);
    }
  g_free (reader.position);
  return reader.is_refused ? EXIT_FAILURE : EXIT_SUCCESS;
}

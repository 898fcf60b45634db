/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A feed over HTTP: one stream of server-sent events. */
#include "config.h"

#include "lib/error.h"
#include "lib/feed.h"
#include "lib/http.h"
#include "lib/sse-parser.h"

#include <glib/gi18n-lib.h>

/* Events in the buffer of a TCP socket take no turns any more (decision 65), so a fair feed keeps
 * that buffer at some ten events. */
#define FAIR_BYTES 2048

/* A stream is dead after four heartbeats of silence. Until their pace is known, after 60 s. */
#define SILENT_HEARTBEATS 4
#define SILENCE_LEAST_MS  1000
#define SILENCE_MOST_MS   60000

/* headwayd begins every stream with this `retry:`, which is what browsers wait anyway. It is not a
 * request to stay away, so the library's own backoff applies, which ends at the same value. */
#define BROWSER_RETRY_MS 3000

typedef struct
{
  HwFeed feed;
  HwPump *pump; /* borrowed, outlives self */
  const HwWebModule *module;
  GCancellable *cancellable; /* owned */
  GInputStream *stream;      /* owned, nullable */
  HwSseParser *parser;       /* owned */
  GString *refusal;          /* owned, nullable: the body of an answer that is no stream */
  guint status;
  gboolean follows;
  gsize piece_bytes;
  GSource *silence_source; /* owned; NULL while the feed waits for nothing */
  gint64 opened_us;
} Feed;

static void read_piece (HwFeed *feed);

static void
end_for_now (Feed *self, const char *reason)
{
  hw_feed_end (&self->feed, g_error_new_literal (HEADWAY_ERROR, HEADWAY_ERROR_UNAVAILABLE, reason));
}

static gboolean
on_silence (gpointer user_data)
{
  end_for_now (user_data, _ ("the connection timed out: no heartbeat from headwayd"));
  return G_SOURCE_REMOVE;
}

static void
watch_silence (Feed *self)
{
  gint64 n_heartbeats = (gint64) hw_sse_parser_get_n_comments (self->parser);
  gint64 age_ms = (g_get_monotonic_time () - self->opened_us) / 1000;
  gint64 limit_ms = n_heartbeats < 2 ? SILENCE_MOST_MS : SILENT_HEARTBEATS * age_ms / n_heartbeats;
  GSource *timer =
    g_timeout_source_new ((guint) CLAMP (limit_ms, SILENCE_LEAST_MS, SILENCE_MOST_MS));

  /* A program that was stopped first reads what came meanwhile. */
  g_source_set_priority (timer, G_PRIORITY_LOW);
  self->silence_source = hw_pump_add (self->pump, timer, on_silence, self);
}

/* --- Reading -------------------------------------------------------------------------------- */

/* The answer for a bus that is not made yet has no epoch, but its frames have. The ids of such a
 * bus continue those of a closed one with the same name, so its end can be above 0. */
static void
on_frame (const HwSseFrame *frame, gpointer user_data)
{
  HwFeed *feed = user_data;
  HeadwayEvent *event = hw_received_from_envelope ((HwSlice){ frame->data, frame->length });
  const char *epoch;
  guint64 id;

  if (*feed->epoch == '\0' && hw_position_parse (frame->id, &id, &epoch) && epoch != NULL)
    {
      g_strlcpy (feed->epoch, epoch, HW_EPOCH_SHORT + 1);
      if (g_str_equal (event->event_type, "position"))
        feed->last_id = id;
    }
  g_queue_push_tail (&feed->events, event);
}

/* With the reason `stop`, only the message of the notice explains the refusal. */
static void
end_refused (Feed *self)
{
  const char *notice = strchr (self->refusal->str, '{');
  g_autofree char *message = NULL;
  GError *error = NULL;
  HwJson data, text;

  if (notice != NULL && strstr (notice, "\"reason\":\"stop\"") != NULL &&
      hw_json_text_get_member (notice, "data", &data) &&
      hw_json_get_member (&data, "message", &text))
    message = hw_json_dup_string (&text, NULL);
  if (message == NULL)
    {
      end_for_now (self, _ ("headwayd is not accepting more subscribers at the moment"));
      return;
    }
  hw_failure_refuse (&error, HEADWAY_ERROR_UNAVAILABLE, "%s", message);
  hw_feed_end (&self->feed, error);
}

static void
take_refusal (Feed *self, const char *bytes, gsize size)
{
  g_string_append_len (self->refusal, bytes, (gssize) size);
  if (size > 0 && self->refusal->len < HW_FEED_BYTES)
    read_piece (&self->feed);
  else if (self->status != 200 && self->follows)
    hw_feed_end (&self->feed,
                 hw_web_convert_stream_refusal (self->pump, self->status, self->refusal->str));
  else if (self->status != 200)
    hw_feed_end (&self->feed,
                 hw_web_convert_refusal (self->pump, self->status, self->refusal->str));
  else if (strstr (self->refusal->str, "\"reason\":\"bus\"") != NULL)
    hw_feed_end (&self->feed, g_error_new_literal (HEADWAY_ERROR, HEADWAY_ERROR_CLOSED,
                                                   _ ("the bus is closed")));
  else
    end_refused (self);
}

/* @size: 0 at the end of the stream. Returns: whether the stream continues. */
static gboolean
parse (Feed *self, const char *bytes, gsize size)
{
  GError *error = NULL;
  gint64 retry_ms;

  if (size == 0 || !hw_sse_parser_feed (self->parser, bytes, size, &error))
    hw_feed_end (&self->feed, error);
  retry_ms = hw_sse_parser_get_retry_ms (self->parser);
  if (retry_ms != BROWSER_RETRY_MS)
    self->feed.retry_ms = MAX (self->feed.retry_ms, retry_ms);
  return !self->feed.is_over;
}

/* libsoup returns one HTTP chunk per read, and behind a proxy a chunk may be one event. A trip
 * through the main context for each of them would cost far more than the event itself. */
static void
read_available (Feed *self, gsize room)
{
  char bytes[HW_FEED_BYTES / 4];

  while (room > 0 && G_IS_POLLABLE_INPUT_STREAM (self->stream))
    {
      g_autoptr (GError) error = NULL;
      gssize size =
        g_pollable_input_stream_read_nonblocking (G_POLLABLE_INPUT_STREAM (self->stream), bytes,
                                                  MIN (room, sizeof bytes), NULL, &error);

      if (size < 0 && !g_error_matches (error, G_IO_ERROR, G_IO_ERROR_WOULD_BLOCK))
        hw_feed_end (&self->feed, hw_web_convert_error (error));
      if (size < 0 || !parse (self, bytes, (gsize) size))
        return;
      room -= (gsize) size;
    }
}

static void
on_piece (GObject *source, GAsyncResult *result, gpointer user_data)
{
  Feed *self = user_data;
  g_autoptr (GError) error = NULL;
  g_autoptr (GBytes) piece = g_input_stream_read_bytes_finish (self->stream, result, &error);
  gsize size = 0;
  const char *bytes = piece != NULL ? g_bytes_get_data (piece, &size) : NULL;

  hw_source_clear (&self->silence_source);
  if (self->refusal != NULL)
    take_refusal (self, bytes, size);
  else if (piece == NULL)
    hw_feed_end (&self->feed, hw_web_convert_error (error));
  else if (parse (self, bytes, size))
    read_available (self, self->piece_bytes - size);
}

static void
read_piece (HwFeed *feed)
{
  Feed *self = (Feed *) feed;

  if (self->silence_source != NULL)
    return;
  watch_silence (self);
  hw_pump_enter (self->pump);
  g_input_stream_read_bytes_async (self->stream, self->piece_bytes, G_PRIORITY_DEFAULT,
                                   self->cancellable, hw_pump_on_ready,
                                   hw_pump_track (self->pump, self->cancellable, on_piece, self));
  hw_pump_leave (self->pump);
}

/* --- Opening -------------------------------------------------------------------------------- */

static gboolean
is_event_stream (Feed *self, GObject *session, GAsyncResult *result)
{
  const char *type = self->module->get_header (session, result, "Content-Type");

  return type != NULL && g_str_has_prefix (type, "text/event-stream");
}

static void
take_headers (Feed *self, GObject *session, GAsyncResult *result)
{
  const char *epoch = self->module->get_header (session, result, "Headway-Epoch");
  const char *last_id = self->module->get_header (session, result, "Headway-Last-Id");

  if (!is_event_stream (self, session, result))
    hw_feed_end (&self->feed, hw_failure_new_bad_answer ());
  self->feed.is_open = !self->feed.is_over;
  self->feed.is_awaited = last_id == NULL;
  self->feed.last_id = last_id != NULL ? g_ascii_strtoull (last_id, NULL, 10) : 0;
  g_strlcpy (self->feed.epoch, epoch != NULL ? epoch : "", sizeof self->feed.epoch);
}

static void
on_opened (GObject *session, GAsyncResult *result, gpointer user_data)
{
  Feed *self = user_data;
  g_autoptr (GError) error = NULL;

  hw_source_clear (&self->silence_source);
  self->opened_us = g_get_monotonic_time ();
  self->stream = self->module->finish_stream (session, result, &error);
  self->status = self->module->get_status (session, result);
  self->feed.retry_ms = self->module->get_retry_after_ms (session, result);
  if (is_event_stream (self, session, result))
    hw_web_note_reached (self->pump);
  if (self->stream == NULL)
    hw_feed_end (&self->feed, hw_web_convert_error (error));
  /* A stream that is refused for now has the status 200 too, and one notice with the reason. */
  else if (self->status == 200 && self->module->get_header (session, result, "Retry-After") == NULL)
    take_headers (self, session, result);
  else
    {
      self->refusal = g_string_new (NULL);
      read_piece (&self->feed);
    }
}

static void
append_number (GString *path, const char *name, guint64 number)
{
  g_autofree char *text = g_strdup_printf ("%" G_GUINT64_FORMAT, number);

  hw_web_append_parameter (path, name, number > 0 ? text : NULL);
}

static void
append_time (GString *path, const char *name, gint64 time_us)
{
  g_autofree char *text = g_strdup_printf ("@%" G_GINT64_FORMAT ".%06d", time_us / G_USEC_PER_SEC,
                                           (int) (time_us % G_USEC_PER_SEC));

  hw_web_append_parameter (path, name, time_us > 0 ? text : NULL);
}

static char *
dup_path (const HwFeedOptions *options)
{
  g_autofree char *route = hw_web_dup_bus_path (options->bus, "/events");
  GString *path = g_string_new (route);

  hw_web_append_parameters (path, "topic", (const char *const *) options->patterns);
  hw_web_append_parameters (path, "types", (const char *const *) options->types);
  hw_web_append_parameter (path, "mode", options->mode);
  hw_web_append_parameter (path, "fair", options->fair ? "1" : NULL);
  hw_web_append_parameter (path, "values", options->values ? "1" : NULL);
  hw_web_append_parameter (path, "scope", options->scope);
  hw_web_append_parameter (path, "eviction", options->eviction);
  hw_web_append_parameter (path, "follow", options->follow ? NULL : "0");
  append_number (path, "maxQueued", options->max_queued);
  append_number (path, "last", options->is_resuming ? 0 : options->last);
  append_number (path, "before", options->before);
  append_time (path, "since", options->is_resuming ? 0 : options->since_us);
  append_time (path, "until", options->until_us);
  return g_string_free (path, FALSE);
}

static void
close_feed (HwFeed *feed)
{
  Feed *self = (Feed *) feed;

  hw_pump_enter (self->pump);
  hw_cancellable_clear (&self->cancellable);
  g_clear_object (&self->stream);
  hw_pump_leave (self->pump);
  hw_source_clear (&self->silence_source);
  hw_sse_parser_free (self->parser);
  if (self->refusal != NULL)
    g_string_free (self->refusal, TRUE);
}

HwFeed *
hw_http_feed_new (HwPump *pump, const HwFeedOptions *options, const HwReadCursor *cursor)
{
  Feed *self = g_new0 (Feed, 1);
  g_autofree char *path = dup_path (options);
  char position[HW_POSITION_SIZE];
  const HwWebRequest request = {
    .method = "GET",
    .path = path,
    .position = cursor->is_set ? position : NULL,
    .accept = "text/event-stream",
    .is_stream = TRUE,
    .receive_bytes = options->fair ? FAIR_BYTES : 0,
  };
  GError *error = NULL;

  self->feed = (HwFeed){ .read = read_piece, .close = close_feed };
  self->pump = pump;
  self->follows = hw_feed_options_follow (options);
  self->cancellable = g_cancellable_new ();
  self->parser = hw_sse_parser_new (on_frame, self);
  self->piece_bytes = options->fair ? FAIR_BYTES : HW_FEED_BYTES;
  hw_read_cursor_print (cursor, position);
  watch_silence (self);
  if (options->via != NULL || options->budget_bytes > 0)
    hw_failure_refuse (&error, HEADWAY_ERROR_NOT_SUPPORTED,
                       _ ("via and budget-bytes are only available over D-Bus"));
  else if (hw_web_check_bus (options->bus, &error))
    self->module = hw_web_send (pump, &request, self->cancellable, on_opened, self, &error);
  if (error != NULL)
    hw_feed_end (&self->feed, error);
  return &self->feed;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A feed over D-Bus: Subscribe, then one of the three ways of the property `via`. */
#include "config.h"

#include "base/line-buffer.h"
#include "lib/dbus.h"
#include "lib/error.h"
#include "lib/feed.h"

#include <errno.h>
#include <glib/gi18n-lib.h>
#include <poll.h>
#include <sys/socket.h>

#define RECEIVE_WAIT_MS 20000
#define WINDOW          256
#define FAIR_WINDOW     16 /* headwayd allows no more */

typedef struct
{
  HwFeed feed;
  const HwFeedOptions *options; /* borrowed, outlives self */
  HwRemote remote;
  gboolean is_calling; /* Subscribe, OpenStream, Drain or Receive is under way */

  /* `stream` */
  int fd;               /* owned, -1: not open */
  GSource *read_source; /* owned, nullable */
  gboolean is_wanted;
  HwLineBuffer input;

  /* `signals` */
  gboolean has_signals;
  guint64 unacknowledged; /* sequence number of the last signal; 0: all are acknowledged */
} Feed;

static void
call (Feed *self, const char *method, GVariant *parameters, GAsyncReadyCallback callback)
{
  hw_remote_call (&self->remote, HW_DBUS_SUBSCRIPTION_INTERFACE, method, parameters, callback);
}

/* The object of a subscription may vanish while the application is stuck. @error: (transfer full).
 */
static void
fail_call (Feed *self, GError *error)
{
  /* The system bus denies calls to a headwayd that has given up its name in order to stop. */
  gboolean is_stopping =
    self->feed.is_open && g_strcmp0 (headway_error_get_name (error), "AccessDenied") == 0;

  if (is_stopping || hw_failure_is (error, HEADWAY_ERROR_CLOSED) ||
      hw_failure_is (error, HEADWAY_ERROR_NO_SUCH_BUS))
    {
      self->feed.is_retired = TRUE;
      g_clear_error (&error);
    }
  hw_feed_end (&self->feed, error);
}

static void
add_event (Feed *self, GVariant *tuple)
{
  gboolean is_routed = hw_feed_options_are_routed (self->options);

  g_queue_push_tail (&self->feed.events, hw_received_from_variant (tuple, is_routed));
}

/* --- Receive -------------------------------------------------------------------------------- */

/* Only Drain has a bound in bytes, and only Receive waits. So Receive follows an empty answer. */
static void
on_received (GObject *source, GAsyncResult *result, gpointer user_data)
{
  Feed *self = user_data;
  GError *error = NULL;
  g_autoptr (GVariant) reply = hw_remote_finish (&self->remote, result, "a" HW_EVENT_TUPLE, &error);
  g_autoptr (GVariantIter) events = NULL;
  GVariant *event;

  if (reply == NULL)
    {
      fail_call (self, error);
      return;
    }
  g_variant_get (reply, "(a" HW_EVENT_TUPLE ")", &events);
  while (g_variant_iter_loop (events, "@" HW_EVENT_TUPLE, &event))
    add_event (self, event);
  self->is_calling = self->feed.events.length == 0;
  if (self->is_calling)
    call (self, "Receive", g_variant_new ("(ui)", 1, RECEIVE_WAIT_MS), on_received);
}

static void
read_by_receive (HwFeed *feed)
{
  Feed *self = (Feed *) feed;

  if (self->is_calling)
    return;
  if (self->options->fair)
    call (self, "Receive", g_variant_new ("(ui)", FAIR_WINDOW, RECEIVE_WAIT_MS), on_received);
  else
    call (self, "Drain", g_variant_new ("(t)", (guint64) HW_FEED_BYTES), on_received);
  self->is_calling = TRUE;
}

/* --- Stream --------------------------------------------------------------------------------- */

/* Takes only some lines, so that the main loop of the application soon goes on. */
static void
take_lines (Feed *self)
{
  HwLineKind kind = HW_LINE_NONE;
  HwSlice line;

  while (self->feed.events.length < HW_DISPATCH_EVENTS &&
         (kind = hw_line_buffer_next (&self->input, HW_LINE_MAX, &line.text, &line.length)) >=
           HW_LINE_BLANK)
    g_queue_push_tail (&self->feed.events, hw_received_from_envelope (line));
  if (kind == HW_LINE_TOO_LONG)
    hw_feed_end (&self->feed, hw_failure_new_bad_answer ());
}

/* Reads to the end of the socket even if headwayd has left: its successor may lack these events.
 * A line without its end comes again in the next feed. */
static gboolean
on_readable (int fd, GIOCondition condition, gpointer user_data)
{
  Feed *self = user_data;
  gsize room;
  ssize_t size;

  if (!self->is_wanted)
    {
      hw_source_clear (&self->read_source);
      return G_SOURCE_REMOVE;
    }
  size = recv (fd, hw_line_buffer_reserve (&self->input, HW_FEED_BYTES, &room), HW_FEED_BYTES,
               MSG_DONTWAIT);
  if (size < 0 && (errno == EAGAIN || errno == EINTR))
    return G_SOURCE_CONTINUE;
  self->is_wanted = FALSE;
  hw_line_buffer_commit (&self->input, (gsize) MAX (size, 0));
  take_lines (self);
  if (size <= 0)
    hw_feed_end (&self->feed, NULL);
  return G_SOURCE_CONTINUE;
}

static void
on_stream_opened (GObject *source, GAsyncResult *result, gpointer user_data)
{
  Feed *self = user_data;
  GError *error = NULL;

  self->is_calling = FALSE;
  self->fd = hw_remote_finish_fd (&self->remote, result, &error);
  if (self->options->via == NULL && hw_failure_is (error, HEADWAY_ERROR_NOT_SUPPORTED))
    {
      self->feed.read = read_by_receive;
      g_error_free (error);
    }
  else if (error != NULL)
    fail_call (self, error);
}

static void
read_by_stream (HwFeed *feed)
{
  Feed *self = (Feed *) feed;

  take_lines (self);
  if (feed->events.length > 0 || feed->is_over)
    return;
  self->is_wanted = TRUE;
  if (self->fd < 0 && !self->is_calling)
    {
      self->is_calling = TRUE;
      call (self, "OpenStream", g_variant_new ("(sa{sv})", "ndjson", NULL), on_stream_opened);
    }
  if (self->fd >= 0 && self->read_source == NULL)
    self->read_source = hw_pump_add_reader (self->remote.pump, self->fd, on_readable, self);
}

/* --- Signals -------------------------------------------------------------------------------- */

static void
on_answered (GObject *source, GAsyncResult *result, gpointer user_data)
{
  Feed *self = user_data;
  GError *error = NULL;
  g_autoptr (GVariant) reply = hw_remote_finish (&self->remote, result, "", &error);

  if (reply == NULL)
    fail_call (self, error);
}

static void
on_event (GDBusConnection *connection,
          const char *sender,
          const char *path,
          const char *interface,
          const char *name,
          GVariant *parameters,
          gpointer user_data)
{
  Feed *self = user_data;
  g_autoptr (GVariant) event = NULL;

  if (!g_variant_is_of_type (parameters, G_VARIANT_TYPE ("(t" HW_EVENT_TUPLE ")")))
    return;
  g_variant_get (parameters, "(t@" HW_EVENT_TUPLE ")", &self->unacknowledged, &event);
  add_event (self, event);
}

static void
start_signals (Feed *self)
{
  HwRemote *remote = &self->remote;

  self->has_signals = TRUE;
  hw_remote_listen (remote, remote->daemon, remote->object, "Event", NULL, NULL, on_event, self);
  hw_remote_watch (remote, remote->daemon);
  call (self, "StartSignals", g_variant_new ("(u)", self->options->fair ? FAIR_WINDOW : WINDOW),
        on_answered);
}

/* The unique name of headwayd vanishes behind all signals that it sent. */
static void
read_by_signals (HwFeed *feed)
{
  Feed *self = (Feed *) feed;

  if (!self->has_signals)
    start_signals (self);
  if (self->remote.new_owner != NULL || self->remote.is_gone)
    hw_feed_end (feed, NULL);
  else if (self->unacknowledged > 0)
    call (self, "Acknowledge", g_variant_new ("(t)", self->unacknowledged), on_answered);
  self->unacknowledged = 0;
}

/* --- Subscribing ---------------------------------------------------------------------------- */

static void
on_subscribed (GObject *source, GAsyncResult *result, gpointer user_data)
{
  Feed *self = user_data;
  GError *error = NULL;
  g_autoptr (GVariant) reply = hw_remote_finish_object (&self->remote, result, "oa{sv}", &error);
  g_autoptr (GVariant) info = NULL;
  const char *epoch = "";

  self->is_calling = FALSE;
  if (reply == NULL)
    {
      hw_feed_end (&self->feed, error);
      return;
    }
  info = g_variant_get_child_value (reply, 1);
  g_variant_lookup (info, "epoch", "&s", &epoch);
  g_variant_lookup (info, "last-id", "t", &self->feed.last_id);
  g_variant_lookup (info, "awaited", "b", &self->feed.is_awaited);
  g_strlcpy (self->feed.epoch, epoch, sizeof self->feed.epoch);
  self->feed.is_open = TRUE;
}

static GVariant *
collect_arguments (const HwFeedOptions *options, const HwReadCursor *cursor)
{
  g_auto (GVariantDict) dict = G_VARIANT_DICT_INIT (NULL);
  const char *const texts[][2] = { { "epoch", *cursor->epoch != '\0' ? cursor->epoch : NULL },
                                   { "mode", options->mode },
                                   { "scope", options->scope },
                                   { "eviction", options->eviction } };
  const struct
  {
    const char *key;
    guint64 value;
  } numbers[] = {
    { "budget-bytes", options->budget_bytes },
    { "last", options->is_resuming ? 0 : options->last },
    { "since", options->is_resuming ? 0 : (guint64) options->since_us },
    { "until", (guint64) options->until_us },
    { "before", options->before },
  };
  char *all[] = { NULL };

  for (gsize i = 0; i < G_N_ELEMENTS (numbers); i++)
    if (numbers[i].value > 0)
      g_variant_dict_insert (&dict, numbers[i].key, "t", numbers[i].value);
  for (gsize i = 0; i < G_N_ELEMENTS (texts); i++)
    if (texts[i][1] != NULL)
      g_variant_dict_insert (&dict, texts[i][0], "s", texts[i][1]);
  if (cursor->is_set)
    g_variant_dict_insert (&dict, "last-event-id", "t", cursor->id);
  if (options->fair)
    g_variant_dict_insert (&dict, "fair", "b", TRUE);
  if (options->values)
    g_variant_dict_insert (&dict, "values", "b", TRUE);
  if (options->max_queued > 0)
    g_variant_dict_insert (&dict, "max-queued", "u", options->max_queued);
  if (!options->follow)
    g_variant_dict_insert (&dict, "follow", "b", FALSE);
  if (options->types != NULL)
    g_variant_dict_insert (&dict, "types", "^as", options->types);
  return g_variant_new ("(^as@a{sv})", options->patterns != NULL ? options->patterns : all,
                        g_variant_dict_end (&dict));
}

static gboolean
choose_way (Feed *self, GError **error)
{
  const char *via = self->options->via;

  if (via == NULL)
    via = hw_remote_check_fds (&self->remote, NULL) ? "stream" : "receive";
  if (g_str_equal (via, "receive"))
    self->feed.read = read_by_receive;
  else if (g_str_equal (via, "signals"))
    self->feed.read = read_by_signals;
  else if (!g_str_equal (via, "stream"))
    hw_failure_refuse (error, HEADWAY_ERROR_INVALID_OPTION,
                       _ ("invalid via \"%s\"; expected stream, signals or receive"), via);
  else if (hw_remote_check_fds (&self->remote, error))
    self->feed.read = read_by_stream;
  return self->feed.read != NULL;
}

/* A headwayd that stops gives up its name first. From then on, the system bus denies calls to its
 * unique name, and logs each of them. */
static void
send_close (Feed *self)
{
  struct pollfd stream = { .fd = self->fd, .events = POLLRDHUP };

  if (self->feed.is_retired || poll (&stream, 1, 0) > 0)
    return;
  /* The open socket shows that no successor serves yet, so the well-known name is safe. */
  if (self->fd >= 0)
    {
      g_free (self->remote.daemon);
      self->remote.daemon = g_strdup (HW_DBUS_NAME);
      self->remote.may_start = FALSE;
    }
  call (self, "Close", NULL, NULL);
}

/* Closes the subscription at headwayd too, because it counts against the limits of the bus. */
static void
close_feed (HwFeed *feed)
{
  Feed *self = (Feed *) feed;

  if (!feed->is_open)
    hw_remote_await_object (&self->remote, &self->is_calling);
  if (feed->is_open)
    send_close (self);
  hw_remote_close (&self->remote);
  hw_source_clear (&self->read_source);
  hw_line_buffer_clear (&self->input);
  if (self->fd >= 0)
    close (self->fd);
}

HwFeed *
hw_dbus_feed_new (HwPump *pump,
                  const HwFeedOptions *options,
                  const HwReadCursor *cursor,
                  gboolean may_start)
{
  Feed *self = g_new (Feed, 1);
  GError *error = NULL;

  *self = (Feed){ .feed.close = close_feed, .options = options, .fd = -1 };
  self->is_calling =
    hw_remote_open (&self->remote, pump, options->bus, self, &error) && choose_way (self, &error);
  self->remote.may_start = may_start;
  if (self->is_calling)
    hw_remote_call (&self->remote, HW_DBUS_BUS_INTERFACE, "Subscribe",
                    collect_arguments (options, cursor), on_subscribed);
  else
    hw_feed_end (&self->feed, error);
  return &self->feed;
}

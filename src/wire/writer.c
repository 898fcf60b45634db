/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "wire/writer.h"

#include "wire/data-frame.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

/* Bytes that are read of a peer behind its request, and dropped (decision 19). */
#define STRAY_BYTES_MAX (64 * 1024)

/* Reads of 4 KiB that empty the input of a socket pair, which holds less. */
#define PAIR_STRAY_READS 128

/* Portions of HW_DISPATCH_EVENTS that one turn pulls. A publisher has one portion a turn, so a
 * reader that takes its events catches up with several of them. */
#define PULL_PORTIONS 8

/* A fair writer writes so many events, and goes on when the socket is nearly empty. The reader
 * holds as many, so that HW_FAIR_AHEAD have left their queues. */
#define FAIR_PORTION         (HW_FAIR_AHEAD / 2)
#define ORPHANS_DRAINING_MAX 1024

/* An outbox up to this size belongs to the fixed memory of a stream. A portion of this many bytes
 * of events fits into it in every format. */
#define SMALL_OUTBOX_BYTES  (16 * 1024)
#define SMALL_PORTION_BYTES 4096

#define RETRY_MS 3000
/* After a stop, at least CROWD_MIN readers are asked to return at this rate. Fewer fit into any
 * listen queue. */
#define RETURNS_PER_MS 4
#define CROWD_MIN      128

static const char final_chunk[] = "0\r\n\r\n";

/* --- The pool ------------------------------------------------------------------------------- */

/* @end: of a comment or a field that is no event. Some clients take a blank line behind it for an
 * empty event, but `/session/` has always had one. */
static void
frames_init (HwStreamFrames *self, const char *end)
{
  g_autofree char *retry = g_strdup_printf ("retry: %d%s", RETRY_MS, end);
  g_autofree char *heartbeat = g_strconcat (": heartbeat", end, NULL);

  self->cache = hw_frame_cache_new ();
  self->retry = hw_frame_new_text (retry, strlen (retry));
  self->heartbeat = hw_frame_new_text (heartbeat, strlen (heartbeat));
}

static void
frames_clear (HwStreamFrames *self)
{
  hw_frame_cache_free (self->cache);
  hw_frame_unref (self->retry);
  hw_frame_unref (self->heartbeat);
}

void
hw_stream_pool_init (HwStreamPool *self)
{
  *self = (HwStreamPool){ 0 };
  frames_init (&self->frames[FALSE], "\n\n");
  frames_init (&self->frames[TRUE], "\n");
  self->data_cache = hw_frame_cache_new ();
  self->epoll_fd = epoll_create1 (EPOLL_CLOEXEC);
  if (self->epoll_fd < 0)
    g_critical ("cannot create an epoll descriptor: %s", g_strerror (errno));
}

void
hw_stream_pool_clear (HwStreamPool *self)
{
  for (guint i = 0; i < HW_N_STREAM_FORMATS; i++)
    {
      hw_stream_joint_clear (&self->joints[FALSE][i]);
      hw_stream_joint_clear (&self->joints[TRUE][i]);
    }
  frames_clear (&self->frames[FALSE]);
  frames_clear (&self->frames[TRUE]);
  hw_frame_cache_free (self->data_cache);
  g_clear_object (&self->engine);
  if (self->epoll_fd >= 0)
    close (self->epoll_fd);
}

void
hw_stream_writer_mark_dirty (HwStreamWriter *self)
{
  HwStreamPool *pool = self->pool;

  if (self->is_dirty && (self->is_urgent || !self->is_pulling))
    return;

  if (self->is_dirty)
    g_queue_unlink (&pool->dirty, &self->dirty_link);
  self->is_dirty = TRUE;
  self->is_urgent = self->is_pulling;
  if (self->is_urgent)
    {
      g_queue_push_tail_link (&pool->urgent, &self->dirty_link);
      return;
    }
  if (pool->dirty.length == 0)
    {
      pool->dirty_since_us = g_get_monotonic_time ();
      pool->dirty_turns = 0;
    }
  g_queue_push_tail_link (&pool->dirty, &self->dirty_link);
}

/* Tells epoll which events matter. */
static void
watch (HwStreamWriter *self, guint32 interest)
{
  struct epoll_event event = { .events = interest, .data.ptr = self };

  if (self->interest == interest)
    return;

  self->interest = interest;
  epoll_ctl (self->pool->epoll_fd, EPOLL_CTL_MOD, self->fd, &event);
}

static HwStreamJoint *
get_joint (HwStreamWriter *self)
{
  return &self->pool->joints[self->is_routed][self->format];
}

/* (transfer full) */
static inline HwFrame *
get_frame (HwStreamWriter *self, HwEvent *event, guint64 resume_id)
{
  HwFrameCache *cache = hw_stream_writer_get_frames (self)->cache;

  if (self->is_routed && !hw_event_is_synthetic (event))
    return hw_frame_cache_get_headed (cache, event, resume_id, self->epoch);
  return hw_frame_cache_get (cache, event, resume_id, self->epoch);
}

/* The position of an initial value is of this reader alone. (transfer full) */
static HwFrame *
build_value_frame (HwStreamWriter *self, HwEvent *value, guint64 start_id)
{
  g_autoptr (HwFrame) shared =
    hw_frame_cache_get (hw_stream_writer_get_frames (self)->cache, value, value->id, self->epoch);
  char epoch[HW_EPOCH_MAX + 1];

  hw_epoch_add_start (epoch, self->epoch, start_id);
  if (!self->is_routed)
    return hw_frame_new_with_epoch (shared, value, epoch);
  return hw_frame_new_headed (shared, value, value->id, epoch);
}

/* (transfer full) */
static HwFrame *
get_delivery_frame (HwStreamWriter *self, const HwDelivery *delivery)
{
  gboolean tells_epoch = self->epoch != NULL && self->format != HW_STREAM_FORMAT_NDJSON;

  if (delivery->start_id > 0 && tells_epoch)
    return build_value_frame (self, delivery->event, delivery->start_id);
  if (delivery->is_at_start && tells_epoch)
    return get_frame (self, delivery->event, HW_RESUME_FROM_START);
  return get_frame (self, delivery->event, delivery->resume_id);
}

/* The frame of `format=data`. (transfer full) */
static HwFrame *
get_data_frame (HwStreamWriter *self, const HwDelivery *delivery)
{
  HwEvent *event = delivery->event;
  guint64 resume_id = delivery->is_at_start ? HW_RESUME_FROM_START : delivery->resume_id;
  const char *name = self->style.event_name;
  g_autoptr (HwFrame) shared = NULL;
  char epoch[HW_EPOCH_MAX + 1];

  if (hw_event_ignores_filters (event))
    {
      shared = get_frame (self, event, resume_id);
      return hw_data_frame_new_notice (shared, event);
    }
  shared = hw_data_frame_get (self->pool->data_cache, event, self->epoch);
  if (self->style.omits_default_name &&
      g_str_equal (name != NULL ? name : hw_event_get_topic (event), "message"))
    name = "";
  if (delivery->start_id > 0)
    {
      hw_epoch_add_start (epoch, self->epoch, delivery->start_id);
      return hw_data_frame_new_headed (shared, event, event->id, epoch, name);
    }
  if (resume_id != event->id)
    return hw_data_frame_new_headed (shared, event, resume_id, self->epoch, name);
  if (name != NULL)
    return hw_data_frame_new_headed (shared, event, resume_id, NULL, name);
  return g_steal_pointer (&shared);
}

/* --- Writing -------------------------------------------------------------------------------- */

static void
set_gone (HwStreamWriter *self, HwStreamCloseReason reason)
{
  if (self->state == HW_WRITER_GONE)
    return;

  /* Once the last bytes are in the outbox, the way in which the peer leaves is no reason any
   * more. */
  if (self->state < HW_WRITER_OVER)
    self->reason = reason;
  self->state = HW_WRITER_GONE;
  hw_stream_writer_mark_dirty (self);
}

static HwStreamCloseReason
reason_of_errno (int code)
{
  return code == EPIPE || code == ECONNRESET || code == 0 ? HW_STREAM_CLOSE_CLIENT_DISCONNECT
                                                          : HW_STREAM_CLOSE_SOCKET_ERROR;
}

static void
enter_blocked (HwStreamWriter *self, gint64 now_us)
{
  if (self->blocked_link.data != NULL || self->outbox.bytes <= SMALL_OUTBOX_BYTES)
    return;
  self->blocked_link.data = self;
  self->blocked_us = now_us;
  g_queue_push_tail_link (&self->pool->blocked, &self->blocked_link);
}

static void
leave_blocked (HwStreamWriter *self)
{
  if (g_steal_pointer (&self->blocked_link.data) != NULL)
    g_queue_unlink (&self->pool->blocked, &self->blocked_link);
}

/* Writes the outbox. Afterwards the outbox is empty, or the writer is blocked or gone. */
static void
write_out (HwStreamWriter *self, gint64 now_us)
{
  HwStreamStats *stats = &self->pool->stats;
  gsize written;
  HwStreamWrite result = hw_stream_outbox_write (&self->outbox, self->fd, self->format,
                                                 get_joint (self), &written, &stats->writes);
  int code = errno;

  stats->bytes += written;
  if (written > 0)
    self->last_write_us = now_us;

  switch (result)
    {
    case HW_STREAM_WRITE_DONE:
      break;
    case HW_STREAM_WRITE_BLOCKED:
      /* NDJSON has no heartbeats, so the last write may be long ago: the idle time begins now. */
      if (self->format == HW_STREAM_FORMAT_NDJSON && written == 0)
        self->last_write_us = now_us;
      self->is_blocked = TRUE;
      stats->blocked++;
      enter_blocked (self, now_us);
      watch (self, self->interest | EPOLLOUT);
      break;
    case HW_STREAM_WRITE_FAILED:
    default:
      set_gone (self, reason_of_errno (code));
      break;
    }
}

/* Whether another frame may go into the outbox. An outbox that is full since before EPOLLOUT is
 * written first, after which the writer may be blocked or gone. */
static inline gboolean
has_room (HwStreamWriter *self)
{
  if (hw_stream_outbox_is_full (&self->outbox))
    write_out (self, g_get_monotonic_time ());
  return !self->is_blocked && self->state != HW_WRITER_GONE;
}

void
hw_stream_writer_queue (HwStreamWriter *self, HwFrame *frame)
{
  hw_stream_outbox_append (&self->outbox, frame);
  self->has_last |= frame->is_last;
  if (!self->is_dirty)
    hw_stream_writer_mark_dirty (self);
  if (hw_stream_outbox_is_full (&self->outbox))
    write_out (self, g_get_monotonic_time ());
}

/* --- The sink, which runs inside a publish -------------------------------------------------- */

static inline gboolean
can_put (HwStreamWriter *self)
{
  return !self->is_blocked && !self->is_pulling && !self->is_fair && self->state < HW_WRITER_OVER &&
         has_room (self);
}

static gboolean
writer_put (HwSink *sink, HwEvent *event, guint64 resume_id)
{
  HwStreamWriter *self = (HwStreamWriter *) sink;

  if (!can_put (self))
    return FALSE;

  hw_stream_writer_queue (self, get_frame (self, event, resume_id));
  return TRUE;
}

static gboolean
writer_put_data (HwSink *sink, HwEvent *event, guint64 resume_id)
{
  HwStreamWriter *self = (HwStreamWriter *) sink;
  const HwDelivery delivery = { .event = event, .resume_id = resume_id };

  if (!can_put (self))
    return FALSE;

  hw_stream_writer_queue (self, get_data_frame (self, &delivery));
  return TRUE;
}

static void
writer_wake (HwSink *sink)
{
  HwStreamWriter *self = (HwStreamWriter *) sink;

  self->is_pulling = TRUE;
  hw_stream_writer_mark_dirty (self);
}

static const HwSinkClass writer_class = { writer_put, writer_wake };
/* A class of its own spares the other streams a test for each event. */
static const HwSinkClass data_writer_class = { writer_put_data, writer_wake };

/* --- Construction --------------------------------------------------------------------------- */

/* The kernel raises this to its smallest buffer, and calls a Unix socket writable when a quarter of
 * that is full at most. On TCP a small buffer would slow large events down. There the kernel takes
 * no more than the reader's has room for, which the reader bounds with its SO_RCVBUF. */
static void
limit_socket (int fd)
{
  int domain = 0;
  socklen_t length = sizeof domain;

  if (getsockopt (fd, SOL_SOCKET, SO_DOMAIN, &domain, &length) == 0 && domain == AF_UNIX)
    setsockopt (fd, SOL_SOCKET, SO_SNDBUF, &(int){ 1 }, sizeof (int));
  else
    setsockopt (fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){ 1 }, sizeof (int));
}

HwStreamWriter *
hw_stream_writer_new (HwStreamPool *pool,
                      int fd,
                      HwSubscription *subscription,
                      HwStreamFormat format,
                      gboolean is_pair,
                      gint64 now_us,
                      GDestroyNotify released,
                      gpointer released_data)
{
  HwStreamWriter *self = g_aligned_alloc0 (1, sizeof *self, HW_CACHE_LINE);

  self->is_data = format == HW_STREAM_FORMAT_DATA_CHUNKED || format == HW_STREAM_FORMAT_DATA;
  self->sink.klass = self->is_data ? &data_writer_class : &writer_class;
  self->pool = pool;
  pool->crowd = 0;
  self->subscription = subscription;
  self->list = &pool->open;
  self->link.data = self;
  g_queue_push_tail_link (self->list, &self->link);
  self->dirty_link.data = self;
  self->released = released;
  self->released_data = released_data;
  self->opened_us = now_us;
  self->last_write_us = now_us;
  self->fd = fd;
  self->account = subscription->account;
  self->format = format;
  if (format != HW_STREAM_FORMAT_SESSION_CHUNKED && format != HW_STREAM_FORMAT_SESSION)
    self->epoch = subscription->log->epoch;
  self->is_pair = is_pair;
  self->may_linger = is_pair;
  self->is_routed = subscription->mode == HW_MODE_ROUTED;
  self->is_fair = subscription->is_fair;
  if (self->is_fair)
    limit_socket (fd);
  hw_subscription_attach (subscription, &self->sink, NULL);
  /* A replay or a snapshot may wait, or the bus is closed already. */
  self->is_pulling = TRUE;
  return self;
}

void
hw_stream_writer_set_style (HwStreamWriter *self, const HwStreamStyle *style)
{
  self->style = *style;
  self->style.event_name = g_strdup (style->event_name);
}

static void
drop_subscription (HwStreamWriter *self)
{
  if (self->subscription == NULL)
    return;

  hw_subscription_detach (self->subscription, &self->sink);
  hw_subscription_abort (self->subscription);
  g_clear_object (&self->subscription);
}

/* Asks the kernel to take the rest of a frame that is begun on a socket pair. The reader can still
 * have it after our end is closed. The kernel refuses beyond its largest buffer. */
static void
push_rest (HwStreamWriter *self)
{
  gsize written;

  if (!self->is_pair || self->outbox.offset == 0)
    return;

  hw_stream_outbox_keep_begun (&self->outbox);
  setsockopt (self->fd, SOL_SOCKET, SO_SNDBUF, &(int){ (int) MIN (self->outbox.bytes, G_MAXINT) },
              sizeof (int));
  hw_stream_outbox_write (&self->outbox, self->fd, self->format, get_joint (self), &written,
                          &self->pool->stats.writes);
  self->pool->stats.bytes += written;
}

static void
drop_frames (HwStreamWriter *self, gboolean is_reset)
{
  struct linger reset = { 1, 0 };

  leave_blocked (self);
  push_rest (self);
  if (is_reset || self->outbox.count > 0)
    setsockopt (self->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  hw_stream_outbox_clear (&self->outbox);
}

void
hw_stream_writer_free (HwStreamWriter *self, gboolean is_reset)
{
  if (self->is_dirty)
    g_queue_unlink (self->is_urgent ? &self->pool->urgent : &self->pool->dirty, &self->dirty_link);
  g_queue_unlink (self->list, &self->link);
  drop_subscription (self);
  drop_frames (self, is_reset);
  g_clear_pointer (&self->outbox.tls, hw_tls_free);
  close (self->fd);
  if (self->released != NULL)
    self->released (self->released_data);
  g_free ((char *) self->style.event_name);
  g_aligned_free (self);
}

/* --- Turns ---------------------------------------------------------------------------------- */

static HwStreamCloseReason
reason_of_end (HwStreamWriter *self)
{
  if (self->was_idle)
    return HW_STREAM_CLOSE_WRITER_IDLE_TIMEOUT;
  if (self->subscription->is_evicted)
    return HW_STREAM_CLOSE_EVENT_BUS_EVICTED;
  return self->has_last ? HW_STREAM_CLOSE_SESSION_TERMINAL : HW_STREAM_CLOSE_SOURCE_COMPLETE;
}

static void
move_to (HwStreamWriter *self, GQueue *list)
{
  g_queue_unlink (self->list, &self->link);
  g_queue_push_tail_link (list, &self->link);
  self->list = list;
}

static gboolean
is_stopped (const HwSubscription *subscription)
{
  return subscription->closing.kind == HW_NOTICE_CLOSED &&
         subscription->closing.closed == HW_CLOSED_STOP;
}

/* Readers that all return in the same moment would overflow the listen queue. */
static void
spread_retry (HwStreamWriter *self)
{
  HwStreamPool *pool = self->pool;
  g_autofree char *retry = NULL;

  pool->crowd = MAX (pool->crowd, pool->open.length + pool->draining.length);
  if (pool->crowd < CROWD_MIN || hw_stream_outbox_is_full (&self->outbox))
    return;
  retry = g_strdup_printf ("retry: %d\n",
                           RETRY_MS + g_random_int_range (0, (int) (pool->crowd / RETURNS_PER_MS)));
  hw_stream_outbox_append (&self->outbox, hw_frame_new_text (retry, strlen (retry)));
}

static void
begin_drain (HwStreamWriter *self, gint64 now_us)
{
  move_to (self, &self->pool->draining);
  self->state = HW_WRITER_DRAINING;
  self->owes_heartbeat = FALSE;
  self->is_finite = self->subscription->is_history_only && !self->was_idle;
  self->deadline_us = now_us + self->pool->drain_window_us;
  if (!self->is_pair && self->epoch != NULL && is_stopped (self->subscription))
    spread_retry (self);
  /* From now on the drain window alone bounds a peer that is silent. */
  if (!self->is_pair)
    setsockopt (self->fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &(int){ 0 }, sizeof (int));
}

/* Ends the stream once the subscription is read out. */
static void
finish (HwStreamWriter *self, gint64 now_us)
{
  /* The subscription may have ended in this turn. */
  if (self->state == HW_WRITER_OPEN)
    begin_drain (self, now_us);
  self->reason = reason_of_end (self);
  drop_subscription (self);
  self->state = HW_WRITER_OVER;
  if (hw_stream_format_is_chunked (self->format))
    hw_stream_outbox_append (&self->outbox, hw_frame_new_raw (final_chunk, strlen (final_chunk)));
  write_out (self, now_us);
}

/* The reader of a socket pair can take all bytes from the kernel after our end is closed. Unread
 * input would turn its end of file into an error, so the input is dropped first. */
static void
shut_pair (HwStreamWriter *self)
{
  char scratch[4096];

  self->state = HW_WRITER_SHUT;
  shutdown (self->fd, SHUT_RDWR);
  for (guint i = 0;
       i < PAIR_STRAY_READS && recv (self->fd, scratch, sizeof scratch, MSG_DONTWAIT) > 0; i++)
    ;
  set_gone (self, self->reason);
}

/* All bytes are in the kernel. The peer has the drain window to close first. Unread input would
 * make our close() a reset, which may overtake the last frames. */
static void
shut (HwStreamWriter *self)
{
  if (self->is_pair)
    {
      shut_pair (self);
      return;
    }
  self->state = HW_WRITER_SHUT;
  self->stray_bytes = 0;
  if (self->outbox.tls != NULL)
    hw_tls_shut (self->outbox.tls);
  if (shutdown (self->fd, SHUT_WR) < 0)
    {
      set_gone (self, reason_of_errno (errno));
      return;
    }
  watch (self, EPOLLIN | EPOLLRDHUP);
}

/* Takes over @frame and the event of @delivery. */
static inline void
append_pulled (HwStreamWriter *self, HwFrame *frame, HwDelivery *delivery)
{
  self->has_last |= frame->is_last;
  hw_stream_outbox_append (&self->outbox, frame);
  hw_event_unref (delivery->event);
}

static inline gboolean
is_memory_tight (const HwStreamWriter *self)
{
  const HwEngine *engine = self->pool->engine;

  return engine != NULL && hw_memory_is_tight (&engine->memory, self->account);
}

/* Takes one portion from the subscription and writes it. FALSE: its next event has to wait. */
static gboolean
pull_portion (HwStreamWriter *self, HwInstant now)
{
  HwDelivery deliveries[HW_DISPATCH_EVENTS];
  guint max_events = self->is_fair ? FAIR_PORTION : HW_DISPATCH_EVENTS;
  gsize too_large = 0;
  guint n =
    G_UNLIKELY (is_memory_tight (self))
      ? hw_subscription_take_within (self->subscription, now, max_events, SMALL_PORTION_BYTES,
                                     G_MAXUINT64, deliveries, &too_large)
      : hw_subscription_take (self->subscription, now, max_events, HW_STREAM_OUTBOX_BYTES,
                              G_MAXUINT64, deliveries);

  /* The outbox is empty here, so all events fit. */
  static_assert (HW_DISPATCH_EVENTS <= HW_STREAM_OUTBOX_FRAMES);
  if (G_UNLIKELY (self->is_data))
    for (guint i = 0; i < n; i++)
      append_pulled (self, get_data_frame (self, &deliveries[i]), &deliveries[i]);
  else
    for (guint i = 0; i < n; i++)
      append_pulled (self, get_delivery_frame (self, &deliveries[i]), &deliveries[i]);
  write_out (self, now.monotonic_us);
  if (self->is_fair && n > 0 && !self->is_blocked && self->state != HW_WRITER_GONE)
    {
      self->is_blocked = TRUE;
      watch (self, self->interest | EPOLLOUT);
    }
  return n > 0 || too_large == 0;
}

static void
pull (HwStreamWriter *self, HwInstant now)
{
  for (guint i = 0; i < PULL_PORTIONS; i++)
    {
      if (!pull_portion (self, now))
        {
          self->pool->has_delayed = TRUE;
          return;
        }
      if (self->state == HW_WRITER_GONE || self->is_blocked ||
          !hw_subscription_is_ready (self->subscription))
        break;
    }
  if (self->state == HW_WRITER_GONE)
    return;

  if (hw_subscription_is_ready (self->subscription))
    {
      hw_stream_writer_mark_dirty (self);
      return;
    }
  if (!hw_subscription_is_finished (self->subscription))
    self->is_pulling = FALSE;
  else if (!self->is_blocked)
    finish (self, now.monotonic_us);
}

void
hw_stream_writer_prefetch (HwStreamWriter *self)
{
  __builtin_prefetch (self, TRUE);
  __builtin_prefetch (&self->outbox, TRUE);
  __builtin_prefetch (self->outbox.frames + HW_CACHE_LINE / sizeof self->outbox.frames[0], TRUE);
}

void
hw_stream_writer_turn (HwStreamWriter *self, HwInstant now)
{
  if (self->state == HW_WRITER_GONE)
    return;
  if (self->is_pulling && self->state == HW_WRITER_OPEN && self->subscription->is_ended)
    begin_drain (self, now.monotonic_us);
  if (self->is_blocked)
    return;

  if (self->outbox.count > 0)
    write_out (self, now.monotonic_us);
  if (self->is_blocked || self->state == HW_WRITER_GONE)
    return;

  if (self->owes_heartbeat)
    hw_stream_writer_beat (self);
  if (self->is_pulling && self->state < HW_WRITER_OVER && self->outbox.count == 0)
    {
      pull (self, now);
      /* This can end any blocked writer, also this one. */
      if (self->blocked_link.data != NULL && self->pool->engine != NULL)
        hw_registry_spend_memory (self->pool->engine, hw_stream_outbox_measure (&self->outbox, 0),
                                  now);
    }
  if ((self->state == HW_WRITER_OVER || self->state == HW_WRITER_LINGERING) &&
      self->outbox.count == 0)
    shut (self);
}

void
hw_stream_writer_beat (HwStreamWriter *self)
{
  if (self->state == HW_WRITER_OPEN && !self->is_blocked)
    hw_subscription_refresh_position (self->subscription);
  if (self->state >= HW_WRITER_OVER || self->format == HW_STREAM_FORMAT_NDJSON)
    return;
  self->owes_heartbeat = self->is_blocked || !has_room (self);
  if (self->owes_heartbeat || self->state == HW_WRITER_GONE)
    return;

  hw_stream_writer_queue (self, hw_frame_ref (hw_stream_writer_get_frames (self)->heartbeat));
}

void
hw_stream_writer_evict_idle (HwStreamWriter *self, gint64 idle_ms, gint64 timeout_ms)
{
  if (self->state != HW_WRITER_OPEN)
    return;
  /* Without heartbeats, no write is due while no event comes. */
  if (self->format == HW_STREAM_FORMAT_NDJSON && !self->is_blocked)
    return;

  self->was_idle = TRUE;
  hw_subscription_evict_idle (self->subscription, idle_ms, timeout_ms);
}

/* Whether the kernel still has bytes for the peer; FALSE for sockets that cannot tell. */
static gboolean
has_undelivered (HwStreamWriter *self)
{
  int bytes = 0;

  return ioctl (self->fd, SIOCOUTQ, &bytes) == 0 && bytes > 0;
}

/* Keeps only the frame that is begun. */
static void
linger (HwStreamWriter *self)
{
  drop_subscription (self);
  hw_stream_outbox_keep_begun (&self->outbox);
  self->state = HW_WRITER_LINGERING;
  self->is_pulling = FALSE;
  self->reason = HW_STREAM_CLOSE_DRAIN_TIMEOUT;
  move_to (self, &self->pool->lingering);
}

void
hw_stream_writer_expire (HwStreamWriter *self)
{
  struct linger reset = { 1, 0 };
  gboolean was_shut = self->state == HW_WRITER_SHUT;

  if (self->state == HW_WRITER_GONE)
    return;
  if (self->may_linger && (self->state == HW_WRITER_DRAINING || self->state == HW_WRITER_OVER) &&
      self->outbox.offset > 0)
    {
      linger (self);
      return;
    }
  set_gone (self, HW_STREAM_CLOSE_DRAIN_TIMEOUT);
  if (was_shut && !has_undelivered (self))
    return;

  self->reason = HW_STREAM_CLOSE_DRAIN_TIMEOUT;
  setsockopt (self->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
}

void
hw_stream_writer_shed (HwStreamWriter *self, gboolean keeps_begun)
{
  if (self->state == HW_WRITER_OPEN)
    begin_drain (self, g_get_monotonic_time ());
  drop_subscription (self);
  self->reason = HW_STREAM_CLOSE_EVENT_BUS_EVICTED;
  self->is_pulling = FALSE;
  self->is_finite = FALSE;
  if (self->state < HW_WRITER_OVER)
    self->state = HW_WRITER_OVER;
  if (keeps_begun && self->outbox.offset > 0)
    hw_stream_outbox_keep_begun (&self->outbox);
  else
    {
      drop_frames (self, FALSE);
      set_gone (self, self->reason);
    }
}

void
hw_stream_writer_disown (HwStreamWriter *self)
{
  self->may_linger = FALSE;
  self->is_finite = FALSE;
  if (self->state == HW_WRITER_LINGERING || self->pool->draining.length >= ORPHANS_DRAINING_MAX)
    hw_stream_writer_expire (self);
}

/* --- Input ---------------------------------------------------------------------------------- */

/* Reads and drops bytes of a peer that has nothing to say, up to STRAY_BYTES_MAX. */
static void
drop_stray (HwStreamWriter *self)
{
  char scratch[4096];
  gssize n;

  do
    n = recv (self->fd, scratch, sizeof scratch, MSG_DONTWAIT);
  while (n < 0 && errno == EINTR);

  if (n == 0 && self->is_pair)
    {
      /* The reader has closed its side for writing, and may read on. */
      watch (self, self->interest & ~(guint32) EPOLLIN);
      return;
    }
  if (n == 0)
    {
      set_gone (self, HW_STREAM_CLOSE_CLIENT_DISCONNECT);
      return;
    }
  if (n < 0)
    {
      if (errno != EAGAIN && errno != EWOULDBLOCK)
        set_gone (self, reason_of_errno (errno));
      return;
    }
  self->stray_bytes += (guint) n;
  if (self->stray_bytes >= STRAY_BYTES_MAX)
    watch (self, self->interest & ~(guint32) EPOLLIN);
}

void
hw_stream_writer_handle (HwStreamWriter *self, guint32 events, HwInstant now)
{
  if (self->state == HW_WRITER_GONE)
    return;

  if ((events & (EPOLLERR | EPOLLHUP | EPOLLRDHUP)) != 0)
    {
      int code = 0;
      socklen_t size = sizeof code;

      getsockopt (self->fd, SOL_SOCKET, SO_ERROR, &code, &size);
      set_gone (self, reason_of_errno (code));
      return;
    }
  if ((events & EPOLLIN) != 0)
    drop_stray (self);
  if ((events & EPOLLOUT) != 0 && self->is_blocked && self->state != HW_WRITER_GONE)
    {
      self->is_blocked = FALSE;
      /* Only a writer that gets rid of all its frames loses its place among the blocked ones. */
      if (self->blocked_link.data != NULL)
        write_out (self, now.monotonic_us);
      if (self->is_blocked)
        return;
      leave_blocked (self);
      watch (self, self->interest & ~(guint32) EPOLLOUT);
      hw_stream_writer_mark_dirty (self);
    }
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "wire/hub.h"

#include "base/clock.h"
#include "base/error.h"
#include "wire/blocked.h"
#include "wire/frame.h"

#include <errno.h>
#include <glib-unix.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

/* Two sources serve all streams. The watch source has the default priority, and serves epoll, the
 * clock and urgent writers. The flush source waits until no request or D-Bus call is ready. So
 * events that are published in one go reach each reader in one write.
 *
 * A busy main loop would starve the flush source. So the watch source takes over after
 * FLUSH_DELAY_TURNS, or after FLUSH_DELAY_US if turns are long. Turns are the normal bound, because
 * a time would cut a burst to many readers into many writes. Writers that pull are urgent, because
 * publishers fill their queues meanwhile. A replay that is slower than the publishers would never
 * end. */

#define FLUSH_PRIORITY    (G_PRIORITY_DEFAULT + 10)
#define FLUSH_DELAY_TURNS 64
#define FLUSH_DELAY_US    (50 * 1000)

/* Bounds of one dispatch. */
#define FLUSH_SLICE_US   (4 * 1000)
#define FLUSH_LOOK_EVERY 32
#define WATCH_EVENTS     128

/* Heartbeats may be this late, so that one wake-up serves the readers that came together. */
#define HEARTBEAT_SLACK_US (20 * 1000)
#define RETRY_TICK_US      (100 * 1000)
#define DRAIN_TICK_US      (100 * 1000)

struct _HwStreamHub
{
  GObject parent_instance;

  HwStreamPool pool;
  GSource *watch_source; /* owned */
  gpointer watch_tag;    /* of the epoll descriptor */
  GSource *flush_source; /* owned */

  gint64 heartbeat_us;    /* 0: none */
  gint64 idle_timeout_us; /* 0: none */
  gint64 next_idle_check_us;
  gint64 next_drain_tick_us;
  gint64 next_retry_us;

  guint n_pairs;
};

G_DEFINE_FINAL_TYPE (HwStreamHub, hw_stream_hub, G_TYPE_OBJECT)

typedef struct
{
  GSource source;
  HwStreamHub *hub; /* borrowed: destroys the source before it goes */
} HubSource;

static gint64
idle_check_period_us (HwStreamHub *self)
{
  return CLAMP (self->idle_timeout_us / 4, 250 * 1000, 2500 * 1000);
}

/* --- Construction of streams ---------------------------------------------------------------- */

static void
remove_writer (HwStreamHub *self, HwStreamWriter *writer, gboolean is_reset)
{
  HwStreamPool *pool = &self->pool;

  pool->stats.closed[writer->reason]++;
  g_debug ("stream closed: %s", hw_stream_close_names[writer->reason]);
  self->n_pairs -= writer->is_pair ? 1 : 0;
  hw_stream_writer_free (writer, is_reset);
  if (pool->open.length == 0 && pool->draining.length == 0)
    {
      hw_frame_cache_clear (pool->frames[FALSE].cache);
      hw_frame_cache_clear (pool->frames[TRUE].cache);
      hw_frame_cache_clear (pool->data_cache);
    }
}

/* The kernel ends a stream whose peer acknowledges nothing, such as one behind a pulled cable. We
 * would not notice, because the buffer of the socket takes heartbeats for a long time. The kernel
 * acts one period later than check_idle(), which lets a stuck reader have its last word. */
static void
limit_silence (HwStreamHub *self, HwStreamWriter *writer)
{
  gint64 limit_us =
    self->idle_timeout_us > 0 ? self->idle_timeout_us + idle_check_period_us (self) : 0;

  if (!writer->is_pair)
    setsockopt (writer->fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &(int){ (int) (limit_us / 1000) },
                sizeof (int));
}

static void
add_writer (HwStreamHub *self, HwStreamWriter *writer, guint32 interest, gint64 now_us)
{
  struct epoll_event event = { .events = interest, .data.ptr = writer };

  self->pool.stats.opened++;
  writer->interest = event.events;
  writer->next_heartbeat_us = now_us + self->heartbeat_us;
  if (self->pool.open.length == 1)
    self->next_idle_check_us = now_us;
  hw_stream_writer_mark_dirty (writer);
  limit_silence (self, writer);

  if (epoll_ctl (self->pool.epoll_fd, EPOLL_CTL_ADD, writer->fd, &event) < 0)
    {
      g_warning ("cannot watch a stream: %s", g_strerror (errno));
      writer->reason = HW_STREAM_CLOSE_SOCKET_ERROR;
      writer->state = HW_WRITER_GONE;
    }
}

HwStreamWriter *
hw_stream_hub_adopt (HwStreamHub *self,
                     int fd,
                     HwSubscription *subscription,
                     const GString *head,
                     HwStreamFormat format,
                     GDestroyNotify released,
                     gpointer released_data)
{
  gint64 now_us = g_get_monotonic_time ();
  HwStreamWriter *writer = hw_stream_writer_new (&self->pool, fd, subscription, format, FALSE,
                                                 now_us, released, released_data);

  hw_stream_writer_queue (writer, hw_frame_new_raw (head->str, head->len));
  hw_stream_writer_queue (writer, hw_frame_ref (hw_stream_writer_get_frames (writer)->retry));
  add_writer (self, writer, EPOLLIN | EPOLLRDHUP, now_us);
  return writer;
}

HwStreamWriter *
hw_stream_hub_open (HwStreamHub *self,
                    HwSubscription *subscription,
                    HwStreamFormat format,
                    GDestroyNotify released,
                    gpointer released_data,
                    int *fd,
                    GError **error)
{
  gint64 now_us = g_get_monotonic_time ();
  HwStreamWriter *writer;
  int fds[2];

  if (socketpair (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE, "cannot create a socket pair: %s",
                   g_strerror (errno));
      return NULL;
    }
  /* The other end is the reader's, who may want to block. */
  g_unix_set_fd_nonblocking (fds[0], TRUE, NULL);
  setsockopt (fds[0], SOL_SOCKET, SO_SNDBUF, &(int){ HW_STREAM_PAIR_BUFFER }, sizeof (int));
  writer = hw_stream_writer_new (&self->pool, fds[0], g_object_ref (subscription), format, TRUE,
                                 now_us, released, released_data);
  if (format != HW_STREAM_FORMAT_NDJSON)
    hw_stream_writer_queue (writer, hw_frame_ref (hw_stream_writer_get_frames (writer)->retry));
  self->n_pairs++;
  add_writer (self, writer, EPOLLIN, now_us);
  *fd = fds[1];
  return writer;
}

/* --- The clock ------------------------------------------------------------------------------ */

/* When the clock has something to do next, G_MAXINT64 for never. */
static gint64
next_due_us (HwStreamHub *self)
{
  HwStreamWriter *first = g_queue_peek_head (&self->pool.open);
  gint64 due_us = G_MAXINT64;

  if (first != NULL && self->heartbeat_us > 0)
    due_us = first->next_heartbeat_us + HEARTBEAT_SLACK_US;
  if (first != NULL && self->idle_timeout_us > 0)
    due_us = MIN (due_us, self->next_idle_check_us);
  if (self->pool.draining.length > 0)
    due_us = MIN (due_us, self->next_drain_tick_us);
  if (self->pool.has_delayed)
    due_us = MIN (due_us, self->next_retry_us);
  return due_us;
}

static void
beat (HwStreamHub *self, gint64 now_us)
{
  HwStreamWriter *writer;

  while (self->heartbeat_us > 0 && (writer = g_queue_peek_head (&self->pool.open)) != NULL &&
         writer->next_heartbeat_us <= now_us)
    {
      /* A late beat does not delay the next ones. */
      do
        writer->next_heartbeat_us += self->heartbeat_us;
      while (writer->next_heartbeat_us <= now_us);
      g_queue_unlink (&self->pool.open, &writer->link);
      g_queue_push_tail_link (&self->pool.open, &writer->link);
      hw_stream_writer_beat (writer);
    }
}

static void
check_idle (HwStreamHub *self, gint64 now_us)
{
  if (self->idle_timeout_us == 0 || now_us < self->next_idle_check_us)
    return;

  self->next_idle_check_us = now_us + idle_check_period_us (self);
  for (GList *l = self->pool.open.head; l != NULL; l = l->next)
    {
      HwStreamWriter *writer = l->data;
      gint64 idle_us = now_us - writer->last_write_us;

      if (idle_us >= self->idle_timeout_us)
        hw_stream_writer_evict_idle (writer, idle_us / 1000, self->idle_timeout_us / 1000);
    }
}

/* The drain window would cut off a reader that has asked for history and is merely slow. */
static gboolean
is_overdue (HwStreamHub *self, const HwStreamWriter *writer, gint64 now_us)
{
  if (writer->is_finite &&
      (self->idle_timeout_us == 0 || now_us - writer->last_write_us < self->idle_timeout_us))
    return FALSE;
  return now_us >= writer->deadline_us;
}

static void
check_draining (HwStreamHub *self, gint64 now_us)
{
  if (self->pool.draining.length == 0 || now_us < self->next_drain_tick_us)
    return;

  self->next_drain_tick_us = now_us + MIN (DRAIN_TICK_US, self->pool.drain_window_us);
  for (GList *l = self->pool.draining.head, *next; l != NULL; l = next)
    {
      HwStreamWriter *writer = l->data;

      /* A writer that begins to linger leaves this list. */
      next = l->next;
      if (is_overdue (self, writer, now_us) && writer->state != HW_WRITER_GONE)
        hw_stream_writer_expire (writer);
    }
}

/* Has the memory counted anew, and lets the writers that have held back an event try again. */
static void
retry_delayed (HwStreamHub *self, gint64 now_us)
{
  GQueue *lists[] = { &self->pool.open, &self->pool.draining };

  if (!self->pool.has_delayed || now_us < self->next_retry_us)
    return;

  self->next_retry_us = now_us + RETRY_TICK_US;
  self->pool.has_delayed = FALSE;
  hw_registry_shed_memory (self->pool.engine, hw_clock_now ());
  for (gsize i = 0; i < G_N_ELEMENTS (lists); i++)
    for (GList *l = lists[i]->head; l != NULL; l = l->next)
      {
        HwStreamWriter *writer = l->data;

        if (writer->is_pulling && !writer->is_blocked)
          hw_stream_writer_mark_dirty (writer);
      }
}

/* --- The flush ------------------------------------------------------------------------------ */

/* Gives one turn to each writer that is in @queue now, oldest first. Writers with more to do join
 * the end of the queue again. */
static void
give_turns (HwStreamHub *self, GQueue *queue)
{
  HwInstant now = hw_clock_now ();
  gint64 end_us = now.monotonic_us + FLUSH_SLICE_US;

  for (guint n = queue->length, done = 1; n > 0; n--, done++)
    {
      HwStreamWriter *writer = g_queue_pop_head_link (queue)->data;

      /* A write in the kernel leaves little of the next writer in the cache. */
      if (queue->head != NULL)
        hw_stream_writer_prefetch (queue->head->data);
      writer->is_dirty = writer->is_urgent = FALSE;
      hw_stream_writer_turn (writer, now);
      if (writer->state == HW_WRITER_GONE)
        remove_writer (self, writer, FALSE);
      if (done % FLUSH_LOOK_EVERY == 0 && g_get_monotonic_time () > end_us)
        break;
    }
}

static void
flush (HwStreamHub *self)
{
  give_turns (self, &self->pool.dirty);
  if (self->pool.dirty.length == 0)
    {
      for (guint i = 0; i < HW_N_STREAM_FORMATS; i++)
        {
          if (self->pool.joints[FALSE][i].count > 0)
            hw_stream_joint_forget (&self->pool.joints[FALSE][i]);
          if (self->pool.joints[TRUE][i].count > 0)
            hw_stream_joint_forget (&self->pool.joints[TRUE][i]);
        }
    }
  self->pool.dirty_since_us = g_get_monotonic_time ();
  self->pool.dirty_turns = 0;
}

static gboolean
flush_prepare (GSource *source, int *timeout)
{
  *timeout = -1;
  return ((HubSource *) source)->hub->pool.dirty.length > 0;
}

static gboolean
flush_check (GSource *source)
{
  return ((HubSource *) source)->hub->pool.dirty.length > 0;
}

static gboolean
flush_dispatch (GSource *source, GSourceFunc callback, gpointer user_data)
{
  g_autoptr (HwStreamHub) hub = g_object_ref (((HubSource *) source)->hub);

  flush (hub);
  return G_SOURCE_CONTINUE;
}

static GSourceFuncs flush_funcs = { flush_prepare, flush_check, flush_dispatch, NULL, NULL, NULL };

/* --- The watch ------------------------------------------------------------------------------ */

static gboolean
is_flush_overdue (HwStreamHub *self, gint64 now_us)
{
  return self->pool.dirty.length > 0 && (self->pool.dirty_turns > FLUSH_DELAY_TURNS ||
                                         now_us - self->pool.dirty_since_us > FLUSH_DELAY_US);
}

static gboolean
watch_prepare (GSource *source, int *timeout)
{
  HwStreamHub *self = ((HubSource *) source)->hub;
  gint64 now_us = g_source_get_time (source);
  gint64 due_us = next_due_us (self);

  self->pool.dirty_turns++;
  *timeout = -1;
  if (self->pool.urgent.length > 0 || due_us <= now_us || is_flush_overdue (self, now_us))
    return TRUE;

  if (due_us < G_MAXINT64)
    *timeout = (int) MIN ((due_us - now_us + 999) / 1000, G_MAXINT);
  return FALSE;
}

static gboolean
watch_check (GSource *source)
{
  HwStreamHub *self = ((HubSource *) source)->hub;
  gint64 now_us = g_source_get_time (source);

  return self->pool.urgent.length > 0 || g_source_query_unix_fd (source, self->watch_tag) != 0 ||
         next_due_us (self) <= now_us || is_flush_overdue (self, now_us);
}

static void
handle_sockets (HwStreamHub *self)
{
  struct epoll_event events[WATCH_EVENTS];
  HwInstant now = hw_clock_now ();
  int n = epoll_wait (self->pool.epoll_fd, events, WATCH_EVENTS, 0);

  for (int i = 0; i < n; i++)
    {
      HwStreamWriter *writer = events[i].data.ptr;

      hw_stream_writer_handle (writer, events[i].events, now);
      /* epoll reports a descriptor once, so `events` does not mention this writer again. */
      if (writer->state == HW_WRITER_GONE)
        remove_writer (self, writer, FALSE);
    }
}

static gboolean
watch_dispatch (GSource *source, GSourceFunc callback, gpointer user_data)
{
  g_autoptr (HwStreamHub) self = g_object_ref (((HubSource *) source)->hub);
  gint64 now_us = g_get_monotonic_time ();

  if (g_source_query_unix_fd (source, self->watch_tag) != 0)
    handle_sockets (self);
  beat (self, now_us);
  check_idle (self, now_us);
  check_draining (self, now_us);
  retry_delayed (self, now_us);
  give_turns (self, &self->pool.urgent);
  if (is_flush_overdue (self, now_us))
    flush (self);
  return G_SOURCE_CONTINUE;
}

static GSourceFuncs watch_funcs = { watch_prepare, watch_check, watch_dispatch, NULL, NULL, NULL };

/* --- Construction --------------------------------------------------------------------------- */

static GSource *
add_source (HwStreamHub *self, GSourceFuncs *funcs, int priority, const char *name)
{
  GSource *source = g_source_new (funcs, sizeof (HubSource));

  ((HubSource *) source)->hub = self;
  g_source_set_static_name (source, name);
  g_source_set_priority (source, priority);
  /* Without this, GLib takes the descriptors out of the loop for each dispatch, with two system
   * calls. The hub runs no loop of its own, so nothing recurses. */
  g_source_set_can_recurse (source, TRUE);
  return source;
}

static void
hw_stream_hub_dispose (GObject *object)
{
  HwStreamHub *self = HW_STREAM_HUB (object);
  HwStreamWriter *writer;

  while ((writer = g_queue_peek_head (&self->pool.open)) != NULL ||
         (writer = g_queue_peek_head (&self->pool.draining)) != NULL ||
         (writer = g_queue_peek_head (&self->pool.lingering)) != NULL)
    remove_writer (self, writer, TRUE);
  if (self->pool.engine != NULL)
    self->pool.engine->memory.streams = NULL;
  if (self->watch_source != NULL)
    g_source_destroy (self->watch_source);
  if (self->flush_source != NULL)
    g_source_destroy (self->flush_source);
  g_clear_pointer (&self->watch_source, g_source_unref);
  g_clear_pointer (&self->flush_source, g_source_unref);
  G_OBJECT_CLASS (hw_stream_hub_parent_class)->dispose (object);
}

static void
hw_stream_hub_finalize (GObject *object)
{
  HwStreamHub *self = HW_STREAM_HUB (object);

  hw_stream_pool_clear (&self->pool);
  G_OBJECT_CLASS (hw_stream_hub_parent_class)->finalize (object);
}

static void
hw_stream_hub_class_init (HwStreamHubClass *klass)
{
  GObjectClass *object_class = G_OBJECT_CLASS (klass);

  object_class->dispose = hw_stream_hub_dispose;
  object_class->finalize = hw_stream_hub_finalize;
}

static void
hw_stream_hub_init (HwStreamHub *self)
{
  hw_stream_pool_init (&self->pool);
  self->watch_source = add_source (self, &watch_funcs, G_PRIORITY_DEFAULT, "headway-stream-watch");
  self->flush_source = add_source (self, &flush_funcs, FLUSH_PRIORITY, "headway-stream-flush");
  self->watch_tag = g_source_add_unix_fd (self->watch_source, self->pool.epoll_fd, G_IO_IN);
  g_source_attach (self->watch_source, g_main_context_get_thread_default ());
  g_source_attach (self->flush_source, g_main_context_get_thread_default ());
}

HwStreamHub *
hw_stream_hub_new (void)
{
  return g_object_new (HW_TYPE_STREAM_HUB, NULL);
}

void
hw_stream_hub_attach (HwStreamHub *self, HwEngine *engine)
{
  self->pool.engine = g_object_ref (engine);
  engine->memory.streams = &hw_stream_pool_blocked;
  engine->memory.streams_data = &self->pool;
}

static int
compare_heartbeats (gconstpointer a, gconstpointer b, gpointer user_data)
{
  gint64 first = ((const HwStreamWriter *) a)->next_heartbeat_us;
  gint64 second = ((const HwStreamWriter *) b)->next_heartbeat_us;

  return (first > second) - (first < second);
}

void
hw_stream_hub_set_times (HwStreamHub *self,
                         guint heartbeat_ms,
                         guint writer_idle_timeout_ms,
                         guint drain_window_ms)
{
  gint64 now_us = g_get_monotonic_time ();

  self->heartbeat_us = heartbeat_ms * G_GINT64_CONSTANT (1000);
  self->idle_timeout_us = writer_idle_timeout_ms * G_GINT64_CONSTANT (1000);
  self->pool.drain_window_us = drain_window_ms * G_GINT64_CONSTANT (1000);
  self->next_idle_check_us = now_us;

  for (GList *l = self->pool.open.head; l != NULL; l = l->next)
    limit_silence (self, l->data);
  for (GList *l = self->pool.open.head; l != NULL && self->heartbeat_us > 0; l = l->next)
    {
      HwStreamWriter *writer = l->data;
      gint64 beats = (now_us - writer->opened_us) / self->heartbeat_us;

      writer->next_heartbeat_us = writer->opened_us + (beats + 1) * self->heartbeat_us;
    }
  /* The links are members of the writers, and sorting keeps them. */
  g_queue_sort (&self->pool.open, compare_heartbeats, NULL);
}

gint64
hw_stream_hub_get_idle_timeout_us (HwStreamHub *self)
{
  return self->idle_timeout_us;
}

const HwStreamStats *
hw_stream_hub_get_stats (HwStreamHub *self)
{
  HwStreamPool *pool = &self->pool;

  pool->stats.frames_built = hw_frame_cache_get_built (pool->frames[FALSE].cache) +
                             hw_frame_cache_get_built (pool->frames[TRUE].cache) +
                             hw_frame_cache_get_built (pool->data_cache);
  pool->stats.draining = pool->draining.length;
  pool->stats.lingering = pool->lingering.length;
  pool->stats.streams = pool->open.length + pool->draining.length + pool->lingering.length;
  return &pool->stats;
}

void
hw_stream_hub_collect (HwStreamHub *self, HwMetrics *metrics)
{
  const HwStreamStats *stats = hw_stream_hub_get_stats (self);

  hw_metrics_set (metrics, HW_METRIC_CONNECTIONS + HW_TRANSPORT_STREAM, self->n_pairs);
  hw_metrics_set (metrics, HW_METRIC_SSE_OPENED, (gint64) stats->opened);
  for (guint i = 0; i < HW_N_STREAM_CLOSES; i++)
    hw_metrics_set (metrics, HW_METRIC_SSE_CLOSED + i, (gint64) stats->closed[i]);
  hw_metrics_set (metrics, HW_METRIC_SSE_FRAMES, (gint64) stats->frames_built);
  hw_metrics_set (metrics, HW_METRIC_SSE_WRITES, (gint64) stats->writes);
  hw_metrics_set (metrics, HW_METRIC_SSE_BLOCKED, (gint64) stats->blocked);
  hw_metrics_set (metrics, HW_METRIC_SSE_BYTES, (gint64) stats->bytes);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Which blocked stream ends for lack of memory, and what its reader has then. */
#include "config.h"

#include "base/clock.h"
#include "wire/hub.h"

#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define LARGE     ((gsize) 1000 * 1000)
#define N_STREAMS 4

typedef struct
{
  int fd;
  HwStreamWriter *writer; /* NULL once it is released */
} Stream;

typedef struct
{
  HwEngine *engine;
  HwBus *bus;
  HwStreamHub *hub;
  Stream streams[N_STREAMS];
  guint n_streams;
} Fixture;

static void
set_up (Fixture *self, gconstpointer data)
{
  self->engine = hw_engine_new (NULL);
  self->bus = hw_bus_new ("b", "epoch", 0, &self->engine->limits.bus, self->engine->principals);
  self->hub = hw_stream_hub_new ();
  hw_stream_hub_attach (self->hub, self->engine);
  hw_stream_hub_set_times (self->hub, 0, 0, 3600 * 1000);
}

static void
tear_down (Fixture *self, gconstpointer data)
{
  g_object_unref (self->hub);
  for (guint i = 0; i < self->n_streams; i++)
    close (self->streams[i].fd);
  g_object_unref (self->bus);
  g_object_unref (self->engine);
}

static void
run_hub (void)
{
  while (g_main_context_iteration (NULL, FALSE))
    continue;
}

static void
publish (Fixture *self, gsize size)
{
  g_autofree char *digits = g_strnfill (size, '7');
  HwPublication publication = {
    .topic = "t", .principal = self->engine->principals->system, .data = digits, .data_length = size
  };
  HwBatch *batch = hw_batch_new (1, NULL, NULL);

  hw_batch_add (batch, hw_event_new (&publication, 2 * LARGE, hw_clock_now (), NULL));
  hw_bus_publish (self->bus, batch, hw_clock_now ());
}

static void
on_released (gpointer stream)
{
  ((Stream *) stream)->writer = NULL;
}

/* The stream begins with the event @id, and nobody reads it. */
static Stream *
open_at (Fixture *self, guint32 account, guint64 id)
{
  Stream *stream = &self->streams[self->n_streams++];
  g_autoptr (HwSubscription) subscription = NULL;
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.account = account;
  options.cursor = (HwCursor){ .is_set = TRUE, .last_event_id = id - 1, .is_silent = TRUE };
  subscription = hw_bus_subscribe (self->bus, &options, hw_clock_now (), NULL);
  stream->writer = hw_stream_hub_open (self->hub, subscription, HW_STREAM_FORMAT_NDJSON,
                                       on_released, stream, &stream->fd, NULL);
  run_hub ();
  return stream;
}

static gsize
count (Fixture *self, guint32 account)
{
  hw_registry_shed_memory (self->engine, hw_clock_now ());
  return hw_ledger_get (self->engine->memory.frames, account);
}

static guint64
end (Fixture *self, guint32 account, gint64 until_us)
{
  guint64 bytes =
    self->engine->memory.streams->end (self->engine->memory.streams_data, account, until_us);

  run_hub ();
  return bytes;
}

/* Returns: the last byte that the stream has now. @length: (out): of all. */
static guchar
read_all (const Stream *stream, gsize *length)
{
  guchar buffer[4096], last = '\0';
  gssize n;

  for (*length = 0; run_hub (), (n = recv (stream->fd, buffer, sizeof buffer, MSG_DONTWAIT)) > 0;)
    {
      *length += (gsize) n;
      last = buffer[n - 1];
    }
  return last;
}

/* The frames of these events push all others out of the cache, which has a part of those it holds.
 */
static void
empty_cache (Fixture *self)
{
  publish (self, 2 * LARGE - 1);
  open_at (self, 99, self->bus->log->last_id);
}

static void
test_shared_frame_counts_once (Fixture *self, gconstpointer data)
{
  gsize length;

  publish (self, LARGE);
  open_at (self, 1, 1);
  open_at (self, 2, 1);
  empty_cache (self);
  g_assert_cmpfloat_with_epsilon (count (self, 1), LARGE / 2.0, 1000);
  g_assert_cmpfloat_with_epsilon (count (self, 2), LARGE / 2.0, 1000);
  read_all (&self->streams[0], &length);
  g_assert_cmpuint (count (self, 1), ==, 0);
  g_assert_cmpfloat_with_epsilon (count (self, 2), LARGE, 1000);
}

static void
test_longest_blocked_of_the_account_ends (Fixture *self, gconstpointer data)
{
  char some[100 * 1000];
  gint64 before_us = g_get_monotonic_time () - 1;
  Stream *other, *first, *second;

  publish (self, LARGE);
  other = open_at (self, 2, 1);
  first = open_at (self, 1, 1);
  second = open_at (self, 1, 1);
  g_assert_cmpint (recv (first->fd, some, sizeof some, 0), >, 0);
  run_hub ();
  g_assert_cmpuint (end (self, 1, before_us), ==, 0);
  g_assert_cmpuint (end (self, 1, G_MAXINT64), >, 0);
  g_assert_null (first->writer);
  g_assert_nonnull (second->writer);
  g_assert_nonnull (other->writer);
}

static void
test_begun_frame_goes_last (Fixture *self, gconstpointer data)
{
  Stream *begun, *between;
  gsize length;

  publish (self, LARGE);
  begun = open_at (self, 1, 1);
  for (guint i = 0; i < 100; i++)
    publish (self, 10000);
  between = open_at (self, 1, 2);
  g_assert_cmpuint (end (self, 1, G_MAXINT64), >, 0);
  g_assert_nonnull (begun->writer);
  g_assert_cmpint (read_all (between, &length), ==, '\n');
  g_assert_null (between->writer);
  g_assert_cmpuint (end (self, 1, G_MAXINT64), >, LARGE / 2);
  g_assert_null (begun->writer);
}

static void
test_tight_account_delays_only_large_events (Fixture *self, gconstpointer data)
{
  Stream *own, *other;
  gsize length;

  publish (self, 100);
  publish (self, LARGE);
  open_at (self, 1, 2);
  /* Just above the limit, with the eighth that is kept for state. */
  self->engine->limits.memory_max_bytes = 1850 * 1000;
  g_assert_cmpuint (count (self, 1), >, 0);
  g_assert_true (hw_memory_is_tight (&self->engine->memory, 1));
  own = open_at (self, 1, 1);
  g_assert_cmpint (read_all (own, &length), ==, '\n');
  g_assert_cmpuint (length, <, LARGE);
  other = open_at (self, 2, 1);
  self->engine->limits.memory_max_bytes *= 10;
  read_all (other, &length);
  g_assert_cmpuint (length, >, LARGE);
  for (gsize sum = 0; sum < LARGE; sum += length)
    read_all (own, &length);
}

static void
test_tight_account_delays_no_smaller_one (Fixture *self, gconstpointer data)
{
  gsize length;

  publish (self, 2 * LARGE - 1);
  open_at (self, 1, 1);
  publish (self, LARGE / 2);
  open_at (self, 2, 2);
  /* The limit sinks until the memory is just above it. */
  self->engine->limits.memory_max_bytes = 6000 * 1000;
  while (count (self, 1) > 0 && !hw_memory_is_tight (&self->engine->memory, 1))
    self->engine->limits.memory_max_bytes -= 50 * 1000;
  g_assert_cmpuint (count (self, 2), >, 0);
  g_assert_true (hw_memory_is_tight (&self->engine->memory, 1));
  read_all (open_at (self, 2, 2), &length);
  g_assert_cmpuint (length, >, LARGE / 2);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
#define ADD(path, test) g_test_add ("/stream/blocked/" path, Fixture, NULL, set_up, test, tear_down)
  ADD ("shared-frame-counts-once", test_shared_frame_counts_once);
  ADD ("longest-blocked-of-the-account-ends", test_longest_blocked_of_the_account_ends);
  ADD ("begun-frame-goes-last", test_begun_frame_goes_last);
  ADD ("tight-account-delays-only-large-events", test_tight_account_delays_only_large_events);
  ADD ("tight-account-delays-no-smaller-one", test_tight_account_delays_no_smaller_one);
  return g_test_run ();
}

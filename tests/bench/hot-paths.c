/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

/* Tests functions that only event.c knows, so this includes that file. */
#include "engine/event/event.c"

#include "engine/bus.h"

#include <stdlib.h>
#include <string.h>

/* hot-paths NAME ROUNDS: walks one hot path so often, for hot-paths.py to count its instructions
 * under callgrind, which collects only inside hot_path_measured(). What grows or is made once has
 * been by then. */

#define BURST        64
#define N_PRINCIPALS 100
#define RING_SIZE    512

static const char payload[] =
  "{\"level\":\"info\",\"message\":\"configure liblocale-gettext-perl:amd64 1.07-5\"}";
static const HwInstant now = { 1, 1700000000000000 };

typedef struct
{
  HwPrincipalTable *principals; /* owned */
  HwBus *bus;                   /* owned */
  GPtrArray *subscriptions;     /* owned HwSubscription */
  HwSink sink;
  HwRoute route;
  HwEvent *burst[BURST]; /* owned */
  HwDelivery deliveries[BURST];
  guint64 last_id;
  guint64 checksum;
} HotPaths;

static gboolean
sink_put (HwSink *sink, HwEvent *event, guint64 resume_id)
{
  return TRUE;
}

static void
sink_wake (HwSink *sink)
{
}

static HwPublication
publication_of (HwPrincipal *principal)
{
  return (HwPublication){
    .topic = "dpkg.status.configure",
    .type = "message",
    .principal = principal,
    .data = payload,
    .data_length = sizeof payload - 1,
  };
}

static void
subscribe (HotPaths *self, guint n, HwMode mode)
{
  static const HwSinkClass klass = { sink_put, sink_wake };
  HwSubscribeOptions options;

  self->sink.klass = &klass;
  hw_subscribe_options_init (&options);
  options.mode = mode;
  for (guint i = 0; i < n; i++)
    {
      HwSubscription *subscription = hw_bus_subscribe (self->bus, &options, now, NULL);

      if (mode == HW_MODE_STREAM)
        hw_subscription_attach (subscription, &self->sink, NULL);
      g_ptr_array_add (self->subscriptions, subscription);
    }
}

/* --- The paths ------------------------------------------------------------------------------ */

static void
publish (HotPaths *self, guint rounds)
{
  HwPublication publication = publication_of (self->principals->system);

  for (guint i = 0; i < rounds; i++)
    {
      HwBatch *batch = hw_batch_new (1, NULL, NULL);

      hw_batch_add (batch, hw_event_new (&publication, HW_EVENT_CEILING, now, NULL));
      hw_bus_publish (self->bus, batch, now);
    }
  self->checksum += self->bus->log->last_id;
}

/* The ring is full of one principal's events, and those of a quiet one are in the reserve. */
static void
flood (HotPaths *self, guint rounds)
{
  if (self->bus->log->last_id == 0)
    {
      HwPublication publication = publication_of (self->burst[0]->principal);
      g_autoptr (HwEvent) event = hw_event_new (&publication, HW_EVENT_CEILING, now, NULL);

      hw_log_append (self->bus->log, event);
    }
  publish (self, rounds);
  g_assert (hw_reserve_lookup (self->bus->log->reserve, 1) != NULL);
}

/* A round is one event in and one out; ids need not grow for that. */
static void
push_and_pop (HotPaths *self, guint rounds)
{
  guint n_evicted = 0;

  for (guint i = 0; i < rounds; i += BURST)
    {
      HwTake take = {
        .subscription = g_ptr_array_index (self->subscriptions, 0),
        .deliveries = self->deliveries,
        .max_events = BURST,
        .max_bytes = G_MAXSIZE,
        .max_cost = G_MAXUINT64,
      };

      for (guint k = 0; k < BURST; k++)
        hw_route_offer (&self->route, self->burst[k], &n_evicted);
      hw_take_from_route (&take, &self->route, self->last_id);
      for (guint k = 0; k < take.n; k++)
        hw_event_unref (self->deliveries[k].event);
      self->checksum += take.n;
    }
}

static void
write_envelopes (HotPaths *self, guint rounds)
{
  HwPublication publication = publication_of (self->principals->system);
  EnvelopeLayout layout;
  char text[1024];

  g_assert (HEAD_MAX + envelope_size_max (&publication) <= sizeof text);
  for (guint i = 0; i < rounds; i++)
    {
      envelope_write (text + HEAD_MAX, &publication, FALSE, now.real_us, &layout);
      self->checksum += envelope_write_head (text + HEAD_MAX, 1000000 + i) + layout.length;
    }
}

static void
make_burst (HotPaths *self, const HwLimits *limits)
{
  HwRouteOptions options;

  hw_route_options_init (&options, limits);
  options.budget_bytes = HW_EVENT_CEILING;
  hw_route_init (&self->route, &options);
  for (guint i = 0; i < BURST; i++)
    {
      g_autofree char *name = g_strdup_printf ("org.example.Agent%u", i * 37 % N_PRINCIPALS);
      g_autoptr (HwPrincipal) principal = hw_principal_table_intern (self->principals, name, NULL);
      HwPublication publication = publication_of (principal);

      self->burst[i] = hw_event_new (&publication, HW_EVENT_CEILING, now, NULL);
      hw_event_set_id (self->burst[i], ++self->last_id);
    }
}

static const struct
{
  const char *name;
  guint n_subscriptions;
  HwMode mode;
  void (*walk) (HotPaths *self, guint rounds);
} paths[] = {
  { "publish-to-0", 0, HW_MODE_STREAM, publish },
  { "publish-to-1", 1, HW_MODE_STREAM, publish },
  { "publish-to-100", 100, HW_MODE_STREAM, publish },
  { "flood-on-full-ring", 0, HW_MODE_STREAM, flood },
  { "routed-push-and-pop", 1, HW_MODE_ROUTED, push_and_pop },
  { "envelope", 0, HW_MODE_STREAM, write_envelopes },
};

void hot_path_measured (HotPaths *self, guint path, guint rounds);

void __attribute__ ((noipa))
hot_path_measured (HotPaths *self, guint path, guint rounds)
{
  paths[path].walk (self, rounds);
}

static void
hot_paths_run (guint path, guint rounds)
{
  HotPaths self = { 0 };
  HwLimits limits;

  hw_limits_init (&limits);
  limits.bus.ring_size = RING_SIZE;
  limits.bus.max_subscribers = 100;
  self.principals = hw_principal_table_new ();
  self.bus = hw_bus_new ("hot", "epoch", 0, &limits.bus, self.principals);
  self.subscriptions = g_ptr_array_new_with_free_func (g_object_unref);
  make_burst (&self, &limits);
  subscribe (&self, paths[path].n_subscriptions, paths[path].mode);

  paths[path].walk (&self, 2 * RING_SIZE);
  hot_path_measured (&self, path, rounds);
  g_print ("%s %u %" G_GUINT64_FORMAT "\n", paths[path].name, rounds, self.checksum);

  for (guint i = 0; i < self.subscriptions->len && paths[path].mode == HW_MODE_STREAM; i++)
    hw_subscription_detach (g_ptr_array_index (self.subscriptions, i), &self.sink);
  g_ptr_array_unref (self.subscriptions);
  hw_route_clear (&self.route);
  for (guint i = 0; i < BURST; i++)
    hw_event_unref (self.burst[i]);
  g_object_unref (self.bus);
  hw_principal_table_unref (self.principals);
}

int
main (int argc, char **argv)
{
  guint64 rounds = argc == 3 ? g_ascii_strtoull (argv[2], NULL, 10) : 0;

  for (guint i = 0; i < G_N_ELEMENTS (paths); i++)
    {
      if (argc == 3 && rounds > 0 && rounds <= G_MAXINT && rounds % BURST == 0 &&
          strcmp (argv[1], paths[i].name) == 0)
        {
          hot_paths_run (i, (guint) rounds);
          return EXIT_SUCCESS;
        }
    }

  g_printerr ("usage: hot-paths NAME ROUNDS, where ROUNDS is a multiple of %d\n", BURST);
  return 2;
}

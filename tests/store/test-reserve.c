/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The reserve and the table of losses. Random histories are judged by a list of all that was
 * published: what the log keeps, and what each kind of reader gets or is told. A durable bus has
 * the real store, whose commits and reads race with its readers. */
#include "config.h"

#include "../scale.h"
#include "fixture-life.h"
#include "fixture-route.h"

#include "base/clock.h"

#include <string.h>

#define RING       768
#define UNIT       300
#define RING_BYTES ((guint64) RING * UNIT)
#define STEPS      30
#define IDS_MAX    ((STEPS + 1) * RING)
#define N_READERS  4

/* With this cost, about as many events fill a durable bus as fill the ring. */
#define DURABLE_FLOOD_COST 1200

typedef struct
{
  TestBus t;
  HwLog *log;
  GPtrArray *events; /* owned HwEvent: all, by id - 1 */
  guint n_principals;
  guint n_topics;
  TestLife life;  /* of a durable bus, which `t` borrows */
  HwBatch *batch; /* owned, nullable: its events that are not published yet */
  gboolean is_writing;
} Model;

static guint
pick (guint64 n)
{
  return (guint) g_test_rand_int_range (0, (gint32) n);
}

static Model
model_new (void)
{
  Model self = { TEST_BUS (.ring_size = RING, .ring_max_bytes = RING_BYTES) };

  self.log = self.t.bus->log;
  self.events = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_event_unref);
  return self;
}

static gboolean
is_durable (const Model *self)
{
  return self->life.store != NULL;
}

static void
find_durable_bus (Model *self, const char *name)
{
  self->t.principals = self->life.table->principals;
  self->t.bus = test_life_lookup (&self->life, name);
  self->log = self->t.bus->log;
}

static Model
model_new_durable (const char *name)
{
  Model self = { .life = test_life_new (), .t.now = test_instant (0) };
  HwBusOptions options = self.life.table->limits.bus;
  g_auto (TestAnswer) answer = { 0 };

  options.storage = HW_STORAGE_DURABLE;
  options.ring_size = RING;
  options.ring_max_bytes = RING_BYTES;
  options.keep_bytes = HW_KEEP_BYTES_MIN;
  test_life_begin_create (&self.life, name, &options, &answer);
  test_answer_await (&answer);
  find_durable_bus (&self, name);
  self.events = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_event_unref);
  return self;
}

static void
model_clear (Model *self)
{
  g_ptr_array_unref (self->events);
  if (is_durable (self))
    test_life_end (&self->life);
  else
    test_bus_clear (&self->t);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (Model, model_clear)

/* Event N is published in second N. */
static HwInstant
get_time (guint64 id)
{
  return test_instant ((gint64) id * G_USEC_PER_SEC);
}

static void
on_written (HwBatch *batch, const GError *error, gpointer self)
{
  ((Model *) self)->is_writing = FALSE;
}

static void
publish (Model *self, const char *principal, const char *topic, gsize cost)
{
  HwEvent *event = test_event_at (&self->t, principal, topic, cost, FALSE);

  self->t.now = get_time (self->events->len + 1);
  event->timestamp_us = self->t.now.real_us;
  g_ptr_array_add (self->events, hw_event_ref (event));
  if (!is_durable (self))
    {
      test_publish (&self->t, event);
      return;
    }
  if (self->batch == NULL)
    self->batch = hw_batch_new (1, on_written, self);
  hw_batch_add (self->batch, event);
}

static void
begin_write (Model *self)
{
  self->is_writing = self->batch != NULL;
  if (self->is_writing)
    hw_bus_publish (self->t.bus, g_steal_pointer (&self->batch), self->t.now);
}

/* One turn of the main loop. @may_block: the store has something to answer. */
static void
turn (Model *self, gboolean may_block)
{
  if (is_durable (self) && self->life.table->work.length > 0)
    hw_engine_run (self->life.table, self->t.now);
  else if (is_durable (self))
    g_main_context_iteration (NULL, may_block);
}

static void
flood (Model *self, guint n, guint n_topics)
{
  for (guint i = 0; i < n; i++)
    {
      g_autofree char *topic = g_strdup_printf ("build.%u", i % n_topics);

      publish (self, "flooder", topic, is_durable (self) ? DURABLE_FLOOD_COST : 60);
    }
}

static gboolean
is_kept (const Model *self, guint64 id)
{
  return id >= hw_log_get_history_start (self->log) ||
         hw_reserve_lookup (self->log->reserve, id) != NULL;
}

static gboolean
is_former_value (const Model *self, guint64 id)
{
  const HwEvent *event = self->events->pdata[id - 1];
  const HwEvent *value = hw_values_get (self->log->values, hw_event_get_topic (event));

  return hw_event_is_retained (event) && (value == NULL || value->id != id);
}

/* --- Readers --------------------------------------------------------------------------------- */

typedef struct
{
  HwSubscribeOptions options;
  HwSubscription *subscription; /* owned */
  guint64 after;                /* it wants the events behind this id */
  guint64 position;
  guint64 truncated_id; /* the start of the history when it was told `truncated` */
  guint64 n_lost;
  guint n_gaps;
  guint n_events;
  guint8 is_received[IDS_MAX];
  guint8 is_in_gap[IDS_MAX];
} Reader;

static Reader *
reader_new (const char *patterns, gboolean is_fair)
{
  Reader *self = g_new0 (Reader, 1);

  hw_subscribe_options_init (&self->options);
  self->options.filter = test_filter (patterns, NULL);
  self->options.cursor = (HwCursor){ TRUE, 0, "epoch-a" };
  self->options.route.budget_bytes = 500;
  self->options.uses_log = is_fair;
  if (is_fair)
    hw_subscribe_options_be_fair (&self->options);
  return self;
}

static void
reader_free (Reader *self)
{
  hw_subscription_abort (self->subscription);
  g_object_unref (self->subscription);
  hw_filter_unref (self->options.filter);
  g_free (self);
}

G_DEFINE_AUTOPTR_CLEANUP_FUNC (Reader, reader_free)

static gboolean
wants (const Reader *self, const Model *model, guint64 id)
{
  const HwEvent *event = model->events->pdata[id - 1];

  return id > self->after && event->timestamp_us >= self->options.range.since_us &&
         hw_filter_matches (self->options.filter, event);
}

static void
subscribe (Reader *self, Model *model)
{
  guint64 id = model->log->last_id;

  if (self->options.cursor.epoch != NULL)
    self->options.cursor.epoch = model->log->epoch;
  self->position = self->after = self->options.cursor.last_event_id;
  for (guint64 n = 0; n < self->options.range.last && id > self->after; id--)
    n += wants (self, model, id);
  if (self->options.range.has_last)
    self->after = id;
  self->subscription = test_subscribe (&model->t, &self->options);
}

static Reader *
subscribe_at_random (Model *model)
{
  static const char *const patterns[] = { NULL, "quiet.*", "quiet.1", "*.2", "t3 build.7", "*" };
  Reader *self = reader_new (patterns[pick (G_N_ELEMENTS (patterns))], pick (2) == 0);
  HwSubscribeOptions *options = &self->options;

  options->uses_log &= pick (4) > 0;
  if (pick (3) == 0)
    options->cursor.epoch = NULL;
  else
    options->cursor.last_event_id = pick (model->log->last_id + 1);
  options->range.has_last = pick (4) == 0;
  if (options->range.has_last)
    options->range.last = pick (pick (2) == 0 ? 20 : 2 * RING);
  if (pick (4) == 0)
    options->range.since_us = get_time (pick (model->log->last_id + 1)).real_us;
  subscribe (self, model);
  return self;
}

static guint64
get_number (HwEvent *event, const char *name)
{
  gsize length;
  const char *data = hw_event_get_data (event, &length);
  g_autofree char *text = test_member (data, length, name);

  return g_ascii_strtoull (text, NULL, 10);
}

/* No position passes a loss that was not reported, nor an event that a fair reader could have. */
static void
check_position (Reader *self, const Model *model, guint64 position)
{
  g_assert_cmpuint (position, >=, self->position);
  for (guint64 id = self->position + 1; id <= position; id++)
    if (!self->is_received[id] && wants (self, model, id))
      {
        g_assert_true (self->is_in_gap[id] || id < self->truncated_id);
        g_assert_false (self->options.uses_log && is_kept (model, id) &&
                        !is_former_value (model, id));
      }
  self->position = position;
}

static void
receive (Reader *self, const Model *model, HwDelivery delivery)
{
  g_autoptr (HwEvent) event = delivery.event;

  if (event->id > 0)
    {
      g_assert_false (self->is_received[event->id]);
      g_assert_cmpuint (event->id, >, self->position);
      self->is_received[event->id] = TRUE;
      self->n_events++;
    }
  else if (g_str_equal (hw_event_get_type (event), "gap"))
    {
      guint64 first_id = get_number (event, "firstId");

      memset (self->is_in_gap + first_id, TRUE, get_number (event, "lastId") + 1 - first_id);
      self->n_lost += get_number (event, "count");
      self->n_gaps++;
    }
  if (delivery.resume_id > 0)
    check_position (self, model, delivery.resume_id);
}

static void
take (Reader *self, Model *model, guint n_takes)
{
  for (; n_takes > 0 && hw_subscription_is_ready (self->subscription); n_takes--)
    {
      HwDelivery deliveries[8];
      guint n = hw_subscription_take (self->subscription, model->t.now, 1 + pick (8), G_MAXSIZE,
                                      G_MAXUINT64, deliveries);

      /* On the disk, events can expire while the first one is being read. */
      if (self->subscription->is_truncated &&
          (self->truncated_id == 0 ||
           (is_durable (model) && self->position == 0 && self->n_events == 0)))
        self->truncated_id = hw_log_get_history_start (model->log);
      for (guint i = 0; i < n; i++)
        receive (self, model, deliveries[i]);
    }
}

static gboolean
waits_for_store (const Reader *self)
{
  const HwSubscription *subscription = self->subscription;

  return hw_log_reader_is_waiting (&subscription->reader) ||
         (subscription->cache != NULL && hw_log_reader_is_waiting (&subscription->cache->reader));
}

static void
take_all (Reader *self, Model *model)
{
  while (waits_for_store (self) || hw_subscription_is_ready (self->subscription))
    {
      turn (model, waits_for_store (self));
      take (self, model, 1);
    }
  check_position (self, model, model->log->last_id);
}

/* --- Random histories ------------------------------------------------------------------------ */

static void
restart (HwLog *log)
{
  g_autoptr (GPtrArray) events = g_ptr_array_new ();
  g_autofree char *text = hw_losses_to_text (log->losses);
  HwEvent *event;

  for (guint64 id = 0; (event = hw_reserve_next (log->reserve, id)) != NULL; id = event->id + 1)
    g_ptr_array_add (events, event);
  hw_log_restore_reserve (log, hw_losses_from_text (text, hw_log_get_ring_start (log) - 1), events);
}

static void
disturb (Model *self)
{
  HwLog *log = self->log;

  switch (pick (3))
    {
    case 0:
      for (guint n = pick (2) == 0 ? pick (RING) : log->ring.length + pick (9); n > 0; n--)
        hw_log_shed (log);
      break;
    case 1:
      log->options.keep_seconds = 1 + pick (4 * (guint64) RING);
      hw_log_expire (log, self->t.now);
      /* The store deletes its events later. */
      if (!is_durable (self))
        g_assert_cmpint (hw_log_get_next_expiry_us (log, 1), >, self->t.now.real_us);
      break;
    default:
      log->options.ring_size = 200 + pick (RING);
      log->options.ring_max_bytes = RING_BYTES / (1 + pick (2));
      log->options.ring_eviction = pick (5) > 0 ? HW_EVICTION_FAIR : HW_EVICTION_OLDEST;
      hw_log_configure (log, &log->options);
      while (log->ring.length > log->options.ring_size ||
             log->ring.bytes > log->options.ring_max_bytes)
        hw_log_drop_oldest (log);
    }
}

static void
publish_quietly (Model *self)
{
  for (guint n = pick (self->n_principals); n > 0; n--)
    {
      guint number = pick (self->n_principals);
      g_autofree char *principal = g_strdup_printf ("p%u", number);
      g_autofree char *topic = g_strdup_printf ("%s%u", number % 4 == 3 ? "t" : "quiet.", number);

      publish (self, principal, topic, pick (4) > 0 ? 60 : 400);
    }
}

/* Each principal has its newest events without holes, and at least the weight @share of them. */
static void
check_retention (Model *self, guint64 share)
{
  g_autoptr (GHashTable) weights = g_hash_table_new (g_str_hash, g_str_equal);
  g_autoptr (GHashTable) losers = g_hash_table_new (g_str_hash, g_str_equal);
  HwReserveStats stats = hw_reserve_get_stats (self->log->reserve);

  g_assert_cmpuint (stats.bytes, <=, self->log->options.ring_max_bytes / 16);
  g_assert_cmpuint (stats.length, <=, self->log->options.ring_size / 16 + 1);
  for (guint64 id = self->log->last_id; id > 0; id--)
    {
      const HwEvent *event = self->events->pdata[id - 1];
      gsize weight = GPOINTER_TO_SIZE (g_hash_table_lookup (weights, event->principal->name)) +
                     MAX (hw_event_get_size (event), UNIT);

      g_hash_table_insert (weights, event->principal->name, GSIZE_TO_POINTER (weight));
      if (is_kept (self, id))
        g_assert_false (g_hash_table_contains (losers, event->principal->name));
      else if (g_hash_table_add (losers, event->principal->name))
        g_assert_cmpuint (weight, >, share);
    }
}

/* A crash right after a publish comes between the trim and the records of the reserve. */
static void
restart_durable (Model *self, Reader **readers, gboolean crashes)
{
  g_autofree char *name = g_strdup (self->log->name);

  for (guint i = 0; i < N_READERS; i++)
    reader_free (readers[i]);
  if (crashes)
    test_life_crash (&self->life);
  else
    test_life_end (&self->life);
  self->is_writing = FALSE;
  self->life = test_life_new ();
  find_durable_bus (self, name);
  g_ptr_array_set_size (self->events, (gint) self->log->last_id);
  for (guint i = 0; i < N_READERS; i++)
    readers[i] = subscribe_at_random (self);
}

static void
write_step (Model *self, Reader **readers)
{
  begin_write (self);
  if (pick (6) == 0)
    restart_durable (self, readers, pick (3) > 0);
  while (self->is_writing)
    {
      take (readers[pick (N_READERS)], self, pick (3));
      turn (self, TRUE);
    }
}

static void
run_step (Model *self, Reader **readers, gboolean is_disturbed)
{
  Reader **leaving = &readers[pick (N_READERS)];

  if (pick (2) == 0)
    take_all (*leaving, self);
  reader_free (*leaving);
  *leaving = subscribe_at_random (self);
  for (guint i = 0; i < N_READERS; i++)
    take (readers[i], self, pick (6));
  if (pick (2) == 0)
    flood (self, pick (RING), self->n_topics);
  else if (is_disturbed && pick (3) == 0)
    disturb (self);
  else
    publish_quietly (self);
  if (is_durable (self))
    write_step (self, readers);
  else if (self->log->losses != NULL && pick (8) == 0)
    restart (self->log);
}

static void
test_random_histories (gconstpointer is_on_disk)
{
  for (guint round = 0; round < test_scale (is_on_disk ? 30 : 100); round++)
    {
      g_autofree char *name = g_strdup_printf ("bus-%u", round);
      g_auto (Model) m = is_on_disk ? model_new_durable (name) : model_new ();
      gboolean is_disturbed = round % 2 == 1;
      Reader *readers[N_READERS];

      m.n_principals = 4 + pick (pick (3) > 0 ? 30 : 150);
      m.n_topics = pick (2) == 0 ? 1 : 50;
      for (guint i = 0; i < N_READERS; i++)
        readers[i] = subscribe_at_random (&m);
      for (guint step = 1; step <= STEPS; step++)
        {
          run_step (&m, readers, is_disturbed);
          if (step % 6 == 0)
            check_retention (&m, is_disturbed ? 0 : RING_BYTES / 16 / MAX (16, m.n_principals + 1));
        }
      for (guint i = 0; i < N_READERS; i++)
        reader_free (readers[i]);
    }
}

/* --- Examples -------------------------------------------------------------------------------- */

/* The events 11 and 22 are reserved, and 118 others are lost. */
static void
bury_two (Model *self, guint n_topics)
{
  for (guint i = 0; i < 2; i++)
    {
      flood (self, 10, n_topics);
      publish (self, "battery", "battery.low", 60);
    }
  flood (self, RING + 98, n_topics);
}

/* @reader: (transfer full). @expected: its events, gaps and lost events. */
static void
assert_gets (Model *model, Reader *reader, const char *expected)
{
  g_autoptr (Reader) self = reader;
  g_autofree char *text = NULL;

  if (self->subscription == NULL)
    subscribe (self, model);
  take_all (self, model);
  text = g_strdup_printf ("%u %u %" G_GUINT64_FORMAT "%s", self->n_events, self->n_gaps,
                          self->n_lost, self->truncated_id > 0 ? " truncated" : "");
  g_assert_cmpstr (text, ==, expected);
}

static Reader *
from_zero (const char *patterns, gboolean is_fair, HwRange range)
{
  Reader *self = reader_new (patterns, is_fair);

  self->options.cursor.epoch = NULL;
  self->options.range = range;
  return self;
}

static void
test_late_readers (void)
{
  g_auto (Model) m = model_new ();
  Reader *broadcast = reader_new ("battery.*", FALSE);

  bury_two (&m, 100);
  assert_gets (&m, reader_new ("battery.*", FALSE), "2 0 0");
  assert_gets (&m, reader_new ("battery.*", TRUE), "2 0 0");
  assert_gets (&m, reader_new (NULL, FALSE), "768 1 120");
  assert_gets (&m, reader_new (NULL, TRUE), "770 1 118");
  assert_gets (&m, from_zero ("battery.*", FALSE, (HwRange){ 0 }), "2 0 0");
  assert_gets (&m, from_zero ("battery.*", FALSE, (HwRange){ .has_last = TRUE, .last = 5 }),
               "2 0 0");
  assert_gets (&m, from_zero (NULL, TRUE, (HwRange){ 0 }), "770 0 0 truncated");
  assert_gets (&m, from_zero (NULL, TRUE, (HwRange){ .has_last = TRUE, .last = 5 }), "5 0 0");
  assert_gets (&m, from_zero (NULL, TRUE, (HwRange){ .since_us = get_time (15).real_us }),
               "769 0 0 truncated");
  broadcast->options.mode = HW_MODE_BROADCAST;
  assert_gets (&m, broadcast, "0 1 120");
  assert_from (&m.t, 1, NULL, "resync(ring_evicted,1,121) #121..#888 rc(768,888) open");
}

static void
test_slow_readers (void)
{
  g_auto (Model) m = model_new ();
  Reader *readers[] = { reader_new ("battery.*", FALSE), reader_new (NULL, TRUE) };

  for (guint i = 0; i < G_N_ELEMENTS (readers); i++)
    {
      readers[i]->options.route.budget_bytes = 1;
      subscribe (readers[i], &m);
      take_all (readers[i], &m);
    }
  bury_two (&m, 1);
  assert_gets (&m, readers[0], "2 0 0");
  assert_gets (&m, readers[1], "770 1 118");
}

static guint
count_takes (Model *model, const char *patterns, gboolean is_fair, HwRange range, guint n_events)
{
  g_autoptr (Reader) reader = from_zero (patterns, is_fair, range);
  guint n = 0;

  reader->options.uses_log = FALSE;
  subscribe (reader, model);
  for (; hw_subscription_is_ready (reader->subscription); n++)
    take (reader, model, 1);
  g_assert_cmpuint (reader->n_events, ==, n_events);
  return n;
}

/* Each take looks at a bounded number of events, so their number shows the work. */
static void
test_patterns_skip_the_reserve (void)
{
  g_auto (Model) m = { TEST_BUS (.ring_size = 65536, .ring_max_bytes = 32 << 20) };
  const HwRange ranges[] = { { 0 }, { .has_last = TRUE, .last = 20 } };

  m.log = m.t.bus->log;
  m.events = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_event_unref);
  publish (&m, "battery", "status.battery", 60);
  for (guint i = 0; i < 3500; i++)
    {
      g_autofree char *name = g_strdup_printf ("p%u", i % 14);

      publish (&m, name, "status.other", 60);
    }
  flood (&m, 300, 1);
  publish (&m, "flooder", "status.battery", 60);
  flood (&m, 300, 1);
  while (m.log->ring.length > 1)
    hw_log_drop_oldest (m.log);
  g_assert_cmpuint (hw_reserve_get_stats (m.log->reserve).length, >, 3500);
  count_takes (&m, "alarm.*", FALSE, ranges[0], 0);
  for (guint i = 0; i < G_N_ELEMENTS (ranges); i++)
    {
      g_assert_cmpuint (count_takes (&m, "alarm.*", FALSE, ranges[i], 0), <=, 3);
      g_assert_cmpuint (count_takes (&m, "status.battery", TRUE, ranges[i], 1), <=, 4);
    }
}

static void
retain (Model *self, const char *principal, const char *data)
{
  HwPublication publication = { .topic = "alarm",
                                .principal = test_principal (&self->t, principal),
                                .data = data,
                                .data_length = strlen (data),
                                .is_retained = TRUE };
  HwEvent *event = hw_event_new (&publication, HW_EVENT_CEILING, self->t.now, NULL);

  g_ptr_array_add (self->events, hw_event_ref (event));
  test_publish (&self->t, event);
}

/* @second: the principal of the second value, whose events the flood erases if it is "flooder". */
static void
assert_values (const char *first_data, const char *second, const char *data, gboolean first_arrives)
{
  g_auto (Model) m = model_new ();
  g_autoptr (Reader) slow = reader_new ("alarm", TRUE);
  g_autoptr (Reader) late = reader_new ("alarm", TRUE);
  g_autoptr (Reader) routed = reader_new ("alarm", TRUE);
  g_autoptr (Reader) stalled = reader_new ("alarm", TRUE);
  Reader *readers[] = { slow, late, routed, stalled };

  slow->options.route.budget_bytes = 1;
  routed->options.uses_log = FALSE;
  subscribe (slow, &m);
  take_all (slow, &m);
  /* Its budget has room for the first value only. */
  stalled->options.route.budget_bytes = strlen ("alarm") + strlen (first_data);
  subscribe (stalled, &m);
  take_all (stalled, &m);
  retain (&m, "sensor", first_data);
  if (data != NULL)
    retain (&m, second, data);
  else
    publish (&m, second, "alarm", 60);
  flood (&m, 2 * RING, 1);
  subscribe (late, &m);
  subscribe (routed, &m);
  for (guint i = 0; i < G_N_ELEMENTS (readers); i++)
    {
      take_all (readers[i], &m);
      g_assert_cmpint (readers[i]->is_received[1], ==, first_arrives);
      g_assert_cmpint (readers[i]->is_received[2], ==, !g_str_equal (second, "flooder"));
    }
  assert_gets (&m, reader_new ("*.other", TRUE), "0 0 0");
}

static void
test_removed_value_does_not_return (void)
{
  assert_values ("1", "flooder", "null", FALSE);
  assert_values ("1", "flooder", "22222", FALSE);
  assert_values ("null", "flooder", "22222", FALSE);
  assert_values ("1", "panel", "null", TRUE);
  assert_values ("1", "flooder", NULL, TRUE);
  assert_values ("null", "flooder", NULL, TRUE);
}

static void
test_buffer_of_a_reader_of_values (void)
{
  g_auto (Model) m = model_new ();
  g_autoptr (Reader) reader = reader_new ("alarm", TRUE);

  reader->options.cursor = (HwCursor){ .wants_values = TRUE };
  reader->options.route.budget_bytes = strlen ("alarm1");
  subscribe (reader, &m);
  take_all (reader, &m);
  retain (&m, "sensor", "1");
  retain (&m, "flooder", "null");
  flood (&m, 2 * RING, 1);
  take (reader, &m, G_MAXUINT);
  g_assert_cmpuint (reader->n_gaps, >, 0);
  g_assert_cmpuint (reader->n_events, ==, 0);
}

static void
test_values_outlast_merged_losses (void)
{
  g_auto (Model) m = model_new ();

  retain (&m, "sensor", "1");
  retain (&m, "sensor", "2");
  for (guint i = 0; i < 2 * RING; i++)
    {
      g_autofree char *topic = g_strdup_printf ("t%u", i % 40);

      publish (&m, "flooder", topic, 60);
    }
  assert_gets (&m, from_zero ("alarm", TRUE, (HwRange){ 0 }), "2 0 0 truncated");
}

static void
test_last_counts_no_stale_value (void)
{
  g_auto (Model) m = model_new ();

  publish (&m, "door", "alarm", 60);
  retain (&m, "sensor", "1");
  retain (&m, "flooder", "null");
  flood (&m, 2 * RING, 1);
  assert_gets (&m, from_zero ("alarm", TRUE, (HwRange){ .has_last = TRUE, .last = 1 }),
               "1 0 0 truncated");
}

static void
test_shedding_takes_the_reserve_last (void)
{
  g_auto (Model) m = model_new ();

  bury_two (&m, 1);
  for (guint i = 0; i < RING; i++)
    hw_bus_shed (m.t.bus);
  assert_gets (&m, reader_new ("battery.*", FALSE), "2 0 0");
  hw_bus_shed (m.t.bus);
  assert_gets (&m, reader_new ("battery.*", FALSE), "1 1 11");
  hw_bus_shed (m.t.bus);
  g_assert_false (hw_bus_shed (m.t.bus));
  g_assert_null (m.log->losses);
}

static void
test_seed_jump_and_close_clear_it (void)
{
  for (guint i = 0; i < 3; i++)
    {
      g_auto (Model) m = model_new ();

      bury_two (&m, 1);
      if (i == 0)
        test_seed (&m.t, 1);
      else if (i == 1)
        hw_bus_skip (m.t.bus, 5000);
      else
        hw_bus_close (m.t.bus);
      g_assert_null (m.log->reserve);
      g_assert_null (m.log->losses);
    }
}

static void
test_new_names_take_bounded_memory (void)
{
  g_auto (TestBus) t = TEST_BUS (.ring_size = RING);
  const HwLog *log = t.bus->log;

  for (guint i = 0; i < 20 * RING; i++)
    {
      g_autofree char *name = g_strdup_printf ("n%u.%u", i / 2, i);

      test_publish (&t, test_event_at (&t, name, name, 60, FALSE));
    }
  g_assert_cmpuint (g_hash_table_size (t.principals->principals), ==, RING + RING / 16);
  g_assert_cmpuint (hw_reserve_get_stats (log->reserve).table_bytes, <, 100 * (guint64) RING);
  g_assert_cmpuint (hw_losses_measure (log->losses), <, 1024);
}

static void
test_durable_bus_rests_with_its_reserve (void)
{
  g_auto (Model) m = model_new_durable ("idle");
  gint64 state_bytes = (gint64) m.log->usage.disk->total;
  HwInstant now = hw_clock_now ();

  bury_two (&m, 1);
  begin_write (&m);
  while (m.is_writing)
    turn (&m, TRUE);
  for (guint i = 0; i < 5; i++)
    {
      now.monotonic_us += G_TIME_SPAN_HOUR;
      hw_engine_tick (m.life.table, now, 0);
      while (hw_engine_run (m.life.table, now))
        continue;
    }
  g_assert_true (m.t.bus->is_resting);
  g_assert_nonnull (hw_reserve_lookup (m.log->reserve, 11));
  g_assert_cmpint ((gint64) m.log->usage.disk->total, ==, state_bytes);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_data_func ("/reserve/random-histories", NULL, test_random_histories);
  g_test_add_data_func ("/reserve/random-histories-on-disk", "", test_random_histories);
  g_test_add_func ("/reserve/durable-bus-rests-with-it", test_durable_bus_rests_with_its_reserve);
  g_test_add_func ("/reserve/late-readers", test_late_readers);
  g_test_add_func ("/reserve/slow-readers", test_slow_readers);
  g_test_add_func ("/reserve/patterns-skip-the-reserve", test_patterns_skip_the_reserve);
  g_test_add_func ("/reserve/removed-value-does-not-return", test_removed_value_does_not_return);
  g_test_add_func ("/reserve/removed-value-leaves-the-buffer", test_buffer_of_a_reader_of_values);
  g_test_add_func ("/reserve/values-outlast-merged-losses", test_values_outlast_merged_losses);
  g_test_add_func ("/reserve/last-counts-no-stale-value", test_last_counts_no_stale_value);
  g_test_add_func ("/reserve/shedding-takes-the-reserve-last",
                   test_shedding_takes_the_reserve_last);
  g_test_add_func ("/reserve/seed-jump-and-close-clear-it", test_seed_jump_and_close_clear_it);
  g_test_add_func ("/reserve/new-names-take-bounded-memory", test_new_names_take_bounded_memory);
  return g_test_run ();
}

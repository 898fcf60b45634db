/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-bus.h"

#include "wire/resync.h"

#include <string.h>

HwInstant
test_instant (gint64 us)
{
  return (HwInstant){ .monotonic_us = 1000000 + us, .real_us = 1700000000000000 + us };
}

TestBus
test_bus_new (HwBusOptions options, const char *epoch, guint64 last_id)
{
  TestBus self = { .now = test_instant (0) };
  HwLimits limits;

  hw_limits_init (&limits);
  for (const HwField *spec = hw_bus_option_fields; spec->key != NULL; spec++)
    if (hw_bus_options_get (&options, spec) != 0)
      g_assert_true (
        hw_bus_options_set (&limits.bus, spec, hw_bus_options_get (&options, spec), NULL));
  self.principals = hw_principal_table_new ();
  self.bus = hw_bus_new ("test", epoch, last_id, &limits.bus, self.principals);
  return self;
}

void
test_bus_clear (TestBus *self)
{
  g_clear_object (&self->bus);
  g_clear_pointer (&self->principals, hw_principal_table_unref);
}

/* --- Publishing ----------------------------------------------------------------------------- */

static HwEvent *
make_event (HwPublication *publication)
{
  g_autoptr (GError) error = NULL;
  HwEvent *event;

  publication->data_length = strlen (publication->data);
  publication->meta = "{\"serverTimestamp\":1}";
  publication->meta_length = strlen (publication->meta);
  event = hw_event_new (publication, HW_EVENT_CEILING, test_instant (0), &error);
  g_assert_no_error (error);
  return event;
}

HwEvent *
test_event (HwPrincipal *principal, const char *data)
{
  HwPublication publication = { .type = "foo", .principal = principal, .data = data };

  return make_event (&publication);
}

HwEvent *
test_event_on (HwPrincipal *principal, const char *topic, const char *type)
{
  HwPublication publication = { .topic = topic, .type = type, .principal = principal, .data = "1" };

  return make_event (&publication);
}

char *
test_string (guint n)
{
  char *text = g_malloc (n + 3);

  memset (text, 'x', n + 2);
  text[0] = text[n + 1] = '"';
  text[n + 2] = '\0';
  return text;
}

static void
publish_event (TestBus *self, HwEvent *event)
{
  HwBatch *batch = hw_batch_new (1, NULL, NULL);

  hw_batch_add (batch, event);
  hw_bus_publish (self->bus, batch, self->now);
}

void
test_pub (TestBus *self, guint n)
{
  for (guint i = 0; i < n; i++)
    publish_event (self, test_event (self->bus->log->system, "1"));
}

void
test_pub_data (TestBus *self, const char *data)
{
  publish_event (self, test_event (self->bus->log->system, data));
}

void
test_pub_chars (TestBus *self, guint n)
{
  g_autofree char *data = test_string (n);

  test_pub_data (self, data);
}

void
test_pub_on (TestBus *self, const char *topic, const char *type)
{
  publish_event (self, test_event_on (self->bus->log->system, topic, type));
}

void
test_seed (TestBus *self, guint n)
{
  HwBatch *batch = test_batch (self, n, NULL);

  batch->is_seed = TRUE;
  hw_bus_publish (self->bus, batch, self->now);
  test_run (self);
}

static void
on_batch_done (HwBatch *batch, const GError *error, gpointer user_data)
{
  TestResult *result = user_data;

  if (result == NULL)
    return;
  result->n_calls++;
  result->first_id = batch->first_id;
  result->outcome = batch->outcome;
  g_clear_error (&result->error);
  result->error = error != NULL ? g_error_copy (error) : NULL;
}

void
test_result_clear (TestResult *self)
{
  g_clear_error (&self->error);
}

HwBatch *
test_batch (TestBus *self, guint n, TestResult *result)
{
  HwBatch *batch = hw_batch_new (n, on_batch_done, result);

  for (guint i = 0; i < n; i++)
    hw_batch_add (batch, test_event (self->bus->log->system, "1"));
  return batch;
}

guint
test_run (TestBus *self)
{
  guint n = 1;

  while (hw_bus_run (self->bus, self->now))
    n++;
  return n;
}

/* --- Subscribing ---------------------------------------------------------------------------- */

HwSubscription *
test_subscribe (TestBus *self, const HwSubscribeOptions *options)
{
  g_autoptr (GError) error = NULL;
  HwSubscribeOptions complete = *options;
  HwSubscription *subscription;

  complete.format_gap = hw_resync_format_gap;
  subscription = hw_bus_subscribe (self->bus, &complete, self->now, &error);
  g_assert_no_error (error);
  g_assert_nonnull (subscription);
  return subscription;
}

HwSubscription *
test_live (TestBus *self, guint max_queued)
{
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.max_queued = max_queued > 0 ? max_queued : HW_MAX_QUEUED_DEFAULT;
  return test_subscribe (self, &options);
}

HwSubscription *
test_from_epoch (TestBus *self, guint64 cursor, const char *epoch)
{
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.max_queued = HW_MAX_QUEUED_DEFAULT;
  options.cursor = (HwCursor){ .is_set = TRUE, .last_event_id = cursor, .epoch = epoch };
  return test_subscribe (self, &options);
}

HwSubscription *
test_from (TestBus *self, guint64 cursor)
{
  return test_from_epoch (self, cursor, NULL);
}

HwFilter *
test_filter (const char *patterns, const char *types)
{
  g_auto (GStrv) pattern_list = patterns != NULL ? g_strsplit (patterns, " ", -1) : NULL;
  g_auto (GStrv) type_list = types != NULL ? g_strsplit (types, " ", -1) : NULL;
  g_autoptr (GError) error = NULL;
  HwFilter *filter;

  filter =
    hw_filter_new ((const char *const *) pattern_list, (const char *const *) type_list, &error);
  g_assert_no_error (error);
  return filter;
}

HwSubscription *
test_filtered (TestBus *self, const char *patterns, const char *types)
{
  g_autoptr (HwFilter) filter = test_filter (patterns, types);
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  options.max_queued = HW_MAX_QUEUED_DEFAULT;
  options.filter = filter;
  return test_subscribe (self, &options);
}

HwEvent *
test_take_event (TestBus *t, HwSubscription *subscription)
{
  HwDelivery delivery;

  g_assert_cmpuint (hw_subscription_take (subscription, t->now, 1, G_MAXSIZE, G_MAXUINT64,
                                          &delivery),
                    ==, 1);
  return delivery.event;
}

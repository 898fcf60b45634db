/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "../scale.h"
#include "fixture-route.h"

/* A reader is disconnected at random moments, and resumes from the last position that any event or
 * notice gave it. */

#define CONNECTIONS 8
#define STEPS       12
#define BURST_MAX   6
#define IDS_MAX     (CONNECTIONS * (STEPS + 1) * BURST_MAX + 1)

typedef enum
{
  MODE_STREAM,
  MODE_QUEUE,
  MODE_BROADCAST,
  MODE_ROUTED, /* this and the following modes are not in id order */
  MODE_FAIR,
  MODE_FAIR_LOG,
} Mode;

typedef struct
{
  TestBus bus;
  Mode mode;
  guint64 position;
  gboolean is_wanted[IDS_MAX];
  gboolean is_received[IDS_MAX];
  gboolean is_in_gap[IDS_MAX];
} Model;

static void
publish_some (Model *self)
{
  for (int i = g_test_rand_int_range (0, BURST_MAX + 1); i > 0; i--)
    {
      gboolean is_wanted = g_test_rand_int_range (0, 4) > 0;

      test_publish (&self->bus, test_event_at (&self->bus, g_test_rand_bit () ? "a" : "b",
                                               is_wanted ? "wanted" : "other", 100, FALSE));
      self->is_wanted[self->bus.bus->log->last_id] = is_wanted;
    }
}

static HwSubscription *
resume (Model *self, gboolean is_history_only)
{
  g_autoptr (HwFilter) filter = test_filter ("wanted", NULL);
  HwSubscribeOptions options;

  hw_subscribe_options_init (&options);
  if (self->mode >= MODE_ROUTED)
    options = test_route_options (800);
  if (self->mode >= MODE_FAIR)
    hw_subscribe_options_be_fair (&options);
  if (self->mode == MODE_BROADCAST)
    options.mode = HW_MODE_BROADCAST;
  options.is_session = FALSE;
  options.uses_log = self->mode == MODE_FAIR_LOG;
  options.max_queued = self->mode == MODE_QUEUE ? 8 : 0;
  options.is_history_only = is_history_only;
  options.filter = filter;
  options.cursor = (HwCursor){ TRUE, self->position, "epoch-a" };
  return test_subscribe (&self->bus, &options);
}

static guint64
get_number (HwEvent *event, const char *name)
{
  gsize length;
  const char *data = hw_event_get_data (event, &length);
  g_autofree char *text = test_member (data, length, name);

  return g_ascii_strtoull (text, NULL, 10);
}

static void
receive (Model *self, HwEvent *event, guint64 resume_id)
{
  if (event->id > 0)
    {
      g_assert_true (self->mode >= MODE_ROUTED || !self->is_received[event->id]);
      self->is_received[event->id] = TRUE;
    }
  else if (g_str_equal (hw_event_get_type (event), "gap"))
    for (guint64 id = get_number (event, "lastId"); id >= get_number (event, "firstId"); id--)
      self->is_in_gap[id] = TRUE;
  else if (g_str_equal (hw_event_get_type (event), "state_resync_required"))
    for (guint64 id = get_number (event, "earliestAvailableId") - 1; id > self->position; id--)
      self->is_in_gap[id] = TRUE;
  if (resume_id == 0)
    return;
  g_assert_cmpuint (resume_id, >=, self->position);
  for (guint64 id = self->position + 1; id <= resume_id; id++)
    g_assert_true (!self->is_wanted[id] || self->is_received[id] || self->is_in_gap[id]);
  self->position = resume_id;
}

static void
read_some (Model *self, HwSubscription *subscription)
{
  HwDelivery deliveries[BURST_MAX];
  guint n = hw_subscription_take (subscription, self->bus.now,
                                  (guint) g_test_rand_int_range (1, BURST_MAX + 1), G_MAXSIZE,
                                  G_MAXUINT64, deliveries);

  for (guint i = 0; i < n; i++)
    {
      receive (self, deliveries[i].event, deliveries[i].resume_id);
      hw_event_unref (deliveries[i].event);
    }
}

static void
disconnect (HwSubscription *subscription, HwClosedReason reason)
{
  if (reason == HW_CLOSED_BUS || reason == HW_CLOSED_STOP)
    hw_subscription_end_with_bus (subscription, reason);
  else if (reason == HW_CLOSED_DEAD)
    hw_subscription_evict_idle (subscription, 2, 1);
  else if (reason != HW_CLOSED_END)
    hw_subscription_revoke (subscription, reason);
}

static void
run_connection (Model *self, HwClosedReason reason)
{
  g_autoptr (HwSubscription) subscription = resume (self, reason == HW_CLOSED_END);

  for (int i = g_test_rand_int_range (0, STEPS + 1); i > 0; i--)
    if (g_test_rand_bit ())
      publish_some (self);
    else
      read_some (self, subscription);
  disconnect (subscription, reason);
  publish_some (self);
  if (g_test_rand_int_range (0, 8) == 0)
    disconnect (subscription, HW_CLOSED_EXPIRED);
  while (hw_subscription_is_ready (subscription))
    read_some (self, subscription);
  hw_subscription_abort (subscription);
}

static void
test_resume (gconstpointer data)
{
  for (guint i = 0; i < test_scale (500); i++)
    {
      Model self = {
        .bus = TEST_BUS (.ring_size = i % 2 == 0 ? 12 : IDS_MAX, .channel_capacity = 8),
        .mode = GPOINTER_TO_UINT (data),
      };

      for (guint j = 0; j < CONNECTIONS; j++)
        run_connection (&self, (HwClosedReason) g_test_rand_int_range (0, HW_CLOSED_END + 1));
      test_bus_clear (&self.bus);
    }
}

/* Any position would take the reader past the gap or the values that it has not received. */
static void
test_revoked_before_the_opening (void)
{
  const HwCursor cursors[] = { { TRUE, 2, "epoch-b" }, { .wants_values = TRUE } };
  g_auto (TestBus) t = TEST_BUS ();

  test_pub (&t, 3);
  for (guint i = 0; i < G_N_ELEMENTS (cursors); i++)
    {
      g_autoptr (HwSubscription) subscription = NULL;
      HwSubscribeOptions options;
      HwDelivery closed;

      hw_subscribe_options_init (&options);
      options.cursor = cursors[i];
      subscription = test_subscribe (&t, &options);
      hw_subscription_revoke (subscription, HW_CLOSED_EXPIRED);
      hw_subscription_revoke (subscription, HW_CLOSED_ACCESS);
      g_assert_cmpuint (hw_subscription_take (subscription, t.now, 1, G_MAXSIZE, 1, &closed), ==,
                        1);
      g_assert_cmpuint (closed.resume_id, ==, 0);
      hw_event_unref (closed.event);
    }
}

int
main (int argc, char **argv)
{
  static const char *const modes[] = {
    "stream", "queue", "broadcast", "routed", "fair", "fair-log"
  };

  g_test_init (&argc, &argv, NULL);
  for (guint i = 0; i < G_N_ELEMENTS (modes); i++)
    {
      g_autofree char *path = g_strconcat ("/resume/skips-nothing/", modes[i], NULL);

      g_test_add_data_func (path, GUINT_TO_POINTER (i), test_resume);
    }
  g_test_add_func ("/resume/revoked-before-the-opening", test_revoked_before_the_opening);
  return g_test_run ();
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/publish-text.h"

#include "base/clock.h"
#include "base/encoding.h"
#include "dbus/promise.h"
#include "engine/event/topic.h"
#include "wire/text-body.h"

#include <string.h>

/* A call that waits for its bus, and then for its publish. */
typedef struct
{
  HwDBusCall *call;  /* owned until it is answered */
  const char *bus;   /* borrowed from the call */
  const char *topic; /* borrowed from the call */
  GString *data;     /* owned */
  guint64 cost_max;  /* the size limit for the event; see read_text() */
  HwDBusCharge charge;
  /* Holds back the peer's later calls to the object of the bus, so that they cannot overtake this
   * publish while the bus is being created. */
  HwDBusPromise *promise; /* owned until the bus is there */
} Pending;

/* Answers the call with @error, (nullable), or else with @id, and frees @self. */
static void
finish (Pending *self, guint64 id, const GError *error)
{
  hw_dbus_charge_release (&self->charge);
  if (error != NULL)
    hw_dbus_call_fail (self->call, g_error_copy (error));
  else
    hw_dbus_call_return (self->call, g_variant_new ("(t)", id));
  g_string_free (self->data, TRUE);
  g_free (self);
}

/* Like finish() with @error, but also counts the refusal in the metrics and passes it to the
 * security monitor. The engine does that only for the publishes that reach it. */
static void
refuse (Pending *self, const GError *error)
{
  hw_security_monitor_add_refusal (self->call->door->engine->security, &self->call->peer->caller,
                                   self->bus, error, hw_clock_now ());
  finish (self, 0, error);
}

/* Sets `data` to the JSON form of @text. An empty text becomes null, a valid JSON object or array
 * stays as it is, and anything else becomes a string. */
static gboolean
read_text (Pending *self, const char *text, GError **error)
{
  HwEngine *engine = self->call->door->engine;
  guint64 max = engine->limits.event_max_bytes;
  gsize length = strlen (text);
  gsize cost;

  /* The sender knows only the size of its text, so event-max-bytes applies to the text. If the text
   * is within that limit, the event may grow up to HW_EVENT_CEILING when it is encoded. */
  self->cost_max = length <= max ? HW_EVENT_CEILING : max;
  if (!hw_encoding_skip_bom (&text, &length, error))
    return FALSE;
  if (hw_text_body_append_json (self->data, text, length, FALSE, NULL))
    return TRUE;
  /* Escapes can make the text six times as long. So its size as JSON is checked first, to avoid
   * building an event that would be refused. */
  cost = hw_json_measure_string (text, length);
  if (cost > self->cost_max)
    {
      hw_set_error_with_limit (
        error, HW_ERROR_TOO_LARGE, (gint64) self->cost_max,
        "the text is %zu bytes long as JSON, but the limit is %" G_GUINT64_FORMAT "%s", cost,
        self->cost_max, self->cost_max == max ? " (event-max-bytes)" : "");
      return FALSE;
    }
  /* For the same reason, a text that grows beyond event-max-bytes is first checked against the rate
   * limits. This check charges nothing. */
  if (cost > max && !hw_engine_check_rates (engine, &self->call->peer->caller, self->bus, cost,
                                            hw_clock_now (), error))
    return FALSE;
  hw_json_append_string (self->data, text, length);
  return TRUE;
}

static HwEvent *
create_event (Pending *self, GError **error)
{
  g_autoptr (HwPrincipal) principal = NULL;
  HwPublication publication = {
    .topic = self->topic,
    .data = self->data->str,
    .data_length = self->data->len,
  };

  principal = hw_engine_choose_principal (self->call->door->engine, &self->call->peer->caller,
                                          self->bus, FALSE, NULL, error);
  if (principal == NULL)
    return NULL;
  publication.principal = principal;
  return hw_event_new (&publication, self->cost_max, hw_clock_now (), error);
}

/* Checks the event before the bus is created, because a refused event must not create a bus. The
 * event is then discarded and made again later, because on a cluster bus its principal can get the
 * name of this machine as a suffix, and the storage of the bus may not be known yet. */
static gboolean
check_event (Pending *self, GError **error)
{
  g_autoptr (HwEvent) event = create_event (self, error);

  return event != NULL &&
         hw_engine_check_topic (self->call->door->engine, &self->call->peer->caller,
                                HW_VERB_PUBLISH, self->bus, hw_event_get_topic (event), error);
}

static void
on_published (HwBatch *batch, const GError *error, gpointer user_data)
{
  finish (user_data, batch->first_id, error);
}

static void
publish (Pending *self, HwBus *bus)
{
  HwDBusCall *call = self->call;
  g_autoptr (GError) error = NULL;
  HwEvent *event = create_event (self, &error);
  HwBatch *batch;

  if (event == NULL)
    {
      refuse (self, error);
      return;
    }
  batch = hw_batch_new (1, on_published, self);
  /* The engine uses this to recognize the `pre` handlers of the same connection, and to keep the
   * order of its publishes that wait for handlers. */
  batch->origin = call->peer;
  hw_batch_add (batch, event);
  hw_engine_publish (call->door->engine, &call->peer->caller, bus, batch, hw_clock_now ());
}

static void
on_bus_ready (HwBus *bus, const GError *error, gpointer user_data)
{
  Pending *self = user_data;
  g_autofree HwDBusPromise *promise = g_steal_pointer (&self->promise);

  if (bus != NULL)
    publish (self, bus);
  else
    finish (self, 0, error);
  hw_dbus_promise_end (promise);
}

void
hw_dbus_publish_text (HwDBusCall *call)
{
  Pending *self = g_new0 (Pending, 1);
  gsize bytes = g_variant_get_size (call->arguments);
  g_autoptr (GError) error = NULL;
  const char *text;

  self->call = call;
  self->data = g_string_new (NULL);
  g_variant_get (call->arguments, "(&s&s&s)", &self->bus, &self->topic, &text);
  if (!hw_bus_name_check (self->bus, strlen (self->bus), &error))
    {
      finish (self, 0, error);
      return;
    }
  if (!read_text (self, text, &error) || !check_event (self, &error) ||
      !hw_dbus_charge_take (&self->charge, call->peer, HW_DBUS_CHARGE_PUBLISH,
                            bytes + self->data->len, NULL, &error))
    {
      refuse (self, error);
      return;
    }
  self->promise = g_new (HwDBusPromise, 1);
  hw_dbus_promise_give (self->promise, call->peer, hw_dbus_path_of_bus (self->bus));
  hw_engine_ensure (call->door->engine, &call->peer->caller, self->bus, hw_clock_now (),
                    on_bus_ready, self);
}

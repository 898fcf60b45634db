/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/monitor.h"

#include "base/clock.h"
#include "dbus/listener.h"

#define MONITORS_KEY "headway-monitors"

#define SIGNALS_PER_SECOND 100
#define DATA_BYTES_MAX     1024
/* The most monitors of one bus. Each monitor adds to the work of every publish. */
#define MONITORS_MAX 16

/* One monitor. It is charged to its listener, and ends when the listener leaves or the bus
 * closes. */
typedef struct
{
  HwDBusCharge charge;
  HwDBusObject *object; /* owned: the D-Bus object of the bus */
  GQueue *all;          /* borrowed from the bus */
  HwBus *bus;           /* borrowed from `object` */
  GList link;
  guint review; /* source that checks the listener's permission every second */
  /* The id in the latest signal, or the last id of the bus when the monitor began. */
  guint64 last_id;
  guint64 n_sent;
  gint64 sent_us[SIGNALS_PER_SECOND]; /* a ring with the times of the latest signals */
} Monitor;

static void
monitor_free (Monitor *self)
{
  g_queue_unlink (self->all, &self->link);
  hw_dbus_charge_release (&self->charge);
  g_source_remove (self->review);
  hw_dbus_object_unref (self->object);
  g_free (self);
}

static void
on_listener_left (HwDBusCharge *charge)
{
  monitor_free (HW_DBUS_OWNER (charge, Monitor, charge));
}

/* Frees the monitor if its listener has lost the permission to manage the bus. Returns: FALSE if it
 * has done so. */
static gboolean
review (gpointer user_data)
{
  Monitor *self = user_data;

  if (hw_engine_may_manage (self->object->door->engine, &self->charge.peer->caller,
                            self->bus->log->name))
    return TRUE;
  monitor_free (self);
  return FALSE;
}

/* Returns: (transfer floating): the arguments of the signal Published. */
static GVariant *
describe (HwEvent *event, guint64 n_skipped)
{
  gsize length;
  const char *data = hw_event_get_data (event, &length);
  g_autofree char *shown = NULL;
  const char *end;

  /* If the limit falls inside a UTF-8 character, `end` points to the start of that character. */
  g_utf8_validate_len (data, MIN (length, DATA_BYTES_MAX), &end);
  shown = g_strndup (data, (gsize) (end - data));
  return g_variant_new ("(tssst)", event->id, hw_event_get_topic (event), event->principal->name,
                        shown, n_skipped);
}

static void
offer (Monitor *self, HwEvent *event, gint64 now_us)
{
  gint64 *oldest_us = &self->sent_us[self->n_sent % SIGNALS_PER_SECOND];
  HwDBusPeer *listener = self->charge.peer;

  if (now_us - *oldest_us < G_TIME_SPAN_SECOND || hw_dbus_account_is_held (&listener->account))
    return;
  if (!hw_dbus_peer_emit (listener, self->object->path, HW_DBUS_BUS_INTERFACE, "Published",
                          describe (event, event->id - MIN (self->last_id + 1, event->id))))
    return;
  self->last_id = event->id;
  self->n_sent++;
  *oldest_us = now_us;
}

static void
on_event (HwBus *bus, HwEvent *event, HwInstant now, gpointer monitors)
{
  for (GList *at = ((GQueue *) monitors)->head; at != NULL;)
    {
      Monitor *self = at->data;

      at = at->next;
      if (review (self))
        offer (self, event, now.monotonic_us);
    }
}

static GQueue *
ensure_monitors (HwBus *bus)
{
  GQueue *all = g_object_get_data (G_OBJECT (bus), MONITORS_KEY);

  if (all != NULL)
    return all;
  all = g_queue_new ();
  g_object_set_data (G_OBJECT (bus), MONITORS_KEY, all);
  hw_bus_add_observer (bus, on_event, all, (GDestroyNotify) g_queue_free);
  return all;
}

static gboolean
add (HwDBusObject *object, HwBus *bus, HwDBusPeer *listener, GError **error)
{
  GQueue *all = ensure_monitors (bus);
  g_autofree Monitor *self = NULL;

  for (GList *at = all->head; at != NULL; at = at->next)
    if (((Monitor *) at->data)->charge.peer == listener)
      return TRUE;
  if (all->length == MONITORS_MAX)
    {
      hw_set_error_with_limit (error, HW_ERROR_QUOTA_EXCEEDED, MONITORS_MAX,
                               "bus \"%s\" has reached the fixed limit of %d monitors",
                               bus->log->name, MONITORS_MAX);
      return FALSE;
    }
  self = g_new0 (Monitor, 1);
  if (!hw_dbus_charge_take (&self->charge, listener, HW_DBUS_CHARGE_MONITOR, 0, on_listener_left,
                            error))
    return FALSE;
  self->object = hw_dbus_object_ref (object);
  self->all = all;
  self->bus = bus;
  self->review = g_timeout_add_seconds (1, review, self);
  self->last_id = bus->log->last_id;
  self->link.data = self;
  g_queue_push_tail_link (all, &g_steal_pointer (&self)->link);
  return TRUE;
}

static gboolean
check_manager (HwDBusCall *call, const HwDBusPeer *peer, HwBus *bus, GError **error)
{
  return hw_engine_check_right (call->door->engine, &peer->caller, bus->log->name, HW_RIGHT_MONITOR,
                                hw_clock_now (), error);
}

static gboolean
check_listener (HwDBusCall *call, const HwDBusPeer *listener, HwBus *bus, GError **error)
{
  const HwCaller *caller = &call->peer->caller;

  if (bus->is_closing)
    return HW_REFUSE (error, HW_ERROR_CLOSED, "bus \"%s\" is closed", bus->log->name);
  /* headwayd never leaves the message bus, so such a monitor would never end, and would prevent the
   * exit when idle. */
  if (g_str_equal (listener->name, hw_dbus_connection_get_name (call->door->connection)))
    return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                      "the listener is headwayd itself; name the program that shows the signals");
  /* The user is compared as well, because the applications of several users can share an
   * account. */
  if (listener->caller.principal == NULL || listener->caller.uid != caller->uid ||
      hw_caller_get_account (&listener->caller) != hw_caller_get_account (caller))
    return HW_REFUSE (error, HW_ERROR_NOT_AUTHORIZED,
                      "the listener must belong to the same user or application as the caller");
  return check_manager (call, listener, bus, error);
}

static void
on_found (HwDBusCall *call, HwDBusPeer *listener, gpointer bus)
{
  GError *error = NULL;

  if (check_listener (call, listener, bus, &error))
    add (call->object, bus, listener, &error);
  hw_dbus_call_finish (call, error);
}

void
hw_dbus_monitor_start (HwDBusCall *call, HwBus *bus)
{
  const char *listener;
  GError *error = NULL;

  g_variant_get (call->arguments, "(&s)", &listener);
  if (check_manager (call, call->peer, bus, &error))
    hw_dbus_listener_find (call, listener, on_found, bus);
  else
    hw_dbus_call_fail (call, error);
}

void
hw_dbus_monitor_end_all (HwBus *bus)
{
  GQueue *all = g_object_get_data (G_OBJECT (bus), MONITORS_KEY);

  while (all != NULL && all->head != NULL)
    monitor_free (all->head->data);
}

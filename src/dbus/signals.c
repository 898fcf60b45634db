/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/signals.h"

#include "base/clock.h"
#include "base/error.h"
#include "base/names.h"
#include "dbus/variant.h"

/* Unacknowledged signals, and their event size. */
#define WINDOW_MAX       1024
#define WINDOW_BYTES_MAX (256 * 1024)

/* A signal that is not acknowledged. */
typedef struct
{
  gsize bytes;  /* event size */
  guint64 sent; /* to the peer so far, by its account */
} Sent;

struct _HwDBusSignals
{
  GDBusConnection *connection;  /* owned */
  HwSubscription *subscription; /* owned */
  HwDBusPeer *peer;             /* owned */
  char *path;                   /* owned */
  guint window;                 /* 0: off */
  Sent *sent;                   /* owned, nullable: by sequence modulo the window */
  guint64 sequence;             /* of the last that was sent */
  guint64 acknowledged;
  gsize bytes; /* unacknowledged */
  HwDBusWaiter waiter;
  guint turn; /* source: takes in the next turn of the loop */
  HwDBusSignalsDone done;
  gpointer user_data;
};

static void on_room (HwDBusWaiter *waiter);
static void on_late (HwDBusWaiter *waiter);

HwDBusSignals *
hw_dbus_signals_new (GDBusConnection *connection,
                     HwSubscription *subscription,
                     HwDBusPeer *peer,
                     const char *path,
                     HwDBusSignalsDone done,
                     gpointer user_data)
{
  HwDBusSignals *self = g_new0 (HwDBusSignals, 1);

  self->connection = g_object_ref (connection);
  self->subscription = g_object_ref (subscription);
  self->peer = hw_dbus_peer_ref (peer);
  self->path = g_strdup (path);
  self->waiter.go = on_room;
  self->waiter.expire = on_late;
  self->done = done;
  self->user_data = user_data;
  return self;
}

void
hw_dbus_signals_free (HwDBusSignals *self)
{
  hw_dbus_signals_stop (self);
  g_object_unref (self->connection);
  g_object_unref (self->subscription);
  hw_dbus_peer_unref (self->peer);
  g_free (self->path);
  g_free (self);
}

/* --- Sending -------------------------------------------------------------------------------- */

/* Event size that the window has room for; 0: no event. */
static gsize
get_window_room (HwDBusSignals *self)
{
  guint64 n = self->sequence - self->acknowledged;

  if (n >= self->window)
    return 0;
  if (n == 0)
    return G_MAXSIZE;
  return self->bytes < WINDOW_BYTES_MAX ? WINDOW_BYTES_MAX - self->bytes : 0;
}

static void
send (HwDBusSignals *self, HwEvent *event, guint64 resume_id)
{
  gboolean has_resume_id =
    self->subscription->mode == HW_MODE_ROUTED || hw_event_is_synthetic (event);
  guint64 sequence = ++self->sequence;
  GVariant *parameters =
    g_variant_new ("(t@" HW_VARIANT_EVENT ")", sequence,
                   hw_variant_new_event (event, has_resume_id ? resume_id : 0));

  hw_dbus_account_send (&self->peer->account, g_variant_get_size (parameters) + HW_DBUS_CALL_BYTES);
  self->bytes += hw_event_get_size (event);
  self->sent[sequence % self->window] =
    (Sent){ hw_event_get_size (event), self->peer->account.sent };
  /* Sending fails only where the message bus is gone. */
  g_dbus_connection_emit_signal (self->connection, self->peer->name, self->path,
                                 HW_DBUS_SUBSCRIPTION_INTERFACE, "Event", parameters, NULL);
}

/* FALSE: there is no event or no room now. Either will wake the signals. */
static gboolean
send_next (HwDBusSignals *self)
{
  HwDBusAccount *account = &self->peer->account;
  gsize window_room = get_window_room (self);
  gsize room = hw_dbus_account_get_room (account, HW_REPLY_BYTES) > 0 ? G_MAXSIZE : 0;
  HwDelivery delivery;
  gsize too_large = 0;

  if (window_room == 0 || !hw_subscription_is_ready (self->subscription))
    return FALSE;
  if (room == 0)
    room = hw_dbus_account_get_room (account, 0);
  if (room > 0 &&
      hw_subscription_take_within (self->subscription, hw_clock_now (), 1, MIN (room, window_room),
                                   G_MAXUINT64, &delivery, &too_large) > 0)
    {
      send (self, delivery.event, delivery.resume_id);
      hw_event_unref (delivery.event);
      return TRUE;
    }
  /* An event that is too large for the window waits for Acknowledge(). */
  if (room < window_room && (room == 0 || too_large > 0))
    hw_dbus_waiter_wait (&self->waiter, account, room == 0 ? 0 : HW_REPLY_BYTES, 0);
  else if (too_large == 0)
    hw_dbus_signals_wake (self);
  return FALSE;
}

static void
look (HwDBusSignals *self)
{
  guint n = 0;

  while (n < HW_DISPATCH_EVENTS && send_next (self))
    n++;
  if (n == HW_DISPATCH_EVENTS)
    hw_dbus_signals_wake (self);
  else if (self->acknowledged == self->sequence && hw_subscription_is_finished (self->subscription))
    self->done (self, self->user_data);
}

static gboolean
on_turn (gpointer user_data)
{
  HwDBusSignals *self = user_data;

  self->turn = 0;
  if (self->waiter.account == NULL)
    look (self);
  return G_SOURCE_REMOVE;
}

static void
on_room (HwDBusWaiter *waiter)
{
  look (HW_DBUS_OWNER (waiter, HwDBusSignals, waiter));
}

/* Events may wait for ever, because the subscription counts them. */
static void
on_late (HwDBusWaiter *waiter)
{
  hw_dbus_signals_wake (HW_DBUS_OWNER (waiter, HwDBusSignals, waiter));
}

gboolean
hw_dbus_signals_put (HwDBusSignals *self, HwEvent *event, guint64 resume_id)
{
  gsize size = hw_event_get_size (event);

  if (self->waiter.account != NULL || get_window_room (self) < size ||
      hw_dbus_account_get_room (&self->peer->account, size) == 0)
    return FALSE;
  send (self, event, resume_id);
  return TRUE;
}

void
hw_dbus_signals_give_up (HwDBusSignals *self)
{
  HwSubscription *subscription = self->subscription;
  HwDelivery closed;

  if (self->window == 0 || hw_subscription_is_finished (subscription))
    return;
  hw_subscription_revoke (subscription, HW_CLOSED_DEAD);
  if (hw_subscription_take (subscription, hw_clock_now (), 1, G_MAXSIZE, G_MAXUINT64, &closed) == 0)
    return;
  send (self, closed.event, closed.resume_id);
  hw_event_unref (closed.event);
}

void
hw_dbus_signals_wake (HwDBusSignals *self)
{
  if (self->turn == 0 && self->window > 0)
    self->turn = g_idle_add_full (G_PRIORITY_DEFAULT, on_turn, self, NULL);
}

/* --- Methods of the reader ---------------------------------------------------------------------
 */

gboolean
hw_dbus_signals_is_on (HwDBusSignals *self)
{
  return self->window > 0;
}

gboolean
hw_dbus_signals_start (HwDBusSignals *self, guint window, GError **error)
{
  guint window_max = self->subscription->is_fair ? HW_FAIR_AHEAD : WINDOW_MAX;

  g_return_val_if_fail (self->window == 0, FALSE);

  if (window < 1 || window > window_max)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "window is %u; expected 1 to %u%s",
                   window, window_max, self->subscription->is_fair ? " with option \"fair\"" : "");
      return FALSE;
    }
  self->window = window;
  self->sent = g_new (Sent, window);
  hw_dbus_signals_wake (self);
  return TRUE;
}

void
hw_dbus_signals_stop (HwDBusSignals *self)
{
  hw_dbus_waiter_cancel (&self->waiter);
  g_clear_handle_id (&self->turn, g_source_remove);
  self->window = 0;
  g_clear_pointer (&self->sent, g_free);
  self->acknowledged = self->sequence;
  self->bytes = 0;
}

gboolean
hw_dbus_signals_acknowledge (HwDBusSignals *self, guint64 sequence, GError **error)
{
  if (sequence > self->sequence)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                   "sequence is %" G_GUINT64_FORMAT
                   ", but the last signal sent is %" G_GUINT64_FORMAT,
                   sequence, self->sequence);
      return FALSE;
    }
  if (sequence <= self->acknowledged)
    return TRUE;
  hw_dbus_account_claim (&self->peer->account, self->sent[sequence % self->window].sent);
  while (self->acknowledged < sequence)
    self->bytes -= self->sent[++self->acknowledged % self->window].bytes;
  hw_dbus_signals_wake (self);
  return TRUE;
}

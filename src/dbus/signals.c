/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/signals.h"

#include "base/clock.h"
#include "base/error.h"
#include "base/names.h"
#include "dbus/variant.h"

#include <string.h>

/* Unacknowledged signals, and their event size. */
#define WINDOW_MAX       1024
#define WINDOW_BYTES_MAX (256 * 1024)

/* A larger body is not kept for the next subscription. */
#define SHARED_BYTES_MAX (64 * 1024)

/* A signal that is not acknowledged. */
typedef struct
{
  gsize bytes;  /* event size */
  guint64 sent; /* to the peer so far, by its account */
} Sent;

struct _HwDBusSignals
{
  HwDBusConnection *connection; /* owned */
  HwSubscription *subscription; /* owned */
  HwDBusPeer *peer;             /* owned */
  char *path;                   /* owned */
  HwDBusSignalBody *last;       /* borrowed, outlives self */
  GBytes *header;               /* owned, nullable: of an earlier signal */
  guint window;                 /* 0: off */
  Sent *sent;                   /* owned, nullable: by sequence modulo the window */
  guint64 sequence;             /* of the last that was sent */
  guint64 acknowledged;
  gint64 unacknowledged_us; /* when the last signal was sent, if none was ever acknowledged */
  gsize bytes;              /* unacknowledged */
  HwDBusWaiter waiter;
  guint turn; /* source: takes in the next turn of the loop */
  HwDBusSignalsDone done;
  gpointer user_data;
};

static void on_room (HwDBusWaiter *waiter);
static void on_late (HwDBusWaiter *waiter);

HwDBusSignals *
hw_dbus_signals_new (HwDBusConnection *connection,
                     HwDBusSignalBody *last,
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
  self->last = last;
  self->waiter.go = on_room;
  self->waiter.expire = on_late;
  self->done = done;
  self->user_data = user_data;
  return self;
}

static void
clear_body (HwDBusSignalBody *body)
{
  g_clear_pointer (&body->event, hw_event_unref);
  g_clear_pointer (&body->bytes, g_bytes_unref);
}

void
hw_dbus_signals_free (HwDBusSignals *self)
{
  hw_dbus_signals_stop (self);
  clear_body (self->last);
  g_clear_pointer (&self->header, g_bytes_unref);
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

/* Sets the header, and the last body. */
static void
serialize (HwDBusSignals *self, HwEvent *event, guint64 resume_id)
{
  g_autoptr (GDBusMessage) message =
    g_dbus_message_new_signal (self->path, HW_DBUS_SUBSCRIPTION_INTERFACE, "Event");
  GVariant *arguments[] = { g_variant_new_uint64 (0), hw_variant_new_event (event, resume_id) };
  g_autoptr (GBytes) whole = NULL;
  guint8 *bytes;
  guint32 body_size;
  gsize size;

  g_dbus_message_set_destination (message, self->peer->name);
  g_dbus_message_set_body (message, g_variant_new_tuple (arguments, G_N_ELEMENTS (arguments)));
  bytes = g_dbus_message_to_blob (message, &size, G_DBUS_CAPABILITY_FLAGS_NONE, NULL);
  whole = g_bytes_new_take (bytes, size);
  memcpy (&body_size, bytes + HW_DBUS_BODY_SIZE_OFFSET, sizeof body_size);
  if (self->header == NULL)
    self->header = g_bytes_new (bytes, size - body_size);
  clear_body (self->last);
  *self->last = (HwDBusSignalBody){ hw_event_ref (event), resume_id,
                                    g_bytes_new_from_bytes (whole, size - body_size, body_size) };
}

/* Serializing takes most of the time of a signal. Those of one subscription have the same header,
 * and those of one event the same body, except for its first argument. */
static void
send (HwDBusSignals *self, HwEvent *event, guint64 resume_id)
{
  gboolean has_resume_id =
    self->subscription->mode == HW_MODE_ROUTED || hw_event_is_synthetic (event);
  guint64 shown_id = has_resume_id ? resume_id : 0;
  guint64 sequence = ++self->sequence;
  gsize header_size;
  guint32 body_size;
  guint8 *bytes;

  if (self->header == NULL || self->last->event != event || self->last->resume_id != shown_id)
    serialize (self, event, shown_id);
  header_size = g_bytes_get_size (self->header);
  body_size = (guint32) g_bytes_get_size (self->last->bytes);
  bytes = g_malloc (header_size + body_size);
  memcpy (bytes, g_bytes_get_data (self->header, NULL), header_size);
  memcpy (bytes + HW_DBUS_BODY_SIZE_OFFSET, &body_size, sizeof body_size);
  memcpy (bytes + header_size, g_bytes_get_data (self->last->bytes, NULL), body_size);
  memcpy (bytes + header_size, &sequence, sizeof sequence);
  hw_dbus_connection_send_bytes (self->connection, bytes, header_size + body_size);
  if (body_size > SHARED_BYTES_MAX)
    clear_body (self->last);

  hw_dbus_account_send (&self->peer->account, body_size + HW_DBUS_CALL_BYTES);
  if (self->acknowledged == 0)
    self->unacknowledged_us = g_get_monotonic_time ();
  self->bytes += hw_event_get_size (event);
  self->sent[sequence % self->window] =
    (Sent){ hw_event_get_size (event), self->peer->account.sent };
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
hw_dbus_signals_is_unacknowledged (HwDBusSignals *self, gint64 since_us)
{
  return self->sequence > 0 && self->acknowledged == 0 && self->unacknowledged_us <= since_us;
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

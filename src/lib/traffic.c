/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/traffic.h"

/* The state for one connection, which owns it. */
typedef struct
{
  guint32 sent_serial;    /* of the latest message that a line must not overtake */
  guint32 arrived_serial; /* of the latest call that headwayd has answered */
  /* nullable: the socket that has unanswered lines after which no D-Bus call was sent; a pointer to
   * this struct if several sockets have such lines */
  gconstpointer socket;
  guint n_writes;   /* counts hw_traffic_add_lines(), to reveal a write while a call is sent */
  guint n_requests; /* the process-wide `n_requests` at the last call on this connection */
} Traffic;

static GMutex lock;
/* Counts the calls on all connections that are not publishes. The message bus keeps no order
 * between two connections. Still, a D-Bus call seldom overtakes a call on another connection,
 * whereas a line on a socket nearly always would. */
static guint n_requests;

static Traffic *
lock_traffic (GDBusConnection *connection)
{
  static GQuark quark;
  Traffic *self;

  g_mutex_lock (&lock);
  if (quark == 0)
    quark = g_quark_from_static_string ("headway-traffic");
  self = g_object_get_qdata (G_OBJECT (connection), quark);
  if (self == NULL)
    {
      self = g_new0 (Traffic, 1);
      g_object_set_qdata_full (G_OBJECT (connection), quark, self, g_free);
    }
  return self;
}

/* Serials wrap around. */
static gboolean
is_later (guint32 serial, guint32 other)
{
  return (gint32) (serial - other) > 0;
}

guint
hw_traffic_count_writes (GDBusConnection *connection)
{
  guint n_writes = lock_traffic (connection)->n_writes;

  g_mutex_unlock (&lock);
  return n_writes;
}

void
hw_traffic_add_sent (GDBusConnection *connection)
{
  guint32 serial = g_dbus_connection_get_last_serial (connection);
  Traffic *self = lock_traffic (connection);

  if (is_later (serial, self->sent_serial))
    self->sent_serial = serial;
  g_mutex_unlock (&lock);
}

/* headwayd reads the sockets of a connection before each of its calls. So once this call is
 * answered, the lines that were written before it have arrived too, and they need no further
 * tracking. That matters because their own thread may not read their answers for a long time. The
 * call likewise stands in for earlier calls on other connections that are not publishes. If it
 * stands in for either, it is tracked even if it is a blocking publish. */
void
hw_traffic_add_call (GDBusConnection *connection,
                     gboolean is_publish,
                     gboolean is_blocking,
                     guint n_writes)
{
  guint32 serial = g_dbus_connection_get_last_serial (connection);
  Traffic *self = lock_traffic (connection);
  gboolean stands_for_others = self->socket != NULL || self->n_requests != n_requests;

  if ((!is_publish || !is_blocking || stands_for_others) && is_later (serial, self->sent_serial))
    self->sent_serial = serial;
  if (self->n_writes == n_writes)
    self->socket = NULL;
  n_requests += is_publish ? 0 : 1;
  self->n_requests = n_requests;
  g_mutex_unlock (&lock);
}

void
hw_traffic_add_reply (GDBusConnection *connection, guint32 serial)
{
  Traffic *self = lock_traffic (connection);

  if (is_later (serial, self->arrived_serial))
    self->arrived_serial = serial;
  g_mutex_unlock (&lock);
}

void
hw_traffic_add_lines (GDBusConnection *connection, gconstpointer socket)
{
  Traffic *self = lock_traffic (connection);

  self->socket = self->socket == NULL || self->socket == socket ? socket : self;
  self->n_writes++;
  g_mutex_unlock (&lock);
}

void
hw_traffic_remove_lines (GDBusConnection *connection, gconstpointer socket)
{
  Traffic *self = lock_traffic (connection);

  if (self->socket == socket)
    self->socket = NULL;
  g_mutex_unlock (&lock);
}

/* The last serial of the calling thread is checked too, because it covers messages that the thread
 * has sent without the library. */
gboolean
hw_traffic_is_ahead (GDBusConnection *connection, gconstpointer socket)
{
  guint32 own_serial = g_dbus_connection_get_last_serial (connection);
  Traffic *self = lock_traffic (connection);
  gboolean is_ahead = is_later (self->sent_serial, self->arrived_serial) ||
                      is_later (own_serial, self->arrived_serial) ||
                      (self->socket != NULL && self->socket != socket) ||
                      self->n_requests != n_requests;

  g_mutex_unlock (&lock);
  return is_ahead;
}

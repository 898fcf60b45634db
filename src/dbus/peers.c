/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/peers.h"

#include "access/identity.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/names.h"
#include "dbus/dropped.h"

#include <gio/gunixfdlist.h>
#include <unistd.h>

/* Calls that cannot be held are refused later, so only their serials are kept. Calls beyond these
 * get no answer. */
#define REFUSED_MAX 65536

/* Bytes that an event or a list entry takes on the wire beyond its size in a GVariant, because each
 * string there has a length and is aligned. */
#define ELEMENT_BYTES 32

/* The held calls of all connections. An account with less than a quarter of the first limit can go
 * on up to the second. So can root, and a peer that is not known yet. */
#define HELD_BYTES_MAX    ((gsize) 64 * 1024 * 1024)
#define HELD_RESERVED_MAX ((gsize) 96 * 1024 * 1024)
/* So much belongs to the fixed memory of a connection. */
#define HELD_SMALL_BYTES (8 * 1024)

/* A call that waits until its peer is known, or has read its answers. */
typedef struct
{
  GDBusMessage *message; /* owned */
  gsize bytes;
  gint64 since_us;
} HeldCall;

struct _HwDBusPeers
{
  GObject parent_instance;

  GDBusConnection *connection;  /* owned */
  HwDBusMeter *meter;           /* owned */
  HwPrincipalTable *principals; /* owned */
  HwSecurityMonitor *security;  /* owned */
  gboolean is_session;
  HwDBusHandle handle;
  gpointer user_data;        /* borrowed, outlives self */
  GHashTable *peers;         /* unique name (borrowed from the peer) → HwDBusPeer (owned) */
  HwLedger *held;            /* owned: the memory of held calls */
  GCancellable *cancellable; /* owned: of all questions to the message bus */
  guint watch;               /* subscription to NameOwnerChanged */
};

G_DEFINE_FINAL_TYPE (HwDBusPeers, hw_dbus_peers, G_TYPE_OBJECT)

/* --- Charges -------------------------------------------------------------------------------- */

/* Bounds of one connection. Publishes are bounded by their bytes, because they come in bursts. */
static const struct
{
  guint maximum;
  const char *what;
} limits[] = {
  [HW_DBUS_CHARGE_SUBSCRIPTION] = { 256, "subscriptions" },
  [HW_DBUS_CHARGE_HANDLER] = { 256, "handlers" },
  [HW_DBUS_CHARGE_CALL] = { 64, "pending calls" },
  [HW_DBUS_CHARGE_PUBLISH] = { G_MAXUINT, "pending publishes" },
  [HW_DBUS_CHARGE_PUBLISHER] = { 64, "publishers" },
  [HW_DBUS_CHARGE_SHORTCUT] = { 64, "publishers with as-calls" },
  [HW_DBUS_CHARGE_WORKER] = { 1, "workers" },
  [HW_DBUS_CHARGE_WATCHER] = { 1, "sets of watched objects" },
  [HW_DBUS_CHARGE_MONITOR] = { 256, "monitored buses" },
  [HW_DBUS_CHARGE_SEARCH] = { 8, "pending calls of Monitor" },
};

G_STATIC_ASSERT (G_N_ELEMENTS (limits) == HW_DBUS_N_CHARGES);

void
hw_dbus_peer_report (HwDBusPeer *self, const GError *error)
{
  if (self->peers != NULL)
    hw_security_monitor_add_error (self->peers->security, self->caller.uid, self->caller.principal,
                                   NULL, error, hw_clock_now ());
}

static gboolean
check_count (HwDBusPeer *peer, HwDBusChargeKind kind, GError **error)
{
  if (peer->counts[kind] < limits[kind].maximum)
    return TRUE;
  hw_set_error_with_limit (
    error, HW_ERROR_QUOTA_EXCEEDED, limits[kind].maximum,
    "connection %s already has %u %s, and the fixed limit per connection is %u", peer->name,
    peer->counts[kind], limits[kind].what, limits[kind].maximum);
  return FALSE;
}

/* Whether a call of @bytes may join @n_calls that have @used bytes. */
static gboolean
fits_backlog (guint n_calls, guint64 used, guint64 bytes)
{
  if (n_calls >= HW_DBUS_BACKLOG_CALLS)
    used += (guint64) (n_calls + 1 - HW_DBUS_BACKLOG_CALLS) * HW_DBUS_BACKLOG_OVERHEAD;
  /* The first one is let in whatever it has, because it has a limit of its own. */
  return used == 0 || (used <= HW_DBUS_BACKLOG_BYTES && bytes <= HW_DBUS_BACKLOG_BYTES - used);
}

static gboolean
check_bytes (HwDBusPeer *peer, guint64 bytes, GError **error)
{
  guint n_calls = peer->counts[HW_DBUS_CHARGE_PUBLISH];

  if (fits_backlog (n_calls, peer->publish_bytes, bytes))
    return TRUE;
  hw_set_error_with_limit (error, HW_ERROR_QUOTA_EXCEEDED, HW_DBUS_BACKLOG_BYTES,
                           "connection %s has %" G_GUINT64_FORMAT
                           " bytes in %u pending publishes, and %" G_GUINT64_FORMAT
                           " more would exceed the limit of %d, with the overhead of each call; "
                           "wait for replies first",
                           peer->name, peer->publish_bytes, n_calls, bytes, HW_DBUS_BACKLOG_BYTES);
  return FALSE;
}

gboolean
hw_dbus_charge_take (HwDBusCharge *self,
                     HwDBusPeer *peer,
                     HwDBusChargeKind kind,
                     guint64 bytes,
                     void (*peer_left) (HwDBusCharge *self),
                     GError **error)
{
  GError *refusal = NULL;

  g_return_val_if_fail (self->peer == NULL, FALSE);

  /* Events that it sent before it left are published. */
  if (peer->has_left && kind == HW_DBUS_CHARGE_PUBLISH)
    return TRUE;
  if (peer->has_left)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE, "connection %s has disconnected",
                   peer->name);
      return FALSE;
    }
  if (!check_count (peer, kind, &refusal) ||
      (kind == HW_DBUS_CHARGE_PUBLISH && !check_bytes (peer, bytes, &refusal)))
    {
      /* A client that gets no socket with as-calls makes calls instead, and loses nothing. */
      if (kind != HW_DBUS_CHARGE_SHORTCUT)
        hw_dbus_peer_report (peer, refusal);
      g_propagate_error (error, refusal);
      return FALSE;
    }

  *self = (HwDBusCharge){ hw_dbus_peer_ref (peer), kind, bytes, { self, NULL, NULL }, peer_left };
  peer->counts[kind]++;
  peer->publish_bytes += kind == HW_DBUS_CHARGE_PUBLISH ? bytes : 0;
  g_queue_push_tail_link (&peer->charges, &self->link);
  return TRUE;
}

void
hw_dbus_charge_release (HwDBusCharge *self)
{
  g_autoptr (HwDBusPeer) peer = g_steal_pointer (&self->peer);

  if (peer == NULL)
    return;
  g_queue_unlink (&peer->charges, &self->link);
  peer->counts[self->kind]--;
  peer->publish_bytes -= self->kind == HW_DBUS_CHARGE_PUBLISH ? self->bytes : 0;
}

/* --- A peer --------------------------------------------------------------------------------- */

HwDBusPeer *
hw_dbus_peer_new (const char *name)
{
  HwDBusPeer *self = g_rc_box_new0 (HwDBusPeer);

  self->name = g_strdup (name);
  self->caller.uid = HW_UID_NOBODY;
  g_queue_init (&self->charges);
  g_queue_init (&self->promises);
  g_queue_init (&self->held);
  self->refused = g_array_new (FALSE, FALSE, sizeof (guint32));
  return self;
}

HwDBusPeer *
hw_dbus_peer_ref (HwDBusPeer *self)
{
  return g_rc_box_acquire (self);
}

static void
peer_clear (gpointer data)
{
  HwDBusPeer *self = data;

  g_assert (g_queue_is_empty (&self->charges) && g_queue_is_empty (&self->held));
  g_array_unref (self->refused);
  hw_caller_clear (&self->caller);
  g_free (self->name);
}

void
hw_dbus_peer_unref (HwDBusPeer *self)
{
  g_rc_box_release_full (self, peer_clear);
}

void
hw_dbus_peer_leave (HwDBusPeer *self)
{
  g_autoptr (HwDBusPeer) keep = hw_dbus_peer_ref (self);

  self->has_left = TRUE;
  hw_dbus_account_close (&self->account);
  while (!g_queue_is_empty (&self->charges))
    {
      HwDBusCharge *charge = g_queue_peek_head (&self->charges);
      void (*peer_left) (HwDBusCharge * charge) = charge->peer_left;

      hw_dbus_charge_release (charge);
      if (peer_left != NULL)
        peer_left (charge);
    }
  g_clear_pointer (&self->presence, hw_presence_end);
}

HwPresence *
hw_dbus_peer_ref_presence (HwDBusPeer *self)
{
  HwPresence *presence;

  if (self->presence == NULL)
    self->presence = hw_presence_new (&self->caller);
  presence = hw_presence_ref (self->presence);
  /* A call that has waited for its bus can be handled after its sender has left. */
  if (self->has_left)
    g_clear_pointer (&self->presence, hw_presence_end);
  return presence;
}

/* --- Answers -------------------------------------------------------------------------------- */

guint32
hw_dbus_peer_get_serial (GDBusMessage *message)
{
  gboolean is_mute =
    (g_dbus_message_get_flags (message) & G_DBUS_MESSAGE_FLAGS_NO_REPLY_EXPECTED) != 0;

  return is_mute ? 0 : g_dbus_message_get_serial (message);
}

/* @body: (nullable): a tuple. */
static gsize
estimate_wire_size (GVariant *body)
{
  gsize bytes = body != NULL ? g_variant_get_size (body) : 0;
  gsize n_arguments = bytes > HW_DBUS_CALL_BYTES ? g_variant_n_children (body) : 0;

  for (gsize i = 0; i < n_arguments; i++)
    {
      g_autoptr (GVariant) argument = g_variant_get_child_value (body, i);

      if (g_variant_is_of_type (argument, G_VARIANT_TYPE_ARRAY))
        bytes += g_variant_n_children (argument) * ELEMENT_BYTES;
    }
  return HW_DBUS_CALL_BYTES + bytes;
}

void
hw_dbus_peer_answer (HwDBusPeer *self,
                     GDBusConnection *connection,
                     guint32 serial,
                     const char *error_name,
                     GVariant *body,
                     GUnixFDList *fds)
{
  g_autoptr (GVariant) owned = body != NULL ? g_variant_ref_sink (body) : NULL;
  g_autoptr (GDBusMessage) message = NULL;

  if (serial == 0)
    return;
  message = g_dbus_message_new ();
  g_dbus_message_set_message_type (message, error_name != NULL ? G_DBUS_MESSAGE_TYPE_ERROR
                                                               : G_DBUS_MESSAGE_TYPE_METHOD_RETURN);
  g_dbus_message_set_flags (message, G_DBUS_MESSAGE_FLAGS_NO_REPLY_EXPECTED);
  g_dbus_message_set_reply_serial (message, serial);
  g_dbus_message_set_destination (message, self->name);
  if (error_name != NULL)
    g_dbus_message_set_error_name (message, error_name);
  if (body != NULL)
    g_dbus_message_set_body (message, body);
  if (fds != NULL)
    {
      g_dbus_message_set_unix_fd_list (message, fds);
      hw_dbus_account_send_fd (&self->account);
    }
  hw_dbus_account_send (&self->account, estimate_wire_size (body));
  /* Sending fails only where the message bus is gone. */
  g_dbus_connection_send_message (connection, message, G_DBUS_SEND_MESSAGE_FLAGS_NONE, NULL, NULL);
}

gboolean
hw_dbus_peer_emit (
  HwDBusPeer *self, const char *path, const char *interface, const char *member, GVariant *body)
{
  g_autoptr (GVariant) owned = g_variant_ref_sink (body);
  gsize bytes = estimate_wire_size (body) + strlen (path);

  if (self->has_left || hw_dbus_account_is_held (&self->account) ||
      hw_dbus_account_get_room (&self->account, bytes) == 0)
    return FALSE;
  hw_dbus_account_send (&self->account, bytes);
  g_dbus_connection_emit_signal (self->peers->connection, self->name, path, interface, member, body,
                                 NULL);
  return TRUE;
}

/* @text: valid UTF-8. */
static void
refuse (HwDBusPeer *peer, guint32 serial, HwError code, const char *text)
{
  hw_dbus_peer_answer (peer, peer->peers->connection, serial, hw_error_table[code].dbus_name,
                       g_variant_new ("(s)", text), NULL);
}

static void
report_dropped (HwDBusPeer *peer, GDBusMessage *message, HwError code)
{
  hw_dbus_dropped_report (peer->peers->security, &peer->caller, message,
                          hw_error_table[code].dbus_name);
}

/* --- Held calls ----------------------------------------------------------------------------- */

static gboolean
returns_fd (GDBusMessage *message)
{
  const char *member = g_dbus_message_get_member (message);

  return g_str_equal (member, "OpenStream") || g_str_equal (member, "OpenPublisher");
}

static gboolean
must_wait (HwDBusPeer *peer, GDBusMessage *message)
{
  return hw_dbus_account_is_held (&peer->account) ||
         (returns_fd (message) && !hw_dbus_account_has_fd_room (&peer->account));
}

static gboolean
can_handle_next (HwDBusPeer *peer)
{
  HeldCall *next = g_queue_peek_head (&peer->held);

  return next != NULL && !must_wait (peer, next->message);
}

static void
claim_held (HwDBusPeer *peer)
{
  hw_claim_clear (&peer->held_memory);
  if (peer->held.length > 0 && peer->peers != NULL)
    hw_claim_set (&peer->held_memory, peer->peers->held, hw_caller_get_account (&peer->caller),
                  peer->held_bytes + (gsize) peer->held.length * HW_DBUS_BACKLOG_OVERHEAD);
}

/* Returns: (transfer full). */
static GDBusMessage *
pop_held (HwDBusPeer *peer)
{
  g_autofree HeldCall *call = g_queue_pop_head (&peer->held);

  peer->held_bytes -= call->bytes;
  claim_held (peer);
  return call->message;
}

static void
handle_next (HwDBusPeer *peer)
{
  peer->peers->handle (peer, pop_held (peer), peer->peers->user_data);
}

static void
drop_held (HwDBusPeer *peer)
{
  while (!g_queue_is_empty (&peer->held))
    {
      g_autoptr (GDBusMessage) message = pop_held (peer);

      report_dropped (peer, message, HW_ERROR_UNAVAILABLE);
      refuse (peer, hw_dbus_peer_get_serial (message), HW_ERROR_UNAVAILABLE,
              "the call was dropped before it was handled");
    }
}

/* Held calls go one by one, each in its turn among the answers of all peers. */
static void
wait_for_room (HwDBusPeer *peer)
{
  HeldCall *next = g_queue_peek_head (&peer->held);

  if (next == NULL)
    return;
  peer->held_waiter.needs_fd = returns_fd (next->message);
  hw_dbus_waiter_wait (&peer->held_waiter, &peer->account, 0, next->since_us);
}

static void
on_room (HwDBusWaiter *waiter)
{
  HwDBusPeer *peer = HW_DBUS_OWNER (waiter, HwDBusPeer, held_waiter);

  handle_next (peer);
  wait_for_room (peer);
}

static void
on_late (HwDBusWaiter *waiter)
{
  HwDBusPeer *peer = HW_DBUS_OWNER (waiter, HwDBusPeer, held_waiter);
  g_autoptr (GDBusMessage) message = pop_held (peer);
  gboolean lacks_fd = waiter->needs_fd && !hw_dbus_account_has_fd_room (&peer->account);
  g_autoptr (GError) error = lacks_fd ? hw_dbus_account_new_fd_error (&peer->account)
                                      : hw_dbus_account_new_error (&peer->account);

  hw_dbus_peer_report (peer, error);
  report_dropped (peer, message, HW_ERROR_QUOTA_EXCEEDED);
  refuse (peer, hw_dbus_peer_get_serial (message), HW_ERROR_QUOTA_EXCEEDED, error->message);
  wait_for_room (peer);
}

/* The peer cannot leave meanwhile, because the loop tells that in another turn. */
static gboolean
release_held (gpointer user_data)
{
  HwDBusPeer *peer = user_data;

  for (guint i = 0; i < HW_DISPATCH_EVENTS && can_handle_next (peer); i++)
    handle_next (peer);
  if (can_handle_next (peer))
    return G_SOURCE_CONTINUE;
  peer->release = 0;
  wait_for_room (peer);
  return G_SOURCE_REMOVE;
}

/* --- Refused calls -------------------------------------------------------------------------- */

static void
wait_to_refuse (HwDBusPeer *peer)
{
  if (peer->refused->len > 0)
    hw_dbus_waiter_wait (&peer->refused_waiter, &peer->account, 0, 0);
}

static void
on_room_to_refuse (HwDBusWaiter *waiter)
{
  HwDBusPeer *peer = HW_DBUS_OWNER (waiter, HwDBusPeer, refused_waiter);
  guint n = MIN (peer->refused->len, HW_DISPATCH_EVENTS);
  g_autofree char *text =
    g_strdup_printf ("too many calls are already queued: the limit is %d bytes, and %d calls "
                     "behind unread replies; connection %s must first wait for its replies, and "
                     "has %" G_GUINT64_FORMAT " bytes of unread replies",
                     HW_DBUS_BACKLOG_BYTES, HW_DBUS_BACKLOG_CALLS, peer->name,
                     hw_dbus_account_get_unread (&peer->account));

  for (guint i = 0; i < n; i++)
    refuse (peer, g_array_index (peer->refused, guint32, i), HW_ERROR_QUOTA_EXCEEDED, text);
  g_array_remove_range (peer->refused, 0, n);
  wait_to_refuse (peer);
}

/* The message bus counts these as calls without an answer. */
static void
on_late_to_refuse (HwDBusWaiter *waiter)
{
  g_array_set_size (HW_DBUS_OWNER (waiter, HwDBusPeer, refused_waiter)->refused, 0);
}

static gboolean
fits_all_held (HwDBusPeer *peer, gsize bytes)
{
  const HwLedger *held = peer->peers->held;
  gsize own = hw_ledger_get (held, hw_caller_get_account (&peer->caller));
  gboolean may_use_reserve =
    !peer->is_known || peer->caller.may_all || own + bytes <= HELD_BYTES_MAX / 4;

  return peer->held_memory.amount + bytes <= HELD_SMALL_BYTES ||
         held->total + bytes <= (may_use_reserve ? HELD_RESERVED_MAX : HELD_BYTES_MAX);
}

/* A peer cannot help waiting to be identified, so its first calls may be many. */
static gboolean
can_hold (HwDBusPeer *peer, gsize bytes)
{
  gboolean has_unread = peer->is_known && peer->release == 0;

  if (has_unread && peer->held.length >= HW_DBUS_BACKLOG_CALLS)
    return FALSE;
  return fits_backlog (peer->held.length, peer->held_bytes, bytes) && fits_all_held (peer, bytes);
}

static void
hold (HwDBusPeer *peer, GDBusMessage *message)
{
  GVariant *body = g_dbus_message_get_body (message);
  /* D-Bus limits the length of all names except the path. */
  gsize bytes =
    strlen (g_dbus_message_get_path (message)) + (body != NULL ? g_variant_get_size (body) : 0);
  guint32 serial = hw_dbus_peer_get_serial (message);
  g_autofree char *detail = NULL;
  HeldCall *call;

  if (can_hold (peer, bytes))
    {
      call = g_new (HeldCall, 1);
      *call = (HeldCall){ message, bytes, g_get_monotonic_time () };
      peer->held_bytes += bytes;
      g_queue_push_tail (&peer->held, call);
      claim_held (peer);
      return;
    }
  detail =
    g_strdup_printf ("%u calls (%" G_GUINT64_FORMAT " bytes) of connection %s are already queued",
                     peer->held.length, peer->held_bytes, peer->name);
  hw_security_monitor_add_limit (peer->peers->security, HW_SECURITY_QUOTA_EXCEEDED,
                                 peer->caller.uid, NULL, NULL, detail, hw_clock_now ());
  report_dropped (peer, message, HW_ERROR_QUOTA_EXCEEDED);
  if (serial != 0 && peer->refused->len < REFUSED_MAX)
    g_array_append_val (peer->refused, serial);
  g_object_unref (message);
  wait_to_refuse (peer);
}

/* --- Coming and leaving --------------------------------------------------------------------- */

/* The search for the process behind a peer. */
typedef struct
{
  HwDBusPeers *self; /* owned */
  HwDBusPeer *peer;  /* owned */
  HwProcess process;
} Question;

/* Gives an identity to a peer that has left before the message bus told its user. A session message
 * bus lets in only our own user. */
static void
identify_ended (HwDBusPeer *peer)
{
  HwDBusPeers *self = peer->peers;
  guint32 uid = peer->caller.uid != HW_UID_NOBODY ? peer->caller.uid : (guint32) getuid ();
  g_autoptr (HwStanding) standing = hw_identity_of_ended (uid, self->is_session);

  if (standing != NULL)
    hw_caller_init_user (&peer->caller, uid, standing, self->principals);
}

static void
peer_forget (gpointer data)
{
  HwDBusPeer *peer = data;

  g_clear_handle_id (&peer->release, g_source_remove);
  hw_dbus_waiter_cancel (&peer->held_waiter);
  hw_dbus_waiter_cancel (&peer->refused_waiter);
  hw_dbus_peer_leave (peer);
  drop_held (peer);
  peer->peers = NULL;
  hw_dbus_peer_unref (peer);
}

static void
forget (HwDBusPeers *self, const char *name)
{
  gpointer peer = NULL;

  /* Out of the table first, because whatever the peer had may call back into the table. */
  if (g_hash_table_steal_extended (self->peers, name, NULL, &peer))
    peer_forget (peer);
}

/* A call must not vanish because its sender was quick. A turn handles as many calls as the inbox
 * brings, so that the calls of connections that are gone do not pile up. */
static gboolean
release_last (gpointer user_data)
{
  HwDBusPeer *peer = user_data;

  for (guint i = 0; i < HW_DBUS_BACKLOG_CALLS && !g_queue_is_empty (&peer->held); i++)
    handle_next (peer);
  if (!g_queue_is_empty (&peer->held))
    return G_SOURCE_CONTINUE;
  peer->release = 0;
  forget (peer->peers, peer->name);
  return G_SOURCE_REMOVE;
}

/* Forgets @peer, (nullable), once its held calls are handled. */
static void
begin_leaving (HwDBusPeer *peer)
{
  if (peer == NULL || peer->is_leaving)
    return;
  peer->is_leaving = TRUE;
  g_clear_handle_id (&peer->release, g_source_remove);
  hw_dbus_waiter_cancel (&peer->held_waiter);
  hw_dbus_waiter_cancel (&peer->refused_waiter);
  if (!peer->is_known && !g_queue_is_empty (&peer->held))
    identify_ended (peer);
  if (release_last (peer) == G_SOURCE_CONTINUE)
    peer->release = g_idle_add_full (G_PRIORITY_DEFAULT, release_last, peer, NULL);
}

static void
on_identity (HwStanding *standing, gpointer user_data)
{
  g_autofree Question *question = user_data;
  g_autoptr (HwDBusPeers) self = question->self;
  g_autoptr (HwDBusPeer) peer = question->peer;

  if (peer->has_left || peer->is_leaving)
    return;
  if (standing != NULL)
    hw_caller_init_user (&peer->caller, question->process.uid, standing, self->principals);
  peer->is_known = TRUE;
  peer->release = g_idle_add_full (G_PRIORITY_DEFAULT, release_held, peer, NULL);
}

/* Returns: FALSE if the message bus tells no user. */
static gboolean
read_credentials (GVariant *reply, GUnixFDList *fds, HwProcess *process)
{
  g_autoptr (GVariant) credentials = g_variant_get_child_value (reply, 0);
  gint32 handle;

  if (!g_variant_lookup (credentials, "UnixUserID", "u", &process->uid))
    return FALSE;
  g_variant_lookup (credentials, "ProcessID", "u", &process->pid);
  if (fds != NULL && g_variant_lookup (credentials, "ProcessFD", "h", &handle))
    process->fd = g_unix_fd_list_get (fds, handle, NULL);
  return TRUE;
}

static void
on_credentials (GObject *source, GAsyncResult *result, gpointer user_data)
{
  Question *question = user_data;
  HwDBusPeer *peer = question->peer;
  g_autoptr (GUnixFDList) fds = NULL;
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) reply =
               g_dbus_connection_call_with_unix_fd_list_finish (G_DBUS_CONNECTION (source), &fds,
                                                                result, &error);

  if (reply != NULL && read_credentials (reply, fds, &question->process))
    {
      peer->caller.uid = question->process.uid;
      hw_dbus_account_set_user (&peer->account, question->process.uid);
      hw_identity_find (&question->process, question->self->is_session, on_identity, question);
      return;
    }
  if (!peer->has_left && !peer->is_leaving)
    {
      g_debug ("no user behind %s: %s", peer->name, error != NULL ? error->message : "not told");
      /* Only a peer that has left may get its identity from identify_ended(). The calls of a peer
       * that the message bus hides are refused. */
      peer->is_known = !g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_NAME_HAS_NO_OWNER);
      begin_leaving (peer);
    }
  hw_dbus_peer_unref (peer);
  g_object_unref (question->self);
  g_free (question);
}

static void
on_name_owner_changed (GDBusConnection *connection,
                       const char *sender,
                       const char *path,
                       const char *interface,
                       const char *signal,
                       GVariant *parameters,
                       gpointer user_data)
{
  const char *name;
  const char *new_owner;

  if (!g_variant_is_of_type (parameters, G_VARIANT_TYPE ("(sss)")))
    return;
  g_variant_get (parameters, "(&s&s&s)", &name, NULL, &new_owner);
  if (*new_owner == '\0')
    begin_leaving (g_hash_table_lookup (HW_DBUS_PEERS (user_data)->peers, name));
}

static HwDBusPeer *
meet (HwDBusPeers *self, const char *name)
{
  HwDBusPeer *peer = hw_dbus_peer_new (name);
  Question *question = g_new (Question, 1);

  peer->peers = self;
  peer->held_waiter = (HwDBusWaiter){ .go = on_room, .expire = on_late };
  peer->refused_waiter = (HwDBusWaiter){ .go = on_room_to_refuse, .expire = on_late_to_refuse };
  hw_dbus_meter_add (self->meter, &peer->account, peer->name);
  /* A Flatpak calls only through its proxy, whose /proc/PID/root we can always read. */
  *question = (Question){ g_object_ref (self),
                          hw_dbus_peer_ref (peer),
                          { .fd = -1, .seen_us = hw_identity_now_us (), .may_hide = TRUE } };
  g_dbus_connection_call_with_unix_fd_list (self->connection, HW_DBUS_DRIVER_NAME,
                                            HW_DBUS_DRIVER_PATH, HW_DBUS_DRIVER_INTERFACE,
                                            "GetConnectionCredentials", g_variant_new ("(s)", name),
                                            G_VARIANT_TYPE ("(a{sv})"), G_DBUS_CALL_FLAGS_NONE, -1,
                                            NULL, self->cancellable, on_credentials, question);
  g_hash_table_insert (self->peers, peer->name, peer);
  return peer;
}

HwDBusPeer *
hw_dbus_peers_ensure (HwDBusPeers *self, const char *name)
{
  HwDBusPeer *peer = g_hash_table_lookup (self->peers, name);

  return peer != NULL ? peer : meet (self, name);
}

void
hw_dbus_peers_admit (HwDBusPeers *self, GDBusMessage *message)
{
  HwDBusPeer *peer = hw_dbus_peers_ensure (self, g_dbus_message_get_sender (message));

  if (peer->is_known && peer->release == 0 && g_queue_is_empty (&peer->held) &&
      !must_wait (peer, message))
    {
      self->handle (peer, message, self->user_data);
      return;
    }
  /* The inbox brings more calls in a turn than release_held() handles. */
  if (peer->is_known && peer->release != 0 && can_handle_next (peer))
    handle_next (peer);
  hold (peer, message);
  if (peer->is_known && peer->release == 0)
    wait_for_room (peer);
}

/* --- All peers ------------------------------------------------------------------------------ */

gboolean
hw_dbus_peers_is_idle (HwDBusPeers *self)
{
  GHashTableIter iter;
  gpointer value;

  g_hash_table_iter_init (&iter, self->peers);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    {
      HwDBusPeer *peer = value;

      if (!g_queue_is_empty (&peer->held) ||
          peer->charges.length >
            peer->counts[HW_DBUS_CHARGE_WATCHER] + peer->counts[HW_DBUS_CHARGE_SHORTCUT] ||
          peer->presence != NULL)
        return FALSE;
    }
  return TRUE;
}

gboolean
hw_dbus_peers_has_calls (HwDBusPeers *self)
{
  GHashTableIter iter;
  gpointer value;

  g_hash_table_iter_init (&iter, self->peers);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    {
      HwDBusPeer *peer = value;

      if (!g_queue_is_empty (&peer->held) || peer->counts[HW_DBUS_CHARGE_PUBLISH] > 0)
        return TRUE;
    }
  return FALSE;
}

guint
hw_dbus_peers_get_size (HwDBusPeers *self)
{
  return g_hash_table_size (self->peers);
}

void
hw_dbus_peers_end_held (HwDBusPeers *self)
{
  GHashTableIter iter;
  gpointer value;

  g_hash_table_iter_init (&iter, self->peers);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    {
      HwDBusPeer *peer = value;

      if (!peer->is_known || peer->release != 0)
        continue;
      hw_dbus_waiter_cancel (&peer->held_waiter);
      drop_held (peer);
    }
}

void
hw_dbus_peers_clear (HwDBusPeers *self)
{
  GHashTableIter iter;
  gpointer name;

  g_cancellable_cancel (self->cancellable);
  if (self->watch != 0)
    g_dbus_connection_signal_unsubscribe (self->connection, self->watch);
  self->watch = 0;
  hw_dbus_meter_stop (self->meter);
  for (g_hash_table_iter_init (&iter, self->peers); g_hash_table_iter_next (&iter, &name, NULL);
       g_hash_table_iter_init (&iter, self->peers))
    forget (self, name);
}

static void
hw_dbus_peers_dispose (GObject *object)
{
  hw_dbus_peers_clear (HW_DBUS_PEERS (object));
  G_OBJECT_CLASS (hw_dbus_peers_parent_class)->dispose (object);
}

static void
hw_dbus_peers_finalize (GObject *object)
{
  HwDBusPeers *self = HW_DBUS_PEERS (object);

  g_hash_table_unref (self->peers);
  hw_ledger_unref (self->held);
  g_object_unref (self->meter);
  g_object_unref (self->cancellable);
  g_object_unref (self->connection);
  hw_principal_table_unref (self->principals);
  hw_security_monitor_unref (self->security);
  G_OBJECT_CLASS (hw_dbus_peers_parent_class)->finalize (object);
}

static void
hw_dbus_peers_class_init (HwDBusPeersClass *klass)
{
  GObjectClass *object_class = G_OBJECT_CLASS (klass);

  object_class->dispose = hw_dbus_peers_dispose;
  object_class->finalize = hw_dbus_peers_finalize;
}

static void
hw_dbus_peers_init (HwDBusPeers *self)
{
  self->peers = g_hash_table_new_full (g_str_hash, g_str_equal, NULL, peer_forget);
  self->held = hw_ledger_new ();
  self->cancellable = g_cancellable_new ();
}

HwDBusPeers *
hw_dbus_peers_new (GDBusConnection *connection,
                   gboolean is_session,
                   HwPrincipalTable *principals,
                   HwSecurityMonitor *security,
                   HwDBusHandle handle,
                   gpointer user_data)
{
  HwDBusPeers *self = g_object_new (HW_DBUS_TYPE_PEERS, NULL);

  self->connection = g_object_ref (connection);
  self->meter = hw_dbus_meter_new (connection, !is_session);
  self->is_session = is_session;
  self->principals = hw_principal_table_ref (principals);
  self->security = hw_security_monitor_ref (security);
  self->handle = handle;
  self->user_data = user_data;
  /* A single match rule serves all peers, because a system message bus allows only 512. A peer that
   * has left before meet() is noticed by on_credentials(). */
  self->watch =
    g_dbus_connection_signal_subscribe (connection, HW_DBUS_DRIVER_NAME, HW_DBUS_DRIVER_INTERFACE,
                                        "NameOwnerChanged", HW_DBUS_DRIVER_PATH, NULL,
                                        G_DBUS_SIGNAL_FLAGS_NONE, on_name_owner_changed, self,
                                        NULL);
  return self;
}

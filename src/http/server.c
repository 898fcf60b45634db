/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/server.h"

#include "access/caller.h"
#include "base/clock.h"
#include "engine/culprits.h"
#include "http/routes.h"
#include "http/connection.h"
#include "http/entrance.h"
#include "http/events.h"
#include "http/listener.h"
#include "wire/json-body.h"

#include <unistd.h>

/* This many strangers may stay this long on a full server, so that they can finish their handshake
 * and learn from a response why they are refused. */
#define GRACE_STRANGERS 64
#define GRACE_US        G_USEC_PER_SEC

#define IDENTIFIED_STRANGERS 4

/* The room that a connection takes. Until it has an account it is a stranger, who has to make way
 * for the next one. Anyone can connect over TCP and send nothing, so refusing new connections at
 * the limit would lock out legitimate clients. */
typedef struct
{
  GList link; /* in `strangers` until the connection has an account */
  HwClaim connection;
  HwClaim sockets;
  HwStanding *standing; /* owned, nullable: of the caller that was charged last */
  gint64 accepted_us;
  GError *refusal; /* owned, nullable: the answer to its first request */
} Place;

struct _HwHttpServer
{
  GObject parent_instance;

  HwHttpContext *context;  /* owned */
  GPtrArray *listeners;    /* HwHttpListener (owned) */
  GHashTable *connections; /* HwHttpConnection (owned) → Place (owned) */
  HwLedger *known[2];      /* owned, by `is_unix`: the connections that have an account */
  GQueue strangers;        /* HwHttpConnection (borrowed): the others, oldest first */
  guint tick_id;           /* while there are connections */
  guint64 n_closed;
};

enum
{
  SIGNAL_DRAINED,
  N_SIGNALS
};

static guint signals[N_SIGNALS];

G_DEFINE_FINAL_TYPE (HwHttpServer, hw_http_server, G_TYPE_OBJECT)

/* --- Connections ---------------------------------------------------------------------------- */

static void
place_free (gpointer data)
{
  Place *place = data;

  hw_claim_clear (&place->connection);
  hw_claim_clear (&place->sockets);
  g_clear_pointer (&place->standing, hw_standing_unref);
  g_clear_error (&place->refusal);
  g_free (place);
}

static gboolean
is_stranger (const Place *place)
{
  return place->connection.ledger == NULL;
}

/* Gives the room of @place back to its account. */
static void
make_stranger (HwHttpServer *self, Place *place)
{
  hw_claim_clear (&place->connection);
  hw_claim_clear (&place->sockets);
  g_clear_pointer (&place->standing, hw_standing_unref);
  g_queue_push_tail_link (&self->strangers, &place->link);
}

static void
report_limit (HwHttpServer *self, guint32 uid, const char *detail)
{
  hw_security_monitor_add_limit (self->context->engine->security, HW_SECURITY_CONNECTION_LIMIT, uid,
                                 NULL, NULL, detail, hw_clock_now ());
}

static void
report_refusal (HwHttpServer *self, guint32 uid, const GError *refusal)
{
  g_autoptr (GError) told =
    hw_culprits_disclose (self->context->engine, &(HwCaller){ .may_all = TRUE }, refusal);

  report_limit (self, uid, told->message);
}

static gboolean
check_reserve (
  HwShare share, const HwClaim *claim, const HwLedger *ledger, guint32 account, GError **error)
{
  hw_claim_foresee (claim, ledger, account, 1, &share);
  return hw_share_check_ticket (share, HW_ERROR_QUOTA_EXCEEDED, error) ||
         hw_holdings_blame (&ledger->programs, HW_CULPRIT_CLIENT, "*", "", error);
}

static gboolean
check_ticket (
  HwHttpServer *self, Place *place, const HwShare *connections, gboolean is_unix, guint32 account)
{
  const HwEngine *engine = self->context->engine;
  HwShare sockets = { "sockets",
                      "the file descriptors that LimitNOFILE or ulimit -Hn leaves for clients",
                      engine->limits.max_sockets };

  return check_reserve (*connections, &place->connection, self->known[is_unix], account,
                        &place->refusal) &&
         check_reserve (sockets, &place->sockets, engine->sockets, account, &place->refusal);
}

/* Charges @place to @caller, or sets its refusal. */
static void
charge (
  HwHttpServer *self, Place *place, const HwCaller *caller, gboolean is_unix, guint n_descriptors)
{
  HwShare share = { "connections", "http-max-connections",
                    self->context->settings.max_connections };
  guint32 account = hw_caller_get_account (caller);

  /* A proxy may send a ticket on a connection that it has used with the token. */
  if (hw_caller_has_ticket (caller) && !check_ticket (self, place, &share, is_unix, account))
    {
      report_refusal (self, caller->uid, place->refusal);
      return;
    }
  if (place->standing != caller->standing)
    {
      g_clear_pointer (&place->standing, hw_standing_unref);
      place->standing = hw_standing_ref (caller->standing);
    }
  if (!is_stranger (place) && place->connection.account == account)
    {
      if (place->sockets.amount != n_descriptors)
        hw_claim_set (&place->sockets, self->context->engine->sockets, account, n_descriptors);
      hw_claim_name (&place->sockets, caller->principal);
      hw_claim_name (&place->connection, caller->principal);
      return;
    }
  hw_claim_foresee (&place->connection, self->known[is_unix], account, 1, &share);
  if (!hw_share_check (&share, caller->may_all, HW_ERROR_QUOTA_EXCEEDED, &place->refusal))
    hw_holdings_blame (&self->known[is_unix]->programs, HW_CULPRIT_CLIENT, "*", "",
                       &place->refusal);
  if (place->refusal != NULL ||
      !hw_engine_claim_sockets (self->context->engine, caller, &place->sockets, n_descriptors,
                                &place->refusal))
    {
      report_refusal (self, caller->uid, place->refusal);
      return;
    }
  if (is_stranger (place))
    g_queue_unlink (&self->strangers, &place->link);
  hw_claim_set (&place->connection, self->known[is_unix], account, 1);
  hw_claim_name (&place->connection, caller->principal);
}

/* `scope` tells a client that waiting helps, which is unlikely at the other quotas. */
static void
refuse (HwHttpRequest *request, const GError *error)
{
  g_autoptr (GError) refusal =
    hw_culprits_disclose (request->context->engine, &request->caller, error);

  request->is_last = TRUE;
  if (hw_http_events_tell_closed (request, HW_CLOSED_LIMIT, refusal->message))
    return;
  hw_http_request_add_header (request, "Retry-After", "1");
  hw_http_request_answer (request, 429,
                          g_string_append (hw_error_json_begin (refusal, NULL),
                                           ",\"scope\":\"connection\"}"));
}

static void
connection_request (HwHttpRequest *request, gpointer server)
{
  HwHttpServer *self = server;
  Place *place = g_hash_table_lookup (self->connections, request->connection);

  if (request->context->is_stopping)
    {
      hw_http_entrance_share_refusal (request);
      hw_http_request_answer_text (request, 503, "unavailable", "the server is shutting down");
    }
  else if (place->refusal != NULL && hw_http_connection_get_standing (request->connection) != NULL)
    {
      request->is_last = TRUE;
      hw_http_entrance_pass (request);
    }
  else if (place->refusal == NULL && hw_http_entrance_pass (request) &&
           hw_caller_has_rights (&request->caller, self->context->engine))
    charge (self, place, &request->caller, request->listener.is_unix, 1);

  if (!hw_http_request_is_open (request))
    return;
  if (place->refusal != NULL)
    refuse (request, place->refusal);
  else
    hw_http_route (request);
}

static void
connection_closed (HwHttpConnection *connection, gpointer server)
{
  HwHttpServer *self = server;
  Place *place = g_hash_table_lookup (self->connections, connection);

  if (is_stranger (place))
    g_queue_unlink (&self->strangers, &place->link);
  g_hash_table_remove (self->connections, connection);
  self->n_closed++;
  if (g_hash_table_size (self->connections) > 0)
    return;
  g_clear_handle_id (&self->tick_id, g_source_remove);
  if (self->context->is_stopping)
    g_signal_emit (self, signals[SIGNAL_DRAINED], 0);
}

static void
throw_out (HwHttpServer *self, HwHttpConnection *connection)
{
  hw_http_connection_abandon (connection);
  connection_closed (connection, self);
}

/* A sandboxed application must not stay silent on the share of its user. A process without any
 * right has no share, and is a stranger until it shows a token. */
static void
connection_identified (HwHttpConnection *connection, gpointer server)
{
  HwHttpServer *self = server;
  Place *place = g_hash_table_lookup (self->connections, connection);
  HwStanding *standing = hw_http_connection_get_standing (connection);
  g_auto (HwCaller) peer = { 0 };

  if (place->refusal != NULL)
    return;
  if (standing != NULL)
    hw_caller_init_user (&peer, place->connection.account, standing,
                         self->context->engine->principals);
  if (!hw_caller_has_rights (&peer, self->context->engine))
    {
      make_stranger (self, place);
      return;
    }
  charge (self, place, &peer, TRUE, 1);
  if (place->refusal != NULL)
    throw_out (self, connection);
}

static const HwHttpConnectionClass connection_class = { connection_request, connection_closed,
                                                        connection_identified };

/* Strangers borrow the room that is left, and at most the last eighth of the descriptors. */
static gboolean
has_too_many_strangers (HwHttpServer *self)
{
  const HwEngine *engine = self->context->engine;
  guint n = self->strangers.length;
  const Place *oldest;
  guint grace;

  if (n == 0)
    return FALSE;
  oldest = g_hash_table_lookup (self->connections, self->strangers.head->data);
  grace = g_get_monotonic_time () - oldest->accepted_us < GRACE_US ? GRACE_STRANGERS : 0;
  return n + self->known[FALSE]->total > self->context->settings.max_connections + grace ||
         n + engine->sockets->total > engine->limits.max_sockets ||
         n > engine->limits.max_sockets / 8;
}

/* The token of the oldest stranger may have come already, so its socket is read first. */
static void
remove_stranger (HwHttpServer *self)
{
  HwHttpConnection *oldest = hw_http_connection_ref (g_queue_peek_head (&self->strangers));

  hw_http_connection_read_now (oldest);
  if (oldest == g_queue_peek_head (&self->strangers))
    {
      const Place *place = g_hash_table_lookup (self->connections, oldest);
      g_autofree char *detail = g_strdup_printf (
        "closed the oldest connection that has not yet sent a token or ticket; the limits are %u "
        "connections (http-max-connections) and %u sockets (LimitNOFILE or ulimit -Hn), and an "
        "eighth of the sockets for such connections",
        self->context->settings.max_connections, self->context->engine->limits.max_sockets);

      /* charge() has reported a refusal already. */
      if (place->refusal == NULL)
        report_limit (self, HW_UID_NOBODY, detail);
      throw_out (self, oldest);
    }
  hw_http_connection_unref (oldest);
}

/* The holder of a secret that has ended must not keep the room of its successor. A busy connection
 * stays charged, because a stranger may be closed at any time. */
static void
check_secret (HwHttpServer *self, HwHttpConnection *connection, Place *place)
{
  if (is_stranger (place) || place->standing == NULL || place->standing->validity == HW_VALID ||
      hw_http_connection_is_busy (connection))
    return;
  /* Tickets expire all the time, so an answer that was due before the expiry may still be read. */
  if (place->standing->validity == HW_REVOKED)
    hw_http_connection_drop_unread (connection);
  make_stranger (self, place);
}

static gboolean
tick (gpointer user_data)
{
  HwHttpServer *self = user_data;
  gint64 now_us = g_get_monotonic_time ();
  GHashTableIter iter;
  gpointer connection, place;

  g_hash_table_iter_init (&iter, self->connections);
  while (g_hash_table_iter_next (&iter, &connection, &place))
    {
      hw_http_connection_check (connection, now_us);
      check_secret (self, connection, place);
    }
  while (has_too_many_strangers (self))
    remove_stranger (self);
  return G_SOURCE_CONTINUE;
}

/* A refused process learns who holds the connections only once it is identified, because it may be
 * sandboxed. That takes a descriptor and some work, so a crowd is refused without it. */
static gboolean
may_identify_refused (HwHttpServer *self)
{
  const HwEngine *engine = self->context->engine;
  gsize n = self->strangers.length;

  return n <= IDENTIFIED_STRANGERS && engine->sockets->total + 2 * n <= engine->limits.max_sockets;
}

static void
accepted (HwHttpListener *listener, int fd, guint32 uid, gpointer user_data)
{
  HwHttpServer *self = user_data;
  HwListenerKind kind = hw_http_listener_kind_of (fd);
  HwCaller peer = { .uid = kind.is_unix ? uid : (guint32) getuid () };
  Place *place = g_new0 (Place, 1);
  HwHttpConnection *connection;

  kind.is_tls = hw_http_listener_get_kind (listener)->is_tls;
  connection = hw_http_connection_new (fd, &kind, uid, self->context, &connection_class, self);
  place->link.data = connection;
  place->accepted_us = g_get_monotonic_time ();
  g_queue_push_tail_link (&self->strangers, &place->link);
  g_hash_table_insert (self->connections, connection, place);
  if (self->tick_id == 0)
    self->tick_id = g_timeout_add_seconds (1, tick, self);

  /* The look at a local process takes a second descriptor. */
  peer.may_all = peer.uid == 0 || peer.uid == (guint32) getuid ();
  if (kind.is_unix || !self->context->settings.needs_token)
    charge (self, place, &peer, kind.is_unix, kind.is_unix ? 2 : 1);
  if (kind.is_unix && (place->refusal == NULL || (peer.may_all && may_identify_refused (self))))
    hw_http_connection_identify (connection, self->context->settings.is_session);
  while (has_too_many_strangers (self))
    remove_stranger (self);
}

/* --- Construction --------------------------------------------------------------------------- */

static void
hw_http_server_dispose (GObject *object)
{
  HwHttpServer *self = HW_HTTP_SERVER (object);
  GHashTableIter iter;
  gpointer connection;

  g_clear_handle_id (&self->tick_id, g_source_remove);
  g_ptr_array_set_size (self->listeners, 0);
  g_hash_table_iter_init (&iter, self->connections);
  while (g_hash_table_iter_next (&iter, &connection, NULL))
    hw_http_connection_abandon (connection);
  g_hash_table_remove_all (self->connections);
  g_clear_pointer (&self->context, hw_http_context_unref);
  G_OBJECT_CLASS (hw_http_server_parent_class)->dispose (object);
}

static void
hw_http_server_finalize (GObject *object)
{
  HwHttpServer *self = HW_HTTP_SERVER (object);

  g_ptr_array_unref (self->listeners);
  g_hash_table_unref (self->connections);
  hw_ledger_unref (self->known[FALSE]);
  hw_ledger_unref (self->known[TRUE]);
  G_OBJECT_CLASS (hw_http_server_parent_class)->finalize (object);
}

static void
hw_http_server_class_init (HwHttpServerClass *klass)
{
  GObjectClass *object_class = G_OBJECT_CLASS (klass);

  object_class->dispose = hw_http_server_dispose;
  object_class->finalize = hw_http_server_finalize;
  signals[SIGNAL_DRAINED] = g_signal_new ("drained", G_TYPE_FROM_CLASS (klass), G_SIGNAL_RUN_LAST,
                                          0, NULL, NULL, NULL, G_TYPE_NONE, 0);
}

static void
hw_http_server_init (HwHttpServer *self)
{
  self->listeners = g_ptr_array_new_with_free_func (g_object_unref);
  self->connections = g_hash_table_new_full (NULL, NULL, hw_http_connection_unref, place_free);
  self->known[FALSE] = hw_ledger_new ();
  self->known[TRUE] = hw_ledger_new ();
}

static void
collect_metrics (HwEngine *engine, HwHttpServer *self)
{
  hw_metrics_set (engine->metrics, HW_METRIC_CONNECTIONS + HW_TRANSPORT_HTTP,
                  hw_http_server_get_n_connections (self));
}

HwHttpServer *
hw_http_server_new (HwEngine *engine, HwStreamHub *hub, const HwHttpSettings *settings)
{
  HwHttpServer *self = g_object_new (HW_TYPE_HTTP_SERVER, NULL);

  self->context = hw_http_context_new (engine, hub);
  hw_http_settings_copy (&self->context->settings, settings);
  g_signal_connect_object (engine, "collect-metrics", G_CALLBACK (collect_metrics), self, 0);
  return self;
}

void
hw_http_server_set_settings (HwHttpServer *self, const HwHttpSettings *settings)
{
  hw_http_settings_clear (&self->context->settings);
  hw_http_settings_copy (&self->context->settings, settings);
}

/* --- Listening ------------------------------------------------------------------------------ */

/* @listener: (transfer full) (nullable): NULL if @error is set already. */
static gboolean
start_listener (HwHttpServer *self, HwHttpListener *listener, GError **error)
{
  const HwListenerKind *kind;

  if (listener == NULL)
    return FALSE;

  kind = hw_http_listener_get_kind (listener);
  if (!self->context->settings.needs_token && !kind->is_unix && !kind->is_loopback)
    {
      g_set_error (
        error, G_IO_ERROR, G_IO_ERROR_PERMISSION_DENIED,
        "%s is reachable from other machines, so it cannot be used with --http-auth=none",
        hw_http_listener_get_uri (listener));
      g_object_unref (listener);
      return FALSE;
    }
  if (kind->is_unix && self->context->socket_path == NULL)
    self->context->socket_path = g_strdup (hw_http_listener_get_uri (listener) + strlen ("unix:"));
  g_ptr_array_add (self->listeners, listener);
  hw_http_listener_start (listener, accepted, self);
  return TRUE;
}

gboolean
hw_http_server_listen_unix (HwHttpServer *self, const char *path, GError **error)
{
  /* Rules decide who may use a system instance, and not the mode of a file. */
  mode_t mode = self->context->settings.is_session ? 0600 : 0666;

  /* A listener whose socket was removed would remove the new one when it stops. */
  for (guint i = self->listeners->len; i > 0; i--)
    if (hw_http_listener_get_kind (g_ptr_array_index (self->listeners, i - 1))->is_unix)
      g_ptr_array_remove_index (self->listeners, i - 1);
  return start_listener (self, hw_http_listener_new_unix (path, mode, error), error);
}

gboolean
hw_http_server_listen_tcp (HwHttpServer *self, const char *address, GError **error)
{
  g_autofree char *missing = NULL;

  if (g_str_has_prefix (address, HW_HTTP_TLS) && self->context->settings.tls == NULL)
    {
      g_set_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_ARGUMENT,
                   "%s requires the settings tls-certificate and tls-key", address);
      return FALSE;
    }
  if (!start_listener (self, hw_http_listener_new_tcp (address, &missing, error), error))
    return FALSE;
  if (missing != NULL)
    g_warning ("this machine does not have the address %s; %s will be served once it does", missing,
               address);
  return TRUE;
}

gboolean
hw_http_server_listen_fd (HwHttpServer *self, int fd, gboolean may_be_plain, GError **error)
{
  g_autoptr (HwHttpListener) listener = hw_http_listener_new_fd (fd, error);
  const HwListenerKind *kind = listener != NULL ? hw_http_listener_get_kind (listener) : NULL;

  if (kind == NULL || kind->is_unix || kind->is_loopback || may_be_plain)
    return start_listener (self, g_steal_pointer (&listener), error);
  g_set_error (error, G_IO_ERROR, G_IO_ERROR_PERMISSION_DENIED,
               "the passed socket %s is reachable from other machines and is not encrypted; "
               "to allow this, add an address that starts with " HW_HTTP_PLAIN " to http-addresses",
               hw_http_listener_get_uri (listener));
  return FALSE;
}

char **
hw_http_server_get_uris (HwHttpServer *self)
{
  g_autoptr (GStrvBuilder) uris = g_strv_builder_new ();

  for (guint i = 0; i < self->listeners->len; i++)
    g_strv_builder_add (uris, hw_http_listener_get_uri (g_ptr_array_index (self->listeners, i)));
  return g_strv_builder_end (uris);
}

const char *
hw_http_server_get_loopback_uri (HwHttpServer *self)
{
  for (guint i = 0; i < self->listeners->len; i++)
    {
      HwHttpListener *listener = g_ptr_array_index (self->listeners, i);
      const HwListenerKind *kind = hw_http_listener_get_kind (listener);

      if (kind->is_loopback && !kind->is_tls)
        return hw_http_listener_get_uri (listener);
    }
  return NULL;
}

HwHttpContext *
hw_http_server_get_context (HwHttpServer *self)
{
  return self->context;
}

/* --- The end -------------------------------------------------------------------------------- */

void
hw_http_server_stop_listening (HwHttpServer *self)
{
  g_ptr_array_set_size (self->listeners, 0);
}

void
hw_http_server_shut_down (HwHttpServer *self)
{
  g_autoptr (GPtrArray) connections = NULL;
  GHashTableIter iter;
  gpointer connection;

  if (self->context->is_stopping)
    return;

  self->context->is_stopping = TRUE;
  hw_http_server_stop_listening (self);
  /* A request that stops may publish, and that may close other connections. */
  connections = g_ptr_array_new_with_free_func (hw_http_connection_unref);
  g_hash_table_iter_init (&iter, self->connections);
  while (g_hash_table_iter_next (&iter, &connection, NULL))
    g_ptr_array_add (connections, hw_http_connection_ref (connection));
  for (guint i = 0; i < connections->len; i++)
    hw_http_connection_stop (g_ptr_array_index (connections, i));
  if (g_hash_table_size (self->connections) == 0)
    g_signal_emit (self, signals[SIGNAL_DRAINED], 0);
}

gboolean
hw_http_server_is_idle (HwHttpServer *self)
{
  return g_hash_table_size (self->connections) == 0;
}

guint64
hw_http_server_get_n_closed (HwHttpServer *self)
{
  return self->n_closed;
}

guint
hw_http_server_get_n_connections (HwHttpServer *self)
{
  return g_hash_table_size (self->connections);
}

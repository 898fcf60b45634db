/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/subscription.h"

#include "base/clock.h"
#include "base/names.h"
#include "base/text.h"
#include "dbus/info.h"
#include "dbus/reader.h"
#include "dbus/signals.h"
#include "dbus/subscription-view.h"
#include "dbus/variant.h"
#include "wire/resync.h"
#include "engine/reading/request.h"

typedef struct _Stream Stream;

/* A subscription that its owner reads over the message bus. The object goes when its owner closes
 * it or leaves. After the end of the subscription the object goes once all is read, or after a
 * minute. */
typedef struct
{
  HwDBusObject object;
  HwDBusPeer *owner; /* owned; NULL for a subscription over HTTP, which can only be looked at */
  HwDBusCharge charge;
  HwSubscription *subscription; /* owned, nullable until the engine has made it */
  HwSink sink;                  /* attached also while nobody reads, to notice the end */
  HwDBusReceive *receive;       /* owned, nullable: the pending call of Receive() or Drain() */
  HwDBusSignals *signals;       /* owned, nullable */
  Stream *stream;               /* borrowed, nullable: tells when it goes */
  guint linger;                 /* source */
  guint idle_check;             /* source, while something waits */
  guint64 told_dropped;         /* events that DrainLagged() has told as lost */
  guint64 seen_delivered;       /* events that its reader had at the last progress */
  gint64 progress_us;           /* when its reader was last seen to take something */
  gint64 created_us;
  gboolean was_read; /* by a call or with signals */
  gboolean is_retired;
} Reading;

/* The socket of OpenStream(). The hub writes to the socket until the reader closes it. After the
 * end of the subscription, the rest of the events has the drain window. The stream outlives its
 * object, and from then on charges the owner itself. */
struct _Stream
{
  HwStreamWriter *writer; /* borrowed until on_released() */
  Reading *reading;       /* borrowed, NULL once the object is retired */
  HwDBusPeer *owner;      /* owned */
  HwDBusCharge charge;
  HwClaim socket;
};

/* --- The end -------------------------------------------------------------------------------- */

static void
on_stream_owner_left (HwDBusCharge *charge)
{
  hw_stream_writer_disown (HW_DBUS_OWNER (charge, Stream, charge)->writer);
}

/* Ends the subscription. The drain window bounds how long the rest is written. */
static void
end_stream (Reading *self)
{
  Stream *stream = g_steal_pointer (&self->stream);
  gboolean is_charged =
    hw_dbus_charge_take (&stream->charge, stream->owner, HW_DBUS_CHARGE_SUBSCRIPTION, 0,
                         on_stream_owner_left, NULL);

  stream->reading = NULL;
  hw_subscription_end (self->subscription, FALSE);
  if (!is_charged)
    hw_stream_writer_disown (stream->writer);
}

/* Ends the subscription and takes its object away. Idempotent. */
static void
retire (Reading *self)
{
  if (self->is_retired)
    return;
  hw_dbus_object_ref (self);
  self->is_retired = TRUE;
  g_clear_handle_id (&self->linger, g_source_remove);
  g_clear_handle_id (&self->idle_check, g_source_remove);
  hw_dbus_charge_release (&self->charge);
  hw_subscription_detach (self->subscription, &self->sink);
  if (self->stream != NULL)
    end_stream (self);
  else
    hw_subscription_abort (self->subscription);
  if (self->receive != NULL)
    hw_dbus_receive_end (self->receive);
  g_clear_pointer (&self->signals, hw_dbus_signals_free);
  hw_dbus_door_remove (self->object.door, self);
  hw_dbus_object_unref (self);
}

static void
on_owner_left (HwDBusCharge *charge)
{
  retire (HW_DBUS_OWNER (charge, Reading, charge));
}

static gboolean
on_linger (gpointer user_data)
{
  Reading *self = user_data;

  hw_dbus_signals_give_up (self->signals);
  self->linger = 0;
  retire (self);
  return G_SOURCE_REMOVE;
}

/* The owner has a minute to read out a subscription that has ended. */
static void
watch_end (Reading *self)
{
  if (self->linger == 0 && !self->is_retired && self->subscription->is_ended)
    self->linger = g_timeout_add (self->object.door->linger_ms, on_linger, self);
}

/* --- Readers that take nothing -------------------------------------------------------------- */

static gboolean
on_idle_check (gpointer user_data)
{
  Reading *self = user_data;
  HwSubscription *subscription = self->subscription;
  gint64 timeout_us = hw_stream_hub_get_idle_timeout_us (self->object.door->hub);
  gint64 now_us = g_get_monotonic_time ();
  /* The hub itself looks after streams. */
  gboolean is_waited_for = timeout_us > 0 && self->stream == NULL && !subscription->is_ended &&
                           hw_subscription_has_events (subscription);

  if (self->seen_delivered != subscription->delivered)
    {
      self->seen_delivered = subscription->delivered;
      self->progress_us = now_us;
    }
  if (is_waited_for && now_us - self->progress_us < timeout_us)
    return G_SOURCE_CONTINUE;
  self->idle_check = 0;
  if (is_waited_for)
    hw_subscription_evict_idle (subscription, (now_us - self->progress_us) / 1000,
                                timeout_us / 1000);
  return G_SOURCE_REMOVE;
}

/* Something waits: its reader has to take some of it in time. */
static void
watch_progress (Reading *self)
{
  gint64 timeout_us = hw_stream_hub_get_idle_timeout_us (self->object.door->hub);

  if (self->idle_check != 0 || timeout_us == 0 || self->subscription->is_ended)
    return;
  self->seen_delivered = self->subscription->delivered;
  self->progress_us = g_get_monotonic_time ();
  self->idle_check =
    g_timeout_add ((guint) CLAMP (timeout_us / 4000, 250, 2500), on_idle_check, self);
}

/* --- The sink ------------------------------------------------------------------------------- */

static gboolean
sink_put (HwSink *sink, HwEvent *event, guint64 resume_id)
{
  Reading *self = HW_DBUS_OWNER (sink, Reading, sink);

  if (hw_dbus_signals_is_on (self->signals))
    return hw_dbus_signals_put (self->signals, event, resume_id);
  return self->receive != NULL && hw_dbus_receive_put (self->receive, event, resume_id);
}

static void
sink_wake (HwSink *sink)
{
  Reading *self = HW_DBUS_OWNER (sink, Reading, sink);

  if (self->receive != NULL)
    hw_dbus_receive_wake (self->receive);
  hw_dbus_signals_wake (self->signals);
  watch_progress (self);
  watch_end (self);
}

/* A burst can overflow the queue of a correct reader before that has had time for its next call. */
static HwStall
sink_get_stall (HwSink *sink)
{
  Reading *self = HW_DBUS_OWNER (sink, Reading, sink);
  gint64 since_us = g_get_monotonic_time () - G_TIME_SPAN_SECOND;

  if (!self->was_read && self->created_us <= since_us)
    return HW_STALL_NEVER_READ;
  return hw_dbus_signals_is_unacknowledged (self->signals, since_us) ? HW_STALL_NOT_ACKNOWLEDGED
                                                                     : HW_STALL_NONE;
}

static const HwSinkClass sink_class = { sink_put, sink_wake, sink_get_stall };

/* --- Receive() and Drain() ------------------------------------------------------------------ */

/* Returns: TRUE once @call is refused: the subscription has a reader. */
static gboolean
refuse_busy (HwDBusCall *call)
{
  Reading *self = (Reading *) call->object;

  if (self->receive == NULL && self->stream == NULL && !hw_dbus_signals_is_on (self->signals))
    return FALSE;
  hw_dbus_call_refuse (call, HW_ERROR_BUSY,
                       "subscription %u is already being read; only one call, stream or signal "
                       "receiver can read it at a time",
                       self->subscription->number);
  return TRUE;
}

static void
stop (HwDBusObject *object)
{
  Reading *self = (Reading *) object;

  if (self->receive != NULL)
    hw_dbus_receive_end (self->receive);
}

static void
on_receive_done (HwDBusReceive *receive, gboolean is_closed, gpointer user_data)
{
  Reading *self = user_data;

  self->receive = NULL;
  if (is_closed)
    retire (self);
}

static void
start_receive (HwDBusCall *call, guint max_events, guint64 max_cost, guint wait_ms)
{
  Reading *self = (Reading *) call->object;

  /* The answer frees the call, which holds the object. */
  hw_dbus_object_ref (self);
  self->was_read = TRUE;
  self->receive = hw_dbus_receive_new (self->subscription, call, max_events, max_cost, wait_ms,
                                       on_receive_done, self);
  hw_dbus_receive_start (self->receive);
  /* A service that stops hands out what is there, and does not wait. */
  if (self->object.door->is_shut_down)
    stop (&self->object);
  hw_dbus_object_unref (self);
}

static void
handle_receive (HwDBusCall *call)
{
  guint max_events;
  int timeout_ms;

  g_variant_get (call->arguments, "(ui)", &max_events, &timeout_ms);
  if (max_events == 0)
    hw_dbus_call_refuse (call, HW_ERROR_INVALID_OPTION,
                         "max_events is 0; expected 1 or more (a call returns at most %d events)",
                         HW_REPLY_EVENTS);
  else if (timeout_ms < -1)
    hw_dbus_call_refuse (call, HW_ERROR_INVALID_OPTION,
                         "timeout_ms is %d; expected -1 or more (a call waits at most %d ms)",
                         timeout_ms, HW_DBUS_WAIT_MAX_MS);
  else if (!refuse_busy (call))
    start_receive (call, max_events, G_MAXUINT64, MIN ((guint) timeout_ms, HW_DBUS_WAIT_MAX_MS));
}

static void
handle_drain (HwDBusCall *call)
{
  guint64 budget_bytes;

  g_variant_get (call->arguments, "(t)", &budget_bytes);
  if (refuse_busy (call))
    return;
  if (budget_bytes > 0)
    start_receive (call, HW_REPLY_EVENTS, budget_bytes, 0);
  else
    hw_dbus_call_return (call, g_variant_new ("(" HW_VARIANT_EVENTS ")", NULL));
}

/* --- Signals -------------------------------------------------------------------------------- */

static void
on_signals_done (HwDBusSignals *signals, gpointer user_data)
{
  retire (user_data);
}

/* Returns: TRUE once @call is refused: the subscription has ended and has nothing left. */
static gboolean
refuse_read_out (HwDBusCall *call)
{
  Reading *self = (Reading *) call->object;

  if (!hw_subscription_is_finished (self->subscription))
    return FALSE;
  hw_dbus_object_ref (self);
  hw_dbus_call_refuse (call, HW_ERROR_CLOSED, "subscription %u has ended and has no events left",
                       self->subscription->number);
  retire (self);
  hw_dbus_object_unref (self);
  return TRUE;
}

static void
handle_start_signals (HwDBusCall *call)
{
  Reading *self = (Reading *) call->object;
  guint window;
  GError *error = NULL;

  g_variant_get (call->arguments, "(u)", &window);
  if (refuse_busy (call))
    return;
  if (!hw_dbus_signals_start (self->signals, window, &error))
    {
      hw_dbus_call_fail (call, error);
      return;
    }
  self->was_read = TRUE;
  if (!refuse_read_out (call))
    hw_dbus_call_return (call, NULL);
}

static void
handle_stop_signals (HwDBusCall *call)
{
  hw_dbus_signals_stop (((Reading *) call->object)->signals);
  hw_dbus_call_return (call, NULL);
}

static void
handle_acknowledge (HwDBusCall *call)
{
  guint64 sequence;
  GError *error = NULL;

  g_variant_get (call->arguments, "(t)", &sequence);
  if (hw_dbus_signals_acknowledge (((Reading *) call->object)->signals, sequence, &error))
    hw_dbus_call_return (call, NULL);
  else
    hw_dbus_call_fail (call, error);
}

/* --- OpenStream() --------------------------------------------------------------------------- */

/* Our end of the socket is closed. */
static void
on_released (gpointer user_data)
{
  g_autofree Stream *stream = user_data;
  Reading *self = stream->reading;

  if (self != NULL)
    {
      self->stream = NULL;
      retire (self);
    }
  hw_dbus_charge_release (&stream->charge);
  hw_claim_clear (&stream->socket);
  hw_dbus_peer_unref (stream->owner);
}

/* @format: (out). */
static gboolean
read_stream_arguments (HwDBusCall *call, HwStreamFormat *format, GError **error)
{
  static const HwField none[] = { { NULL } };
  g_autoptr (GVariant) options = NULL;
  g_autofree char *shown = NULL;
  const char *word;

  g_variant_get (call->arguments, "(&s@a{sv})", &word, &options);
  if (!g_str_equal (word, "sse") && !g_str_equal (word, "ndjson"))
    {
      shown = hw_text_quote (word, -1);
      g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                   "unknown format %s; expected sse or ndjson", shown);
      return FALSE;
    }
  *format = *word == 's' ? HW_STREAM_FORMAT_SSE : HW_STREAM_FORMAT_NDJSON;
  if (!hw_fields_parse (options, none, NULL, NULL, error))
    return FALSE;
  if (hw_dbus_connection_can_pass_fds (call->door->connection))
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_NOT_SUPPORTED,
               "this message bus cannot pass file descriptors; use Receive() or HTTP instead");
  return FALSE;
}

/* Returns: the reader's end of the socket; -1 with @error. */
static int
open_stream (Reading *self, HwStreamFormat format, GError **error)
{
  Stream *stream = g_new0 (Stream, 1);
  int fd = -1;

  hw_subscription_detach (self->subscription, &self->sink);
  if (hw_dbus_door_claim_socket (self->object.door, self->owner, &stream->socket, error))
    stream->writer = hw_stream_hub_open (self->object.door->hub, self->subscription, format,
                                         on_released, stream, &fd, error);
  if (stream->writer == NULL)
    {
      hw_subscription_attach (self->subscription, &self->sink, NULL);
      hw_claim_clear (&stream->socket);
      g_free (stream);
      return -1;
    }
  stream->reading = self;
  stream->owner = hw_dbus_peer_ref (self->owner);
  self->stream = stream;
  hw_subscription_set_subscriber (self->subscription, HW_SUBSCRIBER_STREAM);
  /* The drain window bounds how long the rest may be read. */
  g_clear_handle_id (&self->linger, g_source_remove);
  return fd;
}

static void
handle_open_stream (HwDBusCall *call)
{
  HwStreamFormat format = HW_STREAM_FORMAT_SSE;
  GError *error = NULL;
  int fd = -1;

  if (refuse_busy (call))
    return;
  if (read_stream_arguments (call, &format, &error))
    {
      if (refuse_read_out (call))
        return;
      fd = open_stream ((Reading *) call->object, format, &error);
    }
  if (error == NULL)
    hw_dbus_call_return_fd (call, fd);
  else
    hw_dbus_call_fail (call, error);
}

/* --- The object ----------------------------------------------------------------------------- */

static void
handle_list_principals (HwDBusCall *call)
{
  HwSubscription *subscription = ((Reading *) call->object)->subscription;

  hw_dbus_call_return (call, g_variant_new ("(@a(suttt))",
                                            hw_dbus_list_principals (subscription,
                                                                     HW_PRINCIPALS_LISTED)));
}

static void
handle_drain_lagged (HwDBusCall *call)
{
  Reading *self = (Reading *) call->object;
  guint64 lagged = self->subscription->dropped - self->told_dropped;

  self->told_dropped = self->subscription->dropped;
  hw_dbus_call_return (call, g_variant_new ("(t)", lagged));
}

static void
handle_close (HwDBusCall *call)
{
  Reading *self = hw_dbus_object_ref (call->object);

  hw_dbus_call_return (call, NULL);
  retire (self);
  hw_dbus_object_unref (self);
}

static gboolean
check_caller (HwDBusObject *object, const HwDBusPeer *peer, GError **error)
{
  Reading *self = (Reading *) object;
  HwBus *bus = self->subscription->bus;

  if (peer == self->owner)
    return TRUE;
  hw_security_monitor_add (object->door->engine->security, HW_SECURITY_NOT_OWNER, peer->caller.uid,
                           NULL, bus->log->name, hw_clock_now ());
  g_set_error (error, HW_ERROR, HW_ERROR_NOT_OWNER,
               "subscription %u does not belong to connection %s", self->subscription->number,
               peer->name);
  return FALSE;
}

static gboolean
may_read (HwDBusObject *object, const HwDBusPeer *peer)
{
  return hw_dbus_subscription_is_visible (object->door, peer, ((Reading *) object)->subscription);
}

static void
add_properties (HwDBusObject *object, GVariantBuilder *properties)
{
  hw_dbus_subscription_add_properties (((Reading *) object)->subscription, properties);
}

static guint64
fingerprint (HwDBusObject *object)
{
  HwSubscription *subscription = ((Reading *) object)->subscription;

  return (guint64) subscription->subscriber << 32 | hw_subscription_get_stats (subscription).state;
}

static void
clear (HwDBusObject *object)
{
  Reading *self = (Reading *) object;

  hw_dbus_charge_release (&self->charge);
  g_clear_object (&self->subscription);
  g_clear_pointer (&self->owner, hw_dbus_peer_unref);
}

static const HwDBusMethod methods[] = {
  { "Receive", handle_receive },
  { "Drain", handle_drain },
  { "StartSignals", handle_start_signals, 0, TRUE },
  { "StopSignals", handle_stop_signals },
  { "Acknowledge", handle_acknowledge },
  { "OpenStream", handle_open_stream, 0, TRUE },
  { "DrainLagged", handle_drain_lagged },
  { "ListPrincipals", handle_list_principals, .only_reads = TRUE },
  { "Close", handle_close },
  { NULL },
};

const HwDBusInterface hw_dbus_subscription_interface = {
  .info = &hw_dbus_info_subscription_interface,
  .methods = methods,
  .check_caller = check_caller,
  .may_read = may_read,
  .add_properties = add_properties,
  .may_watch = hw_dbus_subscription_may_watch,
  .fingerprint = fingerprint,
  .final_state = "ended",
  .stop = stop,
  .clear = clear,
};

HwDBusObject *
hw_dbus_subscription_find (HwDBusDoor *door, const HwDBusPeer *peer, const char *path)
{
  const char *rest = NULL;
  HwSubscription *subscription = hw_dbus_subscription_resolve (door, peer, path, &rest);
  Reading *self;

  if (subscription == NULL || *rest != '\0')
    return NULL;
  self = hw_dbus_object_new (door, &hw_dbus_subscription_interface, sizeof *self);
  self->object.path = g_strdup (path);
  self->subscription = g_object_ref (subscription);
  return &self->object;
}

/* --- Subscribe() ---------------------------------------------------------------------------- */

/* A retired gate is refused, because it keeps every event out for ever. */
static gboolean
find_gate (HwGate **gate, const char *name, HwGateTable *gates, const char *owner, GError **error)
{
  if (name == NULL)
    return TRUE;
  if (gates == NULL)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_NO_SUCH_BUS,
                           "option \"gate\" requires an existing bus");
      return FALSE;
    }
  *gate = hw_gate_table_ensure (gates, owner, name, error);
  if (*gate == NULL)
    return FALSE;
  if ((*gate)->state != HW_GATE_RETIRED)
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "gate \"%s\" is retired; use a new name",
               name);
  return FALSE;
}

/* The limits in force are those of the mode. */
static GVariant *
new_info (HwBus *bus, const HwSubscribeOptions *options, guint64 last_id, gboolean is_awaited)
{
  const HwBusOptions *limits = &bus->log->options;
  const HwRouteOptions *route = &options->route;
  GVariantBuilder info;

  g_variant_builder_init (&info, G_VARIANT_TYPE_VARDICT);
  hw_dbus_add (&info, "epoch", "s", bus->log->epoch);
  hw_dbus_add (&info, "last-id", "t", last_id);
  if (is_awaited)
    hw_dbus_add (&info, "awaited", "b", TRUE);
  hw_dbus_add (&info, "mode", "s", hw_mode_names[options->mode]);
  hw_dbus_add (&info, "replay-budget-bytes", "t", limits->replay_budget_bytes);
  switch (options->mode)
    {
    case HW_MODE_STREAM:
      if (options->max_queued > 0)
        {
          hw_dbus_add (&info, "max-queued", "u", options->max_queued);
          hw_dbus_add (&info, "max-queued-bytes", "t", limits->max_queued_bytes);
          break;
        }
      hw_dbus_add (&info, "ring-size", "u", limits->ring_size);
      hw_dbus_add (&info, "ring-max-bytes", "t", limits->ring_max_bytes);
      break;
    case HW_MODE_ROUTED:
      hw_dbus_add (&info, "budget-bytes", "t", route->budget_bytes);
      hw_dbus_add (&info, "eviction", "s", hw_eviction_names[route->eviction]);
      hw_dbus_add (&info, "route-quantum-bytes", "u", (guint) route->quantum_bytes);
      hw_dbus_add (&info, "route-principal-messages", "u", route->principal_messages);
      hw_dbus_add (&info, "route-messages", "u", route->messages);
      hw_dbus_add (&info, "route-principals", "u", route->principals);
      break;
    case HW_MODE_BROADCAST:
      hw_dbus_add (&info, "channel-capacity", "u", limits->channel_capacity);
      break;
    default:
      g_assert_not_reached ();
    }
  return g_variant_builder_end (&info);
}

/* Subscribes for the caller. Returns: (transfer full) (nullable). @request: (out): what the options
 * say. */
static HwSubscription *
subscribe (
  HwDBusCall *call, HwBus *bus, HwGateTable *gates, HwSubscribeRequest *request, GError **error)
{
  HwEngine *engine = call->door->engine;
  g_autoptr (GVariant) patterns = g_variant_get_child_value (call->arguments, 0);
  g_autoptr (GVariant) arguments = g_variant_get_child_value (call->arguments, 1);
  g_autoptr (HwGate) gate = NULL;

  hw_subscribe_request_init (request, HW_READ_SUBSCRIBE, &engine->limits);
  hw_subscribe_request_set_patterns (request, patterns);
  if (!hw_subscribe_request_set_dict (request, arguments, error) ||
      !hw_subscribe_request_finish (request, engine->principals, error) ||
      !find_gate (&gate, request->gate, gates, call->peer->name, error))
    return NULL;
  request->options.gate = gate;
  request->options.owner = call->peer->name;
  request->options.subscriber = HW_SUBSCRIBER_DBUS;
  request->options.format_gap = hw_resync_format_gap;
  return hw_engine_subscribe (call->door->engine, &call->peer->caller, bus, &request->options,
                              hw_clock_now (), error);
}

/* Begins to read @subscription, (transfer full). */
static void
begin (Reading *self, HwSubscription *subscription)
{
  HwDBusDoor *door = self->object.door;
  char *path = hw_dbus_path_of_subscription (subscription->number);

  self->subscription = subscription;
  self->signals = hw_dbus_signals_new (door->connection, &door->last_signal, subscription,
                                       self->owner, path, on_signals_done, self);
  hw_subscription_attach (subscription, &self->sink, NULL);
  hw_dbus_door_add (door, self, path);
  if (hw_subscription_is_ready (subscription))
    watch_progress (self);
  watch_end (self);
}

void
hw_dbus_subscribe (HwDBusCall *call, HwBus *bus, HwGateTable *gates)
{
  Reading *self = hw_dbus_object_new (call->door, &hw_dbus_subscription_interface, sizeof *self);
  HwSubscription *subscription = NULL;
  guint64 last_id = hw_log_get_position (bus->log, bus->log->last_id);
  g_auto (HwSubscribeRequest) request = { 0 };
  GError *error = NULL;

  self->owner = hw_dbus_peer_ref (call->peer);
  self->sink.klass = &sink_class;
  self->created_us = g_get_monotonic_time ();
  if (hw_dbus_charge_take (&self->charge, self->owner, HW_DBUS_CHARGE_SUBSCRIPTION, 0,
                           on_owner_left, &error))
    subscription = subscribe (call, bus, gates, &request, &error);
  if (subscription != NULL)
    {
      begin (self, subscription);
      hw_dbus_call_return (call, g_variant_new ("(o@a{sv})", self->object.path,
                                                new_info (bus, &request.options, last_id,
                                                          gates == NULL)));
    }
  else
    hw_dbus_call_fail (call, error);
  hw_dbus_object_unref (self);
}

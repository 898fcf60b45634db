/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The object HeadwayEvent. event-wire.c reads and writes it. */
#include "config.h"

#include "lib/event.h"

#include "lib/properties.h"

#define DEFAULT_TYPE "message"

/**
 * HeadwayEvent:
 *
 * An event: a topic, JSON data, and the principal that published it.
 *
 * A received event is immutable and can be passed to any thread.
 */
G_DEFINE_FINAL_TYPE (HeadwayEvent, headway_event, G_TYPE_OBJECT)

/* --- Properties ----------------------------------------------------------------------------- */

static void
install_properties (GObjectClass *object_class)
{
  const HwProperty properties[] = {
    /**
     * HeadwayEvent:id:
     *
     * The sequence number of the event on its bus, from 1 to 2^53-1. It is 0 for notices and for
     * events that have not been published.
     */
    { "id", G_TYPE_UINT64, offsetof (HeadwayEvent, id), HW_READ_ONLY },
    /**
     * HeadwayEvent:topic:
     *
     * The topic, such as `weather.wind`.
     */
    { "topic", G_TYPE_STRING, offsetof (HeadwayEvent, topic), HW_WRITABLE },
    /**
     * HeadwayEvent:data:
     *
     * The data as JSON text, exactly as it was published.
     */
    { "data", G_TYPE_STRING, offsetof (HeadwayEvent, data), HW_WRITABLE },
    /**
     * HeadwayEvent:event-type:
     *
     * The event type. The default is `message`.
     */
    { "event-type", G_TYPE_STRING, offsetof (HeadwayEvent, event_type), HW_WRITABLE },
    /**
     * HeadwayEvent:principal:
     *
     * The publisher, or an empty string for the system principal. When publishing, `NULL` stands
     * for the caller.
     */
    { "principal", G_TYPE_STRING, offsetof (HeadwayEvent, principal), HW_WRITABLE },
    /**
     * HeadwayEvent:originator:
     *
     * A name that the publishing program chose for itself.
     */
    { "originator", G_TYPE_STRING, offsetof (HeadwayEvent, originator), HW_WRITABLE },
    /**
     * HeadwayEvent:meta:
     *
     * Metadata about the event, as a JSON object.
     */
    { "meta", G_TYPE_STRING, offsetof (HeadwayEvent, meta), HW_WRITABLE },
    /**
     * HeadwayEvent:timestamp:
     *
     * The time at which headwayd accepted the event, in microseconds since 1970 with millisecond
     * precision, or 0 if it is unknown.
     */
    { "timestamp", G_TYPE_INT64, offsetof (HeadwayEvent, timestamp), HW_READ_ONLY },
    /**
     * HeadwayEvent:lost:
     *
     * The number of events that were lost immediately before this one. With a filter, this is an
     * upper bound. -1 means that an unknown number of events may have been lost.
     */
    { "lost", G_TYPE_INT64, offsetof (HeadwayEvent, lost), HW_READ_ONLY },
    /**
     * HeadwayEvent:reason:
     *
     * For an event from [method@Headway.Client.list_refused], why it was refused: the code of the
     * error as in the HTTP API, a colon and the message. Otherwise `NULL`.
     *
     * Since: 0.3
     */
    { "reason", G_TYPE_STRING, offsetof (HeadwayEvent, reason), HW_READ_ONLY },
    /**
     * HeadwayEvent:refused-at:
     *
     * When such an event was refused, in microseconds since 1970. Otherwise 0.
     *
     * Since: 0.3
     */
    { "refused-at", G_TYPE_INT64, offsetof (HeadwayEvent, refused_at), HW_READ_ONLY },
  };

  hw_properties_install (object_class, properties, G_N_ELEMENTS (properties));
}

static void
install_publish_options (GObjectClass *object_class)
{
  const HwProperty properties[] = {
    /**
     * HeadwayEvent:retain:
     *
     * Whether the bus keeps the event as the retained value of its topic.
     */
    { "retain", G_TYPE_BOOLEAN, offsetof (HeadwayEvent, retain), HW_WRITABLE },
    /**
     * HeadwayEvent:key:
     *
     * The idempotency key. Publishing again with the same key does not create a second event.
     */
    { "key", G_TYPE_STRING, offsetof (HeadwayEvent, key), HW_WRITABLE },
    /**
     * HeadwayEvent:final:
     *
     * Whether subscriptions in `routed` mode drop this event only after all others.
     */
    { "final", G_TYPE_BOOLEAN, offsetof (HeadwayEvent, final), HW_WRITABLE },
    /**
     * HeadwayEvent:ttl-ms:
     *
     * With [property@Headway.Event:retain], removes the value after this many milliseconds unless
     * it has been replaced. 0 means never.
     *
     * Since: 0.2
     */
    { "ttl-ms", G_TYPE_UINT64, offsetof (HeadwayEvent, ttl_ms), HW_WRITABLE },
    /**
     * HeadwayEvent:transient:
     *
     * With [property@Headway.Event:retain], removes the value when the client or the
     * [class@Headway.Publisher] that sent it disconnects. The library publishes it again after a
     * restart of headwayd. This requires D-Bus.
     *
     * Since: 0.2
     */
    { "transient", G_TYPE_BOOLEAN, offsetof (HeadwayEvent, transient), HW_WRITABLE },
    /**
     * HeadwayEvent:priority:
     *
     * The priority of the jobs of this event, from -9 to 9. A higher one starts first.
     *
     * Since: 0.5
     */
    { "priority", G_TYPE_INT, offsetof (HeadwayEvent, priority), HW_WRITABLE },
  };

  hw_properties_install (object_class, properties, G_N_ELEMENTS (properties));
}

static void
install_schedule_options (GObjectClass *object_class)
{
  const HwProperty properties[] = {
    /**
     * HeadwayEvent:delay-ms:
     *
     * Schedules the event for this many milliseconds from now. See
     * [method@Headway.Client.schedule].
     *
     * Since: 0.2
     */
    { "delay-ms", G_TYPE_UINT64, offsetof (HeadwayEvent, delay_ms), HW_WRITABLE },
    /**
     * HeadwayEvent:at:
     *
     * Schedules the event for this time, in microseconds since 1970. See
     * [method@Headway.Client.schedule].
     *
     * Since: 0.2
     */
    { "at", G_TYPE_INT64, offsetof (HeadwayEvent, at), HW_WRITABLE },
    /**
     * HeadwayEvent:replace:
     *
     * Whether a scheduled event replaces the waiting one with the same
     * [property@Headway.Event:key].
     *
     * Since: 0.2
     */
    { "replace", G_TYPE_BOOLEAN, offsetof (HeadwayEvent, replace), HW_WRITABLE },
    /**
     * HeadwayEvent:every-ms:
     *
     * Makes a scheduled event recur with this period, which is at least 1000. Without
     * [property@Headway.Event:delay-ms] or [property@Headway.Event:at], it is first due after one
     * period. This requires a [property@Headway.Event:key], and implies
     * [property@Headway.Event:replace].
     *
     * Since: 0.3
     */
    { "every-ms", G_TYPE_UINT64, offsetof (HeadwayEvent, every_ms), HW_WRITABLE },
    /**
     * HeadwayEvent:cron:
     *
     * Makes a scheduled event recur at the times of this cron expression, such as
     * `30 7 * * mon-fri`. This requires a [property@Headway.Event:key], implies
     * [property@Headway.Event:replace], and excludes a delay, a time and a period.
     *
     * Since: 0.5
     */
    { "cron", G_TYPE_STRING, offsetof (HeadwayEvent, cron), HW_WRITABLE },
    /**
     * HeadwayEvent:time-zone:
     *
     * The IANA name of the time zone of [property@Headway.Event:cron], such as `Europe/Berlin`.
     * `NULL` stands for UTC. Unless that is also the zone of the program, an expression with a
     * fixed hour, such as `30 7 * * *` or `0 9-17 * * *`, is then refused with
     * `HEADWAY_ERROR_INVALID_OPTION`.
     *
     * Since: 0.5
     */
    { "time-zone", G_TYPE_STRING, offsetof (HeadwayEvent, time_zone), HW_WRITABLE },
    /**
     * HeadwayEvent:other-owner:
     *
     * Who has scheduled a listed event, or `NULL` if that was the caller.
     *
     * Since: 0.12
     */
    { "other-owner", G_TYPE_STRING, offsetof (HeadwayEvent, other_owner), HW_READ_ONLY },
  };

  hw_properties_install (object_class, properties, G_N_ELEMENTS (properties));
}

/**
 * headway_event_get_id:
 * @self: an event
 *
 * Gets [property@Headway.Event:id].
 *
 * Returns: the value
 */
guint64
headway_event_get_id (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), 0);

  return self->id;
}

/**
 * headway_event_get_topic:
 * @self: an event
 *
 * Gets [property@Headway.Event:topic].
 *
 * Returns: the value
 */
const char *
headway_event_get_topic (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), NULL);

  return self->topic;
}

/**
 * headway_event_set_topic:
 * @self: an event
 * @value: the new value
 *
 * Sets [property@Headway.Event:topic].
 */
void
headway_event_set_topic (HeadwayEvent *self, const char *value)
{
  g_object_set (self, "topic", value, NULL);
}

/**
 * headway_event_get_data:
 * @self: an event
 *
 * Gets [property@Headway.Event:data].
 *
 * Returns: the value
 */
const char *
headway_event_get_data (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), NULL);

  return self->data;
}

/**
 * headway_event_set_data:
 * @self: an event
 * @value: the new value
 *
 * Sets [property@Headway.Event:data].
 */
void
headway_event_set_data (HeadwayEvent *self, const char *value)
{
  g_object_set (self, "data", value, NULL);
}

/**
 * headway_event_get_event_type:
 * @self: an event
 *
 * Gets [property@Headway.Event:event-type].
 *
 * Returns: the value
 */
const char *
headway_event_get_event_type (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), NULL);

  return self->event_type != NULL ? self->event_type : DEFAULT_TYPE;
}

/**
 * headway_event_set_event_type:
 * @self: an event
 * @value: the new value
 *
 * Sets [property@Headway.Event:event-type].
 */
void
headway_event_set_event_type (HeadwayEvent *self, const char *value)
{
  g_object_set (self, "event-type", value, NULL);
}

/**
 * headway_event_get_principal:
 * @self: an event
 *
 * Gets [property@Headway.Event:principal].
 *
 * Returns: (nullable): the value
 */
const char *
headway_event_get_principal (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), NULL);

  return self->principal;
}

/**
 * headway_event_set_principal:
 * @self: an event
 * @value: (nullable): the new value
 *
 * Sets [property@Headway.Event:principal].
 */
void
headway_event_set_principal (HeadwayEvent *self, const char *value)
{
  g_object_set (self, "principal", value, NULL);
}

/**
 * headway_event_get_originator:
 * @self: an event
 *
 * Gets [property@Headway.Event:originator].
 *
 * Returns: (nullable): the value
 */
const char *
headway_event_get_originator (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), NULL);

  return self->originator;
}

/**
 * headway_event_set_originator:
 * @self: an event
 * @value: (nullable): the new value
 *
 * Sets [property@Headway.Event:originator].
 */
void
headway_event_set_originator (HeadwayEvent *self, const char *value)
{
  g_object_set (self, "originator", value, NULL);
}

/**
 * headway_event_get_meta:
 * @self: an event
 *
 * Gets [property@Headway.Event:meta].
 *
 * Returns: (nullable): the value
 */
const char *
headway_event_get_meta (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), NULL);

  return self->meta;
}

/**
 * headway_event_set_meta:
 * @self: an event
 * @value: (nullable): the new value
 *
 * Sets [property@Headway.Event:meta].
 */
void
headway_event_set_meta (HeadwayEvent *self, const char *value)
{
  g_object_set (self, "meta", value, NULL);
}

/**
 * headway_event_get_retain:
 * @self: an event
 *
 * Gets [property@Headway.Event:retain].
 *
 * Returns: the value
 */
gboolean
headway_event_get_retain (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), FALSE);

  return self->retain;
}

/**
 * headway_event_set_retain:
 * @self: an event
 * @value: the new value
 *
 * Sets [property@Headway.Event:retain].
 */
void
headway_event_set_retain (HeadwayEvent *self, gboolean value)
{
  g_object_set (self, "retain", value, NULL);
}

/**
 * headway_event_get_key:
 * @self: an event
 *
 * Gets [property@Headway.Event:key].
 *
 * Returns: (nullable): the value
 */
const char *
headway_event_get_key (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), NULL);

  return self->key;
}

/**
 * headway_event_set_key:
 * @self: an event
 * @value: (nullable): the new value
 *
 * Sets [property@Headway.Event:key].
 */
void
headway_event_set_key (HeadwayEvent *self, const char *value)
{
  g_object_set (self, "key", value, NULL);
}

/**
 * headway_event_get_final:
 * @self: an event
 *
 * Gets [property@Headway.Event:final].
 *
 * Returns: the value
 */
gboolean
headway_event_get_final (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), FALSE);

  return self->final;
}

/**
 * headway_event_set_final:
 * @self: an event
 * @value: the new value
 *
 * Sets [property@Headway.Event:final].
 */
void
headway_event_set_final (HeadwayEvent *self, gboolean value)
{
  g_object_set (self, "final", value, NULL);
}

/**
 * headway_event_get_timestamp:
 * @self: an event
 *
 * Gets [property@Headway.Event:timestamp].
 *
 * Returns: the value
 */
gint64
headway_event_get_timestamp (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), 0);

  return self->timestamp;
}

/**
 * headway_event_get_lost:
 * @self: an event
 *
 * Gets [property@Headway.Event:lost].
 *
 * Returns: the value
 */
gint64
headway_event_get_lost (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), 0);

  return self->lost;
}

/**
 * headway_event_get_ttl_ms:
 * @self: a event
 *
 * Gets [property@Headway.Event:ttl-ms].
 *
 * Returns: the value
 *
 * Since: 0.2
 */
guint64
headway_event_get_ttl_ms (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), 0);

  return self->ttl_ms;
}

/**
 * headway_event_set_ttl_ms:
 * @self: an event
 * @value: the new value
 *
 * Sets [property@Headway.Event:ttl-ms].
 *
 * Since: 0.2
 */
void
headway_event_set_ttl_ms (HeadwayEvent *self, guint64 value)
{
  g_object_set (self, "ttl-ms", value, NULL);
}

/**
 * headway_event_get_transient:
 * @self: a event
 *
 * Gets [property@Headway.Event:transient].
 *
 * Returns: the value
 *
 * Since: 0.2
 */
gboolean
headway_event_get_transient (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), FALSE);

  return self->transient;
}

/**
 * headway_event_set_transient:
 * @self: an event
 * @value: the new value
 *
 * Sets [property@Headway.Event:transient].
 *
 * Since: 0.2
 */
void
headway_event_set_transient (HeadwayEvent *self, gboolean value)
{
  g_object_set (self, "transient", value, NULL);
}

/**
 * headway_event_get_delay_ms:
 * @self: a event
 *
 * Gets [property@Headway.Event:delay-ms].
 *
 * Returns: the value
 *
 * Since: 0.2
 */
guint64
headway_event_get_delay_ms (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), 0);

  return self->delay_ms;
}

/**
 * headway_event_set_delay_ms:
 * @self: an event
 * @value: the new value
 *
 * Sets [property@Headway.Event:delay-ms].
 *
 * Since: 0.2
 */
void
headway_event_set_delay_ms (HeadwayEvent *self, guint64 value)
{
  g_object_set (self, "delay-ms", value, NULL);
}

/**
 * headway_event_get_at:
 * @self: a event
 *
 * Gets [property@Headway.Event:at].
 *
 * Returns: the value
 *
 * Since: 0.2
 */
gint64
headway_event_get_at (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), 0);

  return self->at;
}

/**
 * headway_event_set_at:
 * @self: an event
 * @value: the new value
 *
 * Sets [property@Headway.Event:at].
 *
 * Since: 0.2
 */
void
headway_event_set_at (HeadwayEvent *self, gint64 value)
{
  g_object_set (self, "at", value, NULL);
}

/**
 * headway_event_get_every_ms:
 * @self: an event
 *
 * Gets [property@Headway.Event:every-ms].
 *
 * Returns: the value
 *
 * Since: 0.3
 */
guint64
headway_event_get_every_ms (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), 0);

  return self->every_ms;
}

/**
 * headway_event_set_every_ms:
 * @self: an event
 * @value: the new value
 *
 * Sets [property@Headway.Event:every-ms].
 *
 * Since: 0.3
 */
void
headway_event_set_every_ms (HeadwayEvent *self, guint64 value)
{
  g_object_set (self, "every-ms", value, NULL);
}

/**
 * headway_event_get_cron:
 * @self: an event
 *
 * Gets [property@Headway.Event:cron].
 *
 * Returns: (nullable): the value
 *
 * Since: 0.5
 */
const char *
headway_event_get_cron (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), NULL);

  return self->cron;
}

/**
 * headway_event_set_cron:
 * @self: an event
 * @value: (nullable): the new value
 *
 * Sets [property@Headway.Event:cron].
 *
 * Since: 0.5
 */
void
headway_event_set_cron (HeadwayEvent *self, const char *value)
{
  g_object_set (self, "cron", value, NULL);
}

/**
 * headway_event_get_time_zone:
 * @self: an event
 *
 * Gets [property@Headway.Event:time-zone].
 *
 * Returns: (nullable): the value
 *
 * Since: 0.5
 */
const char *
headway_event_get_time_zone (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), NULL);

  return self->time_zone;
}

/**
 * headway_event_set_time_zone:
 * @self: an event
 * @value: (nullable): the new value
 *
 * Sets [property@Headway.Event:time-zone].
 *
 * Since: 0.5
 */
void
headway_event_set_time_zone (HeadwayEvent *self, const char *value)
{
  g_object_set (self, "time-zone", value, NULL);
}

/**
 * headway_event_get_priority:
 * @self: an event
 *
 * Gets [property@Headway.Event:priority].
 *
 * Returns: the value
 *
 * Since: 0.5
 */
int
headway_event_get_priority (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), 0);

  return self->priority;
}

/**
 * headway_event_set_priority:
 * @self: an event
 * @value: the new value
 *
 * Sets [property@Headway.Event:priority].
 *
 * Since: 0.5
 */
void
headway_event_set_priority (HeadwayEvent *self, int value)
{
  g_object_set (self, "priority", value, NULL);
}

/**
 * headway_event_get_reason:
 * @self: an event
 *
 * Gets [property@Headway.Event:reason].
 *
 * Returns: (nullable): the value
 *
 * Since: 0.3
 */
const char *
headway_event_get_reason (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), NULL);

  return self->reason;
}

/**
 * headway_event_get_refused_at:
 * @self: an event
 *
 * Gets [property@Headway.Event:refused-at].
 *
 * Returns: the value
 *
 * Since: 0.3
 */
gint64
headway_event_get_refused_at (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), 0);

  return self->refused_at;
}

/**
 * headway_event_get_replace:
 * @self: a event
 *
 * Gets [property@Headway.Event:replace].
 *
 * Returns: the value
 *
 * Since: 0.2
 */
gboolean
headway_event_get_replace (HeadwayEvent *self)
{
  g_return_val_if_fail (HEADWAY_IS_EVENT (self), FALSE);

  return self->replace;
}

/**
 * headway_event_set_replace:
 * @self: an event
 * @value: the new value
 *
 * Sets [property@Headway.Event:replace].
 *
 * Since: 0.2
 */
void
headway_event_set_replace (HeadwayEvent *self, gboolean value)
{
  g_object_set (self, "replace", value, NULL);
}

static void
headway_event_set_property (GObject *object, guint id, const GValue *value, GParamSpec *spec)
{
  HeadwayEvent *self = HEADWAY_EVENT (object);

  g_return_if_fail (!self->is_received);

  hw_properties_set (object, id, value, spec);
}

static void
headway_event_get_property (GObject *object, guint id, GValue *value, GParamSpec *spec)
{
  if (id == offsetof (HeadwayEvent, event_type))
    g_value_set_string (value, headway_event_get_event_type (HEADWAY_EVENT (object)));
  else
    hw_properties_get (object, id, value, spec);
}

/* --- Construction --------------------------------------------------------------------------- */

static void
headway_event_finalize (GObject *object)
{
  HeadwayEvent *self = (HeadwayEvent *) object;

  if (self->envelope == NULL)
    {
      g_free (self->topic);
      g_free (self->data);
      g_free (self->event_type);
      g_free (self->principal);
      g_free (self->originator);
      g_free (self->meta);
      g_free (self->key);
    }
  g_free (self->reason);
  g_free (self->cron);
  g_free (self->time_zone);
  g_free (self->other_owner);
  g_free (self->envelope);
  G_OBJECT_CLASS (headway_event_parent_class)->finalize (object);
}

static void
headway_event_class_init (HeadwayEventClass *klass)
{
  GObjectClass *object_class = G_OBJECT_CLASS (klass);

  install_properties (object_class);
  install_publish_options (object_class);
  install_schedule_options (object_class);
  object_class->get_property = headway_event_get_property;
  object_class->set_property = headway_event_set_property;
  object_class->finalize = headway_event_finalize;
}

static void
headway_event_init (HeadwayEvent *self)
{
}

/**
 * headway_event_new:
 * @topic: a topic, such as `weather.wind`
 * @data: JSON text
 *
 * Creates an event for publishing.
 *
 * Returns: (transfer full): the event
 */
HeadwayEvent *
headway_event_new (const char *topic, const char *data)
{
  HeadwayEvent *self = g_object_new (HEADWAY_TYPE_EVENT, NULL);

  self->topic = g_strdup (topic);
  self->data = g_strdup (data);
  return self;
}

void
hw_draft_copy_options (HeadwayEvent *self, const HeadwayEvent *other)
{
  self->retain = other->retain;
  self->final = other->final;
  self->transient = other->transient;
  self->replace = other->replace;
  self->ttl_ms = other->ttl_ms;
  self->every_ms = other->every_ms;
  self->priority = other->priority;
}

HeadwayEvent *
hw_draft_copy (const HeadwayEvent *draft, const char *key)
{
  HeadwayEvent *self = headway_event_new (draft->topic, draft->data);

  hw_draft_copy_options (self, draft);
  self->delay_ms = draft->delay_ms;
  self->at = draft->at;
  self->event_type = g_strdup (draft->event_type);
  self->principal = g_strdup (draft->principal);
  self->originator = g_strdup (draft->originator);
  self->meta = g_strdup (draft->meta);
  self->key = g_strdup (key);
  self->cron = g_strdup (draft->cron);
  self->time_zone = g_strdup (draft->time_zone);
  return self;
}

HeadwayEvent *
hw_draft_hold (const HeadwayEvent *draft, const char *key)
{
  HeadwayEvent *self = hw_draft_copy (draft, key);

  self->timestamp = g_get_real_time ();
  return self;
}

HeadwayEvent *
hw_draft_restore (const HeadwayEvent *held)
{
  guint64 age_ms = (guint64) MAX (g_get_real_time () - held->timestamp, 0) / 1000;
  HeadwayEvent *self;

  if (held->ttl_ms > 0 && age_ms >= held->ttl_ms)
    return NULL;
  self = hw_draft_copy (held, held->key);
  /* An idempotency key only matches the same contents. */
  if (held->key != NULL)
    return self;
  self->restore = held->transient;
  self->ttl_ms -= held->ttl_ms > 0 ? age_ms : 0;
  return self;
}

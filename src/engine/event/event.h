/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/json.h"
#include "base/limits.h"
#include "engine/event/principal.h"

G_BEGIN_DECLS

/**
 * HwPublication:
 * @topic: (nullable): NULL: the type is the topic
 * @type: (nullable): NULL: "message"
 * @principal: who publishes; borrowed
 * @client: (nullable): shown as originatorClientId
 * @data: JSON text, @data_length bytes
 * @meta: (nullable): JSON object, @meta_length bytes
 * @is_final: eviction of `routed` subscriptions spares the event
 * @is_retained: the event becomes the value of its topic
 * @ttl_ms: 0, or the time after which that value is removed
 * @priority: of its jobs
 * @is_transient: that value is removed when the connection of its publisher ends
 * @is_valid_json: hw_json_validate() has passed @data already
 *
 * The event as its publisher gives it, still unchecked. Everything is borrowed.
 */
typedef struct
{
  const char *topic;
  const char *type;
  HwPrincipal *principal;
  const char *client;
  const char *data;
  gsize data_length;
  const char *meta;
  gsize meta_length;
  gboolean is_final;
  gboolean is_retained;
  gboolean is_valid_json;
  gboolean is_transient;
  gint64 ttl_ms;
  int priority;
} HwPublication;

/* Only event.c and the readers below know them. */
typedef enum
{
  HW_EVENT_FINAL = 1 << 0,
  HW_EVENT_SYNTHETIC = 1 << 1,
  HW_EVENT_IGNORES_FILTERS = 1 << 2,
  HW_EVENT_HAS_META = 1 << 3,
  HW_EVENT_RETAINED = 1 << 4,
  HW_EVENT_TYPE_DEFAULT = 1 << 5, /* "message", which is not kept */
  HW_EVENT_OWN_TOPIC = 1 << 6,    /* the topic is not the type, and kept */
  HW_EVENT_HAS_CLIENT = 1 << 7,
  HW_EVENT_HAS_TTL = 1 << 8, /* headwayd has written `_meta.ttlMs` */
  HW_EVENT_TRANSIENT = 1 << 9,
} HwEventFlags;

/* Bits that hold any size or cost: HW_EVENT_CEILING bounds data, and the snapshot of a bus. */
#define HW_EVENT_SIZE_BITS 24

/**
 * HwEvent:
 *
 * An event is immutable, and all readers share its envelope. Counted by references,
 * on the thread of the engine only. Everybody may read `id` and `principal`. Functions below read
 * the other members, which are packed.
 *
 * Rings hold very many events, so every byte counts; `/event/memory-beside-envelope` counts them.
 * An event is one block: this struct, the body, and the strings. The body is the envelope without
 * its head `{"id":…`, which is written each time the envelope leaves. The strings are type, topic
 * and client, unless the flags tell them. Bit fields are as wide as the limits ask. Hot paths read
 * id, size and cost most. These stand at the edge of a word, where a read needs no shift.
 */
struct _HwEvent
{
  guint ref_count;
  guint data_offset : 8;             /* in the body, behind the type */
  guint flags : 10;                  /* HwEventFlags */
  guint meta_length : 14;            /* of `_meta`, the last member of the body */
  guint64 id;                        /* 0: synthetic, or not published yet */
  gint64 timestamp_us : 56;          /* enough for a thousand years, and read the least */
  guint64 head_length : 8;           /* of `{"id":…`; 0: no id */
  HwPrincipal *principal;            /* owned */
  guint64 size : HW_EVENT_SIZE_BITS; /* of the envelope; the head counts once there is an id */
  guint64 cost : HW_EVENT_SIZE_BITS;
  guint64 tail_length : 16; /* of the body behind the data */
  char bytes[];
};

/**
 * hw_event_new:
 * @cost_max: bytes of data, topic and meta allowed (decision 9)
 * @now: stamps the event
 *
 * Checks everything about one event. The id comes later from hw_event_set_id(), so a refused event
 * uses none.
 *
 * Returns: (transfer full) (nullable): NULL with INVALID_TOPIC, INVALID_TYPE, INVALID_OPTION,
 *   INVALID_DATA or TOO_LARGE.
 */
HwEvent *hw_event_new (const HwPublication *publication,
                       guint64 cost_max,
                       HwInstant now,
                       GError **error);

/**
 * hw_event_new_with_data:
 * @data: JSON text of @length bytes
 * @rewriter: (nullable): the principal of the handler, for `_meta.rewrittenBy`
 * @cost_max: bytes of data, topic and meta allowed
 *
 * Copies @self with other data, which a handler gave. An id stays the same.
 *
 * Returns: (transfer full) (nullable): NULL with INVALID_DATA or TOO_LARGE.
 */
HwEvent *hw_event_new_with_data (const HwEvent *self,
                                 const char *data,
                                 gsize length,
                                 const char *rewriter,
                                 guint64 cost_max,
                                 GError **error);

/* Copies @self, which has no id, as if @principal had published it at @now. @scheduled_ms: not 0:
 * becomes `_meta.scheduledAt`. Returns: (transfer full). */
HwEvent *hw_event_new_restamped (const HwEvent *self,
                                 HwPrincipal *principal,
                                 HwInstant now,
                                 gint64 scheduled_ms);

/* The length of a `traceparent` in version 00 of W3C Trace Context. */
static constexpr gsize HW_TRACEPARENT_LENGTH = 55;
/* Returns: (transfer full) (nullable): `_meta.traceparent`, if it has that form. */
char *hw_event_dup_traceparent (const HwEvent *self);

/* Makes an event that has no id (decision 80). @data: valid JSON. Returns: (transfer full). */
HwEvent *hw_event_new_synthetic (
  const char *type, const char *data, gsize length, HwPrincipal *system, HwInstant now);

/* Makes the last event of a bus (decision 2). Returns: (transfer full). */
HwEvent *hw_event_new_session_closed (const char *bus_name, HwPrincipal *system, HwInstant now);

/* The members of an event that a store keeps beside its envelope. All have the byte order of the
 * disk, which is little-endian. */
typedef struct
{
  gint64 timestamp_us;
  guint32 cost;
  guint16 flags;       /* HwEventFlags */
  guint16 tail_length; /* spares a load the parsing of the data; 0: unknown */
} HwEventFacts;

/* Appends the envelope that @self has once its id is @id, and an LF. */
HwEventFacts hw_event_save (const HwEvent *self, guint64 id, GString *lines);
/* Makes the event of a saved line again, with its id. @line: without the LF; a checksum has vouched
 * for it. Returns: (transfer full) (nullable): NULL if the line is not one of hw_event_save(). */
HwEvent *hw_event_load (const char *line,
                        gsize length,
                        const HwEventFacts *facts,
                        HwPrincipalTable *principals);

/* The names in such a line. All zero is the beginning. */
typedef struct
{
  char topic[HW_TOPIC_MAX + 1];
  char principal[HW_PRINCIPAL_MAX + 1];
  const char *text; /* borrowed, nullable: the part of the line that has both */
  gsize length;
} HwEventNames;

/* Costs little if @names has those of the previous line, which is still there, and they repeat. */
gboolean hw_event_load_names (const char *line,
                              gsize length,
                              const HwEventFacts *facts,
                              HwEventNames *names);

/* Copies the topic of such a line to @topic. Any thread may call this. */
gboolean hw_event_load_topic (const char *line,
                              gsize length,
                              const HwEventFacts *facts,
                              char topic[HW_TOPIC_MAX + 1]);

/* Gives @self its id, 1 … HW_ID_MAX. Precondition: no reader has seen @self. */
void hw_event_set_id (HwEvent *self, guint64 id);

static inline HwEvent *
hw_event_ref (HwEvent *self)
{
  self->ref_count++;
  return self;
}

void hw_event_unref (HwEvent *self);

/* These strings end in NUL and live as long as @self. */
const char *hw_event_get_topic (const HwEvent *self); /* "" if synthetic */
const char *hw_event_get_type (const HwEvent *self);
const char *hw_event_get_client (const HwEvent *self); /* (nullable) */
/* (nullable): NULL if the publisher gave none. A slice of the envelope, as the data. */
const char *hw_event_get_meta (const HwEvent *self, gsize *length);

/* Writes the envelope, without a NUL. @to: hw_event_get_size() bytes. Returns the byte behind it.
 */
char *hw_event_write_envelope (const HwEvent *self, char *to);

/* Microseconds since 1970. */
static inline gint64
hw_event_get_timestamp (const HwEvent *self)
{
  return self->timestamp_us;
}

/* Bytes of the envelope (decision 9). */
static inline gsize
hw_event_get_size (const HwEvent *self)
{
  return self->size;
}

/* Whether its readers share one copy of it, even if that takes a look-up. */
static inline gboolean
hw_event_is_large (const HwEvent *self)
{
  return hw_event_get_size (self) >= (gsize) 16 * 1024;
}

/* Bytes that @self takes in memory or on a disk, roughly. */
static inline gsize
hw_event_get_weight (const HwEvent *self)
{
  return self->size + 2 * sizeof *self;
}

/* Bytes of data, topic and meta as published (decision 9). */
static inline gsize
hw_event_get_cost (const HwEvent *self)
{
  return self->cost;
}

/* Returns a slice of the envelope, not ended by NUL. @length: (out). */
static inline const char *
hw_event_get_data (const HwEvent *self, gsize *length)
{
  *length = (gsize) self->size - self->head_length - self->data_offset - self->tail_length;
  return self->bytes + self->data_offset;
}

static inline gboolean
hw_event_is_final (const HwEvent *self)
{
  return (self->flags & HW_EVENT_FINAL) != 0;
}

static inline gboolean
hw_event_is_retained (const HwEvent *self)
{
  return (self->flags & HW_EVENT_RETAINED) != 0;
}

static inline gboolean
hw_event_is_transient (const HwEvent *self)
{
  return (self->flags & HW_EVENT_TRANSIENT) != 0;
}

/* Whether the value of this retained event is transient or has a time to live. */
static inline gboolean
hw_event_expires (const HwEvent *self)
{
  return (self->flags & (HW_EVENT_HAS_TTL | HW_EVENT_TRANSIENT)) != 0;
}

int hw_event_read_priority (const HwEvent *self);

/* The priority of its jobs. */
static inline int
hw_event_get_priority (const HwEvent *self)
{
  return (self->flags & HW_EVENT_HAS_META) != 0 ? hw_event_read_priority (self) : 0;
}

/* 0 if it has no time to live. */
gint64 hw_event_get_ttl_ms (const HwEvent *self);

static inline gboolean
hw_event_is_synthetic (const HwEvent *self)
{
  return (self->flags & HW_EVENT_SYNTHETIC) != 0;
}

/* TRUE for synthetic events and session_closed, which every reader gets. */
static inline gboolean
hw_event_ignores_filters (const HwEvent *self)
{
  return (self->flags & HW_EVENT_IGNORES_FILTERS) != 0;
}

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwEvent, hw_event_unref)

G_END_DECLS

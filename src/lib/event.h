/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/json.h"
#include <headway.h>

G_BEGIN_DECLS

#define HW_EVENT_TUPLE HW_DBUS_EVENT

struct _HeadwayEvent
{
  GObject parent_instance;

  guint64 id;
  gint64 timestamp;
  gint64 lost;
  char *topic; /* owned, nullable, as are the texts below */
  char *data;
  char *event_type;
  char *principal;
  char *originator;
  char *meta;
  char *key;
  /* owned, nullable: as headwayd wrote it. The texts above then lie behind it, in the same block.
   */
  char *envelope;
  gboolean retain;
  gboolean final;
  gboolean transient;
  gboolean replace;
  gboolean restore;
  guint64 ttl_ms;
  guint64 delay_ms;
  gint64 at;
  guint64 every_ms;
  gint64 refused_at;
  char *reason; /* owned, nullable, as are the next three */
  char *other_owner;
  char *cron;
  char *time_zone;
  int priority;
  guint64 request; /* see headway_event_set_request(); 0: none */

  guint64 resume_id; /* a reader goes on behind it; below the id in mode `routed`; 0: unknown */
  gboolean is_routed;
  gboolean is_received;
  gboolean is_inferred; /* made by the library, so it does not move a position */
};

/* Whether the JSON @object has the member @name with the value `true`. */
static inline gboolean
hw_json_text_is_true (const char *object, const char *name)
{
  HwJson value;

  return hw_json_text_get_member (object, name, &value) && hw_json_is (&value, "true");
}

/* Precondition: @json is valid. */
static inline gboolean
hw_json_text_is_null (const char *json)
{
  return json[strspn (json, " \t\r\n")] == 'n';
}

/* Missing members and members of a wrong type are empty. */
HeadwayEvent *hw_received_from_envelope (HwSlice json);
/* @tuple: (tsssxsa{sv}). */
HeadwayEvent *hw_received_from_variant (GVariant *tuple, gboolean is_routed);

/* A draft is an event on its way to headwayd. These functions read only its members. */

static inline const char *
hw_draft_get_topic (const HeadwayEvent *draft)
{
  return draft->topic != NULL ? draft->topic : draft->event_type;
}

static inline gboolean
hw_draft_recurs (const HeadwayEvent *draft)
{
  return draft->every_ms > 0 || draft->cron != NULL;
}

static inline gboolean
hw_draft_is_scheduled (const HeadwayEvent *draft)
{
  return draft->delay_ms > 0 || draft->at != 0 || hw_draft_recurs (draft);
}

/* Whether it sets a value that has to be published again after a restart of headwayd. */
static inline gboolean
hw_draft_is_transient_value (const HeadwayEvent *draft)
{
  return draft->retain && draft->transient && !hw_json_text_is_null (draft->data);
}

/* Copies the flags, the time to live, the period and the priority. */
void hw_draft_copy_options (HeadwayEvent *self, const HeadwayEvent *other);
/* Returns: (transfer full): a copy with @key (nullable). */
HeadwayEvent *hw_draft_copy (const HeadwayEvent *draft, const char *key);
/* The same for a value that is being published now, and may have to be restored later. */
HeadwayEvent *hw_draft_hold (const HeadwayEvent *draft, const char *key);
/* Returns: (transfer full) (nullable): the draft that publishes @held again; NULL if its time to
 * live has passed. */
HeadwayEvent *hw_draft_restore (const HeadwayEvent *held);
/* Checks all that could break the message around the draft. headwayd checks the rest. */
gboolean hw_draft_check (const HeadwayEvent *draft, GError **error);
/* Appends the object of `POST /bus/{bus}/events`, on one line. @key: (nullable). */
void hw_draft_append_json (const HeadwayEvent *draft, const char *key, GString *json);
/* Returns: (transfer floating): (ssa{sv}), the arguments of Publish. @key: (nullable). */
GVariant *hw_draft_to_variant (const HeadwayEvent *draft, const char *key);

G_END_DECLS

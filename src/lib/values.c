/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/values.h"

/* The value that was last delivered for a topic. It has the timestamp as well as the id, because
 * ids start again in a new epoch. */
typedef struct
{
  guint64 id;
  gint64 timestamp;
  guint reset;      /* the last reset in which headwayd still had a value for this topic */
  char *event_type; /* owned; a removal must pass the same filter as the value */
} Value;

struct _HwValueTracker
{
  GHashTable *values; /* owned: topic -> Value */
  guint reset;        /* counts the resets, in each of which headwayd sends all values again */
  gboolean is_resetting;
};

static void
free_value (gpointer value)
{
  g_free (((Value *) value)->event_type);
  g_free (value);
}

HwValueTracker *
hw_value_tracker_new (void)
{
  HwValueTracker *self = g_new0 (HwValueTracker, 1);

  self->values = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, free_value);
  return self;
}

void
hw_value_tracker_free (HwValueTracker *self)
{
  g_hash_table_unref (self->values);
  g_free (self);
}

gboolean
hw_value_tracker_has (HwValueTracker *self, HeadwayEvent *event)
{
  const Value *value = event->retain ? g_hash_table_lookup (self->values, event->topic) : NULL;

  return value != NULL && value->id == event->id && value->timestamp == event->timestamp;
}

static gboolean
is_notice_with (HeadwayEvent *event, const char *flag)
{
  return event->id == 0 && hw_json_text_is_true (event->data, flag);
}

void
hw_value_tracker_update (HwValueTracker *self, HeadwayEvent *event)
{
  if (is_notice_with (event, "valuesReset"))
    {
      self->is_resetting = TRUE;
      self->reset++;
    }
  else if (is_notice_with (event, "valuesComplete"))
    self->is_resetting = FALSE;
  else if (event->retain && hw_json_text_is_null (event->data))
    g_hash_table_remove (self->values, event->topic);
  else if (event->retain)
    {
      Value value = { .id = event->id,
                      .timestamp = event->timestamp,
                      .reset = self->reset,
                      .event_type = g_strdup (event->event_type) };

      g_hash_table_insert (self->values, g_strdup (event->topic), g_memdup2 (&value, sizeof value));
    }
}

gboolean
hw_value_tracker_is_resetting (HwValueTracker *self)
{
  return self->is_resetting;
}

static HeadwayEvent *
create_removal (const char *topic, const char *event_type, guint64 id)
{
  g_autoptr (GString) json = g_string_new (NULL);
  HeadwayEvent *removal;

  g_string_printf (json, "{\"id\":%" G_GUINT64_FORMAT ",\"v\":1,\"type\":", id);
  hw_json_append_bytes (json, event_type, strlen (event_type));
  g_string_append (json, ",\"data\":null,\"topic\":");
  hw_json_append_bytes (json, topic, strlen (topic));
  g_string_append_printf (json,
                          ",\"retain\":true,\"_meta\":{\"serverTimestamp\":%" G_GINT64_FORMAT "}}",
                          g_get_real_time () / 1000);
  removal = hw_received_from_envelope ((HwSlice){ json->str, json->len });
  removal->is_inferred = TRUE;
  return removal;
}

void
hw_value_tracker_insert_removals (HwValueTracker *self, GQueue *events, guint64 id)
{
  GHashTableIter iter;
  gpointer topic, value;

  if (!self->is_resetting || !is_notice_with (events->head->data, "valuesComplete"))
    return;
  id = MAX (id, ((HeadwayEvent *) events->head->data)->resume_id);
  g_hash_table_iter_init (&iter, self->values);
  while (g_hash_table_iter_next (&iter, &topic, &value))
    if (((Value *) value)->reset != self->reset)
      g_queue_push_head (events,
                         create_removal (topic, ((Value *) value)->event_type, MAX (id, 1)));
}

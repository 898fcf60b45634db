/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/log/values.h"

#include "base/error.h"

#include <string.h>

/* Bytes of one value beside its cost: in the tables here, and in its event. */
#define TABLES_EXTRA 160
#define EVENT_EXTRA  160

typedef struct
{
  guint topics;
  guint64 bytes; /* cost */
} Usage;

/* A topic has a value, or a retained event that waits to be published. */
typedef struct
{
  char *name;       /* owned */
  HwEvent *value;   /* owned, nullable */
  HwEvent *charged; /* owned, nullable: the value once all waiting events are published */
  guint n_waiting;
} Topic;

struct _HwValues
{
  GHashTable *topics; /* owned: name → Topic (owned) */
  GTree *by_id;       /* owned: id → HwEvent, both borrowed from `topics` */
  GHashTable *usages; /* owned: HwPrincipal (borrowed from `charged`) → Usage (owned) */
  Usage total;
};

/* --- Construction ---------------------------------------------------------------------------- */

static void
topic_free (gpointer data)
{
  Topic *self = data;

  g_clear_pointer (&self->value, hw_event_unref);
  g_clear_pointer (&self->charged, hw_event_unref);
  g_free (self->name);
  g_free (self);
}

static int
compare_ids (gconstpointer a, gconstpointer b)
{
  guint64 first = *(const guint64 *) a;
  guint64 second = *(const guint64 *) b;

  return (first > second) - (first < second);
}

HwValues *
hw_values_new (void)
{
  HwValues *self = g_new0 (HwValues, 1);

  self->topics = g_hash_table_new_full (g_str_hash, g_str_equal, NULL, topic_free);
  self->by_id = g_tree_new (compare_ids);
  self->usages = g_hash_table_new_full (NULL, NULL, NULL, g_free);
  return self;
}

void
hw_values_free (HwValues *self)
{
  g_tree_unref (self->by_id);
  g_hash_table_unref (self->usages);
  g_hash_table_unref (self->topics);
  g_free (self);
}

static Topic *
ensure_topic (HwValues *self, const HwEvent *event)
{
  Topic *topic = g_hash_table_lookup (self->topics, hw_event_get_topic (event));

  if (topic != NULL)
    return topic;
  topic = g_new0 (Topic, 1);
  topic->name = g_strdup (hw_event_get_topic (event));
  g_hash_table_insert (self->topics, topic->name, topic);
  return topic;
}

/* --- Quotas ---------------------------------------------------------------------------------- */

static Usage
get_usage (HwValues *self, HwPrincipal *principal)
{
  const Usage *usage = g_hash_table_lookup (self->usages, principal);

  return usage != NULL ? *usage : (Usage){ 0 };
}

/* @sign: 1 adds @event to the usage of the bus and of its principal, -1 subtracts it. */
static void
count (HwValues *self, const HwEvent *event, int sign)
{
  Usage usage = get_usage (self, event->principal);
  gint64 bytes = sign * (gint64) hw_event_get_cost (event);

  usage.topics += sign;
  usage.bytes += bytes;
  self->total.topics += sign;
  self->total.bytes += bytes;
  if (usage.topics > 0)
    g_hash_table_insert (self->usages, event->principal, g_memdup2 (&usage, sizeof usage));
  else
    g_hash_table_remove (self->usages, event->principal);
}

/* Charges @event, (nullable), for @topic. Returns: (transfer full) (nullable): the former one. */
static HwEvent *
charge (HwValues *self, Topic *topic, HwEvent *event)
{
  HwEvent *former = g_steal_pointer (&topic->charged);

  if (former != NULL)
    count (self, former, -1);
  if (event != NULL && !hw_value_is_removal (event))
    {
      topic->charged = hw_event_ref (event);
      count (self, event, 1);
    }
  return former;
}

/* Charges the real value once no event of @topic waits. This may free @topic. */
static void
settle (HwValues *self, Topic *topic)
{
  G_GNUC_UNUSED g_autoptr (HwEvent) former = NULL;

  if (topic->n_waiting > 0)
    return;
  if (topic->charged != topic->value)
    former = charge (self, topic, topic->value);
  if (topic->value == NULL)
    g_hash_table_remove (self->topics, topic->name);
}

/* A usage above a lowered limit may still shrink. @principal: (nullable): NULL for the bus. */
static gboolean
check_usage (
  Usage before, Usage after, const HwPrincipal *principal, const HwLimits *limits, GError **error)
{
  guint64 max_topics = principal != NULL ? limits->values_max / 2 : limits->values_max;
  guint64 max_bytes = principal != NULL ? limits->values_max_bytes / 2 : limits->values_max_bytes;
  gboolean is_topics = after.topics > MAX (before.topics, max_topics);
  guint64 limit = is_topics ? max_topics : max_bytes;

  if (!is_topics && after.bytes <= MAX (before.bytes, max_bytes))
    return TRUE;
  hw_set_error_with_limit (error, HW_ERROR_QUOTA_EXCEEDED, (gint64) limit,
                           "%s can retain at most %" G_GUINT64_FORMAT " %s (%sthe setting %s); "
                           "publish a retained null to remove a value",
                           principal != NULL ? "a principal" : "a bus", limit,
                           is_topics ? "topics" : "bytes", principal != NULL ? "half of " : "",
                           is_topics ? "values-max" : "values-max-bytes");
  return FALSE;
}

/* Reserves room for @event even if that exceeds a limit. @former: (out): see charge(). */
static gboolean
reserve_event (
  HwValues *self, HwEvent *event, const HwLimits *limits, HwEvent **former, GError **error)
{
  Topic *topic = ensure_topic (self, event);
  Usage own = get_usage (self, event->principal);
  Usage total = self->total;

  topic->n_waiting++;
  *former = charge (self, topic, event);
  return limits == NULL ||
         (check_usage (own, get_usage (self, event->principal), event->principal, limits, error) &&
          check_usage (total, self->total, NULL, limits, error));
}

static void
release_event (HwValues *self, const HwEvent *event)
{
  Topic *topic = ensure_topic (self, event);

  topic->n_waiting--;
  settle (self, topic);
}

gboolean
hw_values_reserve (HwValues *self, const HwBatch *batch, const HwLimits *limits, GError **error)
{
  HwEvent **events = (HwEvent **) batch->events->pdata;
  g_autofree HwEvent **formers = g_new0 (HwEvent *, batch->events->len);
  gboolean fits = TRUE;
  guint n;

  for (n = 0; n < batch->events->len && fits; n++)
    if (hw_event_is_retained (events[n]))
      fits = reserve_event (self, events[n], limits, &formers[n], error);
  /* A refusal undoes the charges backwards, because a topic may come twice in a batch. */
  while (n-- > 0)
    {
      g_autoptr (HwEvent) former = formers[n];
      G_GNUC_UNUSED g_autoptr (HwEvent) undone = NULL;

      if (fits || !hw_event_is_retained (events[n]))
        continue;
      undone = charge (self, ensure_topic (self, events[n]), former);
      release_event (self, events[n]);
    }
  return fits;
}

void
hw_values_release (HwValues *self, const HwBatch *batch)
{
  for (guint i = 0; i < batch->events->len; i++)
    if (hw_event_is_retained (g_ptr_array_index (batch->events, i)))
      release_event (self, g_ptr_array_index (batch->events, i));
}

HwEvent *
hw_values_get (HwValues *self, const char *topic)
{
  const Topic *found = g_hash_table_lookup (self->topics, topic);

  return found != NULL ? found->value : NULL;
}

gboolean
hw_values_is_changing (HwValues *self, const char *topic)
{
  const Topic *found = g_hash_table_lookup (self->topics, topic);

  return found != NULL && found->n_waiting > 0;
}

/* --- Values ---------------------------------------------------------------------------------- */

gboolean
hw_value_is_removal (const HwEvent *event)
{
  gsize length;
  const char *data = hw_event_get_data (event, &length);

  return length == strlen ("null") && memcmp (data, "null", length) == 0;
}

void
hw_values_put (HwValues *self, HwEvent *event)
{
  Topic *topic = ensure_topic (self, event);

  if (topic->value != NULL)
    g_tree_remove (self->by_id, &topic->value->id);
  g_clear_pointer (&topic->value, hw_event_unref);
  if (!hw_value_is_removal (event))
    {
      topic->value = hw_event_ref (event);
      g_tree_insert (self->by_id, &event->id, event);
    }
  settle (self, topic);
}

void
hw_values_clear (HwValues *self)
{
  const HwEvent *value;

  while ((value = hw_values_next (self, 0)) != NULL)
    {
      Topic *topic = ensure_topic (self, value);

      g_tree_remove (self->by_id, &value->id);
      g_clear_pointer (&topic->value, hw_event_unref);
      settle (self, topic);
    }
}

HwEvent *
hw_values_next (HwValues *self, guint64 after)
{
  GTreeNode *node = g_tree_upper_bound (self->by_id, &after);

  return node != NULL ? g_tree_node_value (node) : NULL;
}

void
hw_values_measure (const HwValues *self, guint64 *tables, guint64 *events)
{
  *tables = self->total.topics * (guint64) TABLES_EXTRA;
  *events = self->total.topics * (guint64) EVENT_EXTRA + self->total.bytes;
}

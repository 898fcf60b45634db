/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/log/values.h"

#include "base/error.h"
#include "base/trees.h"

#include <string.h>

/* Bytes of one value beside its cost: in the tables here, and in its event. */
#define TABLES_EXTRA 160
#define EVENT_EXTRA  160

/* Bytes of its record beside the envelope and the topic. */
#define RECORD_EXTRA 56

typedef struct
{
  guint topics;
  guint64 bytes; /* cost */
} Usage;

/* The usage of one principal. */
typedef struct
{
  HwHolding topics;
  HwHolding bytes;
} Share;

typedef struct
{
  HwEvent *event; /* owned, nullable */
  guint32 account;
} Value;

/* A topic has a value, or a retained event that waits to be published. */
typedef struct
{
  char *name; /* owned */
  Value value;
  Value charged; /* the value once all waiting events are published */
  guint n_waiting;
  guint n_lasting; /* of these are neither transient nor removals */
} Topic;

struct _HwValues
{
  GHashTable *topics; /* owned: name → Topic (owned) */
  GTree *by_id;       /* owned: id → HwEvent, both borrowed from `topics` */
  GHashTable *usages; /* owned: HwPrincipal (borrowed from `charged`) → Share (owned) */
  HwHoldings by_topics;
  HwHoldings by_bytes;
  Usage total;
  guint n_expiring; /* of the events that wait */
  HwUsage *budget;  /* borrowed */
};

/* --- Construction ---------------------------------------------------------------------------- */

static void
value_clear (Value *self)
{
  g_clear_pointer (&self->event, hw_event_unref);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (Value, value_clear)

/* The result does not depend on whether @event, (nullable), has its id yet. */
static HwCost
measure (const HwEvent *event)
{
  gint64 memory;

  if (event == NULL || hw_value_is_removal (event))
    return (HwCost){ 0 };
  memory = EVENT_EXTRA + (gint64) hw_event_get_cost (event);
  return (HwCost){
    .memory = memory + TABLES_EXTRA,
    .events = memory,
    .disk = hw_measure_records (1, hw_event_get_size (event) - event->head_length + RECORD_EXTRA +
                                     strlen (hw_event_get_topic (event))),
  };
}

static void
topic_free (gpointer data)
{
  Topic *self = data;

  value_clear (&self->value);
  value_clear (&self->charged);
  g_free (self->name);
  g_free (self);
}

HwValues *
hw_values_new (HwUsage *usage)
{
  HwValues *self = g_new0 (HwValues, 1);

  self->topics = g_hash_table_new_full (g_str_hash, g_str_equal, NULL, topic_free);
  self->budget = usage;
  self->by_id = g_tree_new (hw_id_compare);
  self->usages = g_hash_table_new_full (NULL, NULL, NULL, g_free);
  return self;
}

void
hw_values_free (HwValues *self)
{
  GHashTableIter iter;
  Topic *topic;

  g_hash_table_iter_init (&iter, self->topics);
  while (g_hash_table_iter_next (&iter, NULL, (gpointer *) &topic))
    hw_usage_refund (self->budget, topic->charged.account, measure (topic->charged.event));
  g_tree_unref (self->by_id);
  hw_holdings_clear (&self->by_topics);
  hw_holdings_clear (&self->by_bytes);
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
  const Share *share = g_hash_table_lookup (self->usages, principal);

  return share != NULL ? (Usage){ share->topics.amount, share->bytes.amount } : (Usage){ 0 };
}

/* @sign: 1 adds @event to the usage of the bus and of its principal, -1 subtracts it. */
static void
count (HwValues *self, const HwEvent *event, int sign)
{
  Share *share = g_hash_table_lookup (self->usages, event->principal);
  gint64 bytes = sign * (gint64) hw_event_get_cost (event);

  if (share == NULL)
    {
      share = g_new0 (Share, 1);
      share->topics.name = share->bytes.name = event->principal->name;
      g_hash_table_insert (self->usages, event->principal, share);
    }
  hw_holdings_set (&self->by_topics, &share->topics, share->topics.amount + sign);
  hw_holdings_set (&self->by_bytes, &share->bytes, share->bytes.amount + bytes);
  self->total.topics += sign;
  self->total.bytes += bytes;
  if (share->topics.amount == 0)
    g_hash_table_remove (self->usages, event->principal);
}

/* Charges @value, (transfer none), for @topic. Returns: (transfer full): the former one. */
static Value
charge (HwValues *self, Topic *topic, Value value)
{
  Value former = { g_steal_pointer (&topic->charged.event), topic->charged.account };

  if (former.event != NULL)
    count (self, former.event, -1);
  if (value.event != NULL && !hw_value_is_removal (value.event))
    {
      topic->charged = (Value){ hw_event_ref (value.event), value.account };
      count (self, value.event, 1);
    }
  hw_usage_refund (self->budget, former.account, measure (former.event));
  hw_usage_charge (self->budget, value.account, measure (value.event));
  return former;
}

/* Charges the real value once no event of @topic waits. This may free @topic. */
static void
settle (HwValues *self, Topic *topic)
{
  [[maybe_unused]] g_auto (Value) former = { 0 };

  if (topic->n_waiting > 0)
    return;
  if (topic->charged.event != topic->value.event)
    former = charge (self, topic, topic->value);
  if (topic->value.event == NULL)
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

gboolean
hw_value_check_size (const HwEvent *event, const HwLimits *limits, GError **error)
{
  return check_usage ((Usage){ 0 }, (Usage){ 1, hw_event_get_cost (event) }, event->principal,
                      limits, error);
}

static gboolean
is_lasting (const HwEvent *event)
{
  return !hw_event_is_transient (event) && !hw_value_is_removal (event);
}

/* Whether the account of @batch can pay for @event as the value of @topic. A due event was accepted
 * earlier, so it goes before new state. */
static gboolean
check_budget (
  HwValues *self, const HwBatch *batch, const Topic *topic, const HwEvent *event, GError **error)
{
  const HwEvent *replaced = topic->charged.account == batch->account ? topic->charged.event : NULL;
  HwCost growth = hw_cost_subtract (measure (event), measure (replaced));

  return hw_usage_check (self->budget, batch->account,
                         hw_cost_subtract (growth, measure (batch->schedule.prepaid)),
                         batch->schedule.is_due ? HW_PRIORITY_BACKLOG : HW_PRIORITY_NORMAL, error);
}

/* Reserves room for @event even if that exceeds a limit. @former: (out): see charge(). */
static gboolean
reserve_event (HwValues *self,
               const HwBatch *batch,
               HwEvent *event,
               const HwLimits *limits,
               Value *former,
               GError **error)
{
  HwPrincipal *principal = event->principal;
  Topic *topic = ensure_topic (self, event);
  Usage own = get_usage (self, principal);
  Usage total = self->total;
  gboolean fits = check_budget (self, batch, topic, event, error);

  topic->n_waiting++;
  topic->n_lasting += is_lasting (event) ? 1 : 0;
  self->n_expiring += hw_event_expires (event) ? 1 : 0;
  *former = charge (self, topic, (Value){ event, batch->account });
  return fits && (limits == NULL ||
                  (check_usage (own, get_usage (self, principal), principal, limits, error) &&
                   check_usage (total, self->total, NULL, limits, error)));
}

static void
release_event (HwValues *self, const HwEvent *event)
{
  Topic *topic = ensure_topic (self, event);

  topic->n_waiting--;
  topic->n_lasting -= is_lasting (event) ? 1 : 0;
  self->n_expiring -= hw_event_expires (event) ? 1 : 0;
  settle (self, topic);
}

static gboolean
blame (const HwValues *self, const HwHoldings *holdings, const char *unit, GError **error)
{
  const char *bus = self->budget->held[HW_RESOURCE_MEMORY].name;

  return hw_holdings_blame (holdings, HW_CULPRIT_PUBLISHER, bus, unit, error);
}

static gboolean
reserve (
  HwValues *self, const HwBatch *batch, const HwLimits *limits, gboolean is_trial, GError **error)
{
  HwEvent **events = (HwEvent **) batch->events->pdata;
  g_autofree Value *formers = g_new0 (Value, batch->events->len);
  gboolean fits = TRUE;
  Usage wanted;
  guint n;

  for (n = 0; n < batch->events->len && fits; n++)
    if (hw_event_is_retained (events[n]))
      fits = reserve_event (self, batch, events[n], limits, &formers[n], error);
  wanted = self->total;
  /* A refusal undoes the charges backwards, because a topic may come twice in a batch. */
  while (n-- > 0)
    {
      g_auto (Value) former = formers[n];
      [[maybe_unused]] g_auto (Value) undone = { 0 };

      if ((fits && !is_trial) || !hw_event_is_retained (events[n]))
        continue;
      undone = charge (self, ensure_topic (self, events[n]), former);
      release_event (self, events[n]);
    }
  if (fits || limits == NULL)
    return fits;
  if (wanted.topics > limits->values_max)
    return blame (self, &self->by_topics, " topics", error);
  if (wanted.bytes > limits->values_max_bytes)
    return blame (self, &self->by_bytes, " bytes", error);
  return FALSE;
}

gboolean
hw_values_reserve (HwValues *self, const HwBatch *batch, const HwLimits *limits, GError **error)
{
  return reserve (self, batch, limits, FALSE, error);
}

gboolean
hw_values_check (HwValues *self, const HwBatch *batch, const HwLimits *limits, GError **error)
{
  return reserve (self, batch, limits, TRUE, error);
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

  return found != NULL ? found->value.event : NULL;
}

guint32
hw_values_get_account (HwValues *self, const char *topic)
{
  return ((const Topic *) g_hash_table_lookup (self->topics, topic))->value.account;
}

guint
hw_values_count_waiting (HwValues *self, const char *topic, gboolean counts_all)
{
  const Topic *found = g_hash_table_lookup (self->topics, topic);

  if (found == NULL)
    return 0;
  return counts_all ? found->n_waiting : found->n_lasting;
}

gboolean
hw_values_awaits_expiring (const HwValues *self)
{
  return self->n_expiring > 0;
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
hw_values_put (HwValues *self, HwEvent *event, guint32 account)
{
  Topic *topic = ensure_topic (self, event);

  if (topic->value.event != NULL)
    g_tree_remove (self->by_id, &topic->value.event->id);
  value_clear (&topic->value);
  if (!hw_value_is_removal (event))
    {
      topic->value =
        (Value){ hw_event_ref (event), topic->n_waiting > 0 ? topic->charged.account : account };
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
      value_clear (&topic->value);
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

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/timed/timetable.h"

#include "engine/log/store.h"

#include <string.h>

#define COMPARE(a, b) (((a) > (b)) - ((a) < (b)))

/* --- Orders ---------------------------------------------------------------------------------- */

/* The position of a refused event has the time of its refusal, so that such events are sorted in
 * the order in which they expire. */
HwSchedulePosition
hw_timetable_get_position (const HwScheduleItem *item)
{
  const HwScheduleEntry *entry = &item->entry;

  return (HwSchedulePosition){ entry->refused_ms != 0 ? entry->refused_ms : entry->at_ms,
                               entry->number };
}

static int
compare_times (gconstpointer a, gconstpointer b)
{
  HwSchedulePosition first = hw_timetable_get_position (a);
  HwSchedulePosition second = hw_timetable_get_position (b);

  return first.at_ms != second.at_ms ? COMPARE (first.at_ms, second.at_ms)
                                     : COMPARE (first.number, second.number);
}

static int
compare_keys (gconstpointer a, gconstpointer b)
{
  const HwScheduleEntry *first = a;
  const HwScheduleEntry *second = b;
  int order = strcmp (first->key, second->key);

  if (order == 0)
    order = COMPARE (first->refused_ms != 0, second->refused_ms != 0);
  if (order == 0)
    order = COMPARE (first->owner.account, second->owner.account);
  return order != 0 ? order : COMPARE (first->number, second->number);
}

static int
compare_topics (gconstpointer a, gconstpointer b)
{
  const HwTimetableQueue *first = a;
  const HwTimetableQueue *second = b;
  int order = COMPARE ((guintptr) first->lane, (guintptr) second->lane);

  return order != 0 ? order : strcmp (first->topic, second->topic);
}

GTreeNode *
hw_timetable_seek (HwTimetable *self, gboolean is_refused, HwSchedulePosition position)
{
  return g_tree_upper_bound (self->items[is_refused],
                             &(HwScheduleItem){ { position.at_ms, position.number } });
}

HwScheduleItem *
hw_timetable_lookup (HwTimetable *self, gboolean is_refused, HwSchedulePosition position)
{
  return g_tree_lookup (self->items[is_refused],
                        &(HwScheduleItem){ { position.at_ms, position.number } });
}

void
hw_timetable_find (
  HwTimetable *self, const char *key, const HwOwner *owner, gboolean is_refused, GPtrArray *found)
{
  const HwScheduleEntry first = { .key = (char *) key,
                                  .refused_ms = is_refused,
                                  .owner.account = owner != NULL ? owner->account : 0 };

  for (GTreeNode *at = g_tree_lower_bound (self->keyed, &first); at != NULL;
       at = g_tree_node_next (at))
    {
      const HwScheduleEntry *entry = g_tree_node_value (at);

      if (strcmp (entry->key, key) != 0 || (entry->refused_ms != 0) != is_refused ||
          (owner != NULL && entry->owner.account != owner->account))
        return;
      if (owner == NULL || hw_owner_matches (&entry->owner, owner))
        g_ptr_array_add (found, g_tree_node_value (at));
    }
}

/* --- Indexes --------------------------------------------------------------------------------- */

static void
set_member (GTree *tree, HwScheduleItem *item, gboolean is_member)
{
  if (is_member)
    g_tree_insert (tree, item, item);
  else
    g_tree_remove (tree, item);
}

/* Adds the first item of @queue to `heads`, or removes it. Callers remove it before they change the
 * queue, and add the new first item afterwards. */
static void
set_head (HwTimetable *self, HwTimetableQueue *queue, gboolean is_member)
{
  HwScheduleItem *head = hw_tree_peek (queue->waiting);

  if (head != NULL && !queue->is_blocked)
    set_member (self->heads, head, is_member);
}

/* Adds @item to the queue and the counters that depend on its flags, or with a @sign of -1 removes
 * it from them. */
static void
count_state (HwTimetable *self, HwScheduleItem *item, int sign)
{
  HwTimetableLane *lane = item->lane;
  gint64 bytes = sign * (gint64) hw_event_get_size (item->entry.event);

  if (item->flags == 0 && item->entry.refused_ms == 0)
    {
      set_head (self, item->queue, FALSE);
      set_member (item->queue->waiting, item, sign > 0);
      set_head (self, item->queue, TRUE);
    }
  if ((item->flags & HW_ITEM_REMOVING) != 0)
    return;
  self->n_counted += sign;
  self->bytes += bytes;
  lane->counted.name = lane->bytes.name = lane->principal->name;
  hw_holdings_set (&self->by_count, &lane->counted, lane->counted.amount + sign);
  hw_holdings_set (&self->by_bytes, &lane->bytes, lane->bytes.amount + bytes);
}

/* Like count_state(), which it includes, for the indexes and the charge that depend on the
 * entry. */
static void
count_entry (HwTimetable *self, HwScheduleItem *item, int sign)
{
  const HwScheduleEntry *entry = &item->entry;
  guint n = GPOINTER_TO_UINT (g_hash_table_lookup (self->counts, entry->names)) +
            (entry->refused_ms == 0 ? sign : 0);

  set_member (self->items[entry->refused_ms != 0], item, sign > 0);
  if (entry->key != NULL)
    set_member (self->keyed, item, sign > 0);
  if (n > 0)
    g_hash_table_insert (self->counts, entry->names, GUINT_TO_POINTER (n));
  else
    g_hash_table_remove (self->counts, entry->names);
  (sign > 0 ? hw_usage_charge : hw_usage_refund) (&self->log->usage, entry->owner.account,
                                                  hw_schedule_entry_measure (entry));
  count_state (self, item, sign);
}

/* --- Queues ---------------------------------------------------------------------------------- */

gboolean
hw_timetable_divert (HwTimetable *self, HwScheduleItem *item, gboolean creates)
{
  const HwTimetableQueue wanted = { item->lane, (char *) hw_event_get_topic (item->entry.event) };
  HwTimetableQueue *queue = g_tree_lookup (self->topics, &wanted);

  if (queue == item->queue || (queue == NULL && !creates))
    return FALSE;
  if (queue == NULL)
    {
      queue = g_new (HwTimetableQueue, 1);
      *queue = (HwTimetableQueue){ item->lane, g_strdup (wanted.topic), g_tree_new (compare_times),
                                   .link.data = queue };
      g_tree_insert (self->topics, queue, queue);
    }
  count_state (self, item, -1);
  item->queue = queue;
  queue->n_items++;
  count_state (self, item, 1);
  return TRUE;
}

static void
leave_queue (HwTimetable *self, HwTimetableQueue *queue)
{
  if (queue->topic == NULL || --queue->n_items > 0)
    return;
  if (queue->is_blocked)
    g_queue_unlink (&queue->lane->held, &queue->link);
  g_tree_remove (self->topics, queue);
  g_tree_unref (queue->waiting);
  g_free (queue->topic);
  g_free (queue);
}

static void
set_blocked (HwTimetable *self, HwTimetableQueue *queue, gboolean is_blocked)
{
  set_head (self, queue, FALSE);
  queue->is_blocked = is_blocked;
  set_head (self, queue, TRUE);
}

void
hw_timetable_block (HwTimetable *self, HwTimetableQueue *queue)
{
  HwTimetableLane *lane = queue->lane;

  if (queue->topic != NULL && !queue->is_blocked)
    g_queue_push_tail_link (&lane->held, &queue->link);
  set_blocked (self, queue, TRUE);
  if (lane->blocked.data == NULL)
    g_queue_push_tail_link (&self->blocked, &lane->blocked);
  lane->blocked.data = lane;
}

guint
hw_timetable_unblock_topics (HwTimetable *self, HwTimetableLane *lane, guint n)
{
  n = MIN (n, lane->held.length);
  for (guint i = 0; i < n; i++)
    set_blocked (self, g_queue_pop_head_link (&lane->held)->data, FALSE);
  return n;
}

guint
hw_timetable_unblock (HwTimetable *self, guint n_topics)
{
  guint n_queues = 0;

  for (guint n = self->blocked.length; n > 0; n--)
    {
      HwTimetableLane *lane = g_queue_pop_head_link (&self->blocked)->data;

      set_blocked (self, &lane->shared, FALSE);
      n_queues += 1 + hw_timetable_unblock_topics (self, lane, n_topics);
      if (lane->held.length > 0)
        g_queue_push_tail_link (&self->blocked, &lane->blocked);
      else
        lane->blocked.data = NULL;
    }
  return n_queues;
}

/* --- Items ----------------------------------------------------------------------------------- */

HwScheduleItem *
hw_timetable_add (HwTimetable *self, HwScheduleEntry *entry, guint flags)
{
  HwPrincipal *principal = entry->event->principal;
  HwTimetableLane *lane = g_hash_table_lookup (self->lanes, principal);
  HwScheduleItem *item = g_new (HwScheduleItem, 1);

  if (lane == NULL)
    {
      lane = g_new (HwTimetableLane, 1);
      *lane = (HwTimetableLane){ principal, .shared = { lane, NULL, g_tree_new (compare_times) } };
      g_hash_table_insert (self->lanes, hw_principal_ref (principal), lane);
    }
  lane->n_items++;
  self->last_number = MAX (self->last_number, entry->number);
  *item = (HwScheduleItem){ .entry = *entry, .lane = lane, .queue = &lane->shared, .flags = flags };
  *entry = (HwScheduleEntry){ 0 };
  count_entry (self, item, 1);
  return item;
}

void
hw_timetable_remove (HwTimetable *self, HwScheduleItem *item)
{
  HwTimetableLane *lane = item->lane;

  count_entry (self, item, -1);
  leave_queue (self, item->queue);
  hw_schedule_entry_clear (&item->entry);
  g_free (item);
  if (--lane->n_items > 0)
    return;
  if (lane->blocked.data != NULL)
    g_queue_unlink (&self->blocked, &lane->blocked);
  g_hash_table_remove (self->lanes, lane->principal);
  hw_principal_unref (lane->principal);
  g_tree_unref (lane->shared.waiting);
  g_free (lane);
}

void
hw_timetable_set_flags (HwTimetable *self, HwScheduleItem *item, guint flags)
{
  count_state (self, item, -1);
  item->flags = flags;
  count_state (self, item, 1);
}

void
hw_timetable_set_time (HwTimetable *self, HwScheduleItem *item, gint64 at_ms)
{
  count_entry (self, item, -1);
  item->entry.at_ms = at_ms;
  /* Return the item to the shared queue. From the queue of its topic, it could overtake an earlier
   * event of that topic that is still in the shared queue. */
  leave_queue (self, item->queue);
  item->queue = &item->lane->shared;
  count_entry (self, item, 1);
}

void
hw_timetable_refuse (HwTimetable *self, HwScheduleItem *item, const char *reason, gint64 now_ms)
{
  count_entry (self, item, -1);
  item->flags = 0;
  item->entry.refused_ms = MAX (now_ms, 1);
  item->entry.reason = g_ref_string_new_intern (reason);
  count_entry (self, item, 1);
}

/* --- Records --------------------------------------------------------------------------------- */

static void
put_record (HwLog *log, const HwScheduleEntry *entry, gboolean is_deleted)
{
  g_autofree char *name = NULL;

  if (!hw_log_is_durable (log))
    return;
  name = hw_schedule_entry_name (entry);
  hw_store_put_record (log->store, log, HW_RECORD_OF_LOG, name,
                       is_deleted ? NULL : hw_schedule_entry_print (entry));
}

void
hw_timetable_put_record (HwTimetable *self, const HwScheduleItem *item)
{
  put_record (self->log, &item->entry, FALSE);
}

void
hw_timetable_delete_record (HwTimetable *self, const HwScheduleItem *item)
{
  put_record (self->log, &item->entry, TRUE);
}

/* --- Construction ---------------------------------------------------------------------------- */

void
hw_timetable_init (HwTimetable *self, HwLog *log)
{
  *self = (HwTimetable){
    .log = hw_log_ref (log),
    .items = { g_tree_new (compare_times), g_tree_new (compare_times) },
    .keyed = g_tree_new (compare_keys),
    .lanes = g_hash_table_new (NULL, NULL),
    .topics = g_tree_new (compare_topics),
    .heads = g_tree_new (compare_times),
    .counts = g_hash_table_new (g_str_hash, g_str_equal),
  };
}

void
hw_timetable_clear (HwTimetable *self)
{
  for (guint i = 0; i < G_N_ELEMENTS (self->items); i++)
    {
      while (g_tree_nnodes (self->items[i]) > 0)
        hw_timetable_remove (self, hw_tree_peek (self->items[i]));
      g_tree_unref (self->items[i]);
    }
  g_tree_unref (self->keyed);
  g_hash_table_unref (self->lanes);
  hw_holdings_clear (&self->by_count);
  hw_holdings_clear (&self->by_bytes);
  g_tree_unref (self->topics);
  g_tree_unref (self->heads);
  g_hash_table_unref (self->counts);
  hw_log_unref (self->log);
}

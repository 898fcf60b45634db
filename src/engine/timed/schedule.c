/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/timed/schedule.h"

#include "base/error.h"
#include "engine/timed/entry.h"

#include <string.h>

#define EVENTS_MAX 100000

/* Waiting events may take this fraction of the byte limit of the bus. */
#define ROOM_DIVISOR 4

/* Due events of one principal on their way into the log. */
#define UNDER_WAY_MAX 256

/* A due event that found the bus full, or the disk in trouble, is tried again after this time. */
#define RETRY_US 100000

/* The store writes the events of different principals in turns. To keep the order of the schedule,
 * an event waits at most this long for those of another principal. */
#define ORDER_WAIT_US 20000

#define LOG_INTERVAL_US ((gint64) 60 * G_USEC_PER_SEC)

/* The events of one principal. */
typedef struct
{
  HwSchedule *schedule;   /* borrowed */
  HwPrincipal *principal; /* borrowed from the events */
  guint n_events;
  guint64 bytes;
  guint n_under_way;
  GTree *overdue; /* owned: Item (borrowed): due, but held back without holding up the others */
  HwTask retry;
} Publisher;

typedef struct
{
  HwScheduleEntry entry;
  Publisher *publisher; /* borrowed */
  gboolean is_under_way;
  gboolean is_replaced; /* meanwhile, so that it is not tried again */
} Item;

struct _HwSchedule
{
  const HwScheduleHost *host;
  HwEngine *engine;       /* borrowed; NULL after hw_schedule_free() */
  HwBus *bus;             /* borrowed, likewise */
  GTree *items;           /* owned: Item (owned), by time */
  GTree *future;          /* owned: the same, those that have not been due yet */
  GHashTable *keyed;      /* owned: the same, by account and key */
  GHashTable *publishers; /* owned: HwPrincipal → Publisher (owned) */
  guint64 bytes;
  guint64 last_number;
  HwTask task;
  const HwPrincipal *last_principal; /* never followed */
  gint64 last_us;                    /* when its event was passed on */
  guint n_refused;                   /* since the last line in the journal */
  char *refusal;                     /* owned, nullable: the first of them */
  gint64 next_log_us;
};

static void on_due (gpointer owner, HwInstant now);
static void on_retry (gpointer owner, HwInstant now);

/* --- Items ----------------------------------------------------------------------------------- */

static int
compare_times (gconstpointer a, gconstpointer b)
{
  const HwScheduleEntry *first = a;
  const HwScheduleEntry *second = b;

  if (first->at_ms != second->at_ms)
    return first->at_ms < second->at_ms ? -1 : 1;
  return (first->number > second->number) - (first->number < second->number);
}

static guint
hash_key (gconstpointer entry)
{
  return g_str_hash (((const HwScheduleEntry *) entry)->key);
}

static gboolean
have_equal_keys (gconstpointer a, gconstpointer b)
{
  const HwScheduleEntry *first = a;
  const HwScheduleEntry *second = b;

  return first->account == second->account && strcmp (first->key, second->key) == 0;
}

static Item *
peek (GTree *tree)
{
  GTreeNode *node = g_tree_node_first (tree);

  return node != NULL ? g_tree_node_value (node) : NULL;
}

static void
publisher_free (gpointer data)
{
  Publisher *self = data;

  if (self->schedule->engine != NULL)
    hw_tasks_cancel (self->schedule->bus->tasks, &self->retry);
  g_tree_unref (self->overdue);
  g_free (self);
}

static void
wind (HwSchedule *self)
{
  const Item *first = peek (self->future);

  if (first != NULL)
    hw_tasks_add_real (self->bus->tasks, &self->task, first->entry.at_ms * 1000, on_due, self);
  else
    hw_tasks_cancel (self->bus->tasks, &self->task);
}

/* Takes over the members of @entry. */
static Item *
insert (HwSchedule *self, const HwScheduleEntry *entry)
{
  Publisher *publisher = g_hash_table_lookup (self->publishers, entry->event->principal);
  Item *item = g_new (Item, 1);

  if (publisher == NULL)
    {
      publisher = g_new (Publisher, 1);
      *publisher =
        (Publisher){ self, entry->event->principal, .overdue = g_tree_new (compare_times) };
      g_hash_table_insert (self->publishers, publisher->principal, publisher);
    }
  *item = (Item){ *entry, publisher };
  publisher->n_events++;
  publisher->bytes += hw_event_get_size (entry->event);
  self->bytes += hw_event_get_size (entry->event);
  self->last_number = MAX (self->last_number, entry->number);
  g_tree_insert (self->items, item, item);
  g_tree_insert (self->future, item, item);
  if (entry->key != NULL)
    g_hash_table_add (self->keyed, item);
  wind (self);
  return item;
}

static void
item_free (Item *item)
{
  Publisher *publisher = item->publisher;
  HwSchedule *self = publisher->schedule;

  g_tree_remove (self->items, item);
  g_tree_remove (self->future, item);
  g_tree_remove (publisher->overdue, item);
  if (item->entry.key != NULL && g_hash_table_lookup (self->keyed, item) == item)
    g_hash_table_remove (self->keyed, item);
  self->bytes -= hw_event_get_size (item->entry.event);
  publisher->bytes -= hw_event_get_size (item->entry.event);
  if (--publisher->n_events == 0)
    g_hash_table_remove (self->publishers, publisher->principal);
  hw_schedule_entry_clear (&item->entry);
  g_free (item);
}

/* --- Storage --------------------------------------------------------------------------------- */

static gboolean
is_durable (const HwSchedule *self)
{
  return self->bus->log->options.storage == HW_STORAGE_DURABLE && self->bus->log->store != NULL;
}

static void
put_record (HwSchedule *self, const Item *item, gboolean is_deleted)
{
  HwLog *log = self->bus->log;
  g_autofree char *name = NULL;

  if (!is_durable (self))
    return;
  name = hw_schedule_entry_name (&item->entry);
  hw_store_put_record (log->store, log, HW_RECORD_OF_LOG, name,
                       is_deleted ? NULL : hw_schedule_entry_print (&item->entry));
}

/* @done: (nullable). */
static void
commit (HwSchedule *self, HwStoreDone done, gpointer user_data)
{
  if (is_durable (self))
    hw_store_commit (self->bus->log->store, self->bus->log, done, user_data);
  else if (done != NULL)
    done (NULL, user_data);
}

/* An event that is under way cannot be called back, but it is not tried again. */
static void
withdraw (HwSchedule *self, Item *item)
{
  put_record (self, item, TRUE);
  item->is_replaced = TRUE;
  if (!item->is_under_way)
    item_free (item);
}

void
hw_schedule_load (HwSchedule *self, const char *name, const char *text)
{
  HwScheduleEntry entry = { 0 };

  if (hw_schedule_entry_parse (&entry, name, text, self->bus->log->system->table))
    {
      insert (self, &entry);
      return;
    }
  self->last_number = MAX (self->last_number, entry.number);
  hw_schedule_entry_clear (&entry);
  g_warning ("a scheduled event of bus \"%s\" is damaged and cannot be published",
             self->bus->log->name);
}

void
hw_schedule_save (HwSchedule *self, HwRecordFunc put, gpointer user_data)
{
  for (GTreeNode *at = g_tree_node_first (self->items); at != NULL; at = g_tree_node_next (at))
    {
      const Item *item = g_tree_node_value (at);
      g_autofree char *name = hw_schedule_entry_name (&item->entry);

      if (!item->is_replaced)
        put (name, hw_schedule_entry_print (&item->entry), user_data);
    }
}

/* --- Publishing ------------------------------------------------------------------------------ */

static void
hold_back (Item *item, gint64 wait_us)
{
  Publisher *publisher = item->publisher;
  HwTasks *tasks = publisher->schedule->bus->tasks;

  g_tree_insert (publisher->overdue, item, item);
  if (!hw_task_is_due_by (&publisher->retry, tasks->now.monotonic_us + wait_us))
    hw_tasks_add (tasks, &publisher->retry, tasks->now.monotonic_us + wait_us, on_retry, publisher);
}

static void
refuse (HwSchedule *self, Item *item, const GError *error)
{
  hw_metrics_add (self->bus->metrics, HW_METRIC_SCHEDULED_REFUSED, 1);
  if (self->n_refused++ == 0)
    self->refusal = g_strdup_printf ("%s, for principal \"%s\"", hw_error_table[error->code].word,
                                     item->entry.event->principal->name);
  withdraw (self, item);
  commit (self, NULL, NULL);
}

static gboolean
is_temporary (const GError *error)
{
  return error->code == HW_ERROR_BUS_FULL || error->code == HW_ERROR_UNAVAILABLE ||
         error->code == HW_ERROR_RATE_LIMITED || error->code == HW_ERROR_CLOSED;
}

static void schedule_clear (gpointer data);

static void
on_published (HwBatch *batch, const GError *error, gpointer user_data)
{
  Item *item = user_data;
  Publisher *publisher = item->publisher;
  HwSchedule *self = publisher->schedule;

  item->is_under_way = FALSE;
  publisher->n_under_way--;
  if (self->engine != NULL && publisher->n_under_way == 0)
    wind (self);
  if (self->engine != NULL && error == NULL && peek (publisher->overdue) != NULL)
    hold_back (peek (publisher->overdue), 1);
  if (self->engine == NULL || item->is_replaced || (error == NULL && !batch->is_repetition))
    item_free (item);
  else if (error == NULL)
    {
      withdraw (self, item);
      commit (self, NULL, NULL);
    }
  else if (is_temporary (error))
    hold_back (item, RETRY_US);
  else
    refuse (self, item, error);
  g_rc_box_release_full (self, schedule_clear);
}

/* Returns: a caller that owns its standing, if it has one. A token has the permissions that it has
 * now, and none if it is gone. */
static HwCaller
restore_caller (const HwSchedule *self, const HwScheduleEntry *entry)
{
  HwCaller caller = { entry->uid, entry->event->principal, NULL, entry->may_all };

  if (!g_str_has_prefix (entry->names, HW_TOKEN_NAME_PREFIX))
    caller.standing =
      *entry->names != '\0' ? hw_standing_new (g_strsplit (entry->names, "\n", -1)) : NULL;
  else
    {
      caller.standing =
        self->host->find_token (self->engine, entry->names + strlen (HW_TOKEN_NAME_PREFIX));
      if (caller.standing != NULL)
        hw_standing_ref (caller.standing);
    }
  return caller;
}

/* Returns: FALSE if the event has to wait. */
static gboolean
publish (HwSchedule *self, Item *item, HwInstant now)
{
  HwCaller caller = restore_caller (self, &item->entry);
  g_autoptr (HwStanding) standing = caller.standing;
  g_autoptr (HwBatch) batch = hw_batch_new (1, on_published, item);

  hw_batch_add (batch, hw_event_new_restamped (item->entry.event, now));
  if (self->bus->is_closing || item->publisher->n_under_way >= UNDER_WAY_MAX ||
      self->host->get_wait_us (self->engine, &caller, self->bus, batch) > 0)
    return FALSE;
  batch->key = item->entry.is_named ? NULL : g_strdup (item->entry.key);
  /* The store deletes the record in the commit that has the event, so a crash cannot repeat it. */
  batch->ends_record = hw_schedule_entry_name (&item->entry);
  g_tree_remove (item->publisher->overdue, item);
  item->is_under_way = TRUE;
  item->publisher->n_under_way++;
  self->last_principal = item->publisher->principal;
  self->last_us = now.monotonic_us;
  g_rc_box_acquire (self);
  self->host->publish (self->engine, &caller, self->bus, g_steal_pointer (&batch), now);
  return TRUE;
}

static void
on_retry (gpointer owner, HwInstant now)
{
  Publisher *publisher = owner;
  Item *item = peek (publisher->overdue);

  /* A publish may free the publisher, so the next attempt is scheduled first. */
  if (item != NULL && !publisher->schedule->bus->is_closing)
    {
      hw_tasks_add (publisher->schedule->bus->tasks, &publisher->retry, now.monotonic_us + 1,
                    on_retry, publisher);
      if (!publish (publisher->schedule, item, now))
        hw_tasks_add (publisher->schedule->bus->tasks, &publisher->retry,
                      now.monotonic_us + RETRY_US, on_retry, publisher);
    }
}

static gboolean
would_overtake (const HwSchedule *self, const Item *item, HwInstant now)
{
  const Publisher *last = g_hash_table_lookup (self->publishers, self->last_principal);

  return last != NULL && last != item->publisher && last->n_under_way > 0 &&
         now.monotonic_us < self->last_us + ORDER_WAIT_US;
}

static void
on_due (gpointer owner, HwInstant now)
{
  HwSchedule *self = owner;
  Item *item;

  for (guint i = 0; (item = peek (self->future)) != NULL && !self->bus->is_closing; i++)
    {
      if (item->entry.at_ms * 1000 > now.real_us)
        {
          wind (self);
          return;
        }
      if (i == HW_DISPATCH_EVENTS || would_overtake (self, item, now))
        {
          hw_tasks_add (self->bus->tasks, &self->task,
                        i == HW_DISPATCH_EVENTS ? now.monotonic_us + 1
                                                : self->last_us + ORDER_WAIT_US,
                        on_due, self);
          return;
        }
      g_tree_remove (self->future, item);
      if (peek (item->publisher->overdue) != NULL || !publish (self, item, now))
        hold_back (item, RETRY_US);
    }
}

void
hw_schedule_tick (HwSchedule *self, HwInstant now)
{
  if (self->n_refused == 0 || now.monotonic_us < self->next_log_us)
    return;
  g_warning ("%u scheduled events of bus \"%s\" were refused when they became due, the first with "
             "the error %s",
             self->n_refused, self->bus->log->name, self->refusal);
  g_clear_pointer (&self->refusal, g_free);
  self->n_refused = 0;
  self->next_log_us = now.monotonic_us + LOG_INTERVAL_US;
}

/* --- Scheduling ------------------------------------------------------------------------------ */

gboolean
hw_schedule_check (const HwBatch *batch, HwInstant now, GError **error)
{
  const char *problem = NULL;

  if (batch->at_ms == 0)
    problem = "\"replace\" is for scheduled events; give a delay or a time as well";
  else if (batch->replaces && batch->key == NULL)
    problem = "\"replace\" requires a key, which names the event to replace";
  else if (batch->events->len > 1 || batch->is_seed)
    problem = "a scheduled publish has exactly one event, which cannot be a seed event";
  else if (hw_event_is_transient (g_ptr_array_index (batch->events, 0)))
    problem = "a scheduled event cannot be transient; give it a time to live instead";
  else if (batch->at_ms < 0 || batch->at_ms - now.real_us / 1000 > HW_SCHEDULE_MS_MAX)
    problem = "an event can be scheduled at most a year (366 days) ahead; \"at\" counts "
              "milliseconds since 1970";
  if (problem != NULL)
    g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION, problem);
  return problem == NULL;
}

/* @old: (nullable): gives way to @event. */
static gboolean
check_room (HwSchedule *self, const HwEvent *event, const Item *old, GError **error)
{
  const HwBusOptions *options = &self->bus->log->options;
  const Publisher *publisher = g_hash_table_lookup (self->publishers, event->principal);
  gboolean is_on_disk = options->storage == HW_STORAGE_DURABLE;
  guint64 room = (is_on_disk ? options->keep_bytes : options->ring_max_bytes) / ROOM_DIVISOR;
  guint64 freed = old != NULL ? hw_event_get_size (old->entry.event) : 0;
  gboolean is_own = old != NULL && old->publisher == publisher;
  guint64 size = hw_event_get_size (event);

  if ((old != NULL || hw_schedule_count (self) < EVENTS_MAX) &&
      self->bytes + size - freed <= room &&
      (publisher == NULL || is_own || publisher->n_events < EVENTS_MAX / 2) &&
      (publisher != NULL ? publisher->bytes : 0) + size - (is_own ? freed : 0) <= room / 2)
    return TRUE;
  hw_set_error_with_limit (error, HW_ERROR_QUOTA_EXCEEDED, (gint64) room,
                           "bus \"%s\" has no room for this scheduled event; at most %d events "
                           "with %" G_GUINT64_FORMAT " bytes (a quarter of %s) can wait, half of "
                           "that for one principal",
                           self->bus->log->name, EVENTS_MAX, room,
                           is_on_disk ? "keep-bytes" : "ring-max-bytes");
  return FALSE;
}

/* A move to the disk copies the schedule at some point, and would miss later changes. */
static gboolean
check_storage (HwSchedule *self, GError **error)
{
  if (self->bus->is_closing)
    g_propagate_error (error, hw_bus_new_closed_error (self->bus, " is closed"));
  else if (self->bus->change != NULL)
    g_set_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE,
                 "the storage of bus \"%s\" is being changed; try again", self->bus->log->name);
  else if (self->bus->log->store_state != HW_STORE_OK)
    g_propagate_error (error, hw_error_new_unstored (self->bus->log->store_state,
                                                     "the schedule cannot be changed"));
  else
    return TRUE;
  return FALSE;
}

static gboolean
is_repetition (const Item *old, const HwEvent *event)
{
  gsize length, old_length;
  const char *data = hw_event_get_data (event, &length);
  const char *old_data = hw_event_get_data (old->entry.event, &old_length);

  return g_str_equal (hw_event_get_topic (event), hw_event_get_topic (old->entry.event)) &&
         length == old_length && memcmp (data, old_data, length) == 0;
}

/* After an error the event stays scheduled, and the store keeps trying to write it. */
static void
on_added (const GError *error, gpointer batch)
{
  g_autoptr (GError) open = NULL;

  if (error != NULL)
    {
      open = g_error_copy (error);
      g_prefix_error (&open, "the event is scheduled, but not yet on the disk: ");
    }
  hw_batch_finish (batch, open);
}

void
hw_schedule_add (HwSchedule *self, const HwCaller *caller, HwBatch *batch, HwInstant now)
{
  HwEvent *event = g_ptr_array_index (batch->events, 0);
  HwScheduleEntry entry = { .key = batch->key, .account = hw_caller_get_account (caller) };
  Item *old = batch->key != NULL ? g_hash_table_lookup (self->keyed, &entry) : NULL;
  g_autoptr (GError) error = NULL;

  self->bus->tasks->now = now;
  if (old != NULL && !batch->replaces && !is_repetition (old, event))
    g_set_error (&error, HW_ERROR, HW_ERROR_KEY_REUSED,
                 "a different event is already scheduled with key \"%s\"; use \"replace\" to put "
                 "this one in its place",
                 batch->key);
  if (error != NULL || !check_storage (self, &error) || !check_room (self, event, old, &error))
    {
      hw_security_monitor_add_refusal (self->bus->security, caller, self->bus->log->name, error,
                                       now);
      hw_batch_finish (batch, error);
      return;
    }
  batch->is_repetition = old != NULL && !batch->replaces;
  if (batch->is_repetition)
    batch->at_ms = old->entry.at_ms;
  else
    {
      if (old != NULL)
        withdraw (self, old);
      entry = (HwScheduleEntry){ batch->at_ms, self->last_number + 1, hw_event_ref (event),
                                 g_strdup (batch->key), batch->replaces };
      hw_schedule_entry_set_caller (&entry, caller);
      put_record (self, insert (self, &entry), FALSE);
    }
  commit (self, on_added, batch);
}

/* --- Listing and cancelling ------------------------------------------------------------------ */

static gboolean
is_visible (const Item *item, const guint32 *account)
{
  return !item->is_under_way && (account == NULL || item->entry.account == *account);
}

GArray *
hw_schedule_list (HwSchedule *self,
                  const guint32 *account,
                  HwSchedulePosition after,
                  guint limit,
                  gboolean *has_more)
{
  GArray *list = g_array_new (FALSE, FALSE, sizeof (HwScheduled));
  GTreeNode *node =
    g_tree_upper_bound (self->items, &(HwScheduleEntry){ after.at_ms, after.number });
  gsize bytes = 0;

  for (; node != NULL; node = g_tree_node_next (node))
    {
      const Item *item = g_tree_node_value (node);
      const HwScheduleEntry *entry = &item->entry;
      HwScheduled listed = { { entry->at_ms, entry->number }, entry->key, entry->event };

      if (!is_visible (item, account))
        continue;
      bytes += hw_event_get_size (entry->event);
      if (list->len > 0 && (list->len >= limit || bytes > (gsize) HW_REPLY_BYTES))
        break;
      g_array_append_val (list, listed);
    }
  *has_more = node != NULL;
  return list;
}

typedef struct
{
  guint count;
  HwReplyFunc done;
  gpointer user_data; /* borrowed */
} Cancellation;

static void
on_cancelled (const GError *error, gpointer user_data)
{
  g_autofree Cancellation *self = user_data;

  self->done (error == NULL ? &(HwReply){ .n_cancelled = self->count } : NULL, error,
              self->user_data);
}

void
hw_schedule_cancel (
  HwSchedule *self, const guint32 *account, const char *key, HwReplyFunc done, gpointer user_data)
{
  g_autoptr (GPtrArray) found = g_ptr_array_new ();
  g_autoptr (GError) error = NULL;

  if (!check_storage (self, &error))
    {
      done (NULL, error, user_data);
      return;
    }
  for (GTreeNode *at = g_tree_node_first (self->items); at != NULL; at = g_tree_node_next (at))
    {
      Item *item = g_tree_node_value (at);

      if (is_visible (item, account) && (key == NULL || g_strcmp0 (item->entry.key, key) == 0))
        g_ptr_array_add (found, item);
    }
  for (guint i = 0; i < found->len; i++)
    withdraw (self, g_ptr_array_index (found, i));
  wind (self);
  commit (self, on_cancelled,
          g_memdup2 (&(Cancellation){ found->len, done, user_data }, sizeof (Cancellation)));
}

guint
hw_schedule_count (const HwSchedule *self)
{
  return self != NULL ? (guint) g_tree_nnodes (self->items) : 0;
}

/* --- Construction ---------------------------------------------------------------------------- */

HwSchedule *
hw_schedule_new (const HwScheduleHost *host, HwEngine *engine, HwBus *bus)
{
  HwSchedule *self = g_rc_box_new0 (HwSchedule);

  self->host = host;
  self->engine = engine;
  self->bus = bus;
  self->items = g_tree_new (compare_times);
  self->future = g_tree_new (compare_times);
  self->keyed = g_hash_table_new (hash_key, have_equal_keys);
  self->publishers = g_hash_table_new_full (NULL, NULL, NULL, publisher_free);
  return self;
}

static void
schedule_clear (gpointer data)
{
  HwSchedule *self = data;
  Item *item;

  while ((item = peek (self->items)) != NULL)
    item_free (item);
  g_tree_unref (self->items);
  g_tree_unref (self->future);
  g_hash_table_unref (self->keyed);
  g_hash_table_unref (self->publishers);
  g_free (self->refusal);
}

void
hw_schedule_free (HwSchedule *self)
{
  GHashTableIter iter;
  gpointer publisher;

  self->next_log_us = 0;
  hw_schedule_tick (self, self->bus->tasks->now);
  hw_tasks_cancel (self->bus->tasks, &self->task);
  g_hash_table_iter_init (&iter, self->publishers);
  while (g_hash_table_iter_next (&iter, NULL, &publisher))
    hw_tasks_cancel (self->bus->tasks, &((Publisher *) publisher)->retry);
  self->engine = NULL;
  self->bus = NULL;
  g_rc_box_release_full (self, schedule_clear);
}

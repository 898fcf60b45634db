/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/log/log.h"

#include "base/error.h"
#include "engine/event/batch.h"
#include "engine/event/notice.h"
#include "engine/log/postings.h"
#include "engine/log/store.h"

#include <string.h>

/* A block of ids lasts for ten seconds or more, so that publishes do not wait for the disk
 * (decision 4). */
#define ID_BLOCK_MIN     10000
#define ID_BLOCK_SECONDS 10

/* The ring grows by doubling, so that a bus that is hardly used costs little whatever its ring size
 * is. */
#define CAPACITY_FIRST 16

#define SEGMENT_IDS 1024

/* A new reserve has to count the whole ring, so it is made before the ring outgrows this. */
#define UNCOUNTED_MAX 4096

/* The data of a store with the set of the logs that point to it. */
#define LOGS_KEY "headway-logs"

/* The postings of a part of the ring. */
typedef struct
{
  guint64 last_id;
  GArray postings; /* points to `data` */
  guint32 data[];
} Segment;

/* --- The store ------------------------------------------------------------------------------ */

G_DEFINE_INTERFACE (HwStore, hw_store, G_TYPE_OBJECT)

static void
hw_store_default_init (HwStoreInterface *iface)
{
}

gboolean
hw_store_check (HwStore *self, const HwBusOptions *options, GError **error)
{
  return self == NULL || HW_STORE_GET_IFACE (self)->check == NULL ||
         HW_STORE_GET_IFACE (self)->check (self, options, error);
}

HwBusOptions *
hw_store_dup_expired_options (HwStore *self, const char *name)
{
  if (self == NULL || HW_STORE_GET_IFACE (self)->dup_expired_options == NULL)
    return NULL;
  return HW_STORE_GET_IFACE (self)->dup_expired_options (self, name);
}

guint64
hw_store_get_mark (HwStore *self, const char *name)
{
  return HW_STORE_GET_IFACE (self)->get_mark (self, name);
}

gboolean
hw_store_append (HwStore *self, HwLog *log, HwBatch *batch, GError **error)
{
  return HW_STORE_GET_IFACE (self)->append (self, log, batch, error);
}

guint
hw_store_read (HwStore *self,
               HwLog *log,
               guint64 after,
               gsize max_bytes,
               HwStoreReadDone done,
               gpointer user_data)
{
  return HW_STORE_GET_IFACE (self)->read (self, log, after, max_bytes, done, user_data);
}

guint
hw_store_search (HwStore *self,
                 HwLog *log,
                 const HwStoreSearch *search,
                 HwStoreSearchDone done,
                 gpointer user_data)
{
  const HwStoreInterface *iface = HW_STORE_GET_IFACE (self);

  return iface->search != NULL ? iface->search (self, log, search, done, user_data) : 0;
}

void
hw_store_cancel (HwStore *self, guint read)
{
  HW_STORE_GET_IFACE (self)->cancel (self, read);
}

void
hw_store_reserve (HwStore *self, HwLog *log, guint64 up_to)
{
  HW_STORE_GET_IFACE (self)->reserve (self, log, up_to);
}

void
hw_store_change (
  HwStore *self, HwLog *log, const HwBusOptions *options, HwStoreDone done, gpointer user_data)
{
  HW_STORE_GET_IFACE (self)->change (self, log, options, done, user_data);
}

void
hw_store_save_snapshot (HwStore *self, HwLog *log)
{
  HW_STORE_GET_IFACE (self)->save_snapshot (self, log);
}

void
hw_store_put_record (HwStore *self, HwLog *log, HwRecordKind kind, const char *name, char *text)
{
  HW_STORE_GET_IFACE (self)->put_record (self, log, kind, name, text);
}

void
hw_store_put_held (HwStore *self, HwLog *log, guint64 id)
{
  HW_STORE_GET_IFACE (self)->put_held (self, log, id);
}

void
hw_store_release (HwStore *self, HwLog *log, HwIdRange range)
{
  HW_STORE_GET_IFACE (self)->release (self, log, range);
}

void
hw_store_commit (HwStore *self, HwLog *log, HwStoreDone done, gpointer user_data)
{
  HW_STORE_GET_IFACE (self)->commit (self, log, done, user_data);
}

gboolean
hw_store_back_up (HwStore *self, int fd, HwStoreDone done, gpointer user_data, GError **error)
{
  return HW_STORE_GET_IFACE (self)->back_up (self, fd, done, user_data, error);
}

void
hw_store_forget (HwStore *self, HwLog *log)
{
  HW_STORE_GET_IFACE (self)->forget (self, log);
}

gboolean
hw_store_check_weight (const HwBatch *batch, const HwLimits *limits, GError **error)
{
  guint64 max = limits->store_max_bytes / HW_STORE_BATCH_SHARE;

  if (batch->weight <= max)
    return TRUE;
  hw_set_error_with_limit (error, HW_ERROR_TOO_LARGE, (gint64) max,
                           "this publish needs %" G_GUINT64_FORMAT
                           " bytes on disk; the limit is %" G_GUINT64_FORMAT
                           " (1/16 of the setting store-max-bytes)",
                           batch->weight, max);
  return FALSE;
}

typedef struct
{
  HwLog *log;       /* owned */
  HwStoreDone done; /* NULL once it has been called */
  gpointer user_data;
  GList link;
} Commit;

static void
answer_commit (Commit *self, const GError *error)
{
  HwStoreDone done = self->done;

  self->done = NULL;
  g_queue_unlink (&self->log->commits, &self->link);
  done (error, self->user_data);
}

static void
on_committed (const GError *error, gpointer user_data)
{
  g_autofree Commit *self = user_data;

  while (self->done != NULL)
    answer_commit (error != NULL ? g_queue_peek_tail (&self->log->commits) : self, error);
  hw_log_unref (self->log);
}

void
hw_log_commit (HwLog *self, HwStoreDone done, gpointer user_data)
{
  Commit *commit = NULL;

  if (!hw_log_is_durable (self))
    {
      if (done != NULL)
        done (NULL, user_data);
      return;
    }
  if (done != NULL)
    {
      commit = g_new (Commit, 1);
      *commit = (Commit){ hw_log_ref (self), done, user_data, { commit } };
      g_queue_push_tail_link (&self->commits, &commit->link);
    }
  hw_store_commit (self->store, self, commit != NULL ? on_committed : NULL, commit);
}

/* --- The reserve ----------------------------------------------------------------------------- */

static void
ensure_reserve (HwLog *self)
{
  if (self->losses == NULL)
    self->losses = hw_losses_new (hw_log_get_history_start (self) - 1);
  if (self->reserve != NULL || !hw_reserve_is_wanted (&self->options))
    return;
  self->reserve = hw_reserve_new (&self->options, self->losses);
  /* A durable bus pays for no counting until it is full, and its ring is too long for one turn. */
  self->counted_id = self->options.storage == HW_STORAGE_MEMORY ? 0 : self->last_id + 1;
  for (guint i = 0; self->counted_id == 0 && i < self->ring.length; i++)
    hw_reserve_count (self->reserve, hw_log_lookup (self, self->ring.first_id + i));
}

/* Reserves @event, or enters its loss. @may_begin: see hw_reserve_offer(). */
static inline void
retire (HwLog *self, HwEvent *event, gboolean may_begin)
{
  if (self->reserve == NULL && may_begin)
    ensure_reserve (self);
  if (self->reserve != NULL)
    hw_reserve_offer (self->reserve, event, may_begin);
  else if (self->losses != NULL)
    hw_losses_add (self->losses, hw_event_get_topic (event), event->id);
}

/* Takes @event from an earlier reserve or from the store, as if it were leaving the ring. */
static void
reserve_again (HwLog *self, HwEvent *event)
{
  ensure_reserve (self);
  if (self->reserve != NULL)
    hw_reserve_count (self->reserve, event);
  retire (self, event, TRUE);
}

void
hw_log_clear_reserve (HwLog *self)
{
  g_clear_pointer (&self->reserve, hw_reserve_free);
  g_clear_pointer (&self->losses, hw_losses_free);
}

/* Nothing sheds the tables of a bus that has no events. */
static void
clear_reserve_if_empty (HwLog *self)
{
  if (hw_log_get_first_id (self) == 0 && hw_reserve_next (self->reserve, 0) == NULL)
    hw_log_clear_reserve (self);
}

void
hw_log_restore_reserve (HwLog *self, HwLosses *losses, GPtrArray *events)
{
  hw_log_clear_reserve (self);
  self->losses = losses;
  for (guint i = 0; i < events->len; i++)
    reserve_again (self, g_ptr_array_index (events, i));
  hw_log_configure (self, &self->options);
}

void
hw_log_configure (HwLog *self, const HwBusOptions *options)
{
  g_autoptr (HwReserve) former = NULL;
  HwEvent *event;

  if (options->storage != self->options.storage ||
      (options->storage != HW_STORAGE_MEMORY && !hw_reserve_is_wanted (options)))
    hw_log_clear_reserve (self);
  self->options = *options;
  if (self->reserve == NULL || hw_reserve_has_limits (self->reserve, &self->options))
    return;
  former = g_steal_pointer (&self->reserve);
  for (guint64 id = 0; (event = hw_reserve_next (former, id)) != NULL; id = event->id + 1)
    reserve_again (self, event);
}

/* Timestamps are only roughly in id order, so an expired event of the ring ends all before it. */
static void
expire_reserve (HwLog *self, HwPurge expired)
{
  const HwEvent *event;

  while ((event = hw_reserve_next (self->reserve, 0)) != NULL && event->id < expired.end_id &&
         (event->id <= self->expired_id || hw_event_get_timestamp (event) <= expired.until_us))
    {
      self->expired_id = MAX (self->expired_id, event->id);
      hw_reserve_drop_oldest (self->reserve);
    }
  hw_losses_add_all (self->losses, MIN (self->expired_id, hw_log_get_history_start (self) - 1));
  clear_reserve_if_empty (self);
}

gboolean
hw_log_retire_saved (HwLog *self,
                     guint64 id,
                     const char *line,
                     gsize length,
                     const HwEventFacts *facts,
                     HwEventNames *names)
{
  g_autoptr (HwEvent) event = NULL;

  if (GINT64_FROM_LE (facts->timestamp_us) <= self->expired_us ||
      !hw_event_load_names (line, length, facts, names))
    return FALSE;
  /* Loading every event of a flood would cost a third as much as publishing it. */
  if (hw_reserve_is_flooder (self->reserve, names->principal))
    {
      hw_losses_add (self->losses, names->topic, id);
      return TRUE;
    }
  event = hw_event_load (line, length, facts, self->system->table);
  if (event == NULL || event->id != id)
    return FALSE;
  reserve_again (self, event);
  return TRUE;
}

void
hw_log_lose_any (HwLog *self, guint64 id)
{
  hw_losses_add_all (self->losses, id);
}

/* --- The ring ------------------------------------------------------------------------------- */

static gsize
measure_segment (guint n_postings)
{
  return sizeof (Segment) + n_postings * sizeof (guint32);
}

static void
ring_drop_segment (HwRing *self)
{
  const Segment *segment = g_tree_lookup (self->segments, &self->first_id);

  if (segment == NULL)
    return;
  self->segment_bytes -= measure_segment (segment->postings.len);
  g_tree_remove (self->segments, &self->first_id);
}

static void
ring_drop_first (HwRing *self)
{
  HwEvent *event = self->events[self->head];

  if (G_UNLIKELY (self->segments != NULL) && self->first_id % SEGMENT_IDS == SEGMENT_IDS - 1)
    ring_drop_segment (self);
  self->head = (self->head + 1) & (self->capacity - 1);
  self->length--;
  self->first_id = self->length > 0 ? self->first_id + 1 : 0;
  self->bytes -= hw_event_get_size (event);
  hw_event_unref (event);
}

static void
ring_resize (HwRing *self, guint capacity)
{
  HwEvent **events = g_new (HwEvent *, capacity);

  for (guint i = 0; i < self->length; i++)
    events[i] = self->events[(self->head + i) & (self->capacity - 1)];
  g_free (self->events);
  self->events = events;
  self->capacity = capacity;
  self->head = 0;
}

/* Removes the first event of the ring. On a memory bus that is the last copy for consumer groups,
 * so the bus is told. @may_reserve: see `may_begin` of hw_reserve_offer(). */
static inline void
evict_first (HwLog *log, gboolean may_reserve)
{
  HwEvent *event = log->ring.events[log->ring.head];

  if (log->options.storage == HW_STORAGE_MEMORY)
    {
      if (G_UNLIKELY (log->jobs.dropping != NULL) && log->bus != NULL)
        log->jobs.dropping (log->bus, event);
      retire (log, event, may_reserve);
    }
  else if (log->reserve != NULL && event->id >= log->counted_id)
    hw_reserve_uncount (log->reserve, event);
  ring_drop_first (&log->ring);
}

static void
ring_append (HwLog *log, HwEvent *event)
{
  const HwBusOptions *options = &log->options;
  HwRing *self = &log->ring;

  while (self->length > 0 && self->length >= options->ring_size)
    evict_first (log, TRUE);
  if (self->length == self->capacity)
    ring_resize (self, MAX (self->capacity * 2, CAPACITY_FIRST));
  if (self->length == 0)
    self->first_id = event->id;

  if (log->reserve == NULL && self->length == UNCOUNTED_MAX &&
      options->storage == HW_STORAGE_MEMORY && hw_reserve_is_wanted (options))
    ensure_reserve (log);
  if (log->reserve != NULL)
    hw_reserve_count (log->reserve, event);

  self->events[(self->head + self->length) & (self->capacity - 1)] = hw_event_ref (event);
  self->length++;
  self->bytes += hw_event_get_size (event);
  while (self->bytes > options->ring_max_bytes && self->length > 1)
    evict_first (log, TRUE);
}

static void
clear_events (HwLog *self)
{
  hw_log_clear_reserve (self);
  while (self->ring.length > 0)
    ring_drop_first (&self->ring);
}

/* --- Held events ---------------------------------------------------------------------------- */

void
hw_log_hold (HwLog *self, HwEvent *event)
{
  if (g_tree_lookup (self->jobs.held, &event->id) != NULL)
    return;
  g_tree_insert (self->jobs.held, &event->id, hw_event_ref (event));
  self->jobs.held_bytes += hw_event_get_size (event);
}

void
hw_log_hold_all (HwLog *self, GTree *events, guint64 bytes)
{
  g_autoptr (GTree) former = self->jobs.held;

  self->jobs.held = events;
  self->jobs.held_bytes = bytes;
  for (GTreeNode *at = g_tree_node_first (former); at != NULL; at = g_tree_node_next (at))
    hw_log_hold (self, g_tree_node_value (at));
}

HwEvent *
hw_log_next_held (const HwLog *self, guint64 id)
{
  return hw_id_tree_next (self->jobs.held, id);
}

void
hw_log_release (HwLog *self, HwIdRange range)
{
  HwEvent *event;

  while ((event = hw_log_next_held (self, range.first_id)) != NULL && event->id <= range.last_id)
    {
      self->jobs.held_bytes -= hw_event_get_size (event);
      g_tree_remove (self->jobs.held, &(guint64){ event->id });
    }
}

/* --- Construction --------------------------------------------------------------------------- */

static void
on_store_gone (gpointer logs, GObject *store)
{
  GHashTableIter iter;
  gpointer log;

  g_hash_table_iter_init (&iter, logs);
  while (g_hash_table_iter_next (&iter, &log, NULL))
    ((HwLog *) log)->store = NULL;
  g_hash_table_unref (logs);
}

/* All logs share one weak reference, because GObject searches all of them to remove one.
 * @store: (nullable). */
static void
link_store (HwLog *self, HwStore *store)
{
  GHashTable *logs;

  if (self->store != NULL)
    g_hash_table_remove (g_object_get_data (G_OBJECT (self->store), LOGS_KEY), self);
  self->store = store;
  if (store == NULL)
    return;
  logs = g_object_get_data (G_OBJECT (store), LOGS_KEY);
  if (logs == NULL)
    {
      logs = g_hash_table_new (NULL, NULL);
      g_object_set_data (G_OBJECT (store), LOGS_KEY, logs);
      g_object_weak_ref (G_OBJECT (store), on_store_gone, logs);
    }
  g_hash_table_add (logs, self);
}

HwLog *
hw_log_new (const char *name,
            const char *epoch,
            guint64 last_id,
            const HwBusOptions *options,
            HwPrincipal *system)
{
  HwLog *self = g_new0 (HwLog, 1);

  self->ref_count = 1;
  self->name = g_strdup (name);
  g_strlcpy (self->epoch, epoch, sizeof self->epoch);
  self->options = *options;
  self->creator = G_MAXUINT32;
  self->system = hw_principal_ref (system);
  hw_usage_init (&self->usage, NULL);
  self->keys = hw_keys_new (&self->usage);
  self->values = hw_values_new (&self->usage);
  self->pieces = g_rc_box_new0 (HwPieces);
  self->last_id = self->start_id = last_id;
  self->ages[0] = last_id + 1;
  self->granted_id = HW_ID_MAX;
  self->block_size = ID_BLOCK_MIN;
  self->jobs.hold_id = self->jobs.undeleted_id = G_MAXUINT64;
  self->jobs.held = hw_id_tree_new ((GDestroyNotify) hw_event_unref);
  return self;
}

HwLog *
hw_log_ref (HwLog *self)
{
  self->ref_count++;
  return self;
}

void
hw_log_unref (HwLog *self)
{
  if (--self->ref_count > 0)
    return;
  link_store (self, NULL);
  clear_events (self);
  g_free (self->ring.events);
  g_clear_pointer (&self->ring.segments, g_tree_unref);
  g_tree_unref (self->jobs.held);
  hw_keys_free (self->keys);
  hw_values_free (self->values);
  hw_usage_refund (&self->usage, self->usage.creator,
                   hw_measure_snapshot (self->snapshot_json.length));
  hw_usage_clear (&self->usage);
  g_rc_box_release (self->pieces);
  hw_principal_unref (self->system);
  g_clear_pointer (&self->snapshot_notice, hw_event_unref);
  g_free (self->snapshot);
  g_clear_pointer (&self->jobs.reserved.bytes, g_hash_table_unref);
  hw_log_cluster_clear (&self->cluster);
  g_free (self->name);
  g_free (self->expired_options);
  g_free (self);
}

void
hw_log_set_creator (HwLog *self, guint32 creator)
{
  HwCost snapshot = hw_measure_snapshot (self->snapshot_json.length);

  hw_usage_refund (&self->usage, self->usage.creator, snapshot);
  self->creator = creator;
  self->usage.creator = creator;
  hw_usage_charge (&self->usage, self->usage.creator, snapshot);
}

void
hw_log_set_store (HwLog *self, HwStore *store, guint64 granted_id)
{
  link_store (self, store);
  self->granted_id = granted_id;
}

/* --- Events --------------------------------------------------------------------------------- */

/* Notices when the next sixteenth of the ring has passed. */
static void
grow_older (HwLog *self, gsize size)
{
  self->age_bytes += size;
  if (self->last_id + 1 - self->ages[0] < self->options.ring_size / (4 * HW_LOG_AGES) &&
      self->age_bytes < self->options.ring_max_bytes / (4 * HW_LOG_AGES))
    return;
  self->old_id = self->ages[HW_LOG_AGES - 1];
  memmove (self->ages + 1, self->ages, (HW_LOG_AGES - 1) * sizeof self->ages[0]);
  self->ages[0] = self->last_id + 1;
  self->age_bytes = 0;
}

void
hw_log_append (HwLog *self, HwEvent *event)
{
  /* A burst can fill a new bus before its first tick. */
  if (G_UNLIKELY (self->options.keep_seconds > 0) && hw_log_get_first_id (self) == 0)
    hw_early_drops_begin (&self->early_drops, self->last_id + 1, hw_event_get_timestamp (event));
  hw_event_set_id (event, ++self->last_id);
  ring_append (self, event);
  grow_older (self, hw_event_get_size (event));
  if (hw_event_is_retained (event))
    hw_values_put (self->values, event, self->usage.creator);
}

static gboolean
shorten_ring (HwLog *self, gboolean may_reserve)
{
  HwRing *ring = &self->ring;

  if (ring->length == 0)
    return FALSE;
  /* Every reader wants session_closed, whatever its topic is. */
  if (hw_event_ignores_filters (ring->events[ring->head]))
    {
      hw_log_clear_reserve (self);
      may_reserve = FALSE;
    }
  evict_first (self, may_reserve);
  if (ring->capacity > CAPACITY_FIRST && ring->length < ring->capacity / 4)
    ring_resize (ring, ring->capacity / 2);
  return TRUE;
}

gboolean
hw_log_drop_oldest (HwLog *self)
{
  return shorten_ring (self, TRUE);
}

gboolean
hw_log_shed (HwLog *self)
{
  /* A small ring would only move into the reserve, which frees nothing. */
  gboolean is_large = self->ring.bytes > self->options.ring_max_bytes / HW_RESERVE_PART;
  gboolean has_shed = shorten_ring (self, is_large) ||
                      (self->reserve != NULL && hw_reserve_drop_oldest (self->reserve));

  clear_reserve_if_empty (self);
  return has_shed;
}

void
hw_log_seed (HwLog *self, HwEvent *event)
{
  hw_log_clear_reserve (self);
  hw_early_drops_skip (&self->early_drops);
  while (self->ring.length > 0)
    evict_first (self, FALSE);
  hw_event_set_id (event, ++self->last_id);
  self->old_id = self->last_id;
}

void
hw_log_fill (HwLog *self, GPtrArray *events, const HwBusOptions *options)
{
  void (*dropping) (HwBus *bus, HwEvent *event) = self->jobs.dropping;
  guint first = events->len;
  guint64 id = self->last_id;

  while (first > 0 && ((HwEvent *) g_ptr_array_index (events, first - 1))->id == id--)
    first--;
  clear_events (self);
  self->options.ring_size = options->ring_size;
  self->options.ring_max_bytes = options->ring_max_bytes;
  self->jobs.dropping = NULL;
  for (guint i = first; i < events->len; i++)
    ring_append (self, g_ptr_array_index (events, i));
  self->jobs.dropping = dropping;
}

void
hw_log_jump (HwLog *self, guint64 last_id)
{
  hw_early_drops_skip (&self->early_drops);
  clear_events (self);
  self->last_id = last_id;
  self->ages[0] = last_id + 1;
}

static void
raise_first (HwLog *self, guint64 first_id)
{
  /* The store can trim a bus that it has loaded before its first tick. */
  if (self->options.keep_seconds > 0 && self->first_id > 0 && !hw_log_is_in_cluster (self))
    hw_early_drops_begin (&self->early_drops, hw_log_get_first_id (self),
                          hw_log_get_first_time (self));
  self->first_id = MAX (self->first_id, first_id);
  while (self->ring.length > 0 && self->ring.first_id < self->first_id)
    if (self->options.storage == HW_STORAGE_DURABLE)
      evict_first (self, FALSE);
    else
      {
        hw_log_clear_reserve (self);
        ring_drop_first (&self->ring);
      }
}

void
hw_log_set_first (HwLog *self, guint64 first_id)
{
  if (first_id > self->first_id && self->options.storage == HW_STORAGE_DURABLE)
    hw_log_clear_reserve (self);
  raise_first (self, first_id);
}

void
hw_log_trim (HwLog *self, guint64 first_id)
{
  ensure_reserve (self);
  raise_first (self, first_id);
}

void
hw_log_set_unstored (HwLog *self)
{
  self->first_id = self->stored_bytes = 0;
  self->store_state = HW_STORE_OK;
  self->cluster.is_shared = FALSE;
  self->granted_id = self->last_id;
}

static void
expire_ring (HwLog *self, HwPurge expired)
{
  HwRing *ring = &self->ring;

  while (ring->length > 0 && ring->first_id < expired.end_id &&
         hw_event_get_timestamp (ring->events[ring->head]) <= expired.until_us)
    {
      self->expired_id = ring->first_id;
      evict_first (self, FALSE);
    }
}

void
hw_log_set_purge (HwLog *self, HwPurge purge)
{
  self->purge = purge;
  hw_early_drops_skip (&self->early_drops);
  if (!hw_log_is_durable (self))
    expire_ring (self, purge);
  if (self->losses != NULL)
    expire_reserve (self, purge);
}

void
hw_log_expire (HwLog *self, HwInstant now)
{
  gint64 keep_us = (gint64) self->options.keep_seconds * G_USEC_PER_SEC;

  if (self->snapshot_notice != NULL &&
      ABS (now.real_us - hw_event_get_timestamp (self->snapshot_notice)) >= G_USEC_PER_SEC)
    g_clear_pointer (&self->snapshot_notice, hw_event_unref);
  self->expired_us = keep_us > 0 ? now.real_us - keep_us : 0;
  if (keep_us > 0)
    expire_ring (self, (HwPurge){ G_MAXUINT64, self->expired_us });
  if (keep_us > 0 && self->losses != NULL)
    expire_reserve (self, (HwPurge){ G_MAXUINT64, self->expired_us });
  if (self->first_id > 0)
    hw_log_set_first (self, self->expired_id + 1);
  /* The database of a cluster tells the size of a history only along with other news. */
  if (hw_log_is_in_cluster (self) && self->first_id > self->last_id)
    self->stored_bytes = 0;
}

gint64
hw_log_get_next_expiry_us (const HwLog *self, guint key_seconds)
{
  gint64 keep_us = (gint64) self->options.keep_seconds * G_USEC_PER_SEC;
  gint64 next_us = hw_keys_get_next_expiry_us (self->keys, key_seconds);
  const HwEvent *first = hw_log_lookup (self, self->ring.first_id);
  const HwEvent *reserved = hw_reserve_next (self->reserve, 0);

  if (keep_us > 0 && reserved != NULL)
    next_us = MIN (next_us, hw_event_get_timestamp (reserved) + keep_us);
  if (keep_us > 0 && first != NULL)
    next_us = MIN (next_us, hw_event_get_timestamp (first) + keep_us);
  if (keep_us > 0 && self->stored_bytes > 0)
    next_us = MIN (next_us, self->stored_us + keep_us);
  return next_us;
}

/* @error: (nullable). */
static void
pass_answer (HwLog *self, HwBatch *batch, const GError *error)
{
  if (self->bus != NULL)
    self->stored (self->bus, batch, error);
  else
    hw_batch_finish (batch, error);
}

void
hw_log_accepted (HwLog *self, HwBatch *batch)
{
  pass_answer (self, batch, NULL);
}

void
hw_log_refused (HwLog *self, HwBatch *batch, const GError *error)
{
  pass_answer (self, batch, error);
}

guint64
hw_log_get_first_id (const HwLog *self)
{
  if (self->first_id == 0)
    return self->ring.first_id;
  return self->first_id <= self->last_id ? self->first_id : 0;
}

gint64
hw_log_get_first_time (const HwLog *self)
{
  guint64 first_id = hw_log_get_first_id (self);
  const HwEvent *event = hw_log_lookup (self, first_id);

  if (first_id == 0)
    return 0;
  return event != NULL ? hw_event_get_timestamp (event) : self->stored_us;
}

HwEvent *
hw_log_lookup (const HwLog *self, guint64 id)
{
  const HwRing *ring = &self->ring;

  if (ring->length == 0 || id < ring->first_id || id - ring->first_id >= ring->length)
    return NULL;
  return ring->events[(ring->head + (guint) (id - ring->first_id)) & (ring->capacity - 1)];
}

static Segment *
add_segment (HwLog *self, guint64 last_id)
{
  HwRing *ring = &self->ring;
  g_autoptr (GArray) postings = hw_postings_new ();
  Segment *segment;

  for (guint64 id = MAX (last_id + 1 - SEGMENT_IDS, ring->first_id); id <= last_id; id++)
    hw_postings_add (postings, id, hw_event_get_topic (hw_log_lookup (self, id)));
  hw_postings_sort (postings);
  segment = g_malloc (measure_segment (postings->len));
  *segment = (Segment){ last_id, { (char *) segment->data, postings->len } };
  memcpy (segment->data, postings->data, postings->len * sizeof (guint32));
  ring->segment_bytes += measure_segment (postings->len);
  g_tree_insert (ring->segments, &segment->last_id, segment);
  return segment;
}

guint64
hw_log_skip (HwLog *self, GBytes *keys, guint64 id, guint *looks)
{
  guint64 last_id = id | (SEGMENT_IDS - 1);
  HwBlockSet blocks;
  const Segment *segment;
  const guint32 *each;
  gsize size;

  if (id % HW_BLOCK_IDS != 0 || hw_log_lookup (self, last_id) == NULL)
    return id;
  if (self->ring.segments == NULL)
    self->ring.segments = hw_id_tree_new (g_free);
  segment = g_tree_lookup (self->ring.segments, &last_id);
  if (segment == NULL)
    {
      segment = add_segment (self, last_id);
      *looks = MIN (*looks, 1);
    }
  blocks = (HwBlockSet){ 0 };
  each = g_bytes_get_data (keys, &size);
  for (gsize i = 0; i < size / sizeof *each; i++)
    hw_postings_select (&segment->postings, each[i], &blocks);
  return hw_block_set_next (&blocks, id, last_id);
}

/* --- Ids ------------------------------------------------------------------------------------ */

static void
reserve_ids (HwLog *self, guint64 n, HwInstant now)
{
  gint64 elapsed_us = now.monotonic_us - self->block_start_us;
  guint64 used = self->last_id - MIN (self->block_start_id, self->last_id);
  guint64 block = ID_BLOCK_MIN;

  if (self->store == NULL || self->is_reserving)
    return;
  if (elapsed_us > 0 && self->block_start_us > 0)
    block = MAX (block, used * ID_BLOCK_SECONDS * G_USEC_PER_SEC / (guint64) elapsed_us);
  self->is_reserving = TRUE;
  hw_store_reserve (self->store, self,
                    MIN (MAX (self->granted_id, self->last_id + n) + block, HW_ID_MAX));
}

gboolean
hw_log_has_ids (HwLog *self, guint64 n, HwInstant now)
{
  if (self->granted_id < HW_ID_MAX && (self->last_id + n > self->granted_id ||
                                       self->granted_id - self->last_id - n < self->block_size / 2))
    reserve_ids (self, n, now);
  return self->last_id + n <= self->granted_id;
}

void
hw_log_grant_ids (HwLog *self, guint64 up_to, HwInstant now)
{
  self->is_reserving = FALSE;
  if (up_to > self->granted_id)
    {
      self->block_size = MAX (up_to - self->granted_id, ID_BLOCK_MIN);
      self->granted_id = up_to;
    }
  self->block_start_id = self->last_id;
  self->block_start_us = now.monotonic_us;
}

void
hw_log_refuse_ids (HwLog *self)
{
  self->is_reserving = FALSE;
}

void
hw_log_stay_local (HwLog *self, HwInstant now)
{
  self->is_reserving = self->options.may_join = FALSE;
  hw_log_has_ids (self, 0, now);
}

/* --- Events as records ---------------------------------------------------------------------- */

char *
hw_event_to_record (const HwEvent *event, guint64 id)
{
  GString *text = g_string_new (NULL);
  HwEventFacts facts = hw_event_save (event, id, text);
  g_autofree char *encoded = g_base64_encode ((const guchar *) &facts, sizeof facts);

  return g_string_free (g_string_append (text, encoded), FALSE);
}

HwEvent *
hw_event_from_record (const char *text, HwPrincipalTable *principals)
{
  gsize length = strcspn (text, "\n");
  const char *next = text + length + (text[length] != '\0' ? 1 : 0);
  g_autofree char *encoded = g_strndup (next, strcspn (next, "\n"));
  gsize size;
  g_autofree HwEventFacts *facts = (HwEventFacts *) g_base64_decode (encoded, &size);

  return size == sizeof *facts ? hw_event_load (text, length, facts, principals) : NULL;
}

/* --- The snapshot --------------------------------------------------------------------------- */

/* Returns: (transfer full) (nullable): a copy of a valid JSON object, which is @json then. */
static char *
copy_snapshot (const char *text, gsize length, guint64 max_bytes, HwJson *json, GError **error)
{
  HwJson checked;
  char *copy;

  if (length > max_bytes)
    {
      hw_set_error_with_limit (error, HW_ERROR_TOO_LARGE, (gint64) max_bytes,
                               "the snapshot is %" G_GSIZE_FORMAT
                               " bytes; the limit is %" G_GUINT64_FORMAT
                               " (setting event-max-bytes)",
                               length, max_bytes);
      return NULL;
    }
  if (!hw_json_validate (text, length, HW_JSON_DEPTH_MAX, &checked, error))
    return NULL;
  if (checked.type != HW_JSON_OBJECT)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_DATA,
                           "the snapshot must be a JSON object");
      return NULL;
    }
  copy = g_malloc (checked.length);
  hw_json_copy_line (copy, checked.text, checked.length);
  *json = (HwJson){ copy, checked.length, HW_JSON_OBJECT };
  return copy;
}

gboolean
hw_log_set_snapshot (HwLog *self, const char *text, gsize length, guint64 max_bytes, GError **error)
{
  g_autofree char *copy = NULL;
  HwJson json = { 0 };

  if (text != NULL && (copy = copy_snapshot (text, length, max_bytes, &json, error)) == NULL)
    return FALSE;
  hw_usage_refund (&self->usage, self->usage.creator,
                   hw_measure_snapshot (self->snapshot_json.length));
  hw_usage_charge (&self->usage, self->usage.creator, hw_measure_snapshot (json.length));
  g_clear_pointer (&self->snapshot_notice, hw_event_unref);
  g_free (self->snapshot);
  self->snapshot = g_steal_pointer (&copy);
  self->snapshot_json = json;
  if (self->store != NULL)
    hw_store_save_snapshot (self->store, self);
  return TRUE;
}

HwEvent *
hw_log_ref_snapshot_notice (HwLog *self, HwInstant now)
{
  HwEvent *notice;

  if (self->snapshot_notice != NULL)
    return hw_event_ref (self->snapshot_notice);
  notice = hw_notice_snapshot (self->name, self->snapshot != NULL ? &self->snapshot_json : NULL,
                               self->system, now);
  if (hw_event_is_large (notice))
    self->snapshot_notice = hw_event_ref (notice);
  return notice;
}

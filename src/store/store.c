/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/store.h"

#include "base/clock.h"
#include "base/error.h"
#include "base/poller.h"
#include "base/names.h"
#include "store/disk.h"
#include "store/durable.h"
#include "store/marks.h"
#include "store/move.h"
#include "store/reads.h"
#include "store/rings.h"

#include <string.h>

/* A failed commit or read is tried again after RETRY_MS, for WAIT_US (decision 102). */
#define RETRY_MS 500
#define WAIT_US  (5 * G_USEC_PER_SEC)

/* The longest pause between two reads. */
#define PAUSE_MS 2

/* A log waits for its ids, or a caller for his record. */
typedef struct
{
  HwLog *log; /* owned, nullable */
  guint64 up_to;
  HwStoreDone done;   /* nullable */
  gpointer user_data; /* borrowed */
  gboolean is_under_way;
} Waiter;

struct _HwStateStore
{
  GObject parent_instance;

  HwFolder *folder;   /* owned */
  HwDisk *disk;       /* owned, nullable: the store is closed */
  HwEngine *engine;   /* weak, nullable: not restored yet */
  char *rings_folder; /* owned, nullable: not restored yet */

  HwRecords *loaded;    /* owned, nullable: of the last run, until the first transaction ends */
  gboolean lacks_marks; /* the last run has used ids in memory that `loaded` does not know */
  gboolean lacks_heads; /* `loaded` may also lack ids that durable buses have used */

  HwMarks marks;
  HwDurable durable;
  HwReads reads;
  guint n_read_failures; /* in a row */
  guint reread_id;
  guint pause_idle_id;  /* the next read waits for this source */
  guint pause_timer_id; /* or for this one */
  GQueue waiters;       /* Waiter (owned) */
  GQueue moves;         /* HwMove (owned); the first one is under way */

  HwRecords *changes;         /* owned: for the next transaction */
  HwRecords *writing;         /* owned: changes in the present one, which a failure gives back */
  HwTransaction *transaction; /* owned, nullable: under way */
  gint64 begun_us;
  GError *trouble; /* owned, nullable: why the last transaction has failed */
  guint retry_id;
  HwPolled gathered; /* its turn ends the wait for further batches */
  guint tick_id;
};

static void store_iface_init (HwStoreInterface *iface);
static void begin_commit (HwStateStore *self);

G_DEFINE_FINAL_TYPE_WITH_CODE (HwStateStore,
                               hw_state_store,
                               G_TYPE_OBJECT,
                               G_IMPLEMENT_INTERFACE (HW_TYPE_STORE, store_iface_init))

/* --- Ids and records ------------------------------------------------------------------------- */

static void
waiter_free (gpointer data)
{
  Waiter *self = data;

  g_clear_pointer (&self->log, hw_log_unref);
  g_free (self);
}

/* A new waiter skips the pause after a failure. A bus in memory waits for the next transaction, and
 * goes on even if that fails. */
static void
add_waiter (HwStateStore *self, const Waiter *waiter)
{
  g_queue_push_tail (&self->waiters, g_memdup2 (waiter, sizeof *waiter));
  g_clear_handle_id (&self->retry_id, g_source_remove);
  begin_commit (self);
}

/* The engine has given up on the ids that it asked for earlier. */
static void
cancel_reservation (HwStateStore *self, HwLog *log)
{
  for (GList *at = self->waiters.head; at != NULL; at = at->next)
    if (((Waiter *) at->data)->log == log)
      g_clear_pointer (&((Waiter *) at->data)->log, hw_log_unref);
}

static void
answer_waiters (HwStateStore *self, gboolean may_use_ids)
{
  for (guint n = self->waiters.length; n > 0; n--)
    {
      Waiter *waiter = g_queue_pop_head (&self->waiters);
      gboolean has_ids = waiter->up_to == HW_ID_MAX ? self->trouble == NULL : may_use_ids;

      if (!waiter->is_under_way || (waiter->log != NULL && !has_ids))
        {
          g_queue_push_tail (&self->waiters, waiter);
          continue;
        }
      if (waiter->log != NULL)
        hw_engine_ids_granted (self->engine, waiter->log, waiter->up_to, hw_clock_now ());
      if (waiter->done != NULL)
        waiter->done (self->trouble, waiter->user_data);
      waiter_free (waiter);
    }
}

static guint64
store_get_mark (HwStore *store, const char *name)
{
  return hw_marks_get (&HW_STATE_STORE (store)->marks, name);
}

static void
store_reserve (HwStore *store, HwLog *log, guint64 up_to)
{
  HwStateStore *self = HW_STATE_STORE (store);

  cancel_reservation (self, log);
  /* A durable bus asks only once, because its ids follow its events. */
  if (log->options.storage == HW_STORAGE_DURABLE)
    {
      hw_marks_put (&self->marks, log, hw_durable_add (&self->durable, log, 0), log->last_id);
      up_to = HW_ID_MAX;
    }
  else
    hw_marks_put (&self->marks, log, 0, log->is_shared ? log->last_id : up_to);
  add_waiter (self, &(Waiter){ .log = hw_log_ref (log), .up_to = up_to });
}

static void
store_forget (HwStore *store, HwLog *log)
{
  HwStateStore *self = HW_STATE_STORE (store);

  cancel_reservation (self, log);
  hw_marks_close (&self->marks, log);
  hw_durable_retire (&self->durable, log);
  begin_commit (self);
}

static void
store_save_snapshot (HwStore *store, HwLog *log)
{
  HwStateStore *self = HW_STATE_STORE (store);
  HwLogRecords records = { self->changes, hw_durable_get_number (&self->durable, log) };

  if (records.number == 0)
    return;
  hw_log_records_put_snapshot (&records, log);
  begin_commit (self);
}

GHashTable *
hw_state_store_list_records (HwStateStore *self, const char *kind)
{
  GHashTable *table =
    g_hash_table_new_full (g_str_hash, g_str_equal, g_free, (GDestroyNotify) g_variant_unref);
  g_autofree char *prefix = g_strconcat (kind, "/", NULL);
  GVariant *value;

  for (HwRecordIter at = { self->loaded, prefix }; hw_record_iter_next (&at);)
    if ((value = g_variant_parse (NULL, at.text, NULL, NULL, NULL)) != NULL)
      g_hash_table_insert (table, g_strdup (at.name), value);
  return table;
}

void
hw_state_store_put_record (HwStateStore *self,
                           const char *kind,
                           const char *name,
                           GVariant *value,
                           HwStoreDone done,
                           gpointer user_data)
{
  g_autoptr (GVariant) owned = value != NULL ? g_variant_ref_sink (value) : NULL;

  hw_records_put (self->changes, owned != NULL ? g_variant_print (owned, TRUE) : NULL, "%s/%s",
                  kind, name);
  add_waiter (self, &(Waiter){ .done = done, .user_data = user_data });
}

/* --- A change of storage --------------------------------------------------------------------- */

static void
end_move (HwStateStore *self, const GError *error)
{
  hw_move_end (g_queue_pop_head (&self->moves), &self->durable, error);
}

/* The end of a move deletes the rows of a bus that has left the disk. */
static gboolean
has_late_reads (HwStateStore *self, HwLog *log)
{
  return log->options.storage != HW_STORAGE_DURABLE &&
         hw_reads_has (&self->reads, hw_durable_get_number (&self->durable, log));
}

static void
settle_move (HwStateStore *self, HwMove *move)
{
  if (move->step == HW_MOVE_SWITCHED && !has_late_reads (self, move->log))
    end_move (self, NULL);
  else if (move->step != HW_MOVE_SWITCHED && self->trouble != NULL)
    end_move (self, self->trouble);
  else if (move->step >= HW_MOVE_SWITCHING)
    {
      hw_move_switch (move);
      /* An empty waiter asks for one more transaction. */
      add_waiter (self, &(Waiter){ 0 });
    }
}

/* Ends the present move with @error, (transfer full), unless it is too late for that. */
static void
abort_move (HwStateStore *self, GError *error)
{
  const HwMove *move = g_queue_peek_head (&self->moves);

  if (move != NULL && move->step < HW_MOVE_SWITCHING)
    end_move (self, error);
  g_error_free (error);
}

static void
on_move_ready (gpointer self)
{
  begin_commit (self);
}

static void
store_change (
  HwStore *store, HwLog *log, const HwBusOptions *options, HwStoreDone done, gpointer user_data)
{
  HwStateStore *self = HW_STATE_STORE (store);
  HwMove *move = g_new (HwMove, 1);

  *move = (HwMove){ hw_log_ref (log), *options, done, user_data };
  hw_log_reader_init (&move->reader, log, on_move_ready, self);
  g_queue_push_tail (&self->moves, move);
  begin_commit (self);
}

/* --- Transactions ---------------------------------------------------------------------------- */

static void
set_state (HwStateStore *self, HwStoreState state)
{
  for (guint i = HW_STORE_OK; i <= HW_STORE_IO_ERROR; i++)
    hw_metrics_set (self->engine->metrics, HW_METRIC_STORE_STATE + i, i == state ? 1 : 0);
}

/* Tells journal and metrics how the transaction has ended. @error: (nullable). */
static HwStoreState
report (HwStateStore *self, const GError *error)
{
  HwMetrics *metrics = self->engine->metrics;
  gboolean had_trouble = self->trouble != NULL;
  HwStoreState state = HW_STORE_OK;

  g_clear_error (&self->trouble);
  if (error != NULL)
    {
      state = error->code == G_IO_ERROR_NO_SPACE ? HW_STORE_DISK_FULL : HW_STORE_IO_ERROR;
      self->trouble = hw_error_new_unstored (state, error->message);
    }
  else
    hw_metrics_set (metrics, HW_METRIC_STORE_BYTES, (gint64) self->transaction->file_bytes);
  if (error != NULL && !had_trouble)
    g_warning ("durable buses cannot accept events, and event ids cannot be stored: %s: %s (%s)",
               self->folder->path, error->message, hw_store_state_names[state]);
  if (error == NULL && had_trouble)
    g_message ("the disk works again: durable buses accept events, and event ids are stored");
  hw_engine_set_ids_trouble (self->engine, error != NULL ? error->message : NULL);
  hw_metrics_add (metrics, error != NULL ? HW_METRIC_STORE_ERRORS : HW_METRIC_STORE_COMMITS, 1);
  hw_metrics_add (metrics, HW_METRIC_STORE_COMMIT_US, g_get_monotonic_time () - self->begun_us);
  set_state (self, state);
  return state;
}

static gboolean
on_retry (gpointer user_data)
{
  HwStateStore *self = user_data;

  self->retry_id = 0;
  begin_commit (self);
  return G_SOURCE_REMOVE;
}

static void
on_committed (const GError *error, gpointer user_data)
{
  HwStateStore *self = user_data;
  GQueue written = hw_durable_settle (&self->durable, self->transaction, report (self, error));

  g_clear_pointer (&self->loaded, g_tree_unref);
  if (error != NULL)
    {
      hw_records_complete (self->changes, self->writing);
      self->retry_id = g_timeout_add (RETRY_MS, on_retry, self);
      hw_turns_refuse (&self->durable.turns, g_get_monotonic_time () - WAIT_US, self->trouble);
    }
  g_tree_remove_all (self->writing);
  hw_turns_expect (&self->durable.turns, self->begun_us, g_get_monotonic_time ());
  while (written.length > 0)
    hw_turns_answer (&self->durable.turns, hw_turns_entry_pop (&written), NULL);
  answer_waiters (self, self->transaction->may_use_ids);
  if (self->moves.length > 0)
    settle_move (self, g_queue_peek_head (&self->moves));
  g_clear_pointer (&self->transaction, hw_transaction_free);
  begin_commit (self);
}

static void
on_gathered (gpointer self)
{
  begin_commit (self);
}

/* Returns: TRUE if the next transaction waits for further batches. */
static gboolean
gather (HwStateStore *self)
{
  gint64 start_us = hw_turns_get_start_us (&self->durable.turns);
  gboolean waits = start_us > g_get_monotonic_time ();

  hw_polled_set_due (&self->gathered, waits ? start_us : -1);
  return waits;
}

/* Begins the next transaction, if there is something to write and none is under way. */
static void
begin_commit (HwStateStore *self)
{
  g_autoptr (HwTransaction) transaction = NULL;
  HwMove *move = g_queue_peek_head (&self->moves);

  if (self->transaction != NULL || self->retry_id != 0 || self->engine == NULL ||
      self->disk == NULL || gather (self))
    return;
  transaction = hw_transaction_new ();
  hw_durable_fill (&self->durable, transaction, self->engine->limits.store_max_bytes);
  if (move != NULL)
    hw_move_fill (move, &self->durable, transaction, hw_marks_get (&self->marks, move->log->name));
  hw_records_complete (transaction->records, self->changes);
  if (transaction->parts->len == 0 && g_tree_nnodes (transaction->records) == 0 &&
      self->waiters.length == 0 && self->trouble == NULL)
    return;
  hw_records_complete (self->writing, self->changes);
  g_tree_remove_all (self->changes);
  for (GList *at = self->waiters.head; at != NULL; at = at->next)
    ((Waiter *) at->data)->is_under_way = TRUE;
  self->transaction = g_steal_pointer (&transaction);
  self->begun_us = g_get_monotonic_time ();
  hw_disk_commit (self->disk, self->transaction, on_committed, self);
}

/* Events expire, and the readers of closed buses leave, without a word to the store. */
static gboolean
on_tick (gpointer user_data)
{
  HwStateStore *self = user_data;
  const HwMove *move = g_queue_peek_head (&self->moves);

  if (move != NULL && move->log->store_state == HW_STORE_AWAY)
    abort_move (self, hw_error_new_unstored (HW_STORE_AWAY, "the events cannot be read"));
  begin_commit (self);
  return G_SOURCE_CONTINUE;
}

static gboolean
store_check (HwStore *store, const HwBusOptions *options, GError **error)
{
  if (options->storage != HW_STORAGE_CLUSTER)
    return TRUE;
  g_set_error_literal (
    error, HW_ERROR, HW_ERROR_NOT_SUPPORTED,
    "storage \"cluster\" is not available: headwayd was built without PostgreSQL");
  return FALSE;
}

static gboolean
store_append (HwStore *store, HwLog *log, HwBatch *batch, GError **error)
{
  HwStateStore *self = HW_STATE_STORE (store);
  guint64 max = self->engine->limits.store_max_bytes / HW_STORE_BATCH_SHARE;

  if (batch->weight > max)
    {
      hw_set_error_with_limit (error, HW_ERROR_TOO_LARGE, (gint64) max,
                               "this publish needs %" G_GUINT64_FORMAT
                               " bytes on disk; the limit is %" G_GUINT64_FORMAT
                               " (1/16 of the setting store-max-bytes)",
                               batch->weight, max);
      return FALSE;
    }
  if (!store_check (store, &log->options, error) ||
      !hw_turns_push (&self->durable.turns, log, batch, error))
    return FALSE;
  begin_commit (self);
  return TRUE;
}

/* --- Reading --------------------------------------------------------------------------------- */

static gboolean
read_rows (HwSqlite *sqlite, gpointer data, GError **error)
{
  const HwRead *read = ((HwStateStore *) data)->reads.current;

  g_array_set_size (read->rows, 0);
  return hw_sqlite_read (sqlite, read->number, read->after, read->max_bytes, read->rows, error);
}

static void read_next (HwStateStore *self);
static void on_read (const GError *error, gpointer data);

static gboolean
read_again (gpointer data)
{
  HwStateStore *self = data;

  self->reread_id = 0;
  if (self->disk != NULL)
    hw_disk_run (self->disk, read_rows, on_read, self);
  return G_SOURCE_REMOVE;
}

static void
end_pause (HwStateStore *self)
{
  g_clear_handle_id (&self->pause_idle_id, g_source_remove);
  g_clear_handle_id (&self->pause_timer_id, g_source_remove);
}

static gboolean
on_pause_over (gpointer self)
{
  end_pause (self);
  read_next (self);
  return G_SOURCE_REMOVE;
}

/* Several readers would keep both threads busy without a break, and publishes would wait at each
 * step. So their next read begins when the main loop is idle, or after PAUSE_MS. */
static void
pause_reads (HwStateStore *self)
{
  self->pause_idle_id = g_idle_add (on_pause_over, self);
  self->pause_timer_id = g_timeout_add (PAUSE_MS, on_pause_over, self);
}

static void
on_read (const GError *error, gpointer data)
{
  HwStateStore *self = data;

  if (error != NULL && self->n_read_failures++ < WAIT_US / 1000 / RETRY_MS)
    {
      if (self->n_read_failures == 1)
        g_warning ("events cannot be read: %s", error->message);
      self->reread_id = g_timeout_add (RETRY_MS, read_again, self);
      return;
    }
  self->n_read_failures = 0;
  if (self->reads.waiting.length > 0)
    pause_reads (self);
  hw_reads_finish (&self->reads);
}

static void
read_next (HwStateStore *self)
{
  if (self->disk != NULL && self->pause_idle_id == 0 && hw_reads_begin (&self->reads))
    hw_disk_run (self->disk, read_rows, on_read, self);
}

static guint
store_read (HwStore *store,
            HwLog *log,
            guint64 after,
            gsize max_bytes,
            HwStoreReadDone done,
            gpointer user_data)
{
  HwStateStore *self = HW_STATE_STORE (store);
  const HwRead read = { log,   hw_durable_get_number (&self->durable, log),
                        after, max_bytes,
                        done,  user_data };
  guint id = hw_reads_add (&self->reads, &read);

  read_next (self);
  return id;
}

static void
store_cancel (HwStore *store, guint read)
{
  hw_reads_cancel (&HW_STATE_STORE (store)->reads, read);
}

static gboolean
store_back_up (HwStore *store, int fd, HwStoreDone done, gpointer user_data, GError **error)
{
  return hw_disk_back_up (HW_STATE_STORE (store)->disk, fd, done, user_data, error);
}

/* --- Start ----------------------------------------------------------------------------------- */

/* Finds out whether the records know all ids that earlier runs have used. */
static void
judge_records (HwStateStore *self)
{
  HwFolder *folder = self->folder;
  guint64 serial = hw_records_get_number (self->loaded, HW_RECORD_SERIAL);
  gboolean is_whole =
    g_tree_nnodes (self->loaded) == 0 || g_tree_lookup (self->loaded, HW_RECORD_SERIAL) != NULL;
  g_autofree char *old_table = serial == 0 ? hw_folder_read_old_table (folder) : NULL;
  /* A database with commits that the file `lock` has never counted is a restored backup. The very
   * first commit is exempt, because a crash can come before it is counted. */
  gboolean is_restored = folder->serial == 0 && serial > (folder->is_new ? 0 : 1);

  self->lacks_heads = !is_whole || serial < folder->serial || is_restored;
  self->lacks_marks = !folder->is_current;
  folder->serial = MAX (folder->serial, serial);
  if (old_table != NULL)
    {
      /* The versions without the option `storage` had no file `current` either. */
      self->lacks_marks &= strstr (old_table, " storage=") != NULL;
      self->lacks_marks |= !hw_marks_import (old_table, self->changes);
      hw_records_complete (self->loaded, self->changes);
    }
  self->lacks_marks |= self->lacks_heads;
}

HwStateStore *
hw_state_store_open (const char *path, gint64 wait_us, GError **error)
{
  g_autoptr (HwFolder) folder = hw_folder_open (path, wait_us, error);
  HwRecords *records = NULL;
  HwDisk *disk = folder != NULL ? hw_disk_open (folder, &records, error) : NULL;
  HwStateStore *self;

  if (disk == NULL)
    return NULL;
  self = g_object_new (HW_TYPE_STATE_STORE, NULL);
  self->folder = g_steal_pointer (&folder);
  self->disk = disk;
  self->loaded = records;
  judge_records (self);
  hw_marks_init (&self->marks, records, self->changes);
  hw_durable_init (&self->durable, records, self->changes);
  if (self->lacks_marks)
    {
      hw_marks_raise (&self->marks);
      g_warning ("%s/headway.db lacks the most recent event ids because %s. New ids start above "
                 "%" G_GUINT64_FORMAT " so that no id is reused",
                 path,
                 self->lacks_heads ? "it was lost, damaged or restored"
                                   : "they could not be stored",
                 self->marks.floor);
    }
  return self;
}

/* @is_whole: no event is lost, so the epoch goes on. */
static HwLog *
restore_log (HwEngine *engine, const char *name, const HwBusRecord *record, gboolean is_whole)
{
  HwBus *bus = hw_engine_restore (engine, name, is_whole ? record->epoch : NULL, record->mark,
                                  record->mark, &record->options, record->creator, hw_clock_now ());

  if (is_whole)
    bus->log->start_id = record->start_id;
  return bus->log;
}

/* The ring of a durable bus begins empty, so the start takes no longer with many events. */
static void
restore_durable (HwStateStore *self, HwEngine *engine, const char *name, HwBusRecord *record)
{
  HwHead head = hw_head_load (self->loaded, record->number);
  HwLog *log;

  record->mark = MAX (head.last_id, self->lacks_heads ? self->marks.floor : record->start_id);
  log = restore_log (engine, name, record, !self->lacks_heads);
  log->granted_id = HW_ID_MAX;
  hw_marks_put (&self->marks, log, hw_durable_add (&self->durable, log, record->number),
                log->last_id);
  hw_log_records_load (&(HwLogRecords){ self->loaded, record->number }, log);
  hw_log_expire (log, hw_clock_now ());
}

/* The events and values are in the database of the cluster. */
static void
restore_shared (HwStateStore *self, HwEngine *engine, const char *name, const HwBusRecord *record)
{
  HwLog *log = restore_log (engine, name, record, TRUE);

  log->granted_id = HW_ID_MAX;
  log->is_shared = log->lacks_values = TRUE;
  hw_log_set_first (log, log->start_id + 1);
  hw_marks_put (&self->marks, log, 0, log->last_id);
}

/* @rings: (nullable). */
static void
restore_in_memory (
  HwStateStore *self, HwEngine *engine, const char *name, HwBusRecord *record, HwRings *rings)
{
  gboolean is_whole = rings != NULL && hw_rings_find (rings, name, record);
  HwLog *log;

  if (!is_whole && self->lacks_marks)
    record->mark = MAX (record->mark, self->marks.floor);
  log = restore_log (engine, name, record, is_whole);
  if (is_whole)
    hw_rings_fill (rings, record->number, log);
  hw_log_has_ids (log, 0, hw_clock_now ());
}

static void
on_collect_metrics (HwEngine *engine, HwStateStore *self)
{
  hw_metrics_set (engine->metrics, HW_METRIC_STORE_WAITING_BYTES,
                  (gint64) self->durable.turns.weight);
}

void
hw_state_store_restore (HwStateStore *self, HwEngine *engine, const char *rings_folder)
{
  g_autoptr (HwRings) rings = hw_rings_take (rings_folder);
  HwBusRecord record;

  for (HwRecordIter at = { self->loaded, "bus/" }; hw_record_iter_next (&at);)
    {
      if (!hw_bus_record_parse (&record, at.text))
        g_warning ("the record of bus \"%s\" cannot be read: %s", at.name, at.text);
      else if (record.options.storage == HW_STORAGE_CLUSTER)
        restore_shared (self, engine, at.name, &record);
      else if (record.number > 0)
        restore_durable (self, engine, at.name, &record);
      else
        restore_in_memory (self, engine, at.name, &record, rings);
    }
  /* Transactions begin only now, because they delete the logs that no bus has claimed. */
  g_set_weak_pointer (&self->engine, engine);
  self->rings_folder = g_strdup (rings_folder);
  self->tick_id = g_timeout_add_seconds (1, on_tick, self);
  g_signal_connect_object (engine, "collect-metrics", G_CALLBACK (on_collect_metrics), self, 0);
  set_state (self, HW_STORE_OK);
  begin_commit (self);
}

/* --- End ------------------------------------------------------------------------------------- */

static void
set_flag (const GError *error, gpointer flag)
{
  *(gboolean *) flag = TRUE;
}

/* Waits for a transaction with all changes so far. */
static void
flush (HwStateStore *self)
{
  gboolean is_done = FALSE;

  add_waiter (self, &(Waiter){ .done = set_flag, .user_data = &is_done });
  while (!is_done)
    g_main_context_iteration (NULL, TRUE);
}

gboolean
hw_state_store_close (HwStateStore *self, guint64 rings_bytes, GError **error)
{
  g_autoptr (GPtrArray) buses = NULL;

  if (self->disk == NULL || self->engine == NULL)
    return TRUE;
  while (self->moves.length > 0 || (self->durable.turns.weight > 0 && self->trouble == NULL))
    {
      abort_move (self, hw_error_new_stopping ());
      flush (self);
    }
  buses = hw_engine_list_all (self->engine);
  for (guint i = 0; i < buses->len; i++)
    {
      HwLog *log = ((HwBus *) g_ptr_array_index (buses, i))->log;

      if (g_tree_lookup (self->marks.open, log->name) != NULL)
        hw_marks_put (&self->marks, log, hw_durable_get_number (&self->durable, log), log->last_id);
    }
  hw_rings_save (self->rings_folder, self->engine, rings_bytes);
  do
    flush (self);
  while (self->durable.turns.weight > 0 && self->trouble == NULL);
  g_clear_pointer (&self->disk, hw_disk_free);
  if (self->trouble == NULL)
    return TRUE;
  hw_turns_refuse (&self->durable.turns, G_MAXINT64, self->trouble);
  g_propagate_error (error, g_error_copy (self->trouble));
  return FALSE;
}

/* --- Construction ---------------------------------------------------------------------------- */

static void
hw_state_store_finalize (GObject *object)
{
  HwStateStore *self = HW_STATE_STORE (object);

  g_clear_pointer (&self->disk, hw_disk_free);
  g_clear_handle_id (&self->retry_id, g_source_remove);
  end_pause (self);
  g_clear_handle_id (&self->reread_id, g_source_remove);
  hw_polled_clear (&self->gathered);
  g_clear_handle_id (&self->tick_id, g_source_remove);
  g_clear_weak_pointer (&self->engine);
  g_clear_pointer (&self->transaction, hw_transaction_free);
  g_queue_clear_full (&self->waiters, waiter_free);
  hw_reads_clear (&self->reads);
  hw_durable_clear (&self->durable);
  hw_marks_clear (&self->marks);
  g_clear_pointer (&self->loaded, g_tree_unref);
  g_tree_unref (self->changes);
  g_tree_unref (self->writing);
  g_clear_error (&self->trouble);
  hw_folder_free (self->folder);
  g_free (self->rings_folder);
  G_OBJECT_CLASS (hw_state_store_parent_class)->finalize (object);
}

static void
hw_state_store_class_init (HwStateStoreClass *klass)
{
  G_OBJECT_CLASS (klass)->finalize = hw_state_store_finalize;
}

static void
hw_state_store_init (HwStateStore *self)
{
  self->changes = hw_records_new ();
  self->writing = hw_records_new ();
  hw_polled_init (&self->gathered, on_gathered, self);
}

static void
store_iface_init (HwStoreInterface *iface)
{
  iface->check = store_check;
  iface->get_mark = store_get_mark;
  iface->reserve = store_reserve;
  iface->append = store_append;
  iface->read = store_read;
  iface->cancel = store_cancel;
  iface->change = store_change;
  iface->save_snapshot = store_save_snapshot;
  iface->back_up = store_back_up;
  iface->forget = store_forget;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Erases deleted events from the database files, and makes backups.
 *
 * Retention first advances the first id of a log, which hides the earlier events at once. The store
 * deletes and overwrites their rows later, a few per transaction, so that publishers do not wait
 * for it. That is called sweeping. Arrivals and the write-ahead log still have copies of the rows.
 * So a cleanup pass lets transactions file the older tails and delete their arrivals, and then
 * compacts the database and empties the write-ahead log. */
#include "config.h"

#include "store/store-private.h"

#include "base/error.h"

/* A pass empties the write-ahead log, which slows down the commits that refill it. So passes are at
 * least this far apart, even if a bus deletes events all the time. */
#define PASS_INTERVAL_US (20 * G_TIME_SPAN_SECOND)
/* A failed conversion of an old file (see HwRewrite) may already have copied most of the database,
 * so it is retried after a longer delay. */
#define CONVERSION_RETRY_US G_TIME_SPAN_MINUTE

/* --- Backups --------------------------------------------------------------------------------- */

/* @reason: (nullable): why there is no copy. */
static void
end_backup (HwCleanup *self, const char *reason)
{
  g_autoptr (GError) error = NULL;

  if (reason != NULL)
    error = g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE, reason);
  self->backup_step = HW_BACKUP_NONE;
  self->done (error, self->user_data);
}

static gboolean
copy_part (HwSqlite *sqlite, gpointer data, GError **error)
{
  HwCleanup *self = &((HwStateStore *) data)->cleanup;

  return hw_sqlite_copy (sqlite, self->fd, &self->is_copied, error);
}

static void
on_part_copied (const GError *error, gpointer data)
{
  HwStateStore *store = data;

  if (error != NULL || store->cleanup.is_copied)
    end_backup (&store->cleanup, error != NULL ? error->message : NULL);
  else
    hw_disk_run (store->disk, copy_part, on_part_copied, store);
}

static void
begin_copy (HwStateStore *store)
{
  store->cleanup.backup_step = HW_BACKUP_COPYING;
  hw_disk_run (store->disk, copy_part, on_part_copied, store);
}

static void
on_retention_applied (const GError *error, gpointer data)
{
  ((HwStateStore *) data)->cleanup.backup_step = HW_BACKUP_SWEEPING;
}

/* A backup copies the file page by page, so deleted events must have left the file first. */
gboolean
hw_cleanup_back_up (HwStore *store, int fd, HwStoreDone done, gpointer user_data, GError **error)
{
  HwCleanup *self = &HW_STATE_STORE (store)->cleanup;

  if (self->backup_step != HW_BACKUP_NONE)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_BUSY, "another backup is in progress");
      return FALSE;
    }
  if (HW_STATE_STORE (store)->disk == NULL)
    {
      g_propagate_error (error, hw_error_new_stopping ());
      return FALSE;
    }
  self->backup_step = HW_BACKUP_QUEUED;
  self->fd = fd;
  self->done = done;
  self->user_data = user_data;
  hw_durable_note_closing (&HW_STATE_STORE (store)->durable);
  hw_commits_review (HW_STATE_STORE (store));
  hw_commits_wait (HW_STATE_STORE (store), TRUE, on_retention_applied, store);
  return TRUE;
}

/* --- Passes ---------------------------------------------------------------------------------- */

static void
note_failure (HwStateStore *store, const GError *error, gint64 retry_us)
{
  HwCleanup *self = &store->cleanup;

  if (!self->has_warned && store->trouble == NULL)
    g_warning ("cannot erase deleted events from %s, will try again: %s", store->folder->path,
               error->message);
  self->has_warned = self->is_due = TRUE;
  self->next_us = g_get_monotonic_time () + retry_us;
}

static void
on_compacted (const GError *error, gpointer data)
{
  HwStateStore *store = data;
  HwCleanup *self = &store->cleanup;

  if (error == NULL && self->result.has_more)
    {
      hw_disk_compact (store->disk, &self->result, on_compacted, store);
      return;
    }
  self->is_running = FALSE;
  if (error != NULL)
    note_failure (store, error, self->result.is_converted ? PASS_INTERVAL_US : CONVERSION_RETRY_US);
  else
    self->has_warned = FALSE;
  if (error == NULL && store->engine != NULL)
    hw_metrics_set (store->engine->metrics, HW_METRIC_STORE_BYTES,
                    (gint64) self->result.file_bytes);
  /* A backup can go on after a failed pass if the file is converted (see HwRewrite), because the
   * free pages of such a file hold only zeros and reveal no deleted events. */
  if (self->backup_step != HW_BACKUP_COMPACTING)
    hw_cleanup_run (store);
  else if (error == NULL || self->result.is_converted)
    begin_copy (store);
  else
    end_backup (self, error->message);
}

/* Goes on with the pass if the tails and arrivals from before it are gone. */
static void
compact_if_filed (HwStateStore *store)
{
  HwCleanup *self = &store->cleanup;

  if (store->unfiled.start < self->file_before)
    return;
  self->file_before = 0;
  hw_disk_compact (store->disk, &self->result, on_compacted, store);
}

/* A backup fails with the pass, because the remaining arrivals may hold deleted events. */
static void
fail_filing (HwStateStore *store, const GError *error)
{
  HwCleanup *self = &store->cleanup;

  self->file_before = 0;
  self->is_running = FALSE;
  note_failure (store, error, PASS_INTERVAL_US);
  if (self->backup_step == HW_BACKUP_COMPACTING)
    end_backup (self, store->trouble->message);
}

/* A backup needs the filing too, so that its table `commits` has all earlier events. */
static void
begin_pass (HwStateStore *store)
{
  HwCleanup *self = &store->cleanup;

  if (self->is_due)
    self->next_us = g_get_monotonic_time () + PASS_INTERVAL_US;
  self->is_running = self->has_started = TRUE;
  self->result = (HwCompaction){ .has_deleted = self->is_due };
  if (self->is_due || self->backup_step == HW_BACKUP_COMPACTING)
    self->file_before = store->unfiled.end;
  self->is_due = FALSE;
  compact_if_filed (store);
  if (self->file_before > 0)
    hw_commits_begin (store);
}

static void
advance_backup (HwStateStore *store)
{
  HwCleanup *self = &store->cleanup;

  /* If the database file was deleted or replaced, copy it without waiting for the sweep. The backup
   * is the last chance to save the data, which only our open descriptor still reaches. */
  if (self->is_file_gone)
    begin_copy (store);
  else if (!hw_durable_is_sweeping (&store->durable, TRUE))
    {
      self->backup_step = HW_BACKUP_COMPACTING;
      begin_pass (store);
    }
  else if (store->trouble != NULL)
    end_backup (self, store->trouble->message);
}

void
hw_cleanup_run (HwStateStore *store)
{
  HwCleanup *self = &store->cleanup;

  if (self->is_running || self->backup_step == HW_BACKUP_COPYING || store->disk == NULL)
    return;
  if (self->backup_step == HW_BACKUP_SWEEPING)
    advance_backup (store);
  /* The first pass runs even if nothing was deleted, to finish the work of the previous run. */
  else if (store->trouble == NULL && store->loaded == NULL &&
           (!self->has_started || (self->is_due && g_get_monotonic_time () >= self->next_us)))
    begin_pass (store);
}

void
hw_cleanup_note_commit (HwStateStore *store, const GError *error)
{
  const HwTransaction *transaction = store->transaction;
  HwCleanup *self = &store->cleanup;

  self->is_file_gone = g_error_matches (error, G_IO_ERROR, G_IO_ERROR_NOT_FOUND);
  self->is_due |= error == NULL && transaction->has_deleted;
  /* Whoever closes a bus expects its events to be erased promptly, so the next pass need not wait
   * for the usual interval, unless passes are failing. */
  for (guint i = 0; i < transaction->parts->len && error == NULL; i++)
    if (((const HwPart *) g_ptr_array_index (transaction->parts, i))->is_deleted &&
        !self->has_warned)
      self->next_us = 0;
  if (self->file_before > 0 && error != NULL)
    fail_filing (store, error);
  else if (self->file_before > 0)
    compact_if_filed (store);
  /* Only a backup and the first pass proceed right after a commit. All other passes begin on the
   * periodic tick, so that several deletions share one pass. */
  if (self->backup_step != HW_BACKUP_NONE || !self->has_started)
    hw_cleanup_run (store);
}

void
hw_cleanup_clear (HwStateStore *store)
{
  if (store->cleanup.backup_step != HW_BACKUP_NONE)
    end_backup (&store->cleanup, "headwayd is shutting down");
}

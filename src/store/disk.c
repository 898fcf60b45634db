/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/disk.h"

#include "base/error.h"
#include "store/repair.h"

#include <glib/gstdio.h>

/* A repair copies the whole file, so one that has failed is not repeated sooner. */
#define REPAIR_PAUSE_US (60 * G_USEC_PER_SEC)

typedef struct
{
  HwDiskWork work;            /* nullable: the job is a commit */
  HwTransaction *transaction; /* borrowed, nullable */
  HwStoreDone done;
  gpointer data; /* borrowed */
  GError *error; /* owned, nullable */
} Job;

typedef struct
{
  int fd; /* borrowed */
  gint64 offset;
  gboolean is_done;
  HwStoreDone done; /* nullable: no backup is being made */
  gpointer data;    /* borrowed */
} Backup;

struct _HwDisk
{
  GThreadPool *thread;   /* owned */
  GAsyncQueue *finished; /* owned, of Job (owned) */
  GSource *source;       /* owned: answers the finished jobs */
  Backup backup;

  /* These belong to the thread. */
  HwFolder *folder; /* borrowed */
  char *path;       /* owned */
  HwSqlite *sqlite; /* owned, nullable: the file could not be opened yet */
  gint64 next_repair_us;
  gboolean has_committed;
};

/* --- In the thread --------------------------------------------------------------------------- */

static gboolean
try_work (HwDisk *self, HwDiskWork work, gpointer data, GError **error)
{
  if (self->sqlite == NULL)
    self->sqlite = hw_sqlite_open (self->path, TRUE, error);
  return self->sqlite != NULL && work (self->sqlite, data, error);
}

static gboolean
work_or_repair (HwDisk *self, HwDiskWork work, gpointer data, GError **error)
{
  g_autoptr (GError) failure = NULL;

  if (try_work (self, work, data, &failure))
    return TRUE;
  if (!g_error_matches (failure, G_IO_ERROR, G_IO_ERROR_INVALID_DATA) ||
      g_get_monotonic_time () < self->next_repair_us)
    {
      g_propagate_error (error, g_steal_pointer (&failure));
      return FALSE;
    }
  g_clear_pointer (&self->sqlite, hw_sqlite_free);
  if (hw_repair (self->path, failure->message, error) && try_work (self, work, data, error))
    return TRUE;
  self->next_repair_us = g_get_monotonic_time () + REPAIR_PAUSE_US;
  return FALSE;
}

static gboolean
write_transaction (HwSqlite *sqlite, gpointer transaction, GError **error)
{
  return hw_transaction_commit (transaction, sqlite, error);
}

static void
commit (HwDisk *self, HwTransaction *transaction, GError **error)
{
  guint64 serial = self->folder->serial + 1;

  hw_records_put_number (transaction->records, "", HW_RECORD_SERIAL, serial);
  if (!work_or_repair (self, write_transaction, transaction, error))
    {
      transaction->may_use_ids = hw_folder_give_up_marks (self->folder);
      return;
    }
  transaction->may_use_ids = TRUE;
  hw_folder_confirm (self->folder, serial);
  if (!self->has_committed)
    hw_folder_delete_old_table (self->folder);
  self->has_committed = TRUE;
}

static void
run_job (gpointer data, gpointer user_data)
{
  HwDisk *self = user_data;
  Job *job = data;

  if (job->work != NULL)
    work_or_repair (self, job->work, job->data, &job->error);
  else
    commit (self, job->transaction, &job->error);
  g_async_queue_push (self->finished, job);
  g_source_set_ready_time (self->source, 0);
}

/* --- On the main loop ------------------------------------------------------------------------ */

static void
job_free (gpointer data)
{
  Job *self = data;

  g_clear_error (&self->error);
  g_free (self);
}

static gboolean
answer_jobs (GSource *source, GSourceFunc unused, gpointer user_data)
{
  HwDisk *self = user_data;

  g_source_set_ready_time (source, -1);
  for (int n = g_async_queue_length (self->finished); n > 0; n--)
    {
      Job *job = g_async_queue_pop (self->finished);

      job->done (job->error, job->data);
      job_free (job);
    }
  return G_SOURCE_CONTINUE;
}

void
hw_disk_run (HwDisk *self, HwDiskWork work, HwStoreDone done, gpointer data)
{
  const Job job = { .work = work, .done = done, .data = data };

  g_thread_pool_push (self->thread, g_memdup2 (&job, sizeof job), NULL);
}

void
hw_disk_commit (HwDisk *self, HwTransaction *transaction, HwStoreDone done, gpointer data)
{
  const Job job = { .transaction = transaction, .done = done, .data = data };

  g_thread_pool_push (self->thread, g_memdup2 (&job, sizeof job), NULL);
}

/* --- Backup ---------------------------------------------------------------------------------- */

/* @reason: (nullable): why there is no copy. */
static void
end_backup (HwDisk *self, const char *reason)
{
  HwStoreDone done = g_steal_pointer (&self->backup.done);
  g_autoptr (GError) error = NULL;

  if (reason != NULL)
    error = g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE, reason);
  done (error, self->backup.data);
}

static gboolean
copy_part (HwSqlite *sqlite, gpointer data, GError **error)
{
  Backup *backup = &((HwDisk *) data)->backup;

  return hw_sqlite_copy (sqlite, backup->fd, &backup->offset, &backup->is_done, error);
}

static void
on_part_copied (const GError *error, gpointer data)
{
  HwDisk *self = data;

  if (error != NULL || self->backup.is_done)
    end_backup (self, error != NULL ? error->message : NULL);
  else
    hw_disk_run (self, copy_part, on_part_copied, self);
}

gboolean
hw_disk_back_up (HwDisk *self, int fd, HwStoreDone done, gpointer data, GError **error)
{
  if (self->backup.done != NULL)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_BUSY, "another backup is in progress");
      return FALSE;
    }
  self->backup = (Backup){ .fd = fd, .done = done, .data = data };
  hw_disk_run (self, copy_part, on_part_copied, self);
  return TRUE;
}

/* --- Start and end --------------------------------------------------------------------------- */

static gboolean
read_records (HwSqlite *sqlite, gpointer data, GError **error)
{
  HwRecords **records = data;

  *records = hw_sqlite_read_records (sqlite, error);
  return *records != NULL;
}

HwDisk *
hw_disk_open (HwFolder *folder, HwRecords **records, GError **error)
{
  static GSourceFuncs funcs = { .dispatch = answer_jobs };
  HwDisk *self = g_new0 (HwDisk, 1);
  GStatBuf status;

  self->folder = folder;
  self->path = g_build_filename (folder->path, "headway.db", NULL);
  self->thread = g_thread_pool_new (run_job, self, 1, TRUE, NULL);
  self->finished = g_async_queue_new_full (job_free);
  self->source = g_source_new (&funcs, sizeof (GSource));
  g_source_set_static_name (self->source, "headway store");
  g_source_set_callback (self->source, NULL, self, NULL);
  g_source_attach (self->source, NULL);
  /* The first commit creates the file, so that headwayd starts on a full disk too. */
  if (g_stat (self->path, &status) < 0 || status.st_size == 0)
    *records = hw_records_new ();
  else if (!work_or_repair (self, read_records, records, error))
    {
      g_prefix_error (error, "%s: ", self->path);
      g_clear_pointer (&self, hw_disk_free);
    }
  return self;
}

void
hw_disk_free (HwDisk *self)
{
  g_thread_pool_free (self->thread, FALSE, TRUE);
  if (self->backup.done != NULL)
    end_backup (self, "headwayd is shutting down");
  g_source_destroy (self->source);
  g_source_unref (self->source);
  g_async_queue_unref (self->finished);
  g_clear_pointer (&self->sqlite, hw_sqlite_free);
  g_free (self->path);
  g_free (self);
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/rewrite.h"

#include "store/appends.h"

#include <errno.h>
#include <glib/gstdio.h>
#include <sys/statvfs.h>

#define STEP_BYTES ((gsize) 1024 * 1024)

struct _HwRewrite
{
  char *path;      /* owned */
  HwSqlite *to;    /* owned; NULL when done. Has a transaction open between steps */
  GArray *heads;   /* owned, of HwHead: the logs left to copy, as they were at the start */
  guint64 after;   /* the last id that was copied from the last log in `heads` */
  GError *failure; /* owned, nullable */
};

/* Fails unless the copy fits on the disk, because a full disk would stop the publishers. */
static gboolean
check_space (HwSqlite *from, const char *path, GError **error)
{
  g_autofree char *folder = g_path_get_dirname (path);
  g_autofree char *size = NULL;
  struct statvfs status;
  guint64 used;

  hw_sqlite_measure (from, &used);
  used += used / 8;
  if (statvfs (folder, &status) < 0)
    return hw_set_io_error (error, errno, "cannot get the free space of %s", folder);
  if (status.f_blocks == 0 || (guint64) status.f_bavail * status.f_frsize >= used)
    return TRUE;
  size = g_format_size (used);
  return hw_set_io_error (error, ENOSPC, "converting the database needs %s of free space", size);
}

HwRewrite *
hw_rewrite_new (HwSqlite *from, const char *path, GError **error)
{
  g_autoptr (HwRewrite) self = g_new0 (HwRewrite, 1);
  g_autoptr (HwRecords) records = NULL;

  self->path = g_strdup (path);
  self->heads = g_array_new (FALSE, FALSE, sizeof (HwHead));
  if (!check_space (from, path, error) || (records = hw_load_records (from, NULL, error)) == NULL)
    return NULL;
  for (HwRecordIter at = { records, "head/" }; hw_record_iter_next (&at);)
    {
      HwHead head = hw_head_load (records, g_ascii_strtoull (at.name, NULL, 10));

      /* A head that cannot be parsed does not say where its rows end. */
      if (!hw_head_is_valid (records, head.number))
        head.last_id = G_MAXINT64;
      if (head.number > 0)
        g_array_append_val (self->heads, head);
    }
  self->to = hw_sqlite_create (path, error);
  return self->to != NULL && hw_sqlite_begin (self->to, error) ? g_steal_pointer (&self) : NULL;
}

void
hw_rewrite_free (HwRewrite *self)
{
  g_clear_pointer (&self->to, hw_sqlite_free);
  g_unlink (self->path);
  g_array_unref (self->heads);
  g_clear_error (&self->failure);
  g_free (self->path);
  g_free (self);
}

void
hw_rewrite_repeat (HwRewrite *self, const HwTransaction *transaction)
{
  for (guint i = 0; i < transaction->parts->len && self->failure == NULL; i++)
    {
      const HwPart *part = g_ptr_array_index (transaction->parts, i);

      /* Changes of held events are not applied to the copy. They are rare in a file that is old
       * enough to need conversion, so the conversion fails and starts again later. */
      if (part->held_rows->len + part->released->len > 0)
        g_set_error_literal (&self->failure, G_IO_ERROR, G_IO_ERROR_BUSY,
                             "old jobs were finished while the database was being converted");
      else if (hw_sqlite_write_rows (self->to, part->rows, &self->failure) && part->swept_id > 0)
        hw_sqlite_delete_rows (self->to, part->head.number, part->swept_id, &self->failure);
    }
}

static gboolean
copy_rows (HwRewrite *self, HwSqlite *from, GError **error)
{
  for (gsize bytes = 0; bytes < STEP_BYTES && self->heads->len > 0;)
    {
      const HwHead *head = &g_array_index (self->heads, HwHead, self->heads->len - 1);
      g_autoptr (GArray) rows = hw_rows_new ();

      if (!hw_sqlite_read (from, head->number, self->after, STEP_BYTES / 4, rows, error) ||
          !hw_sqlite_write_rows (self->to, rows, error))
        return FALSE;
      for (guint i = 0; i < rows->len; i++)
        {
          bytes += g_array_index (rows, HwRow, i).lines->len;
          self->after = g_array_index (rows, HwRow, i).last_id;
        }
      if (rows->len > 0 && self->after < head->last_id)
        continue;
      g_array_set_size (self->heads, self->heads->len - 1);
      self->after = 0;
    }
  return TRUE;
}

gboolean
hw_rewrite_step (HwRewrite *self, HwSqlite *from, gboolean *is_done, GError **error)
{
  g_autoptr (HwRecords) records = NULL;

  *is_done = FALSE;
  if (self->failure != NULL)
    {
      g_propagate_error (error, g_error_copy (self->failure));
      return FALSE;
    }
  if (!copy_rows (self, from, error))
    return FALSE;
  /* Each step syncs, because one sync at the end would hold up the publishers for a long time. */
  if (self->heads->len > 0)
    return hw_sqlite_end (self->to, TRUE, error) && hw_sqlite_begin (self->to, error);
  records = hw_sqlite_read_records (from, error);
  if (records == NULL || !hw_sqlite_check_indexes (from, error) ||
      !hw_sqlite_end (self->to, hw_sqlite_write_records (self->to, records, error), error) ||
      !hw_sqlite_empty_wal (from, error))
    return FALSE;
  g_clear_pointer (&self->to, hw_sqlite_free);
  *is_done = TRUE;
  return TRUE;
}

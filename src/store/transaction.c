/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/transaction.h"

/* Retention removes so much more than it must, so that few small commits have that work. */
#define TRIM_AHEAD_BYTES (16 * 1024)

static void
part_free (gpointer data)
{
  HwPart *self = data;

  g_array_unref (self->rows);
  g_free (self);
}

HwTransaction *
hw_transaction_new (void)
{
  HwTransaction *self = g_new0 (HwTransaction, 1);

  self->records = hw_records_new ();
  self->parts = g_ptr_array_new_with_free_func (part_free);
  self->max_bytes = G_MAXUINT64;
  return self;
}

void
hw_transaction_free (HwTransaction *self)
{
  g_tree_unref (self->records);
  g_ptr_array_unref (self->parts);
  g_free (self);
}

HwPart *
hw_transaction_add_part (HwTransaction *self, HwPart part)
{
  HwPart *copy = g_memdup2 (&part, sizeof part);

  copy->rows = hw_rows_new ();
  g_ptr_array_add (self->parts, copy);
  return copy;
}

gboolean
hw_part_must_trim (const HwPart *self)
{
  guint64 bytes = hw_head_get_bytes (&self->head);

  return bytes > self->keep_bytes || (bytes > 0 && self->head.first_us < self->expired_us);
}

static gboolean
write_part (HwPart *part, HwRecords *records, HwSqlite *sqlite, GError **error)
{
  guint64 max_bytes = part->keep_bytes - MIN (part->keep_bytes, TRIM_AHEAD_BYTES);

  if (!hw_sqlite_write_rows (sqlite, part->rows, error))
    return FALSE;
  if (hw_part_must_trim (part))
    {
      part->must_sweep = TRUE;
      if (!hw_sqlite_trim (sqlite, &part->head, max_bytes, part->expired_us, error))
        return FALSE;
    }
  if (part->must_sweep && !hw_sqlite_sweep (sqlite, &part->head, &part->must_sweep, error))
    return FALSE;
  if (!part->is_deleted || part->must_sweep)
    {
      hw_head_save (&part->head, records);
      return TRUE;
    }
  hw_records_put (records, NULL, "head/%" G_GUINT64_FORMAT, part->head.number);
  return hw_sqlite_delete_records (sqlite, part->head.number, error);
}

static gboolean
write_all (HwTransaction *self, HwSqlite *sqlite, GError **error)
{
  g_autoptr (HwRecords) heads = hw_records_new ();

  if (!hw_sqlite_write_records (sqlite, self->records, error))
    return FALSE;
  for (guint i = 0; i < self->parts->len; i++)
    if (!write_part (g_ptr_array_index (self->parts, i), heads, sqlite, error))
      return FALSE;
  return hw_sqlite_write_records (sqlite, heads, error);
}

gboolean
hw_transaction_commit (HwTransaction *self, HwSqlite *sqlite, GError **error)
{
  hw_sqlite_set_max_bytes (sqlite, self->max_bytes);
  if (!hw_sqlite_begin (sqlite, error) ||
      !hw_sqlite_end (sqlite, write_all (self, sqlite, error), error))
    return FALSE;
  self->file_bytes = hw_sqlite_measure (sqlite, &self->used_bytes);
  return TRUE;
}

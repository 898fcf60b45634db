/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/appends.h"

#include <string.h>

/* At either limit, the next transaction writes the deferred records. That bounds its work, and the
 * number of rows that headwayd has to read at startup to reconstruct them. */
#define DEFERRED_ROWS_MAX    256
#define DEFERRED_RECORDS_MAX 2048

#define READ_BYTES ((gsize) 1024 * 1024)

void
hw_appends_init (HwAppends *self)
{
  *self = (HwAppends){ hw_records_new () };
}

void
hw_appends_clear (HwAppends *self)
{
  g_clear_pointer (&self->deferred, g_tree_unref);
}

/* --- Writing --------------------------------------------------------------------------------- */

/* Returns: (transfer none) (nullable): the only part of @transaction, if it just adds one row. */
static HwPart *
get_appending_part (const HwTransaction *transaction)
{
  HwPart *part = transaction->parts->len == 1 ? g_ptr_array_index (transaction->parts, 0) : NULL;

  return part != NULL && part->rows->len == 1 && !part->must_sweep && !hw_part_must_trim (part) &&
             part->held_rows->len + part->released->len == 0
           ? part
           : NULL;
}

/* Encodes the changed idempotency keys in @records into the only row of @part. Each line has the id
 * of a key's record and, unless the record is deleted, a space and its text.
 *
 * Returns FALSE if @records has other changes too, or if the keys would be larger than the events
 * of the row. Retention counts only the events, so larger keys would take too much uncounted
 * space. */
static gboolean
put_keys_into_row (HwRecords *records, HwPart *part)
{
  HwRow *row = &g_array_index (part->rows, HwRow, 0);
  g_autofree char *prefix = g_strdup_printf (HW_RECORDS_OF_KEYS, row->number);
  g_autoptr (GString) keys = g_string_new (NULL);
  int n = 0;

  for (HwRecordIter at = { records, prefix }; hw_record_iter_next (&at); n++)
    {
      g_string_append (keys, at.name + strspn (at.name, "0"));
      if (at.text != NULL)
        g_string_append (g_string_append_c (keys, ' '), at.text);
      g_string_append_c (keys, '\n');
    }
  if (n < g_tree_nnodes (records) || keys->len > row->lines->len)
    return FALSE;
  part->head.key_bytes += keys->len;
  row->keys = g_steal_pointer (&keys);
  return TRUE;
}

void
hw_appends_prepare (HwAppends *self,
                    HwTransaction *transaction,
                    guint64 serial,
                    gboolean may_append)
{
  HwPart *part = get_appending_part (transaction);

  transaction->is_append = may_append && part != NULL && self->n_rows < DEFERRED_ROWS_MAX &&
                           g_tree_nnodes (self->deferred) < DEFERRED_RECORDS_MAX &&
                           put_keys_into_row (transaction->records, part);
  if (transaction->is_append)
    return;
  hw_records_complete (transaction->records, self->deferred);
  hw_records_put_number (transaction->records, "", HW_RECORD_SERIAL, serial);
}

void
hw_appends_confirm (HwAppends *self, const HwTransaction *transaction)
{
  if (!transaction->is_append)
    {
      self->n_rows = 0;
      g_tree_remove_all (self->deferred);
      return;
    }
  self->n_rows++;
  hw_head_save (&((HwPart *) g_ptr_array_index (transaction->parts, 0))->head, self->deferred);
  for (HwRecordIter at = { transaction->records, "" }; hw_record_iter_next (&at);)
    g_tree_insert (self->deferred, g_strdup (at.name), g_strdup (at.text));
}

/* --- Reading --------------------------------------------------------------------------------- */

static void
take_keys_from_row (const HwRow *row, HwRecords *changes)
{
  g_auto (GStrv) lines = g_strsplit (row->keys != NULL ? row->keys->str : "", "\n", -1);

  for (char **line = lines; *line != NULL && **line != '\0'; line++)
    {
      char *rest;
      guint64 id = g_ascii_strtoull (*line, &rest, 10);

      hw_log_records_put_key (id, *rest == ' ' ? g_strdup (rest + 1) : NULL,
                              &(HwLogRecords){ changes, row->number });
    }
}

/* Reads the rows that appends have written after the stored @head, and adds the changes of records
 * that they imply to @changes. @serial: (inout): grows by one for each row, because each row was
 * one transaction. */
static gboolean
catch_up (HwSqlite *sqlite, HwHead head, HwRecords *changes, guint64 *serial, GError **error)
{
  for (;;)
    {
      g_autoptr (GArray) rows = hw_rows_new ();

      if (!hw_sqlite_read (sqlite, head.number, head.last_id, READ_BYTES, rows, error))
        return FALSE;
      if (rows->len == 0)
        return TRUE;
      for (guint i = 0; i < rows->len; i++)
        {
          hw_head_extend (&head, &g_array_index (rows, HwRow, i));
          take_keys_from_row (&g_array_index (rows, HwRow, i), changes);
        }
      hw_head_save (&head, changes);
      *serial += rows->len;
    }
}

/* If an appended row is missing or damaged, the reconstructed serial number is too low. The store
 * then starts new epochs, as for any database that is out of date, so the ids of that row are not
 * reused. */
HwRecords *
hw_load_records (HwSqlite *sqlite, HwAppends *appends, GError **error)
{
  g_autoptr (HwRecords) records = hw_sqlite_read_records (sqlite, error);
  g_autoptr (HwRecords) changes = hw_records_new ();
  guint64 serial, number;

  if (records == NULL || !hw_sqlite_check_indexes (sqlite, error))
    return NULL;
  serial = hw_records_get_number (records, HW_RECORD_SERIAL);
  for (HwRecordIter at = { records, "head/" }; hw_record_iter_next (&at);)
    if (g_ascii_string_to_unsigned (at.name, 10, 1, G_MAXINT64, &number, NULL) &&
        hw_head_is_valid (records, number) &&
        !catch_up (sqlite, hw_head_load (records, number), changes, &serial, error))
      return NULL;
  for (HwRecordIter at = { changes, "" }; hw_record_iter_next (&at);)
    if (at.text != NULL)
      g_tree_insert (records, g_strdup (at.name), g_strdup (at.text));
    else
      g_tree_remove (records, at.name);
  if (g_tree_lookup (records, HW_RECORD_SERIAL) != NULL)
    hw_records_put_number (records, "", HW_RECORD_SERIAL, serial);
  if (appends != NULL)
    hw_records_complete (appends->deferred, changes);
  return g_steal_pointer (&records);
}

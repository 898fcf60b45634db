/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/appends.h"

#include <string.h>

/* A transaction that could exceed one of these limits writes all deferred records. That bounds its
 * work, and the rows that headwayd has to read at startup to reconstruct the records. */
#define DEFERRED_ROWS_MAX    8192
#define DEFERRED_RECORDS_MAX 8192
#define DEFERRED_BYTES_MAX   ((guint64) 16 * 1024 * 1024)

#define READ_BYTES ((gsize) 1024 * 1024)

void
hw_appends_init (HwAppends *self)
{
  *self = (HwAppends){
    .deferred = hw_records_new (),
    .rows_by_head = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL),
  };
}

void
hw_appends_clear (HwAppends *self)
{
  g_clear_pointer (&self->deferred, g_tree_unref);
  g_clear_pointer (&self->rows_by_head, g_hash_table_unref);
}

/* --- Keys in rows ---------------------------------------------------------------------------- */

/* Moves the changed idempotency keys of the log of @part from @records into its only row. Each line
 * has the id of a key's record and, unless the record is deleted, a space and its text.
 *
 * Returns FALSE if the keys would be larger than the events of the row. Retention counts only the
 * events, so larger keys would take too much uncounted space. */
static gboolean
put_keys_into_row (HwRecords *records, HwPart *part)
{
  HwRow *row = &g_array_index (part->rows, HwRow, 0);
  g_autofree char *prefix = g_strdup_printf (HW_RECORDS_OF_KEYS, row->number);
  g_autoptr (GString) keys = g_string_new (NULL);

  for (HwRecordIter at = { records, prefix }; hw_record_iter_next (&at);)
    {
      g_string_append (keys, at.name + strspn (at.name, "0"));
      if (at.text != NULL)
        g_string_append (g_string_append_c (keys, ' '), at.text);
      g_string_append_c (keys, '\n');
    }
  if (keys->len > row->lines->len)
    return FALSE;
  for (HwRecordIter at = { records, prefix }; hw_record_iter_next (&at); at.node = NULL)
    g_tree_remove (records, g_tree_node_key (at.node));
  part->head.key_bytes += keys->len;
  row->keys = g_steal_pointer (&keys);
  return TRUE;
}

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

/* --- Writing --------------------------------------------------------------------------------- */

/* Returns: (transfer none) (nullable): the row of @part, if it does nothing but add that row. */
static const HwRow *
get_only_row (const HwPart *part)
{
  const HwRow *row = (const HwRow *) part->rows->data;

  return part->rows->len == 1 && row->last_id == part->head.last_id && !part->must_sweep &&
             !hw_part_must_trim (part) && part->held_rows->len + part->released->len == 0
           ? row
           : NULL;
}

/* Whether the limits hold even if every part of @transaction that can be an append becomes one. */
static gboolean
has_room (const HwAppends *self, const HwTransaction *transaction)
{
  guint64 bytes = self->bytes;

  for (guint i = 0; i < transaction->parts->len; i++)
    {
      const HwRow *row = get_only_row (g_ptr_array_index (transaction->parts, i));

      /* The keys can be as large as the lines. */
      if (row != NULL)
        bytes += 2 * row->lines->len + row->facts->len;
    }
  /* A small store defers less. Otherwise the records might not fit into the space that it keeps
   * free, and every further transaction would fail. */
  return bytes <= MIN (DEFERRED_BYTES_MAX, transaction->max_bytes / 64) &&
         self->n_rows + transaction->parts->len <= DEFERRED_ROWS_MAX &&
         g_tree_nnodes (self->deferred) + g_tree_nnodes (transaction->records) <=
           DEFERRED_RECORDS_MAX;
}

static guint
count_rows (const HwAppends *self, const char *head_name)
{
  return GPOINTER_TO_UINT (g_hash_table_lookup (self->rows_by_head, head_name));
}

/* Copies the deferred records of log @number to @due, unless they are there already. Returns: the
 * number of rows from which the copied records derive. */
static guint
copy_deferred (const HwAppends *self, guint64 number, HwRecords *due)
{
  g_autofree char *head = g_strdup_printf (HW_RECORD_HEAD, number);
  g_autofree char *prefix = NULL;

  if (count_rows (self, head) == 0 || g_tree_lookup (due, head) != NULL)
    return 0;
  prefix = g_strdup_printf (HW_RECORDS_OF_KEYS, number);
  g_tree_insert (due, g_strdup (head), g_strdup (g_tree_lookup (self->deferred, head)));
  for (HwRecordIter at = { self->deferred, prefix }; hw_record_iter_next (&at);)
    g_tree_insert (due, g_strdup (g_tree_node_key (at.node)), g_strdup (at.text));
  return count_rows (self, head);
}

/* Marks the appends of @transaction, and adds the deferred records of the other logs that it
 * changes. Returns: the number of earlier rows that stay deferred. */
static guint
defer_records (const HwAppends *self, HwTransaction *transaction)
{
  g_autoptr (HwRecords) due = hw_records_new ();
  guint n_rows = self->n_rows;

  for (guint i = 0; i < transaction->parts->len; i++)
    {
      HwPart *part = g_ptr_array_index (transaction->parts, i);

      part->is_append =
        get_only_row (part) != NULL && put_keys_into_row (transaction->records, part);
      if (!part->is_append)
        n_rows -= copy_deferred (self, part->head.number, due);
    }
  /* A start applies the keys in deferred rows on top of the records. So a log that forgets a key
   * without adding a row needs its head stored too, or a crash would bring the key back. */
  for (HwRecordIter at = { transaction->records, "log/" }; n_rows > 0 && hw_record_iter_next (&at);)
    if (g_str_has_prefix (at.name + strspn (at.name, "0123456789"), "/key/"))
      n_rows -= copy_deferred (self, g_ascii_strtoull (at.name, NULL, 10), due);
  hw_records_complete (transaction->records, due);
  return n_rows;
}

guint64
hw_appends_prepare (HwAppends *self, HwTransaction *transaction, guint64 serial, gboolean may_defer)
{
  guint n_earlier = 0, n_appends = 0;

  if (may_defer && has_room (self, transaction))
    n_earlier = defer_records (self, transaction);
  else
    hw_records_complete (transaction->records, self->deferred);
  for (guint i = 0; i < transaction->parts->len; i++)
    n_appends += ((const HwPart *) g_ptr_array_index (transaction->parts, i))->is_append ? 1 : 0;
  if (may_defer && n_appends > 0 && n_appends == transaction->parts->len &&
      g_tree_nnodes (transaction->records) == 0)
    return serial + n_appends;
  hw_records_put_number (transaction->records, "", HW_RECORD_SERIAL, serial + 1 - n_earlier);
  return serial + 1 + n_appends;
}

static void
add_append (HwAppends *self, const HwPart *part)
{
  const HwRow *row = &g_array_index (part->rows, HwRow, 0);
  char *head = g_strdup_printf (HW_RECORD_HEAD, row->number);

  g_hash_table_insert (self->rows_by_head, head, GUINT_TO_POINTER (count_rows (self, head) + 1));
  self->n_rows++;
  self->bytes += row->lines->len + row->facts->len + row->keys->len;
  hw_head_save (&part->head, self->deferred);
  take_keys_from_row (row, self->deferred);
}

void
hw_appends_confirm (HwAppends *self, const HwTransaction *transaction)
{
  for (HwRecordIter at = { transaction->records, "" }; hw_record_iter_next (&at);)
    if (g_tree_remove (self->deferred, at.name))
      {
        self->n_rows -= count_rows (self, at.name);
        g_hash_table_remove (self->rows_by_head, at.name);
      }
  if (self->n_rows == 0)
    self->bytes = 0;
  for (guint i = 0; i < transaction->parts->len; i++)
    if (((const HwPart *) g_ptr_array_index (transaction->parts, i))->is_append)
      add_append (self, g_ptr_array_index (transaction->parts, i));
}

/* --- Reading --------------------------------------------------------------------------------- */

/* Reads the rows that appends have written after the stored @head, and adds the changes of records
 * that they imply to @changes. @serial: (inout): grows by one for each row. @lacks_end: (inout): is
 * set if the last of these rows is damaged. */
static gboolean
catch_up (HwSqlite *sqlite,
          HwHead head,
          HwRecords *changes,
          guint64 *serial,
          gboolean *lacks_end,
          GError **error)
{
  for (;;)
    {
      g_autoptr (GArray) rows = hw_rows_new ();

      if (!hw_sqlite_read (sqlite, head.number, head.last_id, READ_BYTES, rows, error))
        return FALSE;
      if (rows->len == 0)
        return hw_sqlite_find_next_row (sqlite, &head, lacks_end, error);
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
 * reused. But the file `lock` can lag behind after a crash, which would hide a low number. So the
 * serial number is left out if a log visibly ends in a damaged row, which has the same effect. */
HwRecords *
hw_load_records (HwSqlite *sqlite, HwAppends *appends, GError **error)
{
  g_autoptr (HwRecords) records = hw_sqlite_read_records (sqlite, error);
  g_autoptr (HwRecords) changes = hw_records_new ();
  gboolean lacks_end = FALSE;
  guint64 serial, number;

  if (records == NULL || !hw_sqlite_check_indexes (sqlite, error))
    return NULL;
  serial = hw_records_get_number (records, HW_RECORD_SERIAL);
  for (HwRecordIter at = { records, "head/" }; hw_record_iter_next (&at);)
    if (g_ascii_string_to_unsigned (at.name, 10, 1, G_MAXINT64, &number, NULL) &&
        hw_head_is_valid (records, number) &&
        !catch_up (sqlite, hw_head_load (records, number), changes, &serial, &lacks_end, error))
      return NULL;
  for (HwRecordIter at = { changes, "" }; hw_record_iter_next (&at);)
    if (at.text != NULL)
      g_tree_insert (records, g_strdup (at.name), g_strdup (at.text));
    else
      g_tree_remove (records, at.name);
  if (lacks_end)
    g_tree_remove (records, HW_RECORD_SERIAL);
  if (g_tree_lookup (records, HW_RECORD_SERIAL) != NULL)
    hw_records_put_number (records, "", HW_RECORD_SERIAL, serial);
  if (appends != NULL)
    hw_records_complete (appends->deferred, changes);
  return g_steal_pointer (&records);
}

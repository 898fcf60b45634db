/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/rings.h"

#include "store/transaction.h"

#include <errno.h>
#include <glib/gstdio.h>
#include <string.h>

#define FILE_NAME "rings.db"

struct _HwRings
{
  HwSqlite *sqlite;   /* owned */
  HwRecords *records; /* owned */
};

/* --- Saving --------------------------------------------------------------------------------- */

/* Logs of buses in memory. (transfer container) */
static GPtrArray *
list_logs (HwEngine *engine)
{
  g_autoptr (GPtrArray) buses = hw_engine_list_all (engine);
  GPtrArray *logs = g_ptr_array_new ();

  for (guint i = 0; i < buses->len; i++)
    {
      HwLog *log = ((HwBus *) g_ptr_array_index (buses, i))->log;

      if (log->options.storage == HW_STORAGE_MEMORY)
        g_ptr_array_add (logs, log);
    }
  return logs;
}

/* Returns: the bytes that each bus may save, so that all together save at most @max_bytes. Small
 * rings stay whole, whatever a large one holds. */
static guint64
share (GPtrArray *logs, guint64 max_bytes)
{
  guint64 low = 0, high = max_bytes;

  while (low < high)
    {
      guint64 middle = high - (high - low) / 2;
      guint64 sum = 0;

      for (guint i = 0; i < logs->len; i++)
        sum += MIN (((const HwLog *) g_ptr_array_index (logs, i))->ring.bytes, middle);
      if (sum <= max_bytes)
        low = middle;
      else
        high = middle - 1;
    }
  return low;
}

/* Adds @log with its last events, up to @max_bytes. */
static void
add_log (HwTransaction *transaction, const HwLog *log, guint64 max_bytes)
{
  HwHead head = { .number = transaction->parts->len + 1 };
  HwPart *part;
  guint64 first_id = log->last_id + 1;
  guint64 bytes = 0;
  HwEvent *event;

  while ((event = hw_log_lookup (log, first_id - 1)) != NULL &&
         bytes + hw_event_get_size (event) <= max_bytes)
    {
      bytes += hw_event_get_size (event);
      first_id--;
    }
  head.last_id = first_id - 1;
  hw_head_empty (&head);
  part = hw_transaction_add_part (transaction, (HwPart){ .head = head, .keep_bytes = G_MAXUINT64 });
  for (guint64 id = first_id; id <= log->last_id; id++)
    hw_rows_add (part->rows, &part->head, hw_log_lookup (log, id));
  hw_records_put_bus (transaction->records, log, &log->options, head.number, log->last_id);
  hw_log_records_put_all (&(HwLogRecords){ transaction->records, head.number }, log);
}

void
hw_rings_save (const char *folder, HwEngine *engine, guint64 max_bytes)
{
  g_autofree char *path = g_build_filename (folder, FILE_NAME, NULL);
  g_autofree char *new_path = g_strconcat (path, ".new", NULL);
  g_autoptr (GPtrArray) logs = list_logs (engine);
  g_autoptr (HwTransaction) transaction = hw_transaction_new ();
  g_autoptr (HwSqlite) sqlite = NULL;
  g_autoptr (GError) error = NULL;
  guint64 each = share (logs, max_bytes);

  if (logs->len == 0)
    return;
  for (guint i = 0; i < logs->len; i++)
    add_log (transaction, g_ptr_array_index (logs, i), each);
  g_mkdir_with_parents (folder, 0700);
  g_unlink (new_path);
  sqlite = hw_sqlite_open (new_path, FALSE, &error);
  if (sqlite == NULL || !hw_transaction_commit (transaction, sqlite, &error) ||
      g_rename (new_path, path) < 0)
    g_warning ("cannot save the events of memory buses for the next start: %s",
               error != NULL ? error->message : g_strerror (errno));
  g_unlink (new_path);
}

/* --- Taking them back ----------------------------------------------------------------------- */

HwRings *
hw_rings_take (const char *folder)
{
  g_autofree char *path = g_build_filename (folder, FILE_NAME, NULL);
  g_autoptr (GError) error = NULL;
  HwRings *self;

  if (!g_file_test (path, G_FILE_TEST_EXISTS))
    return NULL;
  self = g_new0 (HwRings, 1);
  self->sqlite = hw_sqlite_open (path, FALSE, &error);
  if (self->sqlite != NULL)
    self->records = hw_sqlite_read_records (self->sqlite, &error);
  /* The open file can be read until it is closed. */
  g_unlink (path);
  if (error == NULL)
    return self;
  g_warning ("the events of the last run cannot be read: %s", error->message);
  hw_rings_free (self);
  return NULL;
}

void
hw_rings_free (HwRings *self)
{
  g_clear_pointer (&self->records, g_tree_unref);
  g_clear_pointer (&self->sqlite, hw_sqlite_free);
  g_free (self);
}

gboolean
hw_rings_find (HwRings *self, const char *name, HwBusRecord *record)
{
  g_autofree char *key = g_strconcat ("bus/", name, NULL);
  HwBusRecord saved;

  if (!hw_bus_record_parse (&saved, g_tree_lookup (self->records, key)) ||
      strcmp (saved.epoch, record->epoch) != 0)
    return FALSE;
  *record = saved;
  return TRUE;
}

void
hw_rings_fill (HwRings *self, guint64 number, HwLog *log)
{
  g_autoptr (GArray) rows = hw_rows_new ();
  g_autoptr (GPtrArray) events = NULL;

  /* After an error the ring stays empty, and readers are told of that. */
  hw_sqlite_read (self->sqlite, number, 0, G_MAXSIZE, rows, NULL);
  events = hw_rows_load (rows, log->system->table);
  hw_log_fill (log, events);
  if (log->last_id + 1 - log->ring.length > hw_head_load (self->records, number).first_id)
    g_warning ("some events of bus \"%s\" that were saved at the last stop are damaged", log->name);
  hw_log_records_load (&(HwLogRecords){ self->records, number }, log);
}

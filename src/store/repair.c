/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/repair.h"

#include "store/sqlite.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gstdio.h>
#include <sqlite3.h>
#include <string.h>
#include <unistd.h>

/* Behind a damaged page the search tries so many rows one by one, then in growing steps. */
#define SINGLE_STEPS 1024

/* Format 1 had a table of buses, and its keys stood in the rows. */
static const char records_of_format_1[] =
  "SELECT 'bus/' || name, printf ('%d %d %s %d 0 %s', max (number), start, epoch, creator, options)"
  " FROM bus WHERE NOT closed GROUP BY name"
  " UNION ALL SELECT printf ('log/%d/key/%016d', bus, last), keys FROM commits"
  " WHERE keys <> '' AND time / 1000000 > strftime ('%s') - 3600"
  " UNION ALL SELECT '" HW_RECORD_SERIAL "', 0";

/* FALSE: @db is not of format 1. */
static gboolean
convert_records (sqlite3 *db, HwRecords *records)
{
  sqlite3_stmt *statement = NULL;

  if (sqlite3_prepare_v2 (db, records_of_format_1, -1, &statement, NULL) != SQLITE_OK)
    return FALSE;
  while (sqlite3_step (statement) == SQLITE_ROW)
    hw_records_put (records, g_strdup ((const char *) sqlite3_column_text (statement, 1)), "%s",
                    sqlite3_column_text (statement, 0));
  return sqlite3_finalize (statement) == SQLITE_OK;
}

static void
rescue_records (sqlite3 *db, HwRecords *records)
{
  int n_records = hw_sqlite_scan_records (db, "records", records);
  int n_spares = hw_sqlite_scan_records (db, "spares", records);

  /* Without this record the next start knows that others may be missing too. */
  if (MAX (n_records, n_spares) != g_tree_nnodes (records))
    g_tree_remove (records, HW_RECORD_SERIAL);
}

/* Derives heads from the rows, for logs whose record is lost. The rows come oldest first. */
static void
extend_head (HwRecords *heads, const HwRow *row)
{
  HwHead head = hw_head_load (heads, row->number);

  if (head.last_id == 0)
    {
      head.first_id = row->last_id - row->count + 1;
      head.first_total = row->total - row->lines->len;
      head.first_us = row->time_us;
    }
  head.last_id = MAX (head.last_id, row->last_id);
  head.total = MAX (head.total, row->total);
  hw_head_save (&head, heads);
}

/* Copies rows until @statement ends or fails. @rowid: (inout): of the last row so far. */
static gboolean
copy_run (sqlite3_stmt *statement, gint64 *rowid, HwSqlite *to, HwRecords *heads, GError **error)
{
  while (sqlite3_step (statement) == SQLITE_ROW)
    {
      g_autoptr (GArray) rows = hw_rows_new ();

      if (!hw_sqlite_take_row (statement, rows))
        continue;
      *rowid = sqlite3_column_int64 (statement, sqlite3_column_count (statement) - 1);
      extend_head (heads, &g_array_index (rows, HwRow, 0));
      if (!hw_sqlite_write_rows (to, rows, error))
        return FALSE;
    }
  return TRUE;
}

/* Reads the table without its index, and searches for the next row behind each damaged place. */
static gboolean
copy_rows (sqlite3 *db, HwSqlite *to, HwRecords *heads, GError **error)
{
  sqlite3_stmt *statement = NULL;
  gint64 last = 0, skipped = 0;
  gboolean is_written = TRUE;

  sqlite3_prepare_v2 (db, "SELECT *, rowid FROM commits WHERE rowid > ?", -1, &statement, NULL);
  while (statement != NULL && is_written && last < (gint64) HW_ID_MAX - skipped)
    {
      gint64 reached = last;

      sqlite3_bind_int64 (statement, 1, last + skipped);
      is_written = copy_run (statement, &reached, to, heads, error);
      if (sqlite3_reset (statement) == SQLITE_OK)
        break;
      skipped = reached > last ? 0 : skipped + 1 + skipped / SINGLE_STEPS;
      last = MAX (last, reached);
    }
  sqlite3_finalize (statement);
  return is_written;
}

static gboolean
write_file (const char *path, sqlite3 *db, HwRecords *records, GError **error)
{
  g_autoptr (HwSqlite) to = hw_sqlite_open (path, FALSE, error);
  g_autoptr (HwRecords) heads = hw_records_new ();

  if (to == NULL || !hw_sqlite_begin (to, error) || !copy_rows (db, to, heads, error))
    return FALSE;
  hw_records_complete (records, heads);
  return hw_sqlite_end (to, hw_sqlite_write_records (to, records, error), error);
}

/* SQLite reads nothing of a file with a wrong header. These fields are the same in all our files:
 * magic, page size, versions and payload fractions; the schema format; the text encoding.
 * FALSE: the disk fails, so a copy would lack events that are not lost. */
static gboolean
mend_header (const char *path, GError **error)
{
  static const guint8 begin[] = "SQLite format 3\0\x10\0\2\2\0\x40\x20\x20";
  int fd = g_open (path, O_RDWR | O_CLOEXEC, 0);
  guint32 header[16];
  gssize length = fd >= 0 ? pread (fd, header, sizeof header, 0) : -1;

  memcpy (header, begin, sizeof begin - 1);
  header[11] = GUINT32_TO_BE (4);
  header[14] = GUINT32_TO_BE (SQLITE_UTF8);
  if (length == sizeof header)
    length = pwrite (fd, header, sizeof header, 0);
  if (length < 0)
    g_set_error_literal (error, G_IO_ERROR, G_IO_ERROR_FAILED, g_strerror (errno));
  if (fd >= 0)
    g_close (fd, NULL);
  return length >= 0;
}

/* An earlier damaged file stays, because it may have events that no other has. */
static char *
find_free_name (const char *path)
{
  char *name = g_strconcat (path, ".damaged", NULL);

  for (guint n = 2; g_file_test (name, G_FILE_TEST_EXISTS); n++)
    {
      g_free (name);
      name = g_strdup_printf ("%s.damaged-%u", path, n);
    }
  return name;
}

/* A link keeps the old file, so that @path has a database at every moment. */
static gboolean
replace_file (
  const char *path, const char *new_path, const char *kept, gboolean keeps_old, GError **error)
{
  g_autofree char *wal = g_strconcat (path, "-wal", NULL);
  g_autofree char *kept_wal = g_strconcat (kept, "-wal", NULL);

  if ((!keeps_old || link (path, kept) == 0 || g_rename (path, kept) == 0) &&
      (g_rename (wal, kept_wal) == 0 || errno == ENOENT) && g_rename (new_path, path) == 0)
    return TRUE;
  g_set_error (error, G_IO_ERROR, G_IO_ERROR_FAILED, "cannot replace the file: %s",
               g_strerror (errno));
  return FALSE;
}

gboolean
hw_repair (const char *path, const char *cause, GError **error)
{
  g_autofree char *new_path = g_strconcat (path, ".new", NULL);
  g_autofree char *kept = find_free_name (path);
  g_autoptr (HwRecords) records = hw_records_new ();
  gboolean is_upgrade, is_written;
  sqlite3 *db = NULL;

  if (!mend_header (path, error))
    return FALSE;
  /* With writable_schema, SQLite reads a file that is cut short or has a damaged schema. */
  sqlite3_open_v2 (path, &db, SQLITE_OPEN_READWRITE, NULL);
  sqlite3_exec (db, "PRAGMA locking_mode = EXCLUSIVE; PRAGMA writable_schema = ON", NULL, NULL,
                NULL);
  is_upgrade = convert_records (db, records);
  if (!is_upgrade)
    rescue_records (db, records);
  g_unlink (new_path);
  is_written = write_file (new_path, db, records, error);
  sqlite3_close (db);
  if (!is_written || !replace_file (path, new_path, kept, !is_upgrade, error))
    {
      g_unlink (new_path);
      g_prefix_error (error, "%s, and no new copy can be made: ", cause);
      return FALSE;
    }
  if (!is_upgrade)
    g_warning ("%s: %s. A new file has all that could be read; the old one is %s", path, cause,
               kept);
  return TRUE;
}

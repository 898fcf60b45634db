/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/backup.h"

#include "store/migrations.h"
#include "store/repair.h"
#include "store/sqlite.h"

#include <errno.h>
#include <fcntl.h>
#include <gio/gfiledescriptorbased.h>
#include <gio/gunixinputstream.h>
#include <glib/gstdio.h>
#include <sqlite3.h>
#include <string.h>
#include <unistd.h>

#define DATABASE_FILE "headway.db"
#define STAGED_FILE   "headway.db.new"

#define SQLITE_MAGIC "SQLite format 3"

/* Places in the header of an SQLite file, in words of 32 bits. */
#define WORD_PAGES       7
#define WORD_FORMAT      15
#define WORD_APPLICATION 17
#define HEADER_WORDS     25

/* --- Connections ----------------------------------------------------------------------------- */

/* A connection that, unlike HwSqlite, neither migrates its file nor needs to write to it. */
typedef struct
{
  HwVfs *vfs;  /* owned */
  sqlite3 *db; /* owned */
} Connection;

static void
connection_clear (Connection *self)
{
  sqlite3_close (self->db);
  g_clear_pointer (&self->vfs, hw_vfs_free);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (Connection, connection_clear)
G_DEFINE_AUTOPTR_CLEANUP_FUNC (sqlite3_stmt, sqlite3_finalize)

/* A failed system call takes precedence, because it says nothing about the file. */
static gboolean
set_damaged (Connection *self, const char *detail, GError **error)
{
  g_autofree char *text = g_utf8_make_valid (detail, -1);

  if (hw_vfs_check (self->vfs, error))
    g_set_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA, "the file is damaged (%s)",
                 g_strdelimit (text, "\n", ' '));
  return FALSE;
}

static gboolean
check_code (Connection *self, int code, GError **error)
{
  return code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE ||
         set_damaged (self, sqlite3_errmsg (self->db), error);
}

static gboolean
execute (Connection *self, const char *sql, GError **error)
{
  return check_code (self, sqlite3_exec (self->db, sql, NULL, NULL, NULL), error);
}

static gboolean
prepare (Connection *self, const char *sql, sqlite3_stmt **statement, GError **error)
{
  return check_code (self, sqlite3_prepare_v2 (self->db, sql, -1, statement, NULL), error);
}

/* @is_immutable: SQLite creates no file beside @path, and ignores a write-ahead log. */
static gboolean
connection_open (Connection *self, const char *path, gboolean is_immutable, GError **error)
{
  g_autofree char *escaped = g_uri_escape_string (path, NULL, FALSE);
  g_autofree char *uri = g_strdup_printf ("file:%s?immutable=%d", escaped, is_immutable);
  int mode = is_immutable ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE;

  self->vfs = hw_vfs_new ();
  if (sqlite3_open_v2 (uri, &self->db, mode | SQLITE_OPEN_URI, hw_vfs_get_name (self->vfs)) !=
      SQLITE_OK)
    return hw_set_io_error (error, sqlite3_system_errno (self->db), "cannot open the file");
  return execute (self, "PRAGMA locking_mode = EXCLUSIVE; PRAGMA cell_size_check = ON", error);
}

/* Moves the write-ahead log into the database. Closing the connection then deletes the log. */
static gboolean
checkpoint (Connection *self, GError **error)
{
  return execute (self, "PRAGMA synchronous = FULL; PRAGMA wal_checkpoint (TRUNCATE)", error);
}

/* --- Checking -------------------------------------------------------------------------------- */

void
hw_backup_clear (HwBackup *self)
{
  g_clear_pointer (&self->records, g_tree_unref);
  g_clear_pointer (&self->counts, g_tree_unref);
}

gboolean
hw_backup_check_alone (const char *path, GError **error)
{
  g_autofree char *wal = g_strconcat (path, "-wal", NULL);
  GStatBuf status;

  if (g_stat (wal, &status) < 0 || status.st_size == 0)
    return TRUE;
  g_set_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA,
               "the file is not a backup, because a part of it is in %s; let a headwayd run on "
               "that database, and use \"headway backup\"",
               wal);
  return FALSE;
}

gboolean
hw_backup_check_unmixed (const char *path, GError **error)
{
  g_autoptr (GMappedFile) file =
    hw_backup_check_alone (path, NULL) ? NULL : g_mapped_file_new (path, FALSE, NULL);

  if (file == NULL || g_mapped_file_get_length (file) <= HW_SQLITE_VERSIONS_OFFSET ||
      g_mapped_file_get_contents (file)[HW_SQLITE_VERSIONS_OFFSET] != HW_SQLITE_VERSION_WITHOUT_WAL)
    return TRUE;
  g_set_error_literal (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA,
                       "this is a backup, but the write-ahead log beside it is of the former "
                       "database; restore the backup with \"headwayd --restore=FILE\" instead");
  return FALSE;
}

/* Returns: (transfer full) (nullable): why a file of @size bytes with @header is unusable. */
static char *
find_header_fault (const guint32 *header, gint64 size)
{
  gint64 whole_size = (gint64) GUINT32_FROM_BE (header[WORD_PAGES]) * HW_PAGE_BYTES;
  guint32 format = GUINT32_FROM_BE (header[WORD_FORMAT]);
  guint32 application = GUINT32_FROM_BE (header[WORD_APPLICATION]);

  if (memcmp (header, SQLITE_MAGIC, sizeof SQLITE_MAGIC) != 0)
    return g_strdup (size == 0
                       ? "the file is empty"
                       : "the file is not a database; if it is compressed, unpack it first");
  if (format < HW_SQLITE_FORMAT_READABLE ||
      (application != HW_SQLITE_APPLICATION_ID && format != HW_SQLITE_FORMAT_READABLE))
    return g_strdup ("the file is a database, but not a backup of Headway");
  if (format > HW_SQLITE_FORMAT)
    return g_strdup_printf ("the file was written by a newer version of Headway (format %u, this "
                            "version reads up to %d); use the headwayd of that version",
                            format, HW_SQLITE_FORMAT);
  if (size < whole_size)
    return g_strdup_printf ("the file is cut short: it has %" G_GINT64_FORMAT
                            " of its %" G_GINT64_FORMAT " bytes",
                            size, whole_size);
  return NULL;
}

static gboolean
check_header (HwBackup *self, const char *path, GError **error)
{
  guint32 header[HEADER_WORDS] = { 0 };
  int fd = g_open (path, O_RDONLY | O_NONBLOCK | O_CLOEXEC, 0);
  g_autofree char *fault = NULL;
  struct stat status;

  if (fd < 0)
    return hw_set_io_error (error, errno, "cannot open the file");
  if (fstat (fd, &status) == 0 && !S_ISREG (status.st_mode))
    fault = g_strdup ("expected a regular file");
  else if (fstat (fd, &status) == 0 && read (fd, header, sizeof header) >= 0)
    fault = find_header_fault (header, status.st_size);
  else
    fault = g_strconcat ("cannot read the file: ", g_strerror (errno), NULL);
  g_close (fd, NULL);
  self->format = GUINT32_FROM_BE (header[WORD_FORMAT]);
  if (fault != NULL)
    g_set_error_literal (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA, fault);
  return fault == NULL;
}

static gboolean
check_structure (Connection *file, GError **error)
{
  g_autoptr (sqlite3_stmt) statement = NULL;
  const char *verdict;

  if (!prepare (file, "PRAGMA integrity_check (1)", &statement, error) ||
      !check_code (file, sqlite3_step (statement), error))
    return FALSE;
  verdict = (const char *) sqlite3_column_text (statement, 0);
  return g_str_equal (verdict, "ok") || set_damaged (file, verdict, error);
}

static gboolean
check_records (HwBackup *self, Connection *file, GError **error)
{
  int n = hw_sqlite_scan_records (file->db, self->format, "records", self->records);

  if (n != hw_sqlite_scan_records (file->db, self->format, "spares", self->records) ||
      n != g_tree_nnodes (self->records))
    return set_damaged (file, "a record is missing or has a wrong checksum", error);
  return g_tree_lookup (self->records, HW_RECORD_SERIAL) != NULL ||
         set_damaged (file, "it lacks the serial number that every backup has", error);
}

/* @by_log: the number of a log → the number of its events. */
static void
count_row (HwBackup *self, const HwRow *row, HwRecords *by_log)
{
  g_autofree char *log = g_strdup_printf ("%" G_GUINT64_FORMAT, row->number);

  hw_records_put_number (by_log, "", log, hw_records_get_number (by_log, log) + row->count);
  self->newest_us = MAX (self->newest_us, row->time_us);
}

static gboolean
check_rows (HwBackup *self, Connection *file, HwRecords *by_log, GError **error)
{
  g_autoptr (sqlite3_stmt) statement = NULL;
  int code;

  if (!prepare (file, "SELECT * FROM commits", &statement, error))
    return FALSE;
  while ((code = sqlite3_step (statement)) == SQLITE_ROW)
    {
      g_autoptr (GArray) rows = hw_rows_new ();

      if (!hw_sqlite_take_row (statement, rows))
        self->n_damaged++;
      else
        count_row (self, &g_array_index (rows, HwRow, 0), by_log);
    }
  return check_code (file, code, error);
}

/* An arrival stays until all of its rows are filed, so `commits` may have some of them too. */
static gboolean
is_filed (sqlite3_stmt *lookup, const HwRow *row)
{
  sqlite3_reset (lookup);
  sqlite3_bind_int64 (lookup, 1, (gint64) row->number);
  sqlite3_bind_int64 (lookup, 2, (gint64) row->last_id);
  return sqlite3_step (lookup) == SQLITE_ROW && sqlite3_column_int (lookup, 0) != 0;
}

static gboolean
check_arrivals (HwBackup *self, Connection *file, HwRecords *by_log, GError **error)
{
  g_autoptr (sqlite3_stmt) statement = NULL;
  g_autoptr (sqlite3_stmt) lookup = NULL;
  int code;

  if (!prepare (file, "SELECT * FROM arrivals", &statement, error) ||
      !prepare (file,
                "SELECT last - count < ?2 FROM commits WHERE bus = ?1 AND last >= ?2 ORDER BY last",
                &lookup, error))
    return FALSE;
  while ((code = sqlite3_step (statement)) == SQLITE_ROW)
    {
      g_autoptr (GArray) arrivals = hw_arrivals_new ();
      g_autoptr (GArray) rows = hw_rows_new ();

      if (!hw_sqlite_take_arrival (statement, arrivals) ||
          !hw_arrival_parse (&g_array_index (arrivals, HwArrival, 0), rows))
        {
          self->n_damaged++;
          continue;
        }
      for (guint i = 0; i < rows->len; i++)
        if (!is_filed (lookup, &g_array_index (rows, HwRow, i)))
          count_row (self, &g_array_index (rows, HwRow, i), by_log);
    }
  return check_code (file, code, error);
}

/* The checksums of the index of topics are not checked, because readers do without a bad segment.
 */
gboolean
hw_backup_check (HwBackup *self, const char *path, GError **error)
{
  g_auto (Connection) file = { 0 };
  g_autoptr (HwRecords) by_log = hw_records_new ();
  HwBusRecord bus;

  *self = (HwBackup){ .records = hw_records_new (), .counts = hw_records_new () };
  if (!check_header (self, path, error) || !connection_open (&file, path, TRUE, error) ||
      !check_structure (&file, error) || !check_records (self, &file, error) ||
      !check_rows (self, &file, by_log, error) ||
      (self->format >= HW_SQLITE_FORMAT_ARRIVALS && !check_arrivals (self, &file, by_log, error)))
    return FALSE;
  for (HwRecordIter at = { self->records, "bus/" }; hw_record_iter_next (&at);)
    if (hw_bus_record_parse (&bus, at.text) && bus.options.storage == HW_STORAGE_DURABLE)
      {
        g_autofree char *log = g_strdup_printf ("%" G_GUINT64_FORMAT, bus.number);

        hw_records_put_number (self->counts, "", at.name, hw_records_get_number (by_log, log));
      }
  return hw_vfs_check (file.vfs, error);
}

/* --- Restoring ------------------------------------------------------------------------------- */

void
hw_backup_discard (HwFolder *folder)
{
  unlinkat (folder->fd, STAGED_FILE "-wal", 0);
  unlinkat (folder->fd, STAGED_FILE, 0);
}

gboolean
hw_backup_stage (HwBackup *self, int fd, HwFolder *folder, GError **error)
{
  g_autofree char *path = g_build_filename (folder->path, STAGED_FILE, NULL);
  g_autoptr (GFile) file = g_file_new_for_path (path);
  g_autoptr (GInputStream) from = g_unix_input_stream_new (fd, FALSE);
  g_autoptr (GFileOutputStream) to = NULL;
  g_autofree char *fault = NULL;
  guint32 header[HEADER_WORDS] = {};
  gsize length;

  if (!g_input_stream_read_all (from, header, sizeof header, &length, NULL, error))
    return FALSE;
  /* The size is not known yet. */
  fault = find_header_fault (header, length > 0 ? G_MAXINT64 : 0);
  if (fault != NULL)
    {
      g_set_error_literal (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA, fault);
      return FALSE;
    }
  hw_backup_discard (folder);
  to = g_file_create (file, G_FILE_CREATE_PRIVATE, NULL, error);
  if (to == NULL ||
      !g_output_stream_write_all (G_OUTPUT_STREAM (to), header, length, NULL, NULL, error) ||
      g_output_stream_splice (G_OUTPUT_STREAM (to), from, 0, NULL, error) < 0)
    return FALSE;
  if (fsync (g_file_descriptor_based_get_fd (G_FILE_DESCRIPTOR_BASED (to))) < 0)
    return hw_set_io_error (error, errno, "cannot write %s", path);
  return hw_backup_check (self, path, error);
}

/* Every format reads long records from the tables for short ones too. */
static gboolean
put_into_table (Connection *file, gint64 format, const char *table, HwRecordIter at, GError **error)
{
  g_autoptr (GString) sql = g_string_new (NULL);
  g_autoptr (sqlite3_stmt) statement = NULL;

  g_string_printf (sql, "DELETE FROM %s WHERE name GLOB '%s*';", table, at.prefix);
  if (hw_sqlite_has_long_records (format))
    g_string_append_printf (sql, "DELETE FROM long_%s WHERE name GLOB '%s*'", table, at.prefix);
  if (!execute (file, sql->str, error))
    return FALSE;
  g_string_printf (sql, "INSERT INTO %s VALUES (?, ?, ?)", table);
  if (!prepare (file, sql->str, &statement, error))
    return FALSE;
  while (hw_record_iter_next (&at))
    {
      const char *name = g_tree_node_key (at.node);

      sqlite3_bind_text (statement, 1, name, -1, SQLITE_STATIC);
      sqlite3_bind_text (statement, 2, at.text, -1, SQLITE_STATIC);
      sqlite3_bind_int64 (statement, 3, hw_sqlite_checksum_record (name, at.text));
      sqlite3_step (statement);
      if (!check_code (file, sqlite3_reset (statement), error))
        return FALSE;
    }
  return TRUE;
}

gboolean
hw_backup_put_records (
  HwBackup *self, HwFolder *folder, const char *prefix, HwRecords *records, GError **error)
{
  g_autofree char *path = g_build_filename (folder->path, STAGED_FILE, NULL);
  g_auto (Connection) file = { 0 };
  HwRecordIter all = { records, prefix };

  return connection_open (&file, path, FALSE, error) &&
         execute (&file, "PRAGMA synchronous = FULL; PRAGMA secure_delete = ON; BEGIN", error) &&
         put_into_table (&file, self->format, "records", all, error) &&
         put_into_table (&file, self->format, "spares", all, error) &&
         execute (&file, "COMMIT", error) && checkpoint (&file, error);
}

/* As for the store, an empty file is no database. */
static gboolean
find_database (const char *path, gboolean *exists, GError **error)
{
  GStatBuf status = { 0 };

  if (g_stat (path, &status) < 0 && errno != ENOENT)
    return hw_set_io_error (error, errno, "cannot access %s", path);
  *exists = status.st_size > 0;
  return TRUE;
}

gboolean
hw_backup_read_present (HwFolder *folder, HwRecords **records, GError **error)
{
  g_autofree char *path = g_build_filename (folder->path, DATABASE_FILE, NULL);
  g_auto (Connection) file = { 0 };
  gboolean exists = FALSE;

  *records = NULL;
  if (!find_database (path, &exists, error))
    return FALSE;
  if (!exists)
    return TRUE;
  if (!connection_open (&file, path, FALSE, error))
    return FALSE;
  sqlite3_db_config (file.db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, !hw_backup_check_alone (path, NULL),
                     NULL);
  /* With writable_schema, SQLite reads a file that is cut short. */
  sqlite3_exec (file.db, "PRAGMA writable_schema = ON", NULL, NULL, NULL);
  *records = hw_records_new ();
  if (hw_repair_rescue_records (file.db, *records))
    return TRUE;
  g_clear_pointer (records, g_tree_unref);
  return set_damaged (&file, "its records cannot be read", error);
}

/* A database without a write-ahead log is a single file, which one rename replaces. If it is too
 * damaged for a checkpoint, hw_repair_replace_file() moves its log along with it. */
static gboolean
absorb_log (const char *path, GError **error)
{
  g_auto (Connection) file = { 0 };
  g_autoptr (GError) failure = NULL;

  if ((connection_open (&file, path, FALSE, &failure) && checkpoint (&file, &failure)) ||
      failure->code == G_IO_ERROR_INVALID_DATA || hw_backup_check_alone (path, NULL))
    return TRUE;
  g_propagate_prefixed_error (error, g_steal_pointer (&failure), "%s: ", path);
  return FALSE;
}

gboolean
hw_backup_install (HwFolder *folder, char **kept, GError **error)
{
  g_autofree char *path = g_build_filename (folder->path, DATABASE_FILE, NULL);
  g_autofree char *staged = g_build_filename (folder->path, STAGED_FILE, NULL);
  g_autofree char *aside = hw_repair_find_free_name (path, "replaced", error);
  gboolean exists = FALSE;

  /* The folder is marked first. A crash in between then costs the present database its epochs,
   * whereas the other order could let the backup use ids again. */
  if (aside == NULL || !find_database (path, &exists, error) ||
      (exists && !absorb_log (path, error)) || !hw_folder_mark_restored (folder, error) ||
      !hw_repair_replace_file (path, staged, aside, exists, error))
    return FALSE;
  *kept = exists ? g_steal_pointer (&aside) : NULL;
  if (hw_folder_flush (folder, error))
    return TRUE;
  g_prefix_error (error, "the backup is in place, but a power failure may undo that: ");
  return FALSE;
}

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/rows.h"

#include <gio/gio.h>

G_BEGIN_DECLS

/**
 * HwSqlite:
 *
 * A database file: its tables and statements. All functions block, and one thread at a time may
 * call them. Errors are of G_IO_ERROR: NO_SPACE; INVALID_DATA if the file needs hw_repair();
 * NOT_SUPPORTED if a later version wrote it; else FAILED.
 */
typedef struct _HwSqlite HwSqlite;

/* `PRAGMA user_version` of the files that this version writes. A later format must not be 6, 10,
 * 18 and so on: these count as this one with a flipped bit. */
#define HW_SQLITE_FORMAT 2

/* Opens the file, or creates it. @is_durable: FALSE: the file need not outlive a crash. */
HwSqlite *hw_sqlite_open (const char *path, gboolean is_durable, GError **error);
void hw_sqlite_free (HwSqlite *self);

/* --- Writing --------------------------------------------------------------------------------- */

/* Keeps the file and its write-ahead log within @max_bytes together (decision 109). */
void hw_sqlite_set_max_bytes (HwSqlite *self, guint64 max_bytes);
/* Bytes of both files, roughly. @used: (out): those in the database that are not free for new rows.
 */
guint64 hw_sqlite_measure (HwSqlite *self, guint64 *used);

gboolean hw_sqlite_begin (HwSqlite *self, GError **error);
/* Commits if @is_complete, else rolls back. TRUE: the transaction is on the disk. */
gboolean hw_sqlite_end (HwSqlite *self, gboolean is_complete, GError **error);

gboolean hw_sqlite_write_records (HwSqlite *self, HwRecords *changes, GError **error);
gboolean hw_sqlite_write_rows (HwSqlite *self, const GArray *rows, GError **error);
/* Moves the beginning of @head on, until its rows have at most @max_bytes and are newer than
 * @expired_us. */
gboolean hw_sqlite_trim (
  HwSqlite *self, HwHead *head, guint64 max_bytes, gint64 expired_us, GError **error);
/* Deletes some rows in front of @head. @has_more: (out): further ones may be left. */
gboolean hw_sqlite_sweep (HwSqlite *self, const HwHead *head, gboolean *has_more, GError **error);
/* Deletes the values, keys and snapshot of log @number. */
gboolean hw_sqlite_delete_records (HwSqlite *self, guint64 number, GError **error);

/* --- Reading --------------------------------------------------------------------------------- */

/* Returns: (transfer full) (nullable). */
HwRecords *hw_sqlite_read_records (HwSqlite *self, GError **error);
/* Appends to @rows the first undamaged row of log @number that ends behind @after. Further rows
 * follow while their ids go on without a hole, up to about @max_bytes. */
gboolean hw_sqlite_read (
  HwSqlite *self, guint64 number, guint64 after, gsize max_bytes, GArray *rows, GError **error);

/* Copies the next part of the database to @fd. The copy shows the moment of the first call.
 * @offset: (inout): 0 at first. @is_done: (out): the copy is complete, and on the disk. */
gboolean hw_sqlite_copy (HwSqlite *self, int fd, gint64 *offset, gboolean *is_done, GError **error);

/* --- For repair.c ---------------------------------------------------------------------------- */

struct sqlite3;
struct sqlite3_stmt;

/* Adds the undamaged records of @table. Returns: their number; -1 if the table is damaged. */
int hw_sqlite_scan_records (struct sqlite3 *db, const char *table, HwRecords *records);
/* Appends the row that @statement, a `SELECT *`, stands at. FALSE: it is damaged. */
gboolean hw_sqlite_take_row (struct sqlite3_stmt *statement, GArray *rows);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwSqlite, hw_sqlite_free)

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Checks a backup, and puts it in the place of the database. A backup keeps its format, so that the
 * version that has made it can still open it. All functions block, and their errors are of
 * G_IO_ERROR. */
#pragma once

#include "store/folder.h"
#include "store/records.h"

G_BEGIN_DECLS

/* What a backup holds. The caller embeds this struct. */
typedef struct
{
  gint64 format;
  HwRecords *records; /* owned */
  HwRecords *counts;  /* owned: name of a durable bus → number of its events */
  gint64 newest_us;   /* the time of the newest event, since 1970; 0: there is none */
  guint n_damaged;    /* rows of events with a wrong checksum, which `counts` leaves out */
} HwBackup;

void hw_backup_clear (HwBackup *self);

/* Fails if the file at @path has a write-ahead log, without which it lacks its last commits. */
gboolean hw_backup_check_alone (const char *path, GError **error);
/* Fails if the database @path is a backup that was copied beside the log of another database, which
 * SQLite would apply to it. Precondition: this process has not opened @path. */
gboolean hw_backup_check_unmixed (const char *path, GError **error);
/* Reads the whole file at @path without changing it, and fills @self. */
gboolean hw_backup_check (HwBackup *self, const char *path, GError **error);

/* Copies the rest of @fd into @folder, and checks that copy. Whatever the result, the caller calls
 * hw_backup_discard() at the end. */
gboolean hw_backup_stage (HwBackup *self, int fd, HwFolder *folder, GError **error);
/* Replaces the records of the staged copy that begin with @prefix by those of @records. */
gboolean hw_backup_put_records (
  HwBackup *self, HwFolder *folder, const char *prefix, HwRecords *records, GError **error);
/* Makes the staged copy the database of @folder. @kept: (out) (transfer full) (nullable): the new
 * path of the previous database, if there was one. */
gboolean hw_backup_install (HwFolder *folder, char **kept, GError **error);
void hw_backup_discard (HwFolder *folder);

/* Reads the records of the database in @folder without changing it. @records: (out) (transfer full)
 * (nullable): NULL if there is no database. */
gboolean hw_backup_read_present (HwFolder *folder, HwRecords **records, GError **error);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwBackup, hw_backup_clear)

G_END_DECLS

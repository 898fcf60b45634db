/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <gio/gio.h>

G_BEGIN_DECLS

/**
 * HwFolder:
 *
 * The state directory. Two small files beside the database tell whether it knows all ids in use:
 *
 * - `lock` keeps other instances out, and holds the serial number of the last transaction. A
 *   database with a lower number is damaged, missing, or a restored backup.
 * - `current` exists while no bus in memory has used an id above its mark. Even a full disk can
 *   delete this file.
 *
 * If a file shows that the stored ids may be too low, ids restart above the time in microseconds.
 * So a full disk does not stop the buses in memory. The serial number is needed because SQLite
 * silently drops a damaged end of its write-ahead log.
 *
 * A file backup restores all three files together. So `lock` also holds a stamp made of its own
 * inode number and the change time of `current`, which no copy can reproduce. Each start and stop
 * renews the stamp, so that a tool that skips unchanged files has to touch `current` too.
 *
 * A change of owner or mode alters the change time as well. So a stop adds a second stamp, with the
 * birth time of `current`, and either stamp proves the files. Each start and stop creates that file
 * anew, so the stamp in a backup fits only until headwayd runs again.
 *
 * All functions block.
 */
typedef struct
{
  char *path; /* owned */
  int fd;
  int lock_fd;
  gboolean is_new;     /* no earlier run has used the folder */
  gboolean is_current; /* `current` exists */
  gboolean has_serial; /* in `lock` */
  guint64 serial;
  gboolean has_stamp;  /* in `lock` */
  gboolean is_stamped; /* by this run */
  gboolean is_copy;    /* the stamp does not match: the files were copied or restored */
} HwFolder;

/* Creates the folder if needed, and waits up to @wait_us for its lock. Errors are of G_IO_ERROR;
 * BUSY: another instance has the lock. */
HwFolder *hw_folder_open (const char *path, gint64 wait_us, GError **error);
void hw_folder_free (HwFolder *self);

/* The database has committed transaction @serial, and has all marks. */
void hw_folder_confirm (HwFolder *self, guint64 serial);
/* Renews the stamp at a stop, if this run has made one. */
void hw_folder_finish (HwFolder *self);
/* Makes the renaming of a file permanent. */
gboolean hw_folder_flush (HwFolder *self, GError **error);
/* Tells the next start that the database is a restored backup, and syncs the folder. */
gboolean hw_folder_mark_restored (HwFolder *self, GError **error);
/* Tells the next start that ids are used above their marks. FALSE: the disk refuses that. */
gboolean hw_folder_give_up_marks (HwFolder *self);

/* @text: (out) (transfer full) (nullable): NULL if there is no such file. */
gboolean hw_folder_read_file (HwFolder *self, const char *name, char **text, GError **error);
/* Reads the file `buses`, in which earlier versions kept their marks. */
gboolean hw_folder_read_old_table (HwFolder *self, char **text, GError **error);
void hw_folder_delete_old_table (HwFolder *self);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwFolder, hw_folder_free)

G_END_DECLS

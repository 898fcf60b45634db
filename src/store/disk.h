/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/log/store.h"
#include "store/folder.h"
#include "store/transaction.h"

G_BEGIN_DECLS

/**
 * HwDisk:
 *
 * The store thread, which alone touches the state directory while headwayd serves. Jobs run in
 * their order, and answer on the main loop. Commits, reads and a backup take turns, because each
 * of the three has one job under way at most.
 */
typedef struct _HwDisk HwDisk;

/* Opens `headway.db` in @folder, and repairs it if it is damaged. Blocks. @folder: borrowed,
 * outlives self. @records: (out) (transfer full): all that the file has. */
HwDisk *hw_disk_open (HwFolder *folder, HwRecords **records, GError **error);
/* Waits for the jobs, but answers none of them. A backup fails. */
void hw_disk_free (HwDisk *self);

/* Runs in the store thread, and once more if it has met damage that could be repaired. */
typedef gboolean (*HwDiskWork) (HwSqlite *sqlite, gpointer data, GError **error);

/* @data: for @work and @done; borrowed until @done. */
void hw_disk_run (HwDisk *self, HwDiskWork work, HwStoreDone done, gpointer data);
/* @transaction: borrowed until @done. */
void hw_disk_commit (HwDisk *self, HwTransaction *transaction, HwStoreDone done, gpointer data);
/* As HwStoreInterface.back_up(). */
gboolean hw_disk_back_up (HwDisk *self, int fd, HwStoreDone done, gpointer data, GError **error);

G_END_DECLS

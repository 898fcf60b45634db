/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* The page size of every database that Headway writes. */
#define HW_PAGE_BYTES 4096

/**
 * HwVfs:
 *
 * A layer between one SQLite connection and the default VFS. It adds three guarantees:
 *
 * - A failed system call is remembered. SQLite itself reports EIO as corruption, takes a failed
 *   stat() for a missing file, and falls back to read-only when open() fails.
 * - A commit whose sync has failed is cut off the write-ahead log, so it cannot be recovered.
 * - The unused space of a page is zeroed. `secure_delete` leaves copies of rows there when it
 *   rebalances a b-tree.
 *
 * It also joins the writes to the write-ahead log, which is correct only with `synchronous = FULL`.
 */
typedef struct _HwVfs HwVfs;

HwVfs *hw_vfs_new (void);
/* Precondition: the connection is closed. */
void hw_vfs_free (HwVfs *self);
/* For sqlite3_open_v2(). The connection must set `locking_mode = EXCLUSIVE` first. */
const char *hw_vfs_get_name (const HwVfs *self);

/* The beginning of a copy of the database, which gets every write that falls within it. */
typedef struct
{
  int fd;
  gint64 size;
  int failure; /* the errno of a write that has failed; 0: none */
} HwMirror;

/* @mirror: (nullable): borrowed until the next call. */
void hw_vfs_set_mirror (HwVfs *self, HwMirror *mirror);

/* FALSE: a system call has failed since the last check. The error is of G_IO_ERROR: NO_SPACE for a
 * full disk or quota, else FAILED. */
gboolean hw_vfs_check (HwVfs *self, GError **error);

/* Sets the same error for the failure @code of another system call. Returns: FALSE. */
gboolean hw_set_io_error (GError **error, int code, const char *format, ...) G_GNUC_PRINTF (3, 4);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwVfs, hw_vfs_free)

G_END_DECLS

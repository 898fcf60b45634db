/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/transaction.h"

G_BEGIN_DECLS

/**
 * HwRewrite:
 *
 * Copies a database into a new file in small steps, while commits continue. A file that was created
 * without `auto_vacuum` needs this once: it cannot shrink, and its free pages hold deleted events.
 * VACUUM would do the same, but block publishers for the whole time. All functions block.
 */
typedef struct _HwRewrite HwRewrite;

/* Starts a copy of @from in the file @path. Returns: (transfer full) (nullable). */
HwRewrite *hw_rewrite_new (HwSqlite *from, const char *path, GError **error);
/* Deletes the file, unless the caller has renamed it. */
void hw_rewrite_free (HwRewrite *self);

/* Applies to the copy the changes of rows in a transaction that the original database has
 * committed. The records need no such update, because the last step copies them. If this fails, the
 * next hw_rewrite_step() reports the error. */
void hw_rewrite_repeat (HwRewrite *self, const HwTransaction *transaction);
/* Copies the next part. @is_done: (out): the new file is complete, closed and on the disk, and the
 * write-ahead log of @from is empty. */
gboolean hw_rewrite_step (HwRewrite *self, HwSqlite *from, gboolean *is_done, GError **error);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwRewrite, hw_rewrite_free)

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/folder.h"

G_BEGIN_DECLS

/**
 * HwSpare:
 *
 * The file `spare` in the state directory, which only occupies space. SQLite needs free space even
 * to delete, so on a full file system the store empties this file for a deletion or for its start.
 * The empty file stays. It shows, also after a restart, that nothing else may be written until the
 * space has been taken back.
 *
 * All functions block, and belong to the store thread.
 */
typedef struct
{
  int folder_fd; /* borrowed */
  gint64 size;   /* -1: the file does not exist */
} HwSpare;

void hw_spare_init (HwSpare *self, const HwFolder *folder);
/* Creates the file if a database of @used_bytes is worth it, and the file system has ample room. */
void hw_spare_ensure (HwSpare *self, guint64 used_bytes);
/* Returns: whether it has freed any space. */
gboolean hw_spare_give_up (HwSpare *self);
/* Whether the space has been given up, and not taken back yet. */
gboolean hw_spare_is_spent (const HwSpare *self);
/* Takes the space back. FALSE if the file system has no room for it. */
gboolean hw_spare_refill (HwSpare *self);

G_END_DECLS

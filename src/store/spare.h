/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/folder.h"

G_BEGIN_DECLS

/**
 * HwSpare:
 *
 * The file `spare` in the state directory, which only occupies space. SQLite needs free space even
 * to delete, so on a full file system the store empties this file for its start, or for a deletion
 * that an operator has requested. Retention does not get it, because another program would then
 * take the space long before an operator comes. The empty file stays. It shows, also after a
 * restart, that no event may be written until the space has been taken back.
 *
 * All functions block, and belong to the store thread.
 */
typedef struct
{
  int folder_fd;      /* borrowed */
  gint64 size;        /* -1: the file does not exist */
  gboolean is_capped; /* it could not get its full size */
} HwSpare;

void hw_spare_init (HwSpare *self, const HwFolder *folder);
/* Gives the file its full size if a database of @used_bytes is worth it, and the file system has
 * ample room. */
void hw_spare_ensure (HwSpare *self, guint64 used_bytes);
/* Whether a deletion can count on the space of the file. */
gboolean hw_spare_can_help (const HwSpare *self);
/* Returns: whether it has freed any space. */
gboolean hw_spare_give_up (HwSpare *self);
/* Whether the space has been given up, and not taken back yet. */
gboolean hw_spare_is_spent (const HwSpare *self);
/* Takes back what a deletion needs. FALSE if the file system has no room for it. */
gboolean hw_spare_refill (HwSpare *self);

G_END_DECLS

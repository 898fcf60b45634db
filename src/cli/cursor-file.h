/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/id-ranges.h"

G_BEGIN_DECLS

/* The file in which `headway log` keeps its position between runs. Any further lines have the
 * ids above that position which it has printed. */

/* Keeps a second run from printing the same events, as long as it lives. */
typedef struct _HwCliCursorLock HwCliCursorLock;

/* Returns: (nullable): NULL if another process has the lock, or @path cannot be a cursor file. */
HwCliCursorLock *hw_cli_cursor_lock_new (const char *path, GError **error);
void hw_cli_cursor_lock_free (HwCliCursorLock *self);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwCliCursorLock, hw_cli_cursor_lock_free)

/* @position: (out) (transfer full) (nullable): NULL if the file is missing or empty. */
gboolean hw_cli_cursor_file_load (const char *path,
                                  char **position,
                                  HwCliIdRanges *ahead,
                                  GError **error);
/* Replaces the file atomically, after standard output has reached the disk if it is a file. */
gboolean hw_cli_cursor_file_save (const char *path, const char *text, GError **error);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/id-set.h"

G_BEGIN_DECLS

/* Locks, reads and writes the file in which `headway log` keeps its position between runs. The
 * first line is the position. Any further lines are ranges of ids above that position that were
 * printed already, because fair delivery is not in the order of ids. */

/* The events of any further, lower ranges may be printed twice. */
#define HW_CLI_CURSOR_RANGES_MAX 1024

/* A lock on a cursor file, which keeps a second run from printing the same events. It is held until
 * it is freed. */
typedef struct _HwCliCursorLock HwCliCursorLock;

/* Returns: (nullable): NULL if another process has the lock, or @path cannot be a cursor file. */
HwCliCursorLock *hw_cli_cursor_lock_new (const char *path, GError **error);
void hw_cli_cursor_lock_free (HwCliCursorLock *self);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwCliCursorLock, hw_cli_cursor_lock_free)

/* @position: (out) (transfer full) (nullable): NULL if the file is missing or empty. The ranges of
 * ids in the file are added to @ahead. */
gboolean hw_cli_cursor_file_load (const char *path,
                                  char **position,
                                  HwIdSet *ahead,
                                  GError **error);
/* Replaces the file atomically. If standard output is a file, it is synced first, so that the saved
 * position is never ahead of the output on the disk. */
gboolean hw_cli_cursor_file_save (const char *path, const char *text, GError **error);

/* Returns: (transfer full): the text for hw_cli_cursor_file_save(). */
char *hw_cli_cursor_file_format (const char *position, const HwIdSet *ahead);

G_END_DECLS

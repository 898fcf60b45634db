/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* The file in which `headway log` keeps its position between runs. */

/* @position: (out) (transfer full) (nullable): NULL if the file is missing or empty. Also fails if
 * the file could not be replaced later, so that no output is printed twice for that reason. */
gboolean hw_cli_cursor_file_load (const char *path, char **position, GError **error);
/* Replaces the file atomically, after standard output has reached the disk if it is a file. */
gboolean hw_cli_cursor_file_save (const char *path, const char *position, GError **error);

G_END_DECLS

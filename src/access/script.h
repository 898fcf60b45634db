/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds the file of the script that an interpreter runs, so that headwayd can warn when two
 * different scripts publish under one name. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Blocks for a limited time, even on a file system that hangs. Returns: (transfer full) (nullable):
 * the real path of the file that an interpreter runs for the argument @script in the working
 * directory @folder, (nullable); NULL if no file is found in time, or if @folder is not an absolute
 * path. */
char *hw_script_find_file (const char *folder, const char *script);

G_END_DECLS

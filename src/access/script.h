/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds the file of the script that an interpreter runs, which helps to identify a caller. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Blocks for a limited time, even on a file system that hangs. Returns: (transfer full) (nullable):
 * the file that an interpreter runs for the argument @script in @folder, (nullable). */
char *hw_script_find_file (const char *folder, const char *script);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <gio/gio.h>

G_BEGIN_DECLS

/* `PRAGMA user_version` of the files that this version writes. It must stay below 256, and must not
 * be 6, 10, 18 and so on: versions that write format 2 take those for a flipped bit. */
#define HW_SQLITE_FORMAT 9

/* The oldest format that the statements of sqlite.c can read as it is. Such a file is migrated in
 * its first transaction, so that headwayd also starts on a full disk. */
#define HW_SQLITE_FORMAT_READABLE 2

/* FALSE with NOT_SUPPORTED if a newer version wrote a file of @format, and with INVALID_DATA if the
 * file needs hw_repair(). Format 0 is an empty file. */
gboolean hw_format_check (gint64 format, GError **error);

/* Returns: (transfer full): the SQL that brings a file from @format to HW_SQLITE_FORMAT. The caller
 * runs it in one transaction. */
char *hw_format_get_migration (gint64 format);

G_END_DECLS

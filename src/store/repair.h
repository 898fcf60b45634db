/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/records.h"

G_BEGIN_DECLS

/* Replaces a database that is damaged, or of an earlier format, by a new file with all that can
 * still be read. A damaged file stays beside it as `….damaged`. Blocks. Precondition: the file is
 * closed. @cause: for the journal. FALSE: the file is as it was. */
gboolean hw_repair (const char *path, const char *cause, GError **error);

struct sqlite3;

/* Adds the undamaged records of @db to @records. FALSE: some may be missing. */
gboolean hw_repair_rescue_records (struct sqlite3 *db, HwRecords *records);
/* Returns: (transfer full) (nullable): `PATH.SUFFIX`, with a number if that file exists. */
char *hw_repair_find_free_name (const char *path, const char *suffix, GError **error);
/* Renames @new_path to @path. The write-ahead log of the old file moves beside @kept, and if
 * @keeps_old, the old file gets that name. FALSE: the files are as they were. */
gboolean hw_repair_replace_file (
  const char *path, const char *new_path, const char *kept, gboolean keeps_old, GError **error);

G_END_DECLS

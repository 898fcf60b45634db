/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The file `unused` in the state directory tells the next run how long each bus has been unused, so
 * that a clean restart does not reset the time until a bus expires. Downtime does not count.
 *
 * A subscriber uses a bus without waiting for the disk, so whatever is stored while headwayd serves
 * clients could miss the last use before a crash, and the bus would expire early. Hence only a
 * clean stop writes the file, and a start deletes it before it accepts clients. Deleting works even
 * on a full disk. After a crash there is no file, and all buses count as just used.
 *
 * All functions block. */
#pragma once

#include "engine/engine.h"
#include "store/folder.h"

G_BEGIN_DECLS

/* Writes the file. Precondition: the last transaction has ended, because a later commit would
 * change the serial number of the database and so invalidate the file. */
void hw_unused_save (HwFolder *folder, HwEngine *engine);
/* Tells @engine how long each restored bus has been unused, and deletes the file. A bus without a
 * valid line counts as just used. @is_current: FALSE if the state directory may be out of date, as
 * after restoring a backup, in which case the times in the file are ignored. Returns: FALSE if the
 * file exists but cannot be read or deleted. */
gboolean hw_unused_restore (HwFolder *folder,
                            HwEngine *engine,
                            gboolean is_current,
                            GError **error);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/rows.h"

G_BEGIN_DECLS

/**
 * HwSavedReserve:
 *
 * Saves the reserve of a log and its table of losses (HwLosses, the last dropped id of each topic)
 * as records, and remembers what is saved so that only changes are written. All members are zero if
 * there are no such records.
 *
 * The records include the id at which the history started when they were written, and are valid
 * only for that start. Older versions of headwayd ignore the records. As soon as such a version
 * deletes an event, the start moves, and so the records are recognized as stale.
 *
 * The store reads the rows that it trims, and the main loop offers their events to the reserve. The
 * ring shows who is flooding, so no start has to scan the history. But the ring is empty after a
 * start, so a flooder can then fill its share of the reserve once.
 */
typedef struct
{
  guint64 start_id; /* hw_log_get_history_start() when the records were saved or loaded */
  GArray *ids;      /* owned, nullable, of guint64: the events that have a record, ascending */
} HwSavedReserve;

void hw_saved_reserve_clear (HwSavedReserve *self);

/* Whether the saved records match the present reserve of @log. Here and in the next function, @log
 * is NULL if there should be no records. */
gboolean hw_saved_reserve_is_current (const HwSavedReserve *self, const HwLog *log);
/* Adds the changes of records to @to that make the saved state match @log. */
void hw_saved_reserve_update (HwSavedReserve *self, const HwLogRecords *to, const HwLog *log);

/* Restores the reserve and the table of losses of @log. Returns FALSE if the records are damaged or
 * stale. @log then gets neither, so all events before its history count as lost. @self still
 * describes the records, so that the next update deletes or replaces them. */
gboolean hw_saved_reserve_load (HwSavedReserve *self, const HwLogRecords *from, HwLog *log);

/* Trims @log to @first_id, and offers the trimmed events to its reserve. @rows: (element-type
 * HwRow): the rows that the store has trimmed, in the order of their ids. */
void hw_reserves_offer_rows (HwLog *log, const GArray *rows, guint64 first_id);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwSavedReserve, hw_saved_reserve_clear)

G_END_DECLS

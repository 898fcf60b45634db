/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/rows.h"

G_BEGIN_DECLS

/**
 * HwSavedReserve:
 *
 * What the records of a log have of its reserve and its table of losses. They name the start of the
 * history that they belong to, and count for no other. Older versions skip them, and leave them
 * behind in that way as soon as they delete an event. All zero: there are no records.
 */
typedef struct
{
  guint64 start_id;
  GArray *ids; /* owned, nullable: guint64, ascending */
} HwSavedReserve;

void hw_saved_reserve_clear (HwSavedReserve *self);

/* In these two, @log is NULL if no records are wanted. */
gboolean hw_saved_reserve_is_current (const HwSavedReserve *self, const HwLog *log);
/* Puts the changes that make @self current into @to. */
void hw_saved_reserve_update (HwSavedReserve *self, const HwLogRecords *to, const HwLog *log);

/* Gives @log its reserve back. FALSE: the records are damaged or stale, so all events before the
 * history count as lost, and @self is not current. */
gboolean hw_saved_reserve_load (HwSavedReserve *self, const HwLogRecords *from, HwLog *log);

/* Trims @log to @first_id, and offers its reserve the events that have left, which @rows has. */
void hw_reserves_offer_rows (HwLog *log, const GArray *rows, guint64 first_id);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwSavedReserve, hw_saved_reserve_clear)

G_END_DECLS

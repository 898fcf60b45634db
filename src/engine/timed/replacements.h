/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/timed/entry.h"

G_BEGIN_DECLS

/* Tells the journal when a scheduled event replaces one of another principal and topic. The
 * programs of one user share their keys, so that can happen by accident. The number of lines per
 * minute is limited, and the engine embeds one HwReplacements for all buses, so that more buses do
 * not mean more lines. */
typedef struct
{
  gint64 end_us; /* of the present interval */
  guint64 count; /* the replacements in that interval */
} HwReplacements;

/* Notes that @entry has replaced @old, unless they have the same principal or topic. */
void hw_replacements_note (HwReplacements *self,
                           const char *bus,
                           const HwEvent *old,
                           const HwScheduleEntry *entry,
                           gint64 now_us);
/* Logs how many replacements had no line of their own, and ends the interval. */
void hw_replacements_flush (HwReplacements *self);
/* Flushes if the interval is over. */
void hw_replacements_tick (HwReplacements *self, gint64 now_us);

G_END_DECLS

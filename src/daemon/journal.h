/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"

G_BEGIN_DECLS

/**
 * HwJournal:
 *
 * Writes to the journal what an operator of the engine wants to know, in structured fields:
 *
 * - security reports: HEADWAY_SECURITY (the kind), HEADWAY_COUNT, HEADWAY_UID, HEADWAY_PRINCIPAL
 *   and HEADWAY_BUS, as far as they are known;
 * - storms of events: HEADWAY_STORM_EVENTS and HEADWAY_STORM_WINDOW_MS. The first window of a storm
 *   is a warning in the journal, and further ones are information (decision 48).
 */
typedef struct _HwJournal HwJournal;

/* Precondition: @engine has no buses yet. */
HwJournal *hw_journal_new (HwEngine *engine);
/* Ends the watch for storms. Security reports go on as long as the engine lives. */
void hw_journal_free (HwJournal *self);
/* Once a second or so: ends a window of events that is over. */
void hw_journal_tick (HwJournal *self, HwInstant now);

G_END_DECLS

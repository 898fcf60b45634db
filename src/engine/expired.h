/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A durable bus that has expired leaves its options with the store, so that a publisher who comes
 * back does not get a bus in memory. The journal hears of the expiry, and of each return with
 * lower options, in at most one line a minute for each. */
#pragma once

#include "engine/core.h"

G_BEGIN_DECLS

/* Closes @bus, which has been unused for too long. */
void hw_expired_close (HwEngine *engine, HwBus *bus);
/* Sets @options to those that @name had when it expired, as far as @caller may ask for them.
 * FALSE: it has not expired. */
gboolean hw_expired_choose_options (HwEngine *engine,
                                    const HwCaller *caller,
                                    const char *name,
                                    HwBusOptions *options);
/* The expired bus @name returns with @options. The journal hears of those that have changed. */
void hw_expired_note_return (HwEngine *engine,
                             const char *name,
                             const HwBusOptions *options,
                             HwInstant now);
/* Writes the lines that are due, or all of them if the engine is shut down. */
void hw_expired_log (HwEngine *engine, gint64 now_us);

G_END_DECLS

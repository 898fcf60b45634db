/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Closes buses that have expired, and restores the options of closed buses that are used again.
 *
 * A durable bus that expires or is closed leaves its options with the store, so that a publisher
 * does not get a bus in memory. Two kinds of incidents are logged, each in at most one line a
 * minute: the expiry of a durable bus, and its return with lower options. */
#pragma once

#include "engine/core.h"

G_BEGIN_DECLS

/* Closes @bus, which has been unused for too long. */
void hw_expired_close (HwEngine *engine, HwBus *bus);
/* Sets @options to the options that the bus @name had when it was closed, lowered to what @caller
 * may ask for. Returns: FALSE if the store remembers no options for that name.
 * It fails with NOT_AUTHORIZED if the bus was a queue, and could return only as another bus. */
gboolean hw_expired_choose_options (HwEngine *engine,
                                    const HwCaller *caller,
                                    const char *name,
                                    HwBusOptions *options,
                                    GError **error);
/* Notes that the closed bus @name is created again with @options, and logs the options that differ
 * from its former ones. */
void hw_expired_note_return (HwEngine *engine,
                             const char *name,
                             const HwBusOptions *options,
                             HwInstant now);
/* Logs the summaries that are due, or all of them if the engine is shut down. */
void hw_expired_log (HwEngine *engine, gint64 now_us);

G_END_DECLS

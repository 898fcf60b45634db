/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/core.h"

G_BEGIN_DECLS

/* Connects values that expire and scheduled events to the buses of the engine. A bus gets its
 * HwExpiries and its HwSchedule when it first needs them. */

/* Checks the options of @batch for scheduling and for values that expire. FALSE with INVALID_OPTION
 * or NOT_SUPPORTED. Precondition: hw_batch_is_timed(). */
gboolean hw_timed_check (const HwBus *bus, const HwBatch *batch, HwInstant now, GError **error);
/* The `is_wanted` callback of a batch that restores a transient value. The batch is skipped as a
 * duplicate if its topic has a value that is not transient, or is about to get one. A publisher
 * does not learn that another has replaced its value, so it would otherwise overwrite the newer one
 * and later remove it. The batch is not refused, because that would end a stream of lines. */
gboolean hw_timed_is_restore_wanted (HwBatch *batch, HwLog *log);
/* Whether the bus has scheduled events, even if only refused ones. */
gboolean hw_timed_has_events (const HwBus *bus);
/* Returns: the number of scheduled events that wait on @bus. In a cluster, only the leader has
 * them. */
guint hw_timed_count_waiting (const HwBus *bus);
/* Returns: (nullable): the schedule of @bus. In a cluster, only the leader has one. */
const HwSchedule *hw_timed_get_schedule (const HwBus *bus);
/* Fails if the bus of @entry has values or scheduled events that cannot move to the storage of
 * @options. */
gboolean hw_timed_check_move (const HwBusEntry *entry, const HwBusOptions *options, GError **error);

HwSchedule *hw_timed_ensure_schedule (HwBusEntry *entry);

/* Sets the hooks of the bus. */
void hw_timed_init (HwBusEntry *entry);
void hw_timed_clear (HwBusEntry *entry);

G_END_DECLS

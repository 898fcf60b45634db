/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Decides what readers get when they ask for a bus that this machine lacks, but that the cluster
 * may have. A "lookup" asks the database of the cluster for that bus. */
#pragma once

#include "engine/registry.h"

G_BEGIN_DECLS

/* Like hw_engine_seek(), but lets a request that reads the bus @name wait for the result. The bus
 * may already exist.
 *
 * Returns: TRUE if `done` of @wait will be called once the bus is open or known to be missing,
 * which happens in a later turn and within two seconds. FALSE if there is nothing to wait for, or
 * if too many requests are waiting already. */
gboolean hw_engine_wait_for_lookup (HwEngine *self, const char *name, const HwLookupWait *wait);
/* Call this in the turn that serves a request to read the bus @name, whether or not the request has
 * waited for a lookup. @epoch: (nullable): of the position that the request resumes from.
 *
 * Returns: FALSE with UNAVAILABLE if the position may belong to a cluster bus that this machine has
 * not joined, or if the reader @subscribes with a position from before a cluster bus that is being
 * closed (decision 238). In the first case, comparing the position with an empty bus would report a
 * false gap, and take back the values of the reader. */
gboolean hw_engine_admit_reader (HwEngine *self,
                                 const HwCaller *caller,
                                 const char *name,
                                 const char *epoch,
                                 gboolean subscribes,
                                 const HwLookup *lookup,
                                 HwInstant now,
                                 GError **error);
/* Notes that the cluster has no bus @name. If such a bus was created and closed elsewhere while
 * subscribers were waiting here, they get a gap for its events and then `session_closed` (decision
 * 238). */
void hw_engine_note_missing (HwEngine *self,
                             const char *name,
                             const HwLookup *lookup,
                             HwInstant now);

G_END_DECLS

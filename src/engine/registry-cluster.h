/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What readers get from a bus that this machine lacks, and that the cluster may have. */
#pragma once

#include "engine/registry.h"

G_BEGIN_DECLS

/* As hw_engine_seek(), for a request that reads @name, which may exist. Returns: TRUE if `done` of
 * @wait will be called, in a later turn and within two seconds, once the bus is open or known to be
 * missing. FALSE if there is nothing to wait for, or too many requests wait already. A request with
 * the position of another epoch waits whatever the setting `storage` is. */
gboolean hw_engine_wait_for_lookup (HwEngine *self, const char *name, const HwLookupWait *wait);
/* Call this in the turn that serves such a request, whether it has waited or not. @epoch:
 * (nullable): as in HwLookupWait. Returns: FALSE with UNAVAILABLE if the position may belong to a
 * cluster bus that this machine has not joined (decision 236), or if the reader @subscribes from
 * before one that is closing (decision 238). */
gboolean hw_engine_admit_reader (HwEngine *self,
                                 const HwCaller *caller,
                                 const char *name,
                                 const char *epoch,
                                 gboolean subscribes,
                                 const HwLookup *lookup,
                                 HwInstant now,
                                 GError **error);
/* The cluster has no bus @name. If it has had one while subscribers were waiting here, they get a
 * gap for its events, and then its end (decision 238). */
void hw_engine_note_missing (HwEngine *self,
                             const char *name,
                             const HwLookup *lookup,
                             HwInstant now);

G_END_DECLS

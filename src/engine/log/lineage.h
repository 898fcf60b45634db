/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/position.h"

G_BEGIN_DECLS

#define HW_LINEAGE_FOLDER_LENGTH  3
#define HW_LINEAGE_CLUSTER_LENGTH 2

/**
 * HwLineage:
 *
 * Identifies the state folder (the state directory of headwayd) and the cluster in which epochs are
 * made. Ids never go back within one state folder or one cluster, but they mean nothing in another.
 * So each epoch begins with a tag for the folder and a tag for the cluster. Both tags lie within
 * the short form of the epoch, which is the part that a position contains (decision 231).
 *
 * An epoch is a random UUID whose first 8 characters, the short form, are replaced: 3 for the
 * folder, 2 for the cluster and 3 random ones. A bus that takes the name of a closed bus continues
 * the ids of that predecessor. If the epoch of the predecessor is known, the new epoch ends with
 * `_` and the short form of that epoch.
 */
typedef struct
{
  char folder[HW_LINEAGE_FOLDER_LENGTH + 1];
  /* "" if there is no cluster, or it has not answered yet. */
  char cluster[HW_LINEAGE_CLUSTER_LENGTH + 1];
} HwLineage;

/* @identity: any text that no other folder or cluster has. */
void hw_lineage_set_folder (HwLineage *self, const char *identity);
void hw_lineage_set_cluster (HwLineage *self, const char *identity);

/* Makes a random epoch that begins with the tags of @self. @closed_epoch: (nullable): the epoch of
 * the closed bus whose ids the new bus continues; its short form is recorded at the end of the
 * result. Returns: (transfer full). */
char *hw_lineage_new_epoch (const HwLineage *self, const char *closed_epoch);

/* Replaces the random characters in the short form of the new @epoch with a hash of @name and
 * @last_id. This is for the placeholder at which readers wait until the bus @name is created, if an
 * earlier bus had that name and its epoch is unknown. A waiting reader that reconnects then finds
 * the same short epoch again. With a random epoch, it would be taken for a reader of the earlier
 * bus, and would get a gap if it reads values (decision 232). */
void hw_lineage_pin_epoch (char *epoch, const char *name, guint64 last_id);

/* Whether @epoch belongs to the closed bus whose ids the bus with @bus_epoch continues. */
gboolean hw_lineage_is_predecessor (const char *epoch, const char *bus_epoch);

/* Whether @epoch is known to come from another state folder or cluster than the bus with
 * @bus_epoch, so that their ids cannot be compared. @is_in_cluster: that bus is a cluster bus. */
gboolean hw_lineage_is_foreign (const HwLineage *self,
                                const char *epoch,
                                const char *bus_epoch,
                                gboolean is_in_cluster);

/* Whether the bus with @bus_epoch continues a closed bus, and @epoch is not the epoch of that
 * closed bus. Suppose a reader has @epoch and the id at which @bus_epoch began. If it had got there
 * by reading the closed bus, it would have the epoch of that bus. So it has only waited for the new
 * bus, and has no values that could be outdated (decision 232). */
gboolean hw_lineage_is_after_close (const char *epoch, const char *bus_epoch);

G_END_DECLS

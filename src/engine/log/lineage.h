/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/position.h"

G_BEGIN_DECLS

#define HW_LINEAGE_FOLDER_LENGTH  3
#define HW_LINEAGE_CLUSTER_LENGTH 2

/**
 * HwLineage:
 *
 * Ids never go back within one state folder or one cluster, but mean nothing in another. So each
 * epoch begins with a tag of both, within the part that positions have (decision 231).
 */
typedef struct
{
  char folder[HW_LINEAGE_FOLDER_LENGTH + 1];
  char cluster[HW_LINEAGE_CLUSTER_LENGTH + 1]; /* "": there is none, or it has not answered yet */
} HwLineage;

/* @identity: any text that no other folder or cluster has. */
void hw_lineage_set_folder (HwLineage *self, const char *identity);
void hw_lineage_set_cluster (HwLineage *self, const char *identity);

/* @closed_epoch: (nullable): of the closed bus whose ids the new epoch continues. Returns:
 * (transfer full). */
char *hw_lineage_new_epoch (const HwLineage *self, const char *closed_epoch);

/* Makes the short form of the new @epoch the same for all waits for a bus @name after @last_id. */
void hw_lineage_pin_epoch (char *epoch, const char *name, guint64 last_id);

/* Whether @epoch is that of the closed bus which @bus_epoch follows. */
gboolean hw_lineage_is_predecessor (const char *epoch, const char *bus_epoch);

/* Whether @epoch is known to be from another folder or cluster than a bus with @bus_epoch. */
gboolean hw_lineage_is_foreign (const HwLineage *self,
                                const char *epoch,
                                const char *bus_epoch,
                                gboolean is_in_cluster);

/* Whether @bus_epoch follows a closed bus, and @epoch is not that of this bus. A reader that has
 * @epoch and the id at which @bus_epoch began has then only waited, and received nothing. */
gboolean hw_lineage_is_after_close (const char *epoch, const char *bus_epoch);

G_END_DECLS

/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/position.h"

G_BEGIN_DECLS

#define HW_LINEAGE_FOLDER_LENGTH  3
#define HW_LINEAGE_CLUSTER_LENGTH 2

/**
 * HwLineage:
 *
 * Identifies the state folder and the cluster in which epochs are made. Ids never go back within
 * one state folder or one cluster, but they mean nothing in another. So each epoch begins with a
 * tag for the folder and a tag for the cluster. Both tags lie within the short form of the epoch,
 * which is the part that a position contains (decision 231).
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
 * @last_id. Readers that wait for the missing bus @name after @last_id thus get the same short
 * epoch whenever they wait. Their position later shows that they have only waited, and have
 * received nothing from an earlier bus of that name. */
void hw_lineage_pin_epoch (char *epoch, const char *name, guint64 last_id);

/* Whether @epoch belongs to the closed bus whose ids the bus with @bus_epoch continues. */
gboolean hw_lineage_is_predecessor (const char *epoch, const char *bus_epoch);

/* Whether @epoch is known to come from another state folder or cluster than the bus with
 * @bus_epoch, so that their ids cannot be compared. */
gboolean hw_lineage_is_foreign (const HwLineage *self,
                                const char *epoch,
                                const char *bus_epoch,
                                gboolean is_in_cluster);

/* Whether the bus with @bus_epoch continues a closed bus, and @epoch is not the epoch of that
 * closed bus. A reader whose position has @epoch and the id at which @bus_epoch began has then only
 * waited for the bus, and has received nothing. */
gboolean hw_lineage_is_after_close (const char *epoch, const char *bus_epoch);

G_END_DECLS

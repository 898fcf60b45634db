/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"

G_BEGIN_DECLS

#define HW_TYPE_CLUSTER (hw_cluster_get_type ())
G_DECLARE_FINAL_TYPE (HwCluster, hw_cluster, HW, CLUSTER, GObject)

/**
 * HwCluster:
 *
 * The HwStore of buses whose log is in PostgreSQL. The cluster stands in front of the local store,
 * and passes all other buses on to that. The local store records which buses this machine has
 * joined, so headwayd can start without PostgreSQL. The daemon owns the cluster.
 */

HwCluster *hw_cluster_new (HwStore *local);

/* Takes the settings `cluster` and `cluster-password-file`, which may be "", `cluster-copies` and
 * `cluster-node`. */
void hw_cluster_configure (
  HwCluster *self, const char *address, const char *password_file, guint copies, const char *node);

/* Takes over the buses of the cluster that @engine has restored. Runs the main loop until they are
 * up to date, for a few seconds at most; during start only. @engine: borrowed until the close. */
void hw_cluster_start (HwCluster *self, HwEngine *engine);
gboolean hw_cluster_has_buses (const HwCluster *self);
/* Call this while headwayd stops. Returns: whether all requests have their replies, and other
 * machines can lead. */
gboolean hw_cluster_drain (HwCluster *self);
/* Refuses all that waits, and disconnects. */
void hw_cluster_close (HwCluster *self);

G_END_DECLS
